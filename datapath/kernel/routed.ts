/**
 * The host's network in a routed mesh. The bridge is the containers' gateway, with the same address on every host. The
 * TAP device is not a port of the bridge, but an interface with its own routes. The datapath process carries its frames
 * as usual, to the TAP device of the next hop's host. The guard, the nftables rules that restrict where containers'
 * packets may travel (routed-rules.ts), is installed before any forwarding.
 *
 * The routes have their own table (`ip route show table 6783`). Two routing rules apply to the mesh's range: the first
 * looks in the main table but ignores its default route, so the host's own networks keep their routes, and the second
 * looks in our table.
 *
 * The host's own settings are not changed: forwarding and the reverse-path filter are set on our two interfaces, and
 * obstacles on the underlay's interfaces are reported (segment.ts). All functions are idempotent.
 */

import { formatCidr, type Ipv4, parseIpv4 } from "../../base/address.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import { gateDevice } from "../../host/filter/gate.ts";
import { mainTableRule } from "../../host/kernel/routing-rules.ts";
import type { ChainSpec, Kernel } from "../../host/kernel/state.ts";
import { getLink, setLink } from "../../host/netlink/link.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { listCounters, listElements, listIntervals } from "../../host/nftables/listing.ts";
import type { Element, Interval } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { agreed, outside, routedGuard, routedTable, segments } from "./routed-rules.ts";
import { forwardingOn, presentTunnelChains } from "./routed-tunnels.ts";
import type { KernelSettings } from "./settings.ts";

/** The number of the mesh's routing table. It equals the default control port, so that users recognize it. */
export const routeTable = 6783;
const priorities = { main: 6781, mesh: 6782 } as const;
const owner = "routed mesh";
const protection = "the rules that protect the routed mesh";
const aliasPrefix = "weave-routed-";
/**
 * How long after a restart packets are still accepted from the peers that agreed with the earlier router.
 * Datapath processes keep an earlier router's tables for the same time.
 */
const formerMs = 120_000;

export type RoutedSettings = Pick<KernelSettings, "mac" | "range" | "port" | "consent" | "consentMs">;

/** Whether a TAP device with this alias was configured by `ensureRouted`. */
export function isRoutedTap(alias: string | undefined): boolean {
  return alias?.startsWith(aliasPrefix) ?? false;
}

/**
 * Installs the guard of a routed mesh. Call it before `ensureRouted`. `consent` is a fingerprint of the fast path's
 * settings. If it is unchanged since the earlier launch, packets from the peers that agreed on a direct path with the
 * earlier router are accepted for another `formerMs`. These peers send directly until their probes fail, and then
 * agree again one by one.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function guardRouted(kernel: Kernel, { port, consent, range }: RoutedSettings): Promise<void> {
  const isAsBefore = (await getLink(overlayTap, kernel.netns))?.alias === aliasPrefix + consent;
  const ofTunnels = await presentTunnelChains(range, kernel.netns);
  if (!isAsBefore) await kernel.set(owner, { protection, tables: [routedGuard(port, ofTunnels, true)] });
  await guardTunnels(kernel, port, ofTunnels);
  if (!isAsBefore) return;
  const tunnelPeersIn = async (set: "tunnelPeers" | "formerTunnelPeers") =>
    ((await listElements(routedTable, agreed[set], kernel.netns)) ?? []).map(({ key }) => key);
  const ending = (key: Element["key"]): Element => ({ key, timeoutMs: formerMs });
  const former = changes();
  // Copy the agreed entries to the sets of former peers only if those are empty. So after several restarts in a row,
  // the entries from before the first restart are kept.
  if ((await blocksIn("formerBlocks", kernel.netns)).length === 0)
    former.addElements(agreed.formerBlocks, (await blocksIn("blocks", kernel.netns)).map(ending));
  if ((await tunnelPeersIn("formerTunnelPeers")).length === 0)
    former.addElements(agreed.formerTunnelPeers, (await tunnelPeersIn("tunnelPeers")).map(ending));
  await commit(former, kernel.netns);
}

/** Declares the guard, with `chains` for the tunnels. `port` is the probes' UDP port. @throws HOST_NFTABLES_REFUSED */
export function guardTunnels(kernel: Kernel, port: number, chains: readonly ChainSpec[]): Promise<void> {
  return kernel.set(owner, { protection, tables: [routedGuard(port, chains, false)] });
}

/**
 * Stops accepting tunnel packets from all peers of the earlier router, before their grace period (`formerMs`) ends.
 * It cannot single out one host, because the guard does not record which host an address belonged to.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function refuseFormerTunnels(): Promise<void> {
  const removal = changes();
  removal.flushSet(agreed.formerTunnelPeers);
  await commit(removal);
}

/**
 * Stops accepting packets from those address blocks of the earlier router's peers that overlap `ranges`, before their
 * grace period (`formerMs`) ends. The ends of `ranges` are exclusive.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function refuseFormerBlocks(
  ranges: readonly { readonly start: Ipv4; readonly end: Ipv4 }[],
): Promise<void> {
  if (ranges.length === 0) return;
  const refused = (await blocksIn("formerBlocks")).filter(({ from, to }) => {
    const first = parseIpv4(String(from)) ?? 0;
    const last = parseIpv4(String(to)) ?? 0;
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

/**
 * Configures the TAP device, the gateway address, forwarding and the routing rules for a routed mesh.
 * The guard, the bridge and the TAP device must exist.
 * @throws HOST_NETLINK_REFUSED
 */
export async function ensureRouted(kernel: Kernel, { mac, consent, range }: RoutedSettings): Promise<void> {
  const found = await getLink(overlayTap, kernel.netns);
  // Set the MAC only if it differs: even setting the same MAC again makes the kernel forget all neighbour entries.
  await setLink(
    overlayTap,
    { master: "", hasArp: true, alias: aliasPrefix + consent, ...(found?.mac !== mac && { mac }) },
    kernel.netns,
  );
  await gateDevice(kernel, overlayTap, "none");
  const to = formatCidr(range);
  await kernel.set("routed network", {
    claims: { ruleTables: [mainTable, routeTable] },
    sysctls: { ...forwardingOn(overlayBridge), ...forwardingOn(overlayTap) },
    addresses: [{ device: overlayBridge, address: `${linkLocalAddress}/32`, isLocal: true }],
    routingRules: [mainTableRule(priorities.main, to), { priority: priorities.mesh, to, table: routeTable }],
  });
  await setLink(overlayTap, { isUp: true }, kernel.netns);
}

/** Whether the TAP device is still as `ensureRouted` left it. */
export async function routedHolds({ mac }: Pick<RoutedSettings, "mac">, netns?: string): Promise<boolean> {
  const tap = await getLink(overlayTap, netns);
  // The MAC must be unchanged too, because peers address their frames to it.
  return isRoutedTap(tap?.alias) && tap?.master === undefined && tap?.isUp === true && tap.mac === mac;
}

/**
 * Makes `address` the only address of the TAP or tunnel `device`. It is in the mesh's range, and probes come from it.
 */
export function setHostAddress(kernel: Kernel, device: string, address: string): Promise<void> {
  const state = { claims: { addressLabels: [device] }, addresses: [{ device, address: `${address}/32` }] };
  return kernel.set(`address of ${device}`, state);
}

/** The content of the guard's sets: the peers with which this host has agreed on a direct path. */
export interface RoutedConsent {
  readonly nextHops: readonly (readonly [device: string, address: string])[];
  /** Blocks whose owners agreed on a plain route. */
  readonly blocks: ReadonlySet<string>;
  /** The agreeing peers' own addresses in the range, from which their probes come. */
  readonly hosts: ReadonlySet<string>;
  /** Blocks whose owners agreed on a tunnel. */
  readonly tunnelBlocks?: ReadonlySet<string>;
  /** The underlay addresses of the peers that agreed on a tunnel, each with that tunnel's IP protocol number. */
  readonly tunnelPeers?: readonly (readonly [address: string, protocol: number])[];
}

/** Replaces the guard's sets in one transaction. If `forMs` is given, the entries expire after it unless set again. */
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
  const change = changes();
  const flushOnly = changes();
  for (const [set] of wanted) {
    change.flushSet(set);
    flushOnly.flushSet(set);
  }
  for (const [set, keys] of wanted) change.addElements(set, keys.map(lasting));
  change.addElements(
    segments,
    [...new Set(nextHops.map(([device]) => device))].map((key) => ({ key })),
  );
  try {
    await commit(change, netns);
  } catch (error) {
    // The update failed as a whole, perhaps for a single entry. Empty the sets, because their old content would still
    // permit peers that no longer agree.
    await commit(flushOnly, netns);
    throw error;
  }
}

/**
 * Sets the addresses outside the mesh with which containers may exchange packets. `intervals` must not overlap the
 * mesh's range, whose packets would then leave unencrypted.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function setOutsideNetworks(intervals: readonly Interval[]): Promise<void> {
  const change = changes();
  change.flushSet(outside);
  change.addElements(
    outside,
    intervals.map((key) => ({ key })),
  );
  await commit(change);
}

/**
 * Counts the packets that containers sent out of this host. Undefined without a guard.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function countRoutedPackets(): Promise<number | undefined> {
  return (await listCounters(routedTable))?.get("sent")?.packets;
}
