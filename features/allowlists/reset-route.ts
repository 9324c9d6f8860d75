/**
 * Lets the kernel reset the denied IPv6 connections between containers (features/allowlists/README.md#rejecting). The
 * kernel sends such a reset straight to the container's port, but only if a route lookup for it succeeds. A host
 * without IPv6 connectivity has no route that matches.
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Prefix } from "../../base/ip.ts";
import { mainPriority } from "../../host/kernel/routing-rules.ts";
import type { Kernel } from "../../host/kernel/state.ts";

const owner = "allowlist resets";
const table = 6793;
/** The kernel's default for IPv6. The reconciler recognizes its route only if the metric is declared. */
const metric = 1_024;
const claims = { routingNumbers: [table], includesIpv6: true };

/**
 * Adds a route of last resort for the host's own packets between two addresses of the mesh.
 * @param range the mesh's IPv6 range. If it is undefined, the route is removed
 * @throws HOST_NETLINK_REFUSED
 */
export async function setResetRoute(kernel: Pick<Kernel, "set">, range: Prefix | undefined): Promise<void> {
  if (range === undefined) return kernel.set(owner, { claims });
  try {
    await kernel.set(owner, {
      claims,
      // The route must not change what the host accepts. Through a bridge it would satisfy the reverse path check, and
      // with the type `local` the rules would take containers' addresses for the host's.
      routes: [{ table, type: "anycast", destination: range, device: "lo", metric }],
      routingRules: [{ family: "IPv6", priority: mainPriority + 1, from: range, inputDevice: "lo", table }],
    });
  } catch {
    // The kernel refuses the route if IPv6 is disabled on the host.
    ignoreError("denied-connections-time-out");
    await kernel.set(owner, { claims });
  }
}
