/**
 * `weave publish`: a host forwards its ports to containers on any host (features/publish/README.md#published-ports).
 */
import type { PublicationView } from "../../api/publish.ts";
import { event } from "../../base/machine.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Feature } from "../feature.ts";
import { rivalsWarning } from "./binding.ts";
import { ClosedPorts, pauseMs } from "./closed-ports.ts";
import { publishTable } from "./forwarding-rules.ts";
import { GatewayHealth } from "./gateway-health.ts";
import { publicationViews, publishHandlers } from "./handlers.ts";
import { type Publication, portsText } from "./ports.ts";
import { Publisher } from "./publisher.ts";
import { ReturnRoutes, type ReturnRoutesDeps } from "./return-routes.ts";

/**
 * Creates the feature. The router registers its `returnRoutes` as a separate feature, because that must begin earlier.
 */
export function publishFeature(deps: ReturnRoutesDeps): Feature & {
  readonly returnRoutes: ReturnRoutes;
  readonly publications: () => readonly PublicationView[];
  readonly stored: () => readonly Publication[];
} {
  const publisher = new Publisher(deps);
  const health = new GatewayHealth(deps, () => void reconcile());
  const returnRoutes = new ReturnRoutes(deps, () => publisher.granted(), health);
  const closedPorts = new ClosedPorts(deps);
  const checkPorts = coalesced(() => closedPorts.check([...publisher.all, ...publisher.granted()]));
  let isRunning = false;
  let warnings: readonly string[] = [];
  const apply = coalesced(async () => {
    if (!isRunning) return;
    await publisher.reconcile();
    // Check for listening programs before writing the return routes. `weave publish add` waits for these routes, so by
    // then it also knows whether the port is closed.
    if (isRunning) await checkPorts();
    if (isRunning) await returnRoutes.refresh();
    warnings = [];
  });
  const reconcile = (): Promise<void> =>
    apply().catch(({ message }: Error) => {
      const warning = `cannot apply the rules of weave publish: ${message}`;
      if (!warnings.includes(warning)) deps.event(event("warn", "ports-not-published", { reason: message }));
      warnings = [warning];
    });
  const portWarnings = () =>
    [...publisher.problems()].flatMap(([publication, problem]) =>
      [problem, rivalsWarning(deps, publication)].flatMap((text) =>
        text ? `the published port ${portsText(publication.hostPorts)} ${text}` : [],
      ),
    );
  return {
    name: "Published",
    returnRoutes,
    stored: () => publisher.all,
    publications: () => publicationViews(deps, publisher),
    handlers: publishHandlers(deps, publisher, async () => {
      await apply();
      await returnRoutes.tried();
    }),
    tasks: [
      { everyMs: 5_000, run: reconcile },
      { everyMs: pauseMs.least, run: async () => (closedPorts.isDue ? checkPorts() : undefined) },
    ],
    begin() {
      isRunning = true;
      deps.directory.watch(() => void reconcile());
      deps.table.watch(() => void reconcile());
      deps.kernel.watch((changed) => (changed.table(publishTable.name) ? publisher.forgetFlows([]) : undefined));
      void reconcile();
    },
    close() {
      isRunning = false;
      health.watch([]);
    },
    update(names) {
      if (publisher.approved.update(names).length > 0) void reconcile();
    },
    presentChanged: () => void reconcile(),
    statusLine: () =>
      publisher.all.map(({ hostPorts, name }) => `${portsText(hostPorts)} to ${name}`).join(", ") || undefined,
    warningKind: "networks",
    warnings: () => [...warnings, ...portWarnings()],
  };
}
