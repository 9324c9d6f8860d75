/**
 * Finds the DNS servers that Docker's resolver queries from inside a container, where egress rules would apply
 * (decision 0119). The container's own resolv.conf is not used, because the container can write to it.
 */
import { isLoopback, parseIp } from "../../base/ip.ts";
import { resolvConf, serversIn } from "../../host/system/resolv-conf.ts";
import { resolvedConf } from "../../host/system/resolved.ts";

/** The public DNS servers that Docker uses if the host has none. */
const fallback = ["8.8.8.8", "8.8.4.4", "2001:4860:4860::8888", "2001:4860:4860::8844"];
/** From this major version on, Docker queries the host's DNS servers from the host's namespace. */
const asksFromHostSince = 28;

/**
 * Returns the DNS servers that Docker's resolver queries from the container's namespace.
 * @param chosen the container's `--dns`, or else the daemon's
 * @param hostServers returns the result of `hostNameServers`
 * @param release returns Docker's major version, or 0 if that is unknown
 */
export async function serversAskedInside(
  chosen: readonly unknown[],
  hostServers: () => readonly string[],
  release: () => Promise<number>,
): Promise<readonly string[]> {
  if (chosen.length > 0) return withoutLoopback(chosen);
  const ofHost = hostServers();
  if (ofHost.length === 0) return fallback;
  return (await release()) >= asksFromHostSince ? [] : withoutLoopback(ofHost);
}

/** Returns the DNS servers that Docker finds on the host. */
export function hostNameServers(): readonly string[] {
  const listed = serversIn(resolvConf);
  // If the host lists only systemd-resolved's stub, Docker uses the upstream servers of systemd-resolved.
  const isStubOnly = listed.length === 1 && listed[0] === "127.0.0.53";
  return isStubOnly ? [...listed, ...serversIn(resolvedConf)] : listed;
}

export function withoutLoopback(servers: readonly unknown[]): readonly string[] {
  return servers.flatMap((server) => parseIp(String(server)) ?? []).filter((ip) => !isLoopback(ip));
}
