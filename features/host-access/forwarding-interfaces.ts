/**
 * Turns on IP forwarding for single interfaces. A host that is the gateway of containers, of a route or of
 * `weave expose --from` must forward packets that arrive on its other interfaces. `net.ipv4.ip_forward=1` would make it
 * a router between all its networks, also after `weave reset`. So where that setting is 0, the host turns on forwarding
 * for each interface, and the firewall rules of ingress-rules.ts (the *guard*) let these interfaces forward only to the
 * mesh. A file under /run records the interfaces. The guard cannot serve as that record, because a flush of the ruleset
 * deletes it, and the next router would then assume that the administrator had turned forwarding on. A host that
 * publishes ports does the same for IPv6, which has a setting for single interfaces since Linux 6.17.
 */

import { rmSync } from "node:fs";
import { familyOf, type IpFamily, ipFamilies, ipOf, linkLocalIpv6, prefixContains } from "../../base/ip.ts";
import { jsonIn } from "../../base/json/values.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { readSysctl } from "../../host/devices/sysctl.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { readText } from "../../host/files/text-file.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { listAddresses } from "../../host/netlink/address.ts";

/** Names of interfaces, for each family. */
export type Interfaces = Readonly<Record<IpFamily, readonly string[]>>;

export const noInterfaces: Interfaces = { IPv4: [], IPv6: [] };

const hostWide = { IPv4: "net/ipv4/ip_forward", IPv6: "net/ipv6/conf/all/forwarding" } as const;

/**
 * Returns the sysctl that makes one interface forward. For IPv6 that is `force_forwarding`, because an interface's
 * `forwarding` changes only its neighbour discovery.
 */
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
 * Makes the wanted interfaces forward, and turns forwarding off on other interfaces where an earlier call turned it on.
 * @param file records these interfaces by index, because an index survives a rename
 * @param guard must rewrite the firewall rules. It gets the interfaces that forward only because weave turned that on.
 * @throws the errors of `guard`, and the system's error for the file
 */
export async function forwardFrom(
  { sysctls }: Kernel,
  wanted: Interfaces,
  file: string,
  guard: (opened: Interfaces) => Promise<void>,
): Promise<void> {
  const links = [...(await linkSummaries()).values()];
  const recorded = jsonIn(Buffer.from(readText(file) ?? "")) as Partial<Record<IpFamily, unknown>> | null | undefined;
  const close = (family: IpFamily) => {
    const indexes = recorded?.[family];
    const before = links
      .filter(({ index }) => Array.isArray(indexes) && indexes.includes(index))
      .map(({ name }) => name);
    return closeAllBut(sysctls, wanted[family], before, family);
  };
  const opened = { IPv4: await close("IPv4"), IPv6: await close("IPv6") };
  const indexesOf = (names: readonly string[]) =>
    links.filter(({ name }) => names.includes(name)).map(({ index }) => index);
  if (opened.IPv4.length + opened.IPv6.length === 0) rmSync(file, { force: true });
  else placeFile(file, 0o600, JSON.stringify({ IPv4: indexesOf(opened.IPv4), IPv6: indexesOf(opened.IPv6) }));
  await guard(opened);
  const settings = ipFamilies.flatMap((family) => opened[family].map((name) => [forwardingOf(name, family), "1"]));
  await sysctls.write(Object.fromEntries(settings));
}

/**
 * Turns forwarding off where it is no longer wanted. Returns the wanted interfaces that would not forward without
 * weave.
 */
async function closeAllBut(
  sysctls: Kernel["sysctls"],
  wanted: readonly string[],
  before: readonly string[],
  family: IpFamily,
): Promise<readonly string[]> {
  const isRouter = (await readSysctl(hostWide[family])) === "1";
  const opened: string[] = [];
  for (const name of isRouter ? [] : new Set(wanted)) {
    const value = await readSysctl(forwardingOf(name, family));
    if (value === "0" || (before.includes(name) && value !== undefined)) opened.push(name);
  }
  for (const name of before.filter((earlier) => !opened.includes(earlier))) {
    const setting = forwardingOf(name, family);
    sysctls.release([setting]);
    // Leave the setting on if the host forwards IPv4 globally, because `ip_forward` works through the interfaces'
    // settings.
    const isNeeded = isRouter && family === "IPv4";
    if (!isNeeded && (await readSysctl(setting)) === "1") await sysctls.write({ [setting]: "0" });
    sysctls.release([setting]);
  }
  return opened;
}
