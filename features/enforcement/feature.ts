/** The enforcement report: its operation in the API, and its metrics. */
import { type EnforcementView, enforcementStates } from "../../api/enforcement.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { gauge, withReading } from "../../base/metric.ts";
import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import type { Feature } from "../feature.ts";
import type { EnforcementDeps } from "./deps.ts";
import { Enforcement } from "./enforcement.ts";
import { Monitor } from "./monitor.ts";

const enforcementMetrics = [
  gauge<EnforcementView>(
    "enforcement_hosts",
    "Number of hosts, grouped by whether they are enforcing the mesh's policies, removals and revocations. Exported only by admin hosts.",
    ["state"],
    ({ hosts }) => enforcementStates.map((state) => [hosts.filter((host) => host.state === state).length, { state }]),
  ),
  gauge<EnforcementView>(
    "enforcement_missing",
    "1 for each reachable host that is not enforcing the mesh's policies, removals and revocations. Exported only by admin hosts.",
    ["name", "cause"],
    ({ hosts }) =>
      hosts.flatMap(({ name, state, cause }) =>
        state === "offline" || cause === null || cause === "not-asked" ? [] : [[1, { name, cause }] as const],
      ),
  ),
];

export function enforcementFeature(deps: EnforcementDeps): Enforcement & Feature {
  const enforcement = new Enforcement(deps);
  const monitor = new Monitor(deps, enforcement);
  const feature: Feature = {
    name: "enforcement",
    begin: () => monitor.start(),
    close: () => monitor.close(),
    async metrics() {
      if (!deps.isAdmin(deps.self)) return [];
      const report = enforcement.report();
      // The monitor does not learn of changed invitations, or of failures that another feature's question has found.
      if (!report.enforced) monitor.schedule();
      return withReading(enforcementMetrics, report);
    },
    handlers: {
      async "GET /v1/enforcement"({ kinds, except, timeoutMs, isComplete }, signal) {
        const excepted = new Set(except.map((host) => deps.peerKeyOf(host)));
        // The other hosts enforce a confinement, but only a container's own host enforces its policies.
        const includes = (host: PeerKey, kind: RestrictionKind) => kind === "policies" || !excepted.has(host);
        const selection = { kinds: kinds && [...new Set(kinds)], includes };
        if (timeoutMs === undefined) return enforcement.report(selection);
        const report = await enforcement.ask(selection, timeoutMs, { signal, isComplete, checksSilent: true });
        if (!report.enforced) monitor.wake();
        return report;
      },
    },
  };
  return Object.assign(enforcement, feature);
}
