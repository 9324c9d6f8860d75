/**
 * An Ethernet interface of the host as a LAN port: whether it may be one, and how it joins a bridge and is given back. The interface's
 * alias records its former settings, so that they can be restored without a router, and are forgotten when the interface is.
 */
import { readFile } from "node:fs/promises";
import { allAddresses, ipBatch, type LinkRecord, showLink, showLinks } from "../../host/link.ts";
import { listChains } from "../../host/nftables/listing.ts";
import { removeTable } from "../../host/nftables/remove-table.ts";
import { run } from "../../host/run.ts";
import { readSysctl, releaseSysctls, writeSysctls } from "../../host/sysctl.ts";
import { lanMtu, lanTableOf, lanTablePrefix } from "./lan-rules.ts";

/** Whether it was up, its setting `disable_ipv6`, and its former alias. */
const aliasPattern = /^weave-lan:(up|down):([01]):(.*)$/s;
const ourNames = /^(weave|vethwe)/;
/** They receive only frames for their own MAC, or are switches themselves. */
const unfitKinds = ["bridge", "openvswitch", "macvlan", "macvtap", "ipvlan", "ipvtap"];

export function isLanPort(link: LinkRecord): boolean {
  return aliasPattern.test(link.ifalias ?? "");
}

/** Why the interface cannot be a LAN port, and what to do; undefined: it can. */
export async function refusalOf(link: LinkRecord): Promise<string | undefined> {
  const { ifname: name, master } = link;
  const kind = link.linkinfo?.info_kind ?? "";
  if (ourNames.test(name)) return "it belongs to weave. Name an Ethernet port of the host";
  if (link.link_type !== "ether" || unfitKinds.includes(kind))
    return `its type is ${kind || link.link_type}. Name an Ethernet port, a bond or a VLAN interface`;
  if (await isWireless(name)) return "it is wireless, and cannot send from the MACs of other devices. Use a cable";
  if (master !== undefined && !(isLanPort(link) && ourNames.test(master)))
    return `it is a port of ${master}. Use another interface, or remove it from ${master}`;
  // For a veth, `link` names the other end.
  const upper = (await showLinks([])).find((other) => other.link === name && other.linkinfo?.info_kind !== "veth");
  if (upper !== undefined)
    return `it carries the interface ${upper.ifname}. Use an interface that the host does not use`;
  const address = (await allAddresses(name)).find((one) => !one.startsWith("fe80:"));
  if (address !== undefined)
    return `it has the address ${address}. Use an interface that the host does not use, or remove the address`;
  const route = await routeThrough(name);
  if (route !== undefined) return `the route ${route} uses it. Use an interface that the host does not use`;
  return undefined;
}

async function isWireless(name: string): Promise<boolean> {
  // Unlike /sys, this file shows the network namespace of the process.
  const listed = await readFile("/proc/self/net/wireless", "utf8").catch(() => "");
  return listed.split("\n").some((line) => line.trimStart().startsWith(`${name}:`));
}

interface RouteRow {
  readonly dst: string;
  readonly nexthops?: readonly { readonly dev?: string }[];
}

/** The destination of a route, other than those that come with a link-local address. Without address and route it carries no underlay. */
async function routeThrough(name: string): Promise<string | undefined> {
  for (const family of ["-4", "-6"]) {
    const routes = async (...selection: string[]) => {
      const { stdout } = await run("ip", ["-j", family, "route", "show", "table", "all", ...selection]);
      return JSON.parse(stdout.trim() || "[]") as readonly RouteRow[];
    };
    const found =
      (await routes("dev", name)).find(({ dst }) => !/^(fe80|ff00):/.test(dst)) ??
      (await routes("default")).find(({ nexthops }) => nexthops?.some(({ dev }) => dev === name));
    if (found !== undefined) return found.dst;
  }
  return undefined;
}

const ipv6Setting = (name: string) => `net/ipv6/conf/${name}/disable_ipv6`;

/** Brings the interface up, without an IP stack. Its rules must exist already. */
export async function takeInterface(link: LinkRecord): Promise<void> {
  const { ifname: name, flags, ifalias = "" } = link;
  const ipv6 = await readSysctl(ipv6Setting(name));
  if (!isLanPort(link)) {
    const alias = `weave-lan:${flags.includes("UP") ? "up" : "down"}:${ipv6 === "0" ? 0 : 1}:${ifalias}`;
    await run("ip", ["link", "set", "dev", name, "alias", alias]);
  }
  if (ipv6 !== undefined) await writeSysctls({ [ipv6Setting(name)]: "1" });
  if (!flags.includes("UP")) await ipBatch([`link set dev ${name} up`]);
}

/** Puts the port into the bridge, and lets the bridge's TAP device pass frames of the LAN's size. */
export async function joinBridge(port: string, bridge: string, tap: string): Promise<void> {
  const mtu = (await showLink(bridge))?.mtu ?? lanMtu;
  // A bridge follows its smallest port, unless its MTU was changed once.
  const widening = [mtu + 1, mtu].map((bytes) => `link set dev ${bridge} mtu ${bytes}`);
  await ipBatch([
    ...(mtu < lanMtu ? [...widening, `link set dev ${tap} mtu ${lanMtu}`] : []),
    `link set dev ${port} master ${bridge}`,
  ]);
}

/** No error if the interface is gone. */
export async function leaveBridge(port: string): Promise<void> {
  await run("ip", ["link", "set", "dev", port, "nomaster"], { acceptStatus: [0, 1] });
}

/** Restores the interface and removes its rules. No error if it is gone, or was never taken. */
export async function releaseInterface(name: string): Promise<void> {
  const link = await showLink(name);
  if (link === undefined) releaseSysctls([ipv6Setting(name)]);
  const [, state, ipv6 = "1", alias = ""] = aliasPattern.exec(link?.ifalias ?? "") ?? [];
  if (link !== undefined && state !== undefined) {
    if (ourNames.test(link.master ?? "")) await leaveBridge(name);
    // The host may have begun to use the interface.
    const isUnused = state === "down" && (await refusalOf(link)) === undefined;
    if ((await readSysctl(ipv6Setting(name))) !== undefined) await writeSysctls({ [ipv6Setting(name)]: ipv6 });
    releaseSysctls([ipv6Setting(name)]);
    await run("ip", ["link", "set", "dev", name, "alias", alias, ...(isUnused ? ["down"] : [])]);
  }
  await removeTable(lanTableOf(name));
}

/** Releases all LAN ports but these. */
export async function releaseLanPorts(kept: readonly string[] = []): Promise<void> {
  const tables = (await listChains()).map(({ table }) => table.name).filter((name) => name.startsWith(lanTablePrefix));
  const taken = (await showLinks([])).filter(isLanPort).map(({ ifname }) => ifname);
  for (const name of new Set([...taken, ...tables.map((table) => table.slice(lanTablePrefix.length))]))
    if (!kept.includes(name)) await releaseInterface(name);
}

/** The MTU for a TAP device: `mtu`, or that of the LAN if its bridge has a LAN port. So a restart does not interrupt larger frames. */
export async function tapMtu(tap: string, mtu: number): Promise<number> {
  const found = await showLink(tap);
  const isWidened = found?.master !== undefined && found.mtu === lanMtu && mtu < lanMtu;
  return isWidened && (await showLinks(["master", found.master])).some(isLanPort) ? lanMtu : mtu;
}
