/**
 * Keeps the address lists of the source check (host/spoofing/source-rules.ts) in step with the host's networks, its
 * containers and the routes.
 */
import { isDeepStrictEqual } from "node:util";
import { type Cidr, cidrContains, parseCidr } from "../../base/address.ts";
import { derived, type Input, Variable } from "../../base/input.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { SourceLists } from "../../host/spoofing/source-rules.ts";
import { type OutsideAddresses, outsideAddresses } from "../../host/underlay/route.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { type EndpointsView, type Feature, type FeatureContext, rowsOf } from "../feature.ts";
import type { ReturnRoutes } from "../publish/return-routes.ts";
import type { Announcements } from "../subnet-routes/announcements.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import { planSources, type SourcesInput } from "./plan.ts";

interface SourcesDeps extends FeatureContext {
  readonly table: EndpointsView<EndpointRow>;
  readonly returnRoutes: Pick<ReturnRoutes, "inForce" | "revision">;
  readonly announced: Pick<Announcements, "all" | "revision">;
}

/** What this feature reads from the machine. */
export interface SourcesPlatform {
  /** Lists the host's addresses and networks outside the mesh. @throws HOST_NETLINK_REFUSED */
  outsideAddresses(): Promise<OutsideAddresses>;
}

export const realSourcesPlatform: SourcesPlatform = { outsideAddresses };

export function sourcesFeature(
  deps: SourcesDeps,
  platform: SourcesPlatform,
): Feature & { lists(): SourceLists | undefined } {
  /** The host's addresses and networks outside the mesh. Undefined until they have been read. */
  const host = new Variable<OutsideAddresses | undefined>(undefined, isDeepStrictEqual);
  const hostReader = deps.controllers.add({
    name: "the list of this host's networks",
    warningKind: "protection",
    inputs: { routes: deps.kernel.changes(({ routes }) => routes) },
    apply: async () => host.set(await platform.outsideAddresses()),
  });

  const ranges = rangesInput(deps);
  const inputs = { host, ranges, containers: containersInput(deps, ranges), routes: routesInput(deps) };
  const sources = derived(
    inputs,
    ({ host, ranges, containers, routes }) => host && planSources({ host, containers, ...ranges, ...routes }),
    isDeepStrictEqual,
  );
  const controller = deps.controllers.add({
    name: "the check of source addresses",
    warningKind: "protection",
    inputs: { sources },
    apply: ({ sources }) => sources && deps.spoofing.guardSources(sources),
  });

  return {
    name: "sources",
    lists: () => sources.get(),
    async begin() {
      await hostReader.start();
      await hostReader.applied();
      await controller.start();
    },
    async prepare(row) {
      // Containers that are adopted before this feature begins are still covered by the previous router's lists.
      const returnRoutes = deps.returnRoutes.inForce(row.hostInterface);
      if (controller.isStarted && isSpecial({ ...row, returnRoutes }, ranges.get().range)) await controller.applied();
    },
  };
}

type Ranges = Pick<SourcesInput, "range" | "ipv6Prefix">;

/** A joining host learns the mesh's range and IPv6 prefix together with the address owners. */
function rangesInput({ revisions, settings, ipam }: SourcesDeps): Input<Ranges> {
  const read = (): Ranges => ({ range: settings().range, ipv6Prefix: ipam().ipv6Prefix });
  return derived({ owners: revisions.owners }, read, isDeepStrictEqual);
}

/** The containers that affect the address lists. Most have only addresses of the mesh's range, and cause no update. */
function containersInput({ table, returnRoutes }: SourcesDeps, ranges: Input<Ranges>) {
  return derived(
    { rows: rowsOf(table), ranges, returnRoutes: returnRoutes.revision },
    ({ rows, ranges: { range } }) =>
      rows
        .map((row) => ({ ...row, returnRoutes: returnRoutes.inForce(row.hostInterface) }))
        .filter((row) => isSpecial(row, range)),
    isDeepStrictEqual,
  );
}

function isSpecial(row: Attachment & { readonly returnRoutes: readonly string[] | undefined }, range: Cidr): boolean {
  const isOutside = row.addresses.some(({ address }) => !cidrContains(range, address));
  return isOutside || Boolean(row.allowed?.length || row.routes || row.podRoutes || row.returnRoutes);
}

/** The approved routes that hosts announce, and the networks of all approvals. */
function routesInput(deps: SourcesDeps): Input<Pick<SourcesInput, "routes" | "approved">> {
  const { announced, self, ipam } = deps;
  const approvals = routeApprovals.on(deps).entries;
  const range = derived({ owners: deps.revisions.owners }, () => ipam().range, isDeepStrictEqual);
  // Only a Kubernetes node may offer Services, and the list of members says which hosts are nodes.
  const inputs = { announced: announced.revision, approvals, range, members: deps.revisions.members };
  return derived(inputs, ({ range, approvals }) => ({
    routes: announced
      .all(range)
      .filter(({ isApproved }) => isApproved)
      .map(({ network, twoWay, host }) => ({ network, twoWay, isOwn: host === self })),
    approved: approvals.flatMap(([{ id }]) => parseCidr(id) ?? []),
  }));
}
