/** Why a host that has no address ring cannot get one, when waiting does not help. Pure. */
import type { RouterStatus } from "./router-status.ts";

/**
 * Returns why this host cannot join a mesh, if all hosts that it dials have refused it. Undefined if it has the address
 * ring, or if one of those hosts may still accept it.
 */
export function joinRefusalOf({ mesh, ipam }: Pick<RouterStatus, "mesh" | "ipam">): string | undefined {
  if (ipam.range !== undefined) return undefined;
  // Ignore connections to this host itself: all hosts may share one list of targets, which then includes this host.
  const others = mesh.connections
    .filter(({ reason }) => reason?.code !== "self")
    // Ignore inbound attempts: any host can begin a handshake, and members keep dialling a former member's address.
    .filter(({ outbound, state }) => outbound || state === "established");
  if (others.some(({ state }) => state !== "failed")) return undefined;
  const refused = others.find(({ outbound }) => outbound);
  if (refused?.reason === undefined) return undefined;
  const { byRemote, message, code } = refused.reason;
  // Mark a remote message as a quotation. Any host at that address can send it, so it must not look like weave's
  // advice.
  const speaker = byRemote ? "the peer reports: " : "";
  return `this host cannot join the mesh at ${refused.address}: ${speaker}${message} (${code})`;
}
