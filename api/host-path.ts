/** The path to a host in the words that users read. Pure. */
import type { HostView } from "./hosts.ts";
import type { DatapathPeerView, PathView } from "./status.ts";

export type HostPath = Pick<HostView, "path" | "via" | "rttMicros" | "endpoint" | "interface" | "loss">;

/** The fields of a `HostPath` for a host to which no path is in use. */
export const unmeasured = { via: null, rttMicros: null, endpoint: null, interface: null, loss: null } as const;

/**
 * Returns the path that the next packet to the peer will take. In contrast, `DatapathPeerView.path` is the path of the
 * last packet, which may have been sent long ago.
 */
export function pathTo({ candidates, rttMicros, fast }: DatapathPeerView): HostPath {
  const used = candidates.find(({ state }) => state === "in-use");
  const direct = candidates.find(({ path }) => path === "sleeve");
  if (used?.path === "fast") return { path: "direct", ...factsOf(used), rttMicros: fast?.rttMicros ?? rttMicros };
  if (direct !== undefined && (used === direct || (direct.state === "ready" && direct.blocked === null)))
    return { path: direct.blocked ? "tcp" : "direct", ...factsOf(direct), rttMicros };
  const ready = candidates.filter(({ state }) => state === "ready");
  const relay = [used, ...ready].find((candidate) => candidate?.path === "relay" && candidate.silent !== true);
  if (relay !== undefined) return { path: "relayed", ...factsOf(relay) };
  if (direct?.state === "ready") return { path: "tcp", ...unmeasured, rttMicros };
  const isIdle = direct?.state === "idle" || candidates.some(({ path, state }) => path === "relay" && state === "idle");
  return { path: isIdle ? "idle" : "unreachable", ...unmeasured };
}

function factsOf(path: PathView): Omit<HostPath, "path"> {
  return {
    via: path.via,
    rttMicros: path.rttMicros,
    endpoint: path.endpoint,
    interface: path.interface,
    loss: path.loss,
  };
}

/** Formats the endpoint and local interface that a path's datagrams use. @example "172.31.0.12:6783 on eth1" */
export function underlayText(path: Pick<HostPath, "endpoint" | "interface">): string {
  if (path.endpoint === null) return "-";
  return path.interface === null ? path.endpoint : `${path.endpoint} on ${path.interface}`;
}

/** Describes a path in a few words for users. @example "relayed via h2" */
export function pathText({ path, via }: Pick<HostPath, "path" | "via">): string {
  if (path === "relayed") return `relayed via ${via}`;
  if (path === "tcp") return "TCP fallback";
  return path === "self" ? "this host" : path;
}
