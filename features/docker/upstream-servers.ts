/**
 * The DNS servers that Docker's resolver asks from inside a container, where egress rules would apply (decision 0119). The container can
 * write its own resolv.conf, so that file is no source.
 */
import { isLoopback, parseIp } from "../../base/ip.ts";
import { resolvConf, serversIn } from "../../host/resolv-conf.ts";
import { resolvedConf } from "../../host/resolved.ts";

/** Docker's choice on a host without servers. */
const fallback = ["8.8.8.8", "8.8.4.4", "2001:4860:4860::8888", "2001:4860:4860::8844"];
/** From this release on, Docker asks the host's servers from the host's namespace. */
const asksFromHostSince = 28;

/** `chosen`: the container's `--dns`, or else the daemon's. `release` returns Docker's major version, or 0 if that is unknown. */
export async function serversAskedInside(
  chosen: readonly unknown[],
  release: () => Promise<number>,
): Promise<readonly string[]> {
  if (chosen.length > 0) return withoutLoopback(chosen);
  const listed = serversIn(resolvConf);
  // Docker looks behind systemd-resolved.
  const ofHost = listed.join() === "127.0.0.53" ? [...listed, ...serversIn(resolvedConf)] : listed;
  if (ofHost.length === 0) return fallback;
  return (await release()) >= asksFromHostSince ? [] : withoutLoopback(ofHost);
}

export function withoutLoopback(servers: readonly unknown[]): readonly string[] {
  return servers.flatMap((one) => parseIp(String(one)) ?? []).filter((ip) => !isLoopback(ip));
}
