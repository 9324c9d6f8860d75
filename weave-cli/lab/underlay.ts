/**
 * The underlay of a lab: a switch that is a namespace of its own, with one port for each host. A host's cable is a veth
 * pair, `eth0` inside the host and a port called like the host in the switch. Two sets of the switch's nftables rules,
 * keyed by (port in, port out), list the pairs that cannot reach each other: `apart` (the topology has no link) and
 * `cut` (`weave lab cut`). The switch drops their packets, and the hosts get no error, as with a broken path on the
 * Internet. Broadcasts are dropped by the same sets, so a cut is complete. Packets to addresses that hosts have left
 * (`left4`, `left6`) are dropped, too: neighbours would still send to the old MAC, and a host that forwards would
 * answer for them.
 *
 * A layout (`layout.ts`) gives a host a second cable: to the switch from the NAT router of its second uplink, or to a
 * private network, which is another bridge in the switch's namespace. The set `dead` lists the ports of cables that
 * carry nothing.
 */

import { hasIpv6, readSysctl, writeSysctls } from "../../host/devices/sysctl.ts";
import { deleteLink } from "../../host/netlink/link.ts";
import { netnsOfName } from "../../host/netns.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { counter, discard, type Element, match, type NamedSet, set } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { run } from "../../host/run.ts";
import { ipBatch } from "./ip-batch.ts";
import { type Cable, cables } from "./layout.ts";
import { hostsOf, type Lab, type LabHost, publicSubnets, switchNetns } from "./state.ts";

/**
 * Returns the switch's ports for one cable of a host, or none if the host lacks that cable. The first uplink has two
 * port names, because a link emulator (`line.ts`) may be inserted into it.
 */
export function portsOfCable(host: LabHost, cable: Cable): readonly string[] {
  if (cable === "uplink1") return [host.name, farPort(host.name)];
  const exists = cable === "uplink2" ? host.uplink2 !== undefined : host.privateAddress !== undefined;
  return exists ? [secondPort(host)] : [];
}

function portsOf(host: LabHost): readonly string[] {
  return cables.flatMap((cable) => portsOfCable(host, cable));
}

function secondPort(host: LabHost): string {
  return `${host.name}-2`;
}

/** Returns the name of the bridge port that takes the place of the host's port while a link emulator is inserted. */
export function farPort(host: string): string {
  return `${host}-sw`;
}

type PairSet = "apart" | "cut";

export const switchBridge = "sw";
/** Name of a host's interface on the underlay. */
export const underlayInterface = "eth0";
/** Name of a host's interface for its second uplink or its private network. */
export const secondInterface = "eth1";
export const underlayMtu = 1500;
/** A /16 holds all IPv4 addresses of the underlay: 10.99.0.1 is h1, and 10.99.1.1 is h1 after its first move. */
const underlayPrefixLength = 16;
/**
 * The default gateway on a public underlay. No interface has its MAC, so packets to unknown addresses vanish silently.
 */
const internetGateway = { address: `${publicSubnets.first}.254`, mac: "02:99:00:00:01:00" };

export type HostPair = readonly [LabHost, LabHost];
const pairSet = (name: PairSet) => ({ name, key: ["ifname", "ifname"] }) as const satisfies NamedSet;
const dead: NamedSet = { name: "dead", key: "ifname" };
const left4: NamedSet = { name: "left4", key: "ipv4_addr" };
const left6: NamedSet = { name: "left6", key: "ipv6_addr" };

function switchRules(): Transaction {
  const to = changes();
  to.addTable();
  for (const namedSet of [pairSet("apart"), pairSet("cut"), dead, left4, left6]) to.addSet(namedSet);
  to.addChain("passing", { type: "filter", hook: "forward", priority: 0 });
  to.replaceRules("passing", [
    [match(["iifname", "oifname"], "==", set("apart")), counter, discard],
    [match(["iifname", "oifname"], "==", set("cut")), counter, discard],
    // On a dead cable drop only IP and let ARP pass. Otherwise the NAT router would report the loss with ICMP errors.
    ...(["ip", "ip6"] as const).flatMap((protocol) =>
      (["iifname", "oifname"] as const).map((port) => [
        match("meta protocol", "==", protocol),
        match(port, "==", set("dead")),
        counter,
        discard,
      ]),
    ),
    [match("ip daddr", "==", set("left4")), counter, discard],
    [match("ip6 daddr", "==", set("left6")), counter, discard],
  ]);
  return to;
}

function changes(): Transaction {
  return new Transaction({ family: "bridge", name: "lab" });
}

/** Creates the switch, still without hosts, and blocks the pairs of hosts that the topology does not link. */
export async function makeSwitch(lab: Lab): Promise<void> {
  const name = switchNetns(lab);
  const netns = netnsOfName(name);
  await run("ip", ["netns", "add", name]);
  // The bridge of a private network is named after its layout.
  const privateBridges = hostsOf(lab).flatMap(({ layout, privateAddress }) =>
    layout && privateAddress ? [layout] : [],
  );
  const bridges = [switchBridge, ...new Set(privateBridges)].flatMap((bridge) => [
    `link add name ${bridge} type bridge stp_state 0 forward_delay 0 mcast_snooping 0`,
    `link set dev ${bridge} addrgenmode none`,
    `link set dev ${bridge} up`,
  ]);
  await ipBatch(["link set dev lo up", ...bridges], netns);
  await commit(switchRules(), netns);
  // A switch must not filter packets, whatever the machine's settings.
  await unfilterBridges(netns);
  await changePairs(lab, "apart", "add", absentPairs(lab));
}

/** Keeps bridged frames out of a namespace's IP firewall. If br_netfilter is loaded, a new namespace filters them. */
export async function unfilterBridges(netns: string): Promise<void> {
  const filters = ["net/bridge/bridge-nf-call-iptables", "net/bridge/bridge-nf-call-ip6tables"];
  if ((await readSysctl(filters[0] as string)) === undefined) return;
  await writeSysctls(Object.fromEntries(filters.map((filter) => [filter, "0"])), netns);
}

/**
 * Lays the cables between the switch and the host, or its outermost NAT routers, and gives those ends their addresses.
 */
export async function plugIn(lab: Lab, host: LabHost): Promise<void> {
  const layCable = async (port: string, bridge: string, end: CableEnd) => {
    const netns = netnsOfName(end.netns);
    const mac = end.mac === undefined ? "" : `address ${end.mac} `;
    await ipBatch(
      [
        `link add name ${port} mtu ${underlayMtu} type veth peer name ${end.link} ${mac}mtu ${underlayMtu} netns ${netns}`,
        `link set dev ${port} master ${bridge} addrgenmode none`,
        `link set dev ${port} up`,
      ],
      netnsOfName(switchNetns(lab)),
    );
    await ipBatch(["link set dev lo up", `link set dev ${end.link} up`, ...end.lines], netns);
  };
  await unplug(lab, host);
  const lines = [...addressLines(host), ...routeLines(lab, host)];
  await layCable(host.name, switchBridge, { netns: host.edgeNetns, link: underlayInterface, mac: host.mac, lines });
  if (host.uplink2 !== undefined) {
    const { router, address } = host.uplink2;
    const lines = [`address add ${address}/24 dev ${underlayInterface}`, ...routeLines(lab, { address4: address })];
    await layCable(secondPort(host), switchBridge, { netns: router, link: underlayInterface, lines });
  }
  if (host.layout !== undefined && host.privateAddress !== undefined) {
    // A cloud's host has one card, and reaches the private network through its NAT router.
    const isCloud = host.layout === "cloud";
    const netns = isCloud ? host.edgeNetns : host.netns;
    const address = isCloud ? `172.31.1.${host.number}/16` : `${host.privateAddress}/24`;
    const lines = [`address add ${address} dev ${secondInterface}`];
    await layCable(secondPort(host), host.layout, { netns, link: secondInterface, lines });
  }
}

interface CableEnd {
  readonly netns: string;
  readonly link: string;
  /** The interface's MAC. The default is random, and link emulators do not impair frames for an unknown MAC. */
  readonly mac?: string;
  /** Lines of `ip -batch` that configure the interface. */
  readonly lines: readonly string[];
}

/** Lines of `ip -batch` that give the host its addresses on the underlay. */
export function addressLines(host: LabHost, link = underlayInterface): readonly string[] {
  const { address4, address6 } = host;
  const prefixLength = address4?.startsWith("10.") ? underlayPrefixLength : 24;
  return [
    ...(address4 === undefined ? [] : [`address add ${address4}/${prefixLength} dev ${link}`]),
    ...(address6 === undefined || !hasIpv6 ? [] : [`address add ${address6}/64 dev ${link} nodad`]),
  ];
}

/**
 * Returns the lines of `ip -batch` that add the routes of a host with a public address. All public subnets are on-link,
 * so that a frame has the MAC of its destination host and not that of a gateway. Link emulators recognize hosts by MAC.
 */
export function routeLines(lab: Lab, { address4 }: Pick<LabHost, "address4">): readonly string[] {
  if (lab.layouts === undefined || address4 === undefined) return [];
  return [
    ...Object.values(publicSubnets).map((subnet) => `route replace ${subnet}.0/24 dev ${underlayInterface}`),
    `neighbour replace ${internetGateway.address} lladdr ${internetGateway.mac} dev ${underlayInterface}`,
    `route replace default via ${internetGateway.address}`,
  ];
}

/** Makes the switch drop all packets to the host's present addresses, which the host is about to give up. */
export async function leaveAddresses(lab: Lab, host: LabHost): Promise<void> {
  const { address4, address6 } = host;
  const to = changes();
  if (address4 !== undefined) to.addElements(left4, [{ key: address4 }]);
  if (address6 !== undefined) to.addElements(left6, [{ key: address6 }]);
  await commit(to, netnsOfName(switchNetns(lab)));
}

/** Deletes the host's cables to the switch. That also ends the host's link emulator. */
export async function unplug(lab: Lab, host: LabHost): Promise<void> {
  for (const port of portsOf(host)) await deleteLink(port, netnsOfName(switchNetns(lab)));
}

/** Whether the topology has a link between two hosts, by number from 1. */
export function isLinked(lab: Pick<Lab, "hosts" | "topology">, a: number, b: number): boolean {
  const distance = Math.abs(a - b);
  switch (lab.topology) {
    case "full":
      return true;
    case "line":
      return distance === 1;
    case "ring":
      return distance === 1 || distance === lab.hosts - 1;
    case "star":
      return a === 1 || b === 1;
  }
}

/**
 * Returns the address at which `from` can dial `to`: its public address, or else its address in a shared private
 * network.
 */
export function addressToDial(from: LabHost, to: LabHost): string | undefined {
  if (to.isPublic) return to.address;
  return from.layout === to.layout ? to.privateAddress : undefined;
}

/** Whether one of two linked hosts can dial the other: it cannot when both are behind NATs and share no network. */
export function isDialable(lab: Lab, a: LabHost, b: LabHost): boolean {
  return isLinked(lab, a.number, b.number) && (addressToDial(a, b) ?? addressToDial(b, a)) !== undefined;
}

/** Adds (from, to) pairs of hosts to a set, or deletes them. Idempotent. */
export async function changePairs(
  lab: Lab,
  name: PairSet,
  change: "add" | "delete",
  pairs: readonly HostPair[],
): Promise<void> {
  if (pairs.length === 0) return;
  const elements = pairs.flatMap(([from, to]) =>
    portsOf(from).flatMap((enters) => portsOf(to).map((leaves) => ({ key: [enters, leaves] }))),
  );
  await changeSet(lab, pairSet(name), change, elements);
}

/** Lets ports drop all IP packets while their links stay up, or undoes that. Idempotent. */
export async function changeDeadPorts(lab: Lab, change: "add" | "delete", ports: readonly string[]): Promise<void> {
  await changeSet(
    lab,
    dead,
    change,
    ports.map((key) => ({ key })),
  );
}

async function changeSet(
  lab: Lab,
  named: NamedSet,
  change: "add" | "delete",
  elements: readonly Element[],
): Promise<void> {
  const to = changes();
  // The kernel refuses to delete a missing element, so add it first in the same transaction.
  to.addElements(named, elements);
  if (change === "delete") to.deleteElements(named, elements);
  await commit(to, netnsOfName(switchNetns(lab)));
}

function absentPairs(lab: Lab): readonly HostPair[] {
  const hosts = hostsOf(lab);
  return hosts.flatMap((from) =>
    hosts
      .filter((to) => to.number !== from.number && !isLinked(lab, from.number, to.number))
      .map((to) => [from, to] as const),
  );
}
