/** Why a host that has no address ring cannot get one, when waiting does not help. Pure. */
import type { RouterStatus } from "./router-status.ts";

/** Undefined: the host has a ring, or a host that it dials may still accept it. */
export function joinRefusalOf({ mesh, ipam }: Pick<RouterStatus, "mesh" | "ipam">): string | undefined {
  if (ipam.range !== undefined) return undefined;
  // All hosts may have the same list of targets, which then includes this host.
  const others = mesh.connections
    .filter(({ reason }) => reason?.code !== "self")
    // Any host can begin a handshake, and members keep dialling a former member's address.
    .filter(({ outbound, state }) => outbound || state === "established");
  if (others.some(({ state }) => state !== "failed")) return undefined;
  const refused = others.find(({ outbound }) => outbound);
  if (refused?.reason === undefined) return undefined;
  const { byRemote, message, code } = refused.reason;
  // Any host at that address can send this text, so it must not look like weave's advice.
  const speaker = byRemote ? "the other end says: " : "";
  return `this host cannot join the mesh of ${refused.address}: ${speaker}${message} (${code})`;
}
