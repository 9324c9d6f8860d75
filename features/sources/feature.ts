/**
 * Keeps the address lists of the source check (host/spoofing/source-rules.ts) in step with the host's networks, its
 * containers and the routes.
 */
import { isDeepStrictEqual } from "node:util";
import { cidrContains } from "../../base/address.ts";
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Sources } from "../../host/spoofing/source-rules.ts";
import { guardSources } from "../../host/spoofing/spoof.ts";
import { type OutsideAddresses, outsideAddresses } from "../../host/underlay/route.ts";
import { rangesOf } from "../../ipam-crdt/range.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import type { ReturnRoutes } from "../publish/return-routes.ts";
import { announcements } from "../subnet-routes/announcement.ts";
import type { Announcements } from "../subnet-routes/announcements.ts";
import { approvalsIn, routeApprovals } from "../subnet-routes/approval.ts";
import { grants } from "../subnet-routes/offers.ts";
import { planSources, type SourcesInput } from "./plan.ts";

interface SourcesDeps extends FeatureContext {
  readonly table: EndpointsView<EndpointRow>;
  readonly returnRoutes: Pick<ReturnRoutes, "inForce" | "onChange">;
  /**
   * The routes that hosts announce. The feature `routes` updates them, so it must come earlier in router/features.ts.
   */
  readonly announced: Pick<Announcements, "all">;
}

/** A failed attempt is repeated after this time. */
const retryMs = 5_000;

export function sourcesFeature(deps: SourcesDeps): Feature {
  let isRunning = false;
  /** The host's addresses and networks outside the mesh. Undefined until they have been read. */
  let host: OutsideAddresses | undefined;
  let containers: readonly EndpointRow[] = [];
  /** The mesh's range in both families, as of the last plan. */
  let ranges: readonly string[] = [];
  let applied: Sources | undefined;
  let failure: string | undefined;

  const apply = coalesced(async () => {
    if (!isRunning || host === undefined) return;
    containers = specialContainers(deps);
    ranges = rangesOf(deps.ipam());
    const { ipv6Prefix } = deps.ipam();
    const rows = containers.map((row) => ({ ...row, returnRoutes: deps.returnRoutes.inForce(row.hostInterface) }));
    const sources = planSources({
      range: deps.settings().range,
      ipv6Prefix,
      host,
      containers: rows,
      ...routesOf(deps),
    });
    if (!isDeepStrictEqual(sources, applied)) {
      applied = undefined;
      await guardSources(sources);
      applied = sources;
    }
    failure = undefined;
  });
  const reconcile = () =>
    apply().catch(({ message }: Error) => {
      if (message !== failure) deps.event(event("warn", "sources-not-applied", { reason: message }));
      failure = message;
    });
  const readHost = coalesced(async () => {
    const found = await outsideAddresses();
    if (isDeepStrictEqual(found, host)) return;
    host = found;
    await reconcile();
  });

  return {
    name: "sources",
    tasks: [{ everyMs: retryMs, run: async () => (failure === undefined ? undefined : reconcile()) }],
    async begin() {
      isRunning = true;
      deps.kernel.watch(({ routes }) => (routes ? readHost() : undefined));
      deps.returnRoutes.onChange = () => void reconcile();
      deps.table.watch(() => {
        if (!areSameItems(containers, specialContainers(deps))) void reconcile();
      });
      await readHost();
    },
    close() {
      isRunning = false;
    },
    prepare: async (row) => (isSpecial(row, deps) ? apply() : undefined),
    update(names) {
      const isAboutRoutes = (name: string) => [announcements, routeApprovals, grants].some((kind) => kind.keyOf(name));
      if ([...names].some(isAboutRoutes)) void reconcile();
    },
    // Only a Kubernetes node may offer Services, and the list of members says which hosts are nodes.
    membersChanged: () => void reconcile(),
    // A joining host learns the mesh's range and IPv6 prefix together with the address owners.
    ownersChanged() {
      if (!areSameItems(ranges, rangesOf(deps.ipam()))) void reconcile();
    },
    warningKind: "protection",
    warnings: () => (failure === undefined ? [] : [`cannot update the check of source addresses: ${failure}`]),
  };
}

/**
 * Whether the container affects the address lists. Most containers have only addresses of the mesh's range, and cause
 * no update.
 */
function isSpecial(row: Attachment, { settings, returnRoutes }: SourcesDeps): boolean {
  const { range } = settings();
  const isOutside = row.addresses.some(({ address }) => !cidrContains(range, address));
  return (
    isOutside || Boolean(row.allowed?.length || row.routes || row.podRoutes || returnRoutes.inForce(row.hostInterface))
  );
}

function specialContainers(deps: SourcesDeps): readonly EndpointRow[] {
  return deps.table.all().filter((row) => isSpecial(row, deps));
}

/** Returns the approved routes that hosts announce, and the networks of all approvals. O(shared values). */
function routesOf({ announced, values, self, ipam }: SourcesDeps): Pick<SourcesInput, "routes" | "approved"> {
  const routes = announced.all(ipam().range).filter(({ isApproved }) => isApproved);
  return {
    routes: routes.map(({ network, twoWay, host }) => ({ network, twoWay, isOwn: host === self })),
    approved: approvalsIn(values, routeApprovals).map(({ network }) => network),
  };
}
