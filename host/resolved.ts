/** systemd-resolved, which can send the queries for one domain to the DNS server of one interface (resolvectl(1)). */

import { readFileSync } from "node:fs";
import { type Ipv4, parseIpv4 } from "../base/address.ts";
import { resolvConf, serversIn } from "./resolv-conf.ts";
import { run } from "./run.ts";
import { readText } from "./text-file.ts";

/** It lists the host's real servers, and the search domains of all interfaces. */
export const resolvedConf = "/run/systemd/resolve/resolv.conf";

/** The servers that the host's programs query, directly or through systemd-resolved. */
export function ipv4NameServers(): readonly Ipv4[] {
  return [resolvConf, resolvedConf].flatMap(serversIn).flatMap((server) => parseIpv4(server) ?? []);
}

/**
 * Identifies the running instance by the inode of its socket at 127.0.0.53:53; undefined: there is none. Its files and its bus would
 * also show an instance of another network namespace, to which our interface's index means another interface.
 */
export function resolvedInstance(): string | undefined {
  return /^ *\d+: 3500007F:0035(?: +\S+){7} +(\d+)/m.exec(readFileSync("/proc/self/net/udp", "latin1"))?.[1];
}

/** Undefined if the file cannot be read. */
export function resolvedSearches(domain: string): boolean | undefined {
  const text = readText(resolvedConf);
  return text === undefined ? undefined : (/^search (.*)/m.exec(text)?.[1]?.split(" ").includes(domain) ?? false);
}

const resolvectl = (...words: string[]) => run("resolvectl", words, { timeoutMs: 5_000 });

/** Makes `domain` a search domain, whose queries go to `server`, like those for `zones`. @throws HOST_COMMAND_FAILED */
export async function routeDomain(
  device: string,
  domain: string,
  server: string,
  zones: readonly string[] = [],
): Promise<void> {
  // These come first: a server on a default route gets all queries, and Docker copies it into containers.
  for (const setting of ["default-route", "llmnr", "mdns", "dnssec", "dnsovertls"])
    await resolvectl(setting, device, "no");
  await resolvectl("dns", device, server);
  await resolvectl("domain", device, domain, ...zones.map((zone) => `~${zone}`));
}

/** Undoes `routeDomain`. @throws HOST_COMMAND_FAILED */
export async function unrouteDomain(device: string): Promise<void> {
  await resolvectl("domain", device, "");
}
