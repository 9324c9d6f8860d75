/** Tells `LabelWarnings` about all of Docker's networks and containers, including those that exit before they can be inspected. */
import { egressLabel } from "../containers/allowlist.ts";
import type { LabelWarnings } from "../containers/label-warnings.ts";
import type { RuntimeFollower } from "../containers/runtime-follower.ts";
import type { DockerAdapter } from "./adapter.ts";
import { isWeaveNetwork } from "./known-networks.ts";

/** Call it once, before the follower subscribes to Docker's events. */
export function watchLabels(adapter: DockerAdapter, follower: RuntimeFollower, warnings: LabelWarnings): void {
  warnings.follow("docker", adapter.containers);
  adapter.watchInspections((container) => warnings.inspected("docker", container));
  adapter.networks.watch((networks) => {
    const stray = networks.filter((network) => network.egress !== undefined && !isWeaveNetwork(network));
    warnings.setStrayNetworks("docker", stray);
  });
  adapter.watchStarts({
    label: egressLabel,
    sinceMs: () => warnings.resume("docker"),
    started(start) {
      // With `--rm`, the inspection after the container's creation may be the only one that succeeds.
      const created = adapter.containers.get(start.id);
      void follower
        .refresh(start.id)
        .then(() => warnings.started("docker", start, adapter.containers.get(start.id) ?? created));
    },
  });
}
