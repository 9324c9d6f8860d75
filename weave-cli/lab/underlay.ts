/**
 * The underlay of a lab: a switch that is a namespace of its own, with one port for each host. A host's cable is a veth
 * pair, `eth0` inside the host and a port called like the host in the switch. Two sets of the switch's nftables rules,
 * keyed by (port in, port out), list the pairs that cannot reach each other: `apart` (the topology has no link) and
 * `cut` (`weave lab cut`). The switch drops their packets, and the hosts get no error, as with a broken path on the
 * Internet. Broadcasts are dropped by the same sets, so a cut is complete. Packets to addresses that hosts have left
 * (`left4`, `left6`) are dropped, too: neighbours would still send to the old MAC, and a host that forwards would
 * answer for them.
 */

import { deleteLink } from "../../host/netlink/link.ts";
import { netnsOfName } from "../../host/netns.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { counter, discard, match, type NamedSet, set } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { run } from "../../host/run.ts";
import { hasIpv6, readSysctl, writeSysctls } from "../../host/sysctl.ts";
import { ipBatch } from "./ip-batch.ts";
import { hostsOf, type Lab, type LabHost, switchNetns } from "./state.ts";

/** Ports by which a host's frames may come in: its cable, or the far end of a line put into it. */
function portsOf(host: string): readonly string[] {
  return [host, farPort(host)];
}

/** The end of the line's own cable that is in the bridge, while the host has a line. */
export function farPort(host: string): string {
  return `${host}-sw`;
}

type PairSet = "apart" | "cut";

export const switchBridge = "sw";
/** Name of a host's interface on the underlay. */
export const underlayInterface = "eth0";
export const underlayMtu = 1500;
/** IPv4: 10.99.0.1 is h1, and 10.99.1.1 is h1 after its first move. */
const underlayPrefixLength = 16;

type NamePair = readonly [string, string];
const pairSet = (name: PairSet) => ({ name, key: ["ifname", "ifname"] }) as const satisfies NamedSet;
const left4: NamedSet = { name: "left4", key: "ipv4_addr" };
const left6: NamedSet = { name: "left6", key: "ipv6_addr" };

function switchRules(): Transaction {
  const to = changes();
  to.addTable();
  for (const one of [pairSet("apart"), pairSet("cut"), left4, left6]) to.addSet(one);
  to.addChain("passing", { type: "filter", hook: "forward", priority: 0 });
  to.replaceRules("passing", [
    [match(["iifname", "oifname"], "==", set("apart")), counter, discard],
    [match(["iifname", "oifname"], "==", set("cut")), counter, discard],
    [match("ip daddr", "==", set("left4")), counter, discard],
    [match("ip6 daddr", "==", set("left6")), counter, discard],
  ]);
  return to;
}

function changes(): Transaction {
  return new Transaction({ family: "bridge", name: "lab" });
}

/** Makes the switch, with no host in it, and the topology's missing links. */
export async function makeSwitch(lab: Lab): Promise<void> {
  const name = switchNetns(lab);
  const netns = netnsOfName(name);
  await run("ip", ["netns", "add", name]);
  await ipBatch(
    [
      "link set dev lo up",
      `link add name ${switchBridge} type bridge stp_state 0 forward_delay 0 mcast_snooping 0`,
      `link set dev ${switchBridge} addrgenmode none`,
      `link set dev ${switchBridge} up`,
    ],
    netns,
  );
  await commit(switchRules(), netns);
  // A switch must not filter packets, whatever the machine's settings.
  await unfilterBridges(netns);
  await changePairs(lab, "apart", "add", absentPairs(lab));
}

/** Keeps bridged frames of a namespace from its IP firewall. With br_netfilter loaded, a new namespace filters them. */
export async function unfilterBridges(netns: string): Promise<void> {
  const filters = ["net/bridge/bridge-nf-call-iptables", "net/bridge/bridge-nf-call-ip6tables"];
  if ((await readSysctl(filters[0] as string)) === undefined) return;
  await writeSysctls(Object.fromEntries(filters.map((filter) => [filter, "0"])), netns);
}

/** Lays the cable between the switch and the host, or its outermost NAT router, and gives that end its addresses. */
export async function plugIn(lab: Lab, host: LabHost): Promise<void> {
  const inSwitch = netnsOfName(switchNetns(lab));
  const atEdge = netnsOfName(host.edgeNetns);
  await unplug(lab, host);
  await ipBatch(
    [
      `link add name ${host.name} mtu ${underlayMtu} type veth peer name ${underlayInterface} address ${host.mac} mtu ${underlayMtu} netns ${atEdge}`,
      `link set dev ${host.name} master ${switchBridge} addrgenmode none`,
      `link set dev ${host.name} up`,
    ],
    inSwitch,
  );
  await ipBatch(["link set dev lo up", ...addressLines(host), `link set dev ${underlayInterface} up`], atEdge);
}

/** Lines of `ip -batch` that give the host its addresses on the underlay. */
export function addressLines(host: LabHost, link = underlayInterface): readonly string[] {
  const { address4, address6 } = host;
  return [
    ...(address4 === undefined ? [] : [`address add ${address4}/${underlayPrefixLength} dev ${link}`]),
    ...(address6 === undefined || !hasIpv6 ? [] : [`address add ${address6}/64 dev ${link} nodad`]),
  ];
}

/** Lets a host's addresses lead nowhere from now on. */
export async function leaveAddresses(lab: Lab, host: LabHost): Promise<void> {
  const { address4, address6 } = host;
  const to = changes();
  if (address4 !== undefined) to.addElements(left4, [{ key: address4 }]);
  if (address6 !== undefined) to.addElements(left6, [{ key: address6 }]);
  await commit(to, netnsOfName(switchNetns(lab)));
}

/** Pulls a host's cables out, which also ends its line. */
export async function unplug(lab: Lab, host: LabHost): Promise<void> {
  for (const port of portsOf(host.name)) await deleteLink(port, netnsOfName(switchNetns(lab)));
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

/** Whether one of two linked hosts can dial the other: it cannot when both are behind NATs. */
export function isDialable(lab: Lab, a: LabHost, b: LabHost): boolean {
  return isLinked(lab, a.number, b.number) && (a.nat === "none" || b.nat === "none");
}

/** Adds (from, to) pairs of host names to a set, or deletes them. Idempotent. */
export async function changePairs(
  lab: Lab,
  name: PairSet,
  change: "add" | "delete",
  pairs: readonly NamePair[],
): Promise<void> {
  if (pairs.length === 0) return;
  const elements = pairs.flatMap(([from, to]) =>
    portsOf(from).flatMap((enters) => portsOf(to).map((leaves) => ({ key: [enters, leaves] }))),
  );
  const to = changes();
  // The kernel refuses to delete a missing element, so add it first in the same transaction.
  to.addElements(pairSet(name), elements);
  if (change === "delete") to.deleteElements(pairSet(name), elements);
  await commit(to, netnsOfName(switchNetns(lab)));
}

function absentPairs(lab: Lab): readonly NamePair[] {
  const hosts = hostsOf(lab);
  return hosts.flatMap((from) =>
    hosts
      .filter((to) => to.number !== from.number && !isLinked(lab, from.number, to.number))
      .map((to) => [from.name, to.name] as const),
  );
}
