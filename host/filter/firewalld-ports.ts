/**
 * Reads which of the host's ports firewalld allows. Weave's bridges are in the zone `trusted`, where firewalld filters
 * nothing, so weave's own rules enforce this list (docs/design/firewalls.md#firewalld-and-network-managers).
 */

import { publicIpv6 } from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { publicIpv4 } from "../../base/public-address.ts";
import { readText } from "../files/text-file.ts";
import { run } from "../run.ts";
import { hasFirewalldRules } from "./firewall.ts";

export interface OpenPorts {
  /** The IP protocol number. */
  readonly protocol: number;
  /** Inclusive. Absent if the whole protocol is allowed. */
  readonly ports?: { readonly from: number; readonly to: number } | undefined;
}

export interface FirewalldPorts {
  readonly open: readonly OpenPorts[];
  /** Weave's bridges that the administrator has put into another zone, where firewalld filters them. `*` ends a prefix. */
  readonly zonedBridges: readonly string[];
  /** A rich rule of the default zone that may deny the mesh. If there is one, that zone's ports are not in `open`. */
  readonly denyingRule?: string | undefined;
}

/** Runs `firewall-cmd` with one argument, and returns its output. */
type Query = (argument: string) => Promise<string>;

export const portProtocols: Readonly<Record<string, number>> = { tcp: 6, udp: 17, dccp: 33, sctp: 132 };
const publicAddresses = IpSet.of([publicIpv4, publicIpv6]);

/**
 * Returns undefined if firewalld is not running, or allows everything.
 * @param ranges the mesh's range in each IP family
 * @throws HOST_COMMAND_FAILED if the kernel has firewalld's rules, but the daemon does not answer
 */
export async function readFirewalldPorts(ranges: readonly string[]): Promise<FirewalldPorts | undefined> {
  if (!(await hasFirewalldRules())) return undefined;
  return queryPorts(async (argument) => (await run("firewall-cmd", [argument])).stdout, ranges);
}

/** Collects the ports, protocols and services of the default zone and of the zone `trusted`. */
export async function queryPorts(query: Query, ranges: readonly string[]): Promise<FirewalldPorts | undefined> {
  const [defaultName, listing] = await Promise.all([query("--get-default-zone"), query("--list-all-zones")]);
  const zones = new Map(listing.split(/^(?=\S)/m).map((text) => [text.split(/\s/, 1)[0], text]));
  const defaultZone = zones.get(defaultName.trim()) ?? "";
  const denyingRule = defaultZone.match(/(?<=^\s+)rule .*/gm)?.find((rule) => mayDenyMesh(rule, ranges));
  if (denyingRule === undefined && valuesOf(defaultZone, "target").includes("ACCEPT")) return undefined;

  const sections = [zones.get("trusted") ?? "", ...(denyingRule === undefined ? [defaultZone] : [])];
  const services = new Set(sections.flatMap((zone) => valuesOf(zone, "services")));
  for (const name of services) {
    const service = await query(`--info-service=${name}`);
    // Such a service, for example dhcpv6-client, is not open at the host's ordinary addresses.
    if (valuesOf(service, "destination").length > 0) continue;
    sections.push(service);
    for (const included of valuesOf(service, "includes")) services.add(included);
  }
  const zonedBridges = [...zones]
    .flatMap(([name, zone]) => (name === "trusted" ? [] : valuesOf(zone, "interfaces")))
    .filter((name) => /^weave($|net)/.test(name))
    .map((name) => name.replace(/\+$/, "*"));
  return { open: sections.flatMap(openPortsIn), zonedBridges, denyingRule };
}

/** Returns the words of a line such as `  ports: 80/tcp 53/udp`. */
function valuesOf(section: string, field: string): readonly string[] {
  return new RegExp(`^ +${field}:(.*)`, "m").exec(section)?.[1]?.match(/\S+/g) ?? [];
}

/** Whether a rich rule may close a port to the mesh. Bans of public addresses, as fail2ban adds them, do not. */
function mayDenyMesh(rule: string, ranges: readonly string[]): boolean {
  if (!/ (reject|drop)\b/.test(rule) || rule.includes(" icmp-type ")) return false;
  const banned = IpSet.parse([/ source address="([^"]+)"/.exec(rule)?.[1] ?? "0.0.0.0/0"]).ranges[0];
  return banned === undefined || !publicAddresses.without(IpSet.parse(ranges)).covers(banned);
}

function openPortsIn(section: string): readonly OpenPorts[] {
  const ports = valuesOf(section, "ports").flatMap((text) => {
    const [range = "", name = ""] = text.split("/");
    const protocol = portProtocols[name];
    const [from, to = from] = /^\d+-\d+$/.test(range)
      ? range.split("-").map(Number)
      : [numberIn("/etc/services", range)];
    if (protocol === undefined || from === undefined || to === undefined) return [];
    return { protocol, ports: { from: Math.min(from, to), to: Math.max(from, to) } };
  });
  const protocols = valuesOf(section, "protocols").flatMap((name) => numberIn("/etc/protocols", name) ?? []);
  return [...ports, ...protocols.map((protocol) => ({ protocol }))];
}

/** Resolves a port or protocol, which firewalld accepts as a number or by its name in this file. */
function numberIn(file: string, name: string): number | undefined {
  if (/^\d+$/.test(name)) return Number(name);
  const rows = (readText(file) ?? "").split("\n").map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
  const number = rows.find((row) => name !== "" && row.includes(name))?.[1];
  return number === undefined ? undefined : Number.parseInt(number, 10);
}
