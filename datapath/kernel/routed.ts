/**
 * The host's network in a mesh that routes. The bridge is its containers' gateway, the same address on every host; the TAP device
 * is not a port of the bridge but an interface with routes of its own, whose frames the datapath process carries as usual, to the
 * TAP device of the next hop's host. The guard (routed-rules.ts) is installed before anything is forwarded.
 *
 * The routes have a table of their own (`ip route show table 6783`), and two rules lead there, for the mesh's range alone. The
 * first asks the host's main table, but ignores its default route. So the host's own networks keep their routes.
 *
 * The host's own settings are not changed: forwarding and reverse-path filter are set on our two interfaces, and obstacles on the
 * underlay's interfaces are reported (segment.ts). All functions may be repeated.
 */
import { formatCidr, type Ipv4, parseIpv4 } from "../../base/address.ts";
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { gateDevice } from "../../host/gate.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import { mainTableRule } from "../../host/kernel/routing-rules.ts";
import type { ChainSpec } from "../../host/kernel/state.ts";
import { getLink, setLink } from "../../host/netlink/link.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { listCounters, listElements, listIntervals } from "../../host/nftables/listing.ts";
import type { Element, Interval } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { overlayTap } from "../../host/tap.ts";
import { agreed, outside, routedGuard, routedTable, segments } from "./routed-rules.ts";
import { forwardingOn, presentTunnelChains } from "./routed-tunnels.ts";
import type { KernelSettings } from "./settings.ts";

/** The control port's number, so that users recognize the table. */
export const routeTable = 6783;
const priorities = { main: 6781, mesh: 6782 } as const;
const owner = "routed mesh";
const protection = "the guard of the routed mesh";
const aliasPrefix = "weave-routed-";
/** As long as datapath processes keep the tables of an earlier router. */
const formerMs = 120_000;

export type RoutedSettings = Pick<KernelSettings, "mac" | "range" | "port" | "consent" | "consentMs">;

/** Whether the TAP device is as `ensureRouted` leaves it. */
export function isRoutedTap(alias: string | undefined): boolean {
  return alias?.startsWith(aliasPrefix) ?? false;
}

/**
 * Call this first. After an earlier launch with the same consent, packets are accepted for `formerMs` more from the
 * peers with which it agreed. These peers send directly until their probes fail, and then agree again one by one.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function guardRouted({ port, consent, range }: RoutedSettings, netns?: string): Promise<void> {
  const isAsBefore = (await getLink(overlayTap, netns))?.alias === aliasPrefix + consent;
  const ofTunnels = await presentTunnelChains(range, netns);
  if (!isAsBefore) await kernelOf(netns).set(owner, { protection, tables: [routedGuard(port, ofTunnels, true)] });
  await guardTunnels(port, ofTunnels, netns);
  if (!isAsBefore) return;
  const tunnelPeersIn = async (set: "tunnelPeers" | "formerTunnelPeers") =>
    ((await listElements(routedTable, agreed[set], netns)) ?? []).map(({ key }) => key);
  const ending = (key: Element["key"]): Element => ({ key, timeoutMs: formerMs });
  const former = changes();
  // After several launches in a row, keep the entries that the first one found.
  if ((await blocksIn("formerBlocks", netns)).length === 0)
    former.addElements(agreed.formerBlocks, (await blocksIn("blocks", netns)).map(ending));
  if ((await tunnelPeersIn("formerTunnelPeers")).length === 0)
    former.addElements(agreed.formerTunnelPeers, (await tunnelPeersIn("tunnelPeers")).map(ending));
  await commit(former, netns);
}

/** Declares the guard with these chains for tunnels. `port`: of probes. @throws HOST_NFTABLES_REFUSED */
export function guardTunnels(port: number, chains: readonly ChainSpec[], netns?: string): Promise<void> {
  return kernelOf(netns).set(owner, { protection, tables: [routedGuard(port, chains, false)] });
}

/** Ends `formerMs` early for all tunnels: the guard does not know whose an address was. @throws HOST_NFTABLES_REFUSED */
export async function refuseFormerTunnels(): Promise<void> {
  const removal = changes();
  removal.flushSet(agreed.formerTunnelPeers);
  await commit(removal);
}

/** Ends `formerMs` early for the blocks that overlap `ranges`, whose ends are exclusive. @throws HOST_NFTABLES_REFUSED */
export async function refuseFormerBlocks(
  ranges: readonly { readonly start: Ipv4; readonly end: Ipv4 }[],
): Promise<void> {
  if (ranges.length === 0) return;
  const refused = (await blocksIn("formerBlocks")).filter(({ from, to }) => {
    const [first = 0, last = 0] = [from, to].map((address) => parseIpv4(String(address)));
    return ranges.some(({ start, end }) => first < end && last >= start);
  });
  if (refused.length === 0) return;
  const removal = changes();
  removal.deleteElements(
    agreed.formerBlocks,
    refused.map((key) => ({ key })),
  );
  await commit(removal);
}

async function blocksIn(set: "blocks" | "formerBlocks", netns?: string) {
  return (await listIntervals(routedTable, { name: agreed[set].name, key: "ipv4_addr" }, netns)) ?? [];
}

function changes(): Transaction {
  return new Transaction(routedTable);
}

/** The rest; the guard, bridge and TAP device are there. @throws HOST_NETLINK_REFUSED */
export async function ensureRouted({ mac, consent, range }: RoutedSettings, netns?: string): Promise<void> {
  const found = await getLink(overlayTap, netns);
  // Even setting the same one again makes the kernel forget all next hops.
  await setLink(
    overlayTap,
    { master: "", hasArp: true, alias: aliasPrefix + consent, ...(found?.mac !== mac && { mac }) },
    netns,
  );
  await gateDevice(overlayTap, "none", netns);
  const to = formatCidr(range);
  await kernelOf(netns).set("routed network", {
    claims: { ruleTables: [mainTable, routeTable] },
    sysctls: { ...forwardingOn(overlayBridge), ...forwardingOn(overlayTap) },
    addresses: [{ device: overlayBridge, address: `${linkLocalAddress}/32`, isLocal: true }],
    routingRules: [mainTableRule(priorities.main, to), { priority: priorities.mesh, to, table: routeTable }],
  });
  await setLink(overlayTap, { isUp: true }, netns);
}

/** Whether the TAP device is still as `ensureRouted` left it. */
export async function routedHolds({ mac }: Pick<RoutedSettings, "mac">, netns?: string): Promise<boolean> {
  const tap = await getLink(overlayTap, netns);
  // Peers address their frames to the MAC.
  return isRoutedTap(tap?.alias) && tap?.master === undefined && tap?.isUp === true && tap.mac === mac;
}

/** An address of the host in the range: probes come from it. The TAP device and each tunnel have one, and no other. */
export function setHostAddress(device: string, address: string, netns?: string): Promise<void> {
  const state = { claims: { addressLabels: [device] }, addresses: [{ device, address: `${address}/32` }] };
  return kernelOf(netns).set(`address of ${device}`, state);
}

/** The agreements on direct paths. */
export interface RoutedConsent {
  readonly nextHops: readonly (readonly [device: string, address: string])[];
  /** Blocks whose owners agreed on a plain route. */
  readonly blocks: ReadonlySet<string>;
  /** Their own addresses in the range, which probes come from. */
  readonly hosts: ReadonlySet<string>;
  /** Blocks whose owners agreed on a tunnel. */
  readonly tunnelBlocks?: ReadonlySet<string>;
  /** Their underlay addresses, with the IP protocol of each agreed tunnel. */
  readonly tunnelPeers?: readonly (readonly [address: string, protocol: number])[];
}

/** In one transaction; everything ends `forMs` later, unless it is set again. */
export async function setRoutedConsent(
  { nextHops, blocks, hosts, tunnelBlocks = new Set(), tunnelPeers = [] }: RoutedConsent,
  forMs: number | undefined,
  netns?: string,
): Promise<void> {
  const lasting = (key: Element["key"]): Element => (forMs === undefined ? { key } : { key, timeoutMs: forMs });
  const wanted = [
    [agreed.nextHops, nextHops],
    [agreed.blocks, [...blocks]],
    [agreed.hosts, [...hosts]],
    [agreed.tunnelBlocks, [...tunnelBlocks]],
    [agreed.tunnelPeers, tunnelPeers],
  ] as const;
  const [change, nothing] = [changes(), changes()];
  for (const [set] of wanted) for (const one of [change, nothing]) one.flushSet(set);
  for (const [set, keys] of wanted) change.addElements(set, keys.map(lasting));
  change.addElements(
    segments,
    [...new Set(nextHops.map(([device]) => device))].map((key) => ({ key })),
  );
  try {
    await commit(change, netns);
  } catch (error) {
    // Without this a refused entry would leave peers allowed that no longer agree.
    await commit(nothing, netns);
    throw error;
  }
}

/** `intervals` must not overlap the mesh's range, whose packets would leave unencrypted. @throws HOST_NFTABLES_REFUSED */
export async function setOutsideNetworks(intervals: readonly Interval[]): Promise<void> {
  const change = changes();
  change.flushSet(outside);
  change.addElements(
    outside,
    intervals.map((key) => ({ key })),
  );
  await commit(change);
}

/** Packets that containers sent to anything outside this host; undefined without a guard. @throws HOST_NFTABLES_REFUSED */
export async function countRoutedPackets(): Promise<number | undefined> {
  return (await listCounters(routedTable))?.get("sent")?.packets;
}
