/**
 * An Ethernet interface of the host as a LAN port: whether it may be one, and how it joins a bridge and is given back. The interface's
 * alias records its former settings, so that they can be restored without a router, and are forgotten when the interface is.
 */

import { readFile } from "node:fs/promises";
import { ipFamilies } from "../../base/ip.ts";
import { gateDevice } from "../../host/gate.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { getLink, type Link, listLinks, setLink } from "../../host/netlink/link.ts";
import { listRoutes } from "../../host/netlink/route.ts";
import { errnoOf } from "../../host/netlink/rtnetlink.ts";
import { listChains } from "../../host/nftables/listing.ts";
import { readSysctl, releaseSysctls, writeSysctls } from "../../host/sysctl.ts";
import { lanMtu, lanTableOf, lanTablePrefix } from "./lan-rules.ts";

/** Whether it was up, its setting `disable_ipv6`, and its former alias. */
const aliasPattern = /^weave-lan:(up|down):([01]):(.*)$/s;
const ourNames = /^(weave|vethwe)/;
/** They receive only frames for their own MAC, or are switches themselves. */
const unfitKinds = ["bridge", "openvswitch", "macvlan", "macvtap", "ipvlan", "ipvtap"];

export function isLanPort(link: Link): boolean {
  return aliasPattern.test(link.alias ?? "");
}

/** Why the interface cannot be a LAN port, with a remedy; undefined: it can. */
export async function refusalOf(link: Link): Promise<string | undefined> {
  const { name, master, kind } = link;
  if (ourNames.test(name)) return "it belongs to weave. Name an Ethernet port of the host";
  if (!link.isEthernet || unfitKinds.includes(kind))
    return `${kind ? `its type is ${kind}` : "it is not an Ethernet interface"}. Name an Ethernet port, a bond or a VLAN interface`;
  if (await isWireless(name)) return "it is wireless, and cannot send from the MACs of other devices. Use a cable";
  if (master !== undefined && !(isLanPort(link) && ourNames.test(master)))
    return `it is a port of ${master}. Use another interface, or remove it from ${master}`;
  // For a veth, `parent` is the other end.
  const others = [...(await linkSummaries()).values()].filter((other) => other.kind !== "veth");
  const upper = (await Promise.all(others.map((other) => getLink(other.name)))).find(
    (other) => other?.parent?.index === link.index && other.parent.netns === undefined,
  );
  if (upper !== undefined) return `it carries the interface ${upper.name}. Use an interface that the host does not use`;
  const address = (await listAddresses(name)).find((one) => !one.address.startsWith("fe80:"))?.address;
  if (address !== undefined)
    return `it has the address ${address}. Use an interface that the host does not use, or remove the address`;
  const route = await routeThrough(link);
  if (route !== undefined) return `the route ${route} uses it. Use an interface that the host does not use`;
  return undefined;
}

async function isWireless(name: string): Promise<boolean> {
  // Unlike /sys, this file shows the network namespace of the process.
  const listed = await readFile("/proc/self/net/wireless", "utf8").catch(() => "");
  return listed.split("\n").some((line) => line.trimStart().startsWith(`${name}:`));
}

/** The destination of a route, other than those that come with a link-local address. Without address and route it carries no underlay. */
async function routeThrough({ name, index }: Link): Promise<string | undefined> {
  for (const family of ipFamilies) {
    const routes = await listRoutes({ family, deviceIndex: index });
    const found = routes.find(
      ({ destination, devices }) => devices.includes(name) && !/^(fe80|ff00):/.test(destination),
    );
    if (found !== undefined) return found.destination.endsWith("/0") ? "default" : found.destination;
  }
  return undefined;
}

const ipv6Setting = (name: string) => `net/ipv6/conf/${name}/disable_ipv6`;

/** Brings the interface up, without an IP stack. Its rules must exist already. */
export async function takeInterface(link: Link): Promise<void> {
  const { name, isUp, alias: former = "" } = link;
  const ipv6 = await readSysctl(ipv6Setting(name));
  if (!isLanPort(link)) {
    const alias = `weave-lan:${isUp ? "up" : "down"}:${ipv6 === "0" ? 0 : 1}:${former}`;
    await setLink(name, { alias });
  }
  if (ipv6 !== undefined) await writeSysctls({ [ipv6Setting(name)]: "1" });
  if (!isUp) await setLink(name, { isUp: true });
}

/** Puts the port into the bridge, and lets the bridge's TAP device pass frames of the LAN's size. */
export async function joinBridge(port: string, bridge: string, tap: string): Promise<void> {
  const mtu = (await getLink(bridge))?.mtu ?? lanMtu;
  if (mtu < lanMtu) {
    // A bridge follows its smallest port, unless its MTU was changed once.
    for (const bytes of [mtu + 1, mtu]) await setLink(bridge, { mtu: bytes });
    await setLink(tap, { mtu: lanMtu });
  }
  await gateDevice(port, "port");
  await setLink(port, { master: bridge });
  await kernelOf().gate.update();
}

/** No error if the interface is gone. */
export async function leaveBridge(port: string): Promise<void> {
  await setLink(port, { master: "" }).catch((error) => {
    if (errnoOf(error) !== "ENODEV") throw error;
  });
}

/** Restores the interface and removes its rules. No error if it is gone, or was never taken. */
export async function releaseInterface(name: string): Promise<void> {
  const link = await getLink(name);
  if (link === undefined) releaseSysctls([ipv6Setting(name)]);
  const [, state, ipv6 = "1", alias = ""] = aliasPattern.exec(link?.alias ?? "") ?? [];
  if (link !== undefined && state !== undefined) {
    if (ourNames.test(link.master ?? "")) await leaveBridge(name);
    await gateDevice(name, "none");
    // The host may have begun to use the interface.
    const isUnused = state === "down" && (await refusalOf(link)) === undefined;
    if ((await readSysctl(ipv6Setting(name))) !== undefined) await writeSysctls({ [ipv6Setting(name)]: ipv6 });
    releaseSysctls([ipv6Setting(name)]);
    await setLink(name, { alias, ...(isUnused && { isUp: false }) });
  }
  await kernelOf().set(`LAN port ${name}`, { tables: [{ ...lanTableOf(name), chains: [] }] });
}

/** Releases all LAN ports but these. */
export async function releaseLanPorts(kept: readonly string[] = []): Promise<void> {
  const tables = (await listChains()).map(({ table }) => table.name).filter((name) => name.startsWith(lanTablePrefix));
  const taken = (await listLinks()).filter(isLanPort).map(({ name }) => name);
  for (const name of new Set([...taken, ...tables.map((table) => table.slice(lanTablePrefix.length))]))
    if (!kept.includes(name)) await releaseInterface(name);
}

/** The MTU for a TAP device: `mtu`, or that of the LAN if its bridge has a LAN port. So a restart does not interrupt larger frames. */
export async function tapMtu(tap: string, mtu: number): Promise<number> {
  const found = await getLink(tap);
  const isWidened = found?.master !== undefined && found.mtu === lanMtu && mtu < lanMtu;
  return isWidened && (await listLinks()).some((link) => link.master === found.master && isLanPort(link))
    ? lanMtu
    : mtu;
}
