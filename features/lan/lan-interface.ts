/**
 * Checks whether an Ethernet interface of the host can be a LAN port, adds it to a bridge, and restores it afterwards.
 * The interface's former settings are recorded in its alias, so that they can be restored without a router, and
 * disappear with the interface.
 */

import { readFile } from "node:fs/promises";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { ipFamilies } from "../../base/ip.ts";
import { readSysctl } from "../../host/devices/sysctl.ts";
import { gateDevice } from "../../host/filter/gate.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { getLink, type Link, listLinks, setLink } from "../../host/netlink/link.ts";
import { listRoutes } from "../../host/netlink/route.ts";
import { errnoOf } from "../../host/netlink/rtnetlink.ts";
import { listChains } from "../../host/nftables/listing.ts";
import { lanMtu, lanTableOf, lanTablePrefix } from "./lan-rules.ts";

/**
 * Matches the interface alias of a LAN port. The alias records the interface's former state: whether it was up or down,
 * its sysctl `disable_ipv6`, and its previous alias.
 */
const aliasPattern = /^weave-lan:(up|down):([01]):(.*)$/s;
const ourNames = /^(weave|vethwe)/;
/**
 * Link types that cannot be LAN ports, because they receive only frames for their own MAC, or are switches themselves.
 */
const unfitKinds = ["bridge", "openvswitch", "macvlan", "macvtap", "ipvlan", "ipvtap"];

export function isLanPort(link: Link): boolean {
  return aliasPattern.test(link.alias ?? "");
}

/** Returns why the interface cannot be a LAN port, with a remedy. Returns undefined if it can be one. */
export async function lanPortRefusal(link: Link): Promise<string | undefined> {
  const { name, master, kind } = link;
  if (ourNames.test(name)) return "it belongs to weave. Specify one of the host's Ethernet ports";
  if (!link.isEthernet || unfitKinds.includes(kind))
    return `${kind ? `its type is ${kind}` : "it is not an Ethernet interface"}. Specify an Ethernet port, a bond or a VLAN interface`;
  if (await isWireless(name))
    return "it is a wireless interface, which cannot send from other devices' MAC addresses. Use a wired interface";
  if (master !== undefined && !(isLanPort(link) && ourNames.test(master)))
    return `it is a port of ${master}. Use a different interface, or remove it from ${master}`;
  // Look for an interface that is stacked on this one. Veths are skipped, because a veth's `parent` is its other end.
  const others = [...(await linkSummaries()).values()].filter((candidate) => candidate.kind !== "veth");
  const upper = (await Promise.all(others.map((candidate) => getLink(candidate.name)))).find(
    (candidate) => candidate?.parent?.index === link.index && candidate.parent.netns === undefined,
  );
  if (upper !== undefined)
    return `it is the parent of interface ${upper.name}. Choose an interface that the host is not using`;
  const address = (await listAddresses(name)).find((assigned) => !assigned.address.startsWith("fe80:"))?.address;
  if (address !== undefined)
    return `it has the address ${address}. Choose an interface that the host is not using, or remove the address`;
  const route = await routeThrough(link);
  if (route !== undefined) return `it is used by the route ${route}. Choose an interface that the host is not using`;
  return undefined;
}

async function isWireless(name: string): Promise<boolean> {
  // Unlike /sys, this file lists the interfaces of this process's own network namespace.
  const listed = await readFile("/proc/self/net/wireless", "utf8").catch(fallBackTo("", "wireless-list-is-unreadable"));
  return listed.split("\n").some((line) => line.trimStart().startsWith(`${name}:`));
}

/**
 * Returns the destination of a route through the interface, ignoring the routes that come with a link-local address. An
 * interface without addresses and routes cannot carry underlay traffic.
 */
async function routeThrough({ name, index }: Link): Promise<string | undefined> {
  for (const family of ipFamilies) {
    const routes = await listRoutes({ family, deviceIndex: index });
    const found = routes.find(
      ({ destination, nextHops }) =>
        nextHops.some(({ device }) => device === name) && !/^(fe80|ff00):/.test(destination),
    );
    if (found !== undefined) return found.destination.endsWith("/0") ? "default" : found.destination;
  }
  return undefined;
}

const ipv6Setting = (name: string) => `net/ipv6/conf/${name}/disable_ipv6`;

/**
 * Records the interface's settings in its alias, disables IPv6 on it, and brings it up. The port's nftables rules must
 * exist already.
 */
export async function takeInterface(kernel: Kernel, link: Link): Promise<void> {
  const { name, isUp, alias: former = "" } = link;
  const ipv6 = await readSysctl(ipv6Setting(name));
  if (!isLanPort(link)) {
    const alias = `weave-lan:${isUp ? "up" : "down"}:${ipv6 === "0" ? 0 : 1}:${former}`;
    await setLink(name, { alias });
  }
  if (ipv6 !== undefined) await kernel.sysctls.write({ [ipv6Setting(name)]: "1" });
  if (!isUp) await setLink(name, { isUp: true });
}

/** Adds the port to the bridge, and raises the MTU of the bridge's TAP device to that of the LAN. */
export async function joinBridge(kernel: Kernel, port: string, bridge: string, tap: string): Promise<void> {
  const mtu = (await getLink(bridge))?.mtu ?? lanMtu;
  if (mtu < lanMtu) {
    // A bridge takes the smallest MTU of its ports unless its own MTU was ever changed. So pin the bridge's MTU by
    // changing it and changing it back.
    for (const bytes of [mtu + 1, mtu]) await setLink(bridge, { mtu: bytes });
    await setLink(tap, { mtu: lanMtu });
  }
  await gateDevice(kernel, port, "port");
  await setLink(port, { master: bridge });
  await kernel.gate.update();
}

/** Removes the port from its bridge. Does nothing if the interface no longer exists. */
export async function leaveBridge(port: string): Promise<void> {
  await setLink(port, { master: "" }).catch((error) => {
    if (errnoOf(error) !== "ENODEV") throw error;
  });
}

/**
 * Restores the interface's former settings, and removes its nftables rules. Also succeeds if the interface no longer
 * exists, or never was a LAN port.
 */
export async function releaseInterface(kernel: Kernel, name: string): Promise<void> {
  const link = await getLink(name);
  if (link === undefined) kernel.sysctls.release([ipv6Setting(name)]);
  const [, state, ipv6 = "1", alias = ""] = aliasPattern.exec(link?.alias ?? "") ?? [];
  if (link !== undefined && state !== undefined) {
    if (ourNames.test(link.master ?? "")) await leaveBridge(name);
    await gateDevice(kernel, name, "none");
    // An interface that was down is set down again, unless the host has begun to use it in the meantime.
    const isUnused = state === "down" && (await lanPortRefusal(link)) === undefined;
    if ((await readSysctl(ipv6Setting(name))) !== undefined) await kernel.sysctls.write({ [ipv6Setting(name)]: ipv6 });
    kernel.sysctls.release([ipv6Setting(name)]);
    await setLink(name, { alias, ...(isUnused && { isUp: false }) });
  }
  await kernel.set(`LAN port ${name}`, { tables: [{ ...lanTableOf(name), chains: [] }] });
}

/** Releases all LAN ports of this host, except the interfaces named in `kept`. */
export async function releaseLanPorts(kernel: Kernel, kept: readonly string[] = []): Promise<void> {
  const tables = (await listChains()).map(({ table }) => table.name).filter((name) => name.startsWith(lanTablePrefix));
  const taken = (await listLinks()).filter(isLanPort).map(({ name }) => name);
  for (const name of new Set([...taken, ...tables.map((table) => table.slice(lanTablePrefix.length))]))
    if (!kept.includes(name)) await releaseInterface(kernel, name);
}

/**
 * Returns the MTU to set on a TAP device, which is normally `mtu`. A device that already has the LAN's MTU keeps it if
 * its bridge has a LAN port, so that a restart of the router does not interrupt large frames.
 */
export async function tapMtu(tap: string, mtu: number): Promise<number> {
  const found = await getLink(tap);
  const isWidened = found?.master !== undefined && found.mtu === lanMtu && mtu < lanMtu;
  return isWidened && (await listLinks()).some((link) => link.master === found.master && isLanPort(link))
    ? lanMtu
    : mtu;
}
