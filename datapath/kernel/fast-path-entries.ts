/**
 * The fast path's entries in the kernel. There are three kinds, which must agree with each other:
 * - the peers' addresses in the sets of the guard, the nftables rules that allow VXLAN only with these peers;
 * - the containers' MACs in the nftables maps `macs`, which steer frames to a VXLAN device;
 * - the VXLAN devices' forwarding entries.
 * Only differences are applied, in an order that never steers a frame to a missing forwarding entry: first MACs leave
 * the maps, then the other entries change, then MACs are added to the maps.
 *
 * A remote container's MAC is also pinned to the bridge's TAP port (`extern_learn`, which does not age), because on the
 * fast path no frame arrives through the TAP device to refresh it. Addresses are of either family, in the spelling of
 * RFC 5952, as the kernel prints them. MACs are given with their network (network-mac.ts).
 */

import { familyOf, ipFamilies } from "../../base/ip.ts";
import {
  defaultNetwork,
  networkOfBridge,
  networkOfVxlanDevice,
  tapOf,
  vxlanDevicesOf,
} from "../../host/devices/network-devices.ts";
import {
  deleteMacEntries,
  listForwardingEntries,
  type MacEntry,
  replaceMacEntries,
} from "../../host/netlink/neighbour.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { type Counts, hasChain, type ListedElement, listElements } from "../../host/nftables/listing.ts";
import type { Element, NamedSet } from "../../host/nftables/rules.ts";
import { type Table, Transaction } from "../../host/nftables/transaction.ts";
import { guardTable, live, macsOf, setsOf, steeringTable } from "./fast-path-rules.ts";
import { macIn, splitMac } from "./network-mac.ts";

export interface FastPathEntries {
  /** The underlay addresses to which VXLAN may be sent, and from which it is accepted. */
  readonly addresses: ReadonlySet<string>;
  /** For each remote container's MAC, the packet mark of the peer that it is behind, which is the peer's short id. */
  readonly steered: ReadonlyMap<string, number>;
  /** The underlay address for each MAC of a remote container, and for each peer's bridge MAC, which probes use. */
  readonly forwarded: ReadonlyMap<string, string>;
}

export const noFastPathEntries: FastPathEntries = { addresses: new Set(), steered: new Map(), forwarded: new Map() };

export interface FastPathCounters {
  /**
   * Counts of VXLAN datagrams, including probes, by the peer's underlay address, since the address entered the guard's
   * set. A GSO super-frame counts once.
   */
  readonly sent: ReadonlyMap<string, Counts>;
  readonly received: ReadonlyMap<string, Counts>;
}

/** Reads the entries from the kernel. */
export async function listFastPathEntries(netns?: string): Promise<FastPathEntries> {
  const addresses = await guardElements("receivers", netns);
  const networks = new Set([defaultNetwork]);
  const forwarded = new Map<string, string>();
  for (const { mac, device, address } of await listForwardingEntries(netns)) {
    const network = networkOfVxlanDevice(device) ?? networkOfBridge(device);
    if (network === undefined) continue;
    networks.add(network);
    if (address !== undefined) forwarded.set(macIn(network, mac), address);
  }
  const steered = new Map<string, number>();
  for (const network of networks)
    for (const family of ipFamilies)
      for (const { key, data } of (await listElements(steeringTable, macsOf(network, family), netns)) ?? [])
        steered.set(macIn(network, key[0] as string), data as number);
  return { addresses: new Set(addresses.map(({ key: [address] }) => address as string)), steered, forwarded };
}

/**
 * Changes the kernel's entries from `present` to `wanted`. After a failure fewer MACs are steered to VXLAN, never more.
 * @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
 */
export async function changeFastPathEntries(
  present: FastPathEntries,
  wanted: FastPathEntries,
  netns?: string,
): Promise<void> {
  const goes = [...present.steered].filter(([mac, mark]) => wanted.steered.get(mac) !== mark || moves(mac));
  const comes = [...wanted.steered].filter(([mac, mark]) => present.steered.get(mac) !== mark || moves(mac));
  function moves(mac: string): boolean {
    return present.forwarded.get(mac) !== wanted.forwarded.get(mac);
  }
  const strangers = [...present.addresses].filter((address) => !wanted.addresses.has(address));
  const admitted = [...wanted.addresses].filter((address) => !present.addresses.has(address));
  const ofGuard = (address: string): readonly SetElement[] => {
    const { senders, receivers } = setsOf[familyOf(address)];
    return [senders, receivers].map((set) => [set, { key: address }]);
  };
  const leaving = goes.map(([mac]) => steeringElement(present, mac));
  const arriving = comes.map(([mac, mark]) => steeringElement(wanted, mac, mark));
  await changeElements(steeringTable, "deleteElements", leaving, netns);
  await changeElements(guardTable, "deleteElements", strangers.flatMap(ofGuard), netns);
  await changeForwarding(present, wanted, netns);
  await changeElements(guardTable, "addElements", admitted.flatMap(ofGuard), netns);
  await changeElements(steeringTable, "addElements", arriving, netns);
}

/**
 * Counts the frames steered to the fast path, by the peer's mark. A count restarts at 0 if its element is recreated.
 */
export async function countSteered(netns?: string): Promise<ReadonlyMap<number, Counts>> {
  return countsOf<number>((await listElements(steeringTable, live, netns)) ?? []);
}

/** Reads the VXLAN traffic counters of each peer. Returns undefined while the guard's rules are not installed. */
export async function countFastPath(netns?: string): Promise<FastPathCounters | undefined> {
  if (!(await hasChain(guardTable, "input_tunnels", netns))) return undefined;
  return {
    sent: countsOf<string>(await guardElements("receivers", netns)),
    received: countsOf<string>(await guardElements("senders", netns)),
  };
}

function countsOf<Key>(elements: readonly ListedElement[]): ReadonlyMap<Key, Counts> {
  return new Map(elements.map(({ key: [key], counts = { packets: 0, bytes: 0 } }) => [key as Key, counts]));
}

/** Lists the elements of a guard set for both IP families. The list is empty if the table does not exist. */
async function guardElements(
  name: keyof (typeof setsOf)["IPv4"],
  netns: string | undefined,
): Promise<readonly ListedElement[]> {
  const lists = await Promise.all(ipFamilies.map((family) => listElements(guardTable, setsOf[family][name], netns)));
  return lists.flatMap((elements) => elements ?? []);
}

/** Returns the nftables map element that steers a MAC. The MAC's network and its peer's IP family select the map. */
function steeringElement({ forwarded }: FastPathEntries, text: string, mark?: number): SetElement {
  const { network, mac } = splitMac(text);
  return [
    macsOf(network, familyOf(forwarded.get(text) ?? "")),
    { key: mac, ...(mark !== undefined && { data: mark }) },
  ];
}

type SetElement = readonly [NamedSet, Element];

async function changeElements(
  table: Table,
  how: "addElements" | "deleteElements",
  elements: readonly SetElement[],
  netns: string | undefined,
): Promise<void> {
  if (elements.length === 0) return;
  const changes = new Transaction(table);
  for (const own of Map.groupBy(elements, ([{ name }]) => name).values())
    changes[how](
      (own[0] as SetElement)[0],
      own.map(([, element]) => element),
    );
  await commit(changes, netns);
}

async function changeForwarding(present: FastPathEntries, wanted: FastPathEntries, netns?: string): Promise<void> {
  const onVxlan = ([text, address]: readonly [string, string]): MacEntry => {
    const { network, mac } = splitMac(text);
    return { kind: "tunnel", mac, device: vxlanDevicesOf(network)[familyOf(address)], address };
  };
  const onTap = (text: string): MacEntry => {
    const { network, mac } = splitMac(text);
    return { kind: "learned", mac, device: tapOf(network) };
  };
  const gone = [...present.forwarded].filter(([mac, address]) => {
    const next = wanted.forwarded.get(mac);
    return next === undefined || familyOf(next) !== familyOf(address);
  });
  const set = [...wanted.forwarded].filter(([mac, address]) => present.forwarded.get(mac) !== address);
  const learned = [...wanted.steered.keys()].filter((mac) => !present.steered.has(mac));
  const forgotten = [...present.steered.keys()].filter((mac) => !wanted.steered.has(mac));
  if (gone.length + set.length + learned.length + forgotten.length === 0) return;
  // A local MAC stays local, even if a remote host claims it.
  const local = learned.length > 0 ? await localMacs(netns) : new Set();
  await deleteMacEntries([...gone.map(onVxlan), ...forgotten.map(onTap)], netns);
  await replaceMacEntries([...set.map(onVxlan), ...learned.filter((mac) => !local.has(mac)).map(onTap)], netns);
}

async function localMacs(netns: string | undefined): Promise<ReadonlySet<string>> {
  return new Set(
    (await listForwardingEntries(netns)).flatMap(({ mac, device, bridge = "" }) => {
      const network = networkOfBridge(bridge);
      const isAway = network === undefined || device === tapOf(network) || networkOfVxlanDevice(device) !== undefined;
      return isAway ? [] : [macIn(network, mac)];
    }),
  );
}
