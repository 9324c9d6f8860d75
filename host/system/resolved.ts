/** systemd-resolved, which can send the queries for one domain to the DNS server of one interface (resolvectl(1)). */

import { readFileSync } from "node:fs";
import { type Ipv4, parseIpv4 } from "../../base/address.ts";
import { readText } from "../files/text-file.ts";
import { run } from "../run.ts";
import { resolvConf, serversIn } from "./resolv-conf.ts";

/** The file in which systemd-resolved lists the upstream DNS servers, and the search domains of all interfaces. */
export const resolvedConf = "/run/systemd/resolve/resolv.conf";

/** The servers that the host's programs query, directly or through systemd-resolved. */
export function ipv4NameServers(): readonly Ipv4[] {
  return [resolvConf, resolvedConf].flatMap(serversIn).flatMap((server) => parseIpv4(server) ?? []);
}

/**
 * Identifies the running systemd-resolved by the inode of its socket at 127.0.0.53:53. Returns undefined if there is
 * no such socket. The socket is used because it belongs to this network namespace. The files and the D-Bus service of
 * systemd-resolved may belong to an instance in another namespace, where the index of weave's interface would mean a
 * different interface.
 */
export function resolvedInstance(): string | undefined {
  return /^ *\d+: 3500007F:0035(?: +\S+){7} +(\d+)/m.exec(readFileSync("/proc/self/net/udp", "latin1"))?.[1];
}

/** Whether `domain` is a search domain of systemd-resolved. Undefined if its resolv.conf cannot be read. */
export function resolvedSearches(domain: string): boolean | undefined {
  const text = readText(resolvedConf);
  return text === undefined ? undefined : (/^search (.*)/m.exec(text)?.[1]?.split(" ").includes(domain) ?? false);
}

const resolvectl = (words: readonly string[]) => run("resolvectl", words, { timeoutMs: 5_000 });

/**
 * Makes systemd-resolved send the queries for `domain` and for `zones` to `server` on `device`. Only `domain` becomes a
 * search domain.
 * @throws HOST_COMMAND_FAILED
 */
export async function routeDomain(
  device: string,
  domain: string,
  server: string,
  zones: readonly string[] = [],
): Promise<void> {
  // Set these options before the server. With `default-route`, the server would get all of the host's queries, and
  // Docker would copy it into containers.
  for (const setting of ["default-route", "llmnr", "mdns", "dnssec", "dnsovertls"])
    await resolvectl([setting, device, "no"]);
  await resolvectl(["dns", device, server]);
  await resolvectl(["domain", device, domain, ...zones.map((zone) => `~${zone}`)]);
}

/** Undoes `routeDomain`. @throws HOST_COMMAND_FAILED */
export async function unrouteDomain(device: string): Promise<void> {
  await resolvectl(["domain", device, ""]);
}
