/**
 * The gateway of containers, of a route or of `weave expose --from` must forward packets that arrive on its other interfaces. `net.ipv4.ip_forward=1` would make it a
 * router between all its networks, also after `weave reset`. So where that setting is 0, a gateway turns on forwarding
 * for single interfaces, and ingress-rules.ts lets them forward only to the mesh. The guard also records them.
 * A host that publishes ports does the same for IPv6, which has such a setting since Linux 6.17.
 */

import { familyOf, type IpFamily, ipFamilies, ipOf, linkLocalIpv6, prefixContains } from "../../base/ip.ts";
import { overlayBridge } from "../../host/bridge.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { listElements } from "../../host/nftables/listing.ts";
import { isSysctlKept, readSysctl, releaseSysctls, writeSysctls } from "../../host/sysctl.ts";
import { ingressTable, openedSets } from "./ingress-rules.ts";

/** Names of interfaces, for each family. */
export type Interfaces = Readonly<Record<IpFamily, readonly string[]>>;

export const noInterfaces: Interfaces = { IPv4: [], IPv6: [] };

const hostWide = { IPv4: "net/ipv4/ip_forward", IPv6: "net/ipv6/conf/all/forwarding" } as const;

/** The setting that makes one interface forward. IPv6's `forwarding` of an interface changes only its neighbour discovery. */
export function forwardingOf(name: string, family: IpFamily): string {
  return family === "IPv4" ? `net/ipv4/conf/${name}/forwarding` : `net/ipv6/conf/${name}/force_forwarding`;
}

/** Whether the host forwards IPv6 already, or `forwardFrom` can turn that on. */
export async function canForwardIpv6(): Promise<boolean> {
  return (await readSysctl(hostWide.IPv6)) === "1" || (await readSysctl(forwardingOf("all", "IPv6"))) !== undefined;
}

/** The interfaces outside the mesh that have an address of this family, other than an IPv6 link-local one. */
export async function outsideInterfaces(family: IpFamily): Promise<readonly string[]> {
  return (await listAddresses())
    .filter(({ address }) => familyOf(address) === family && !prefixContains(linkLocalIpv6, ipOf(address)))
    .map(({ device }) => device)
    .filter((name) => name !== "lo" && !name.startsWith(overlayBridge));
}

/**
 * Makes these interfaces forward, and turns forwarding off where an earlier call turned it on. `guard` must replace the guard; it gets
 * the interfaces that forward only for this reason.
 * @throws the errors of `guard`
 */
export async function forwardFrom(wanted: Interfaces, guard: (opened: Interfaces) => Promise<void>): Promise<void> {
  const opened = { IPv4: await closeAllBut(wanted.IPv4, "IPv4"), IPv6: await closeAllBut(wanted.IPv6, "IPv6") };
  await guard(opened);
  const settings = ipFamilies.flatMap((family) => opened[family].map((name) => [forwardingOf(name, family), "1"]));
  await writeSysctls(Object.fromEntries(settings));
}

/** Turns forwarding off where it is no longer wanted. Returns those of `wanted` that would not forward without weave. */
async function closeAllBut(wanted: readonly string[], family: IpFamily): Promise<readonly string[]> {
  const before = ((await listElements(ingressTable, openedSets[family])) ?? []).map(({ key }) => String(key[0]));
  const isRouter = (await readSysctl(hostWide[family])) === "1";
  const opened: string[] = [];
  for (const name of isRouter ? [] : new Set(wanted)) {
    // A kept setting is ours also after another program flushed the guard.
    const isOurs = before.includes(name) || isSysctlKept(forwardingOf(name, family));
    const value = await readSysctl(forwardingOf(name, family));
    if (value === "0" || (isOurs && value !== undefined)) opened.push(name);
  }
  for (const name of before.filter((one) => !opened.includes(one))) {
    const setting = forwardingOf(name, family);
    releaseSysctls([setting]);
    // In IPv4 the host-wide setting works through those of the interfaces.
    const isNeeded = isRouter && family === "IPv4";
    if (!isNeeded && (await readSysctl(setting)) === "1") await writeSysctls({ [setting]: "0" });
    releaseSysctls([setting]);
  }
  return opened;
}
