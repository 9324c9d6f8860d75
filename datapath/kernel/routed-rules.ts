/**
 * The guard of a routed mesh: the nftables rules that decide by which paths containers' packets may leave and arrive.
 *
 * Packets leave the host through the sleeve (weave's UDP tunnel), or directly to the host that owns their destination
 * if it agreed on a direct path. Packets are accepted from the sleeve and from a kernel tunnel (routed-tunnels.ts
 * guards its outer packets). They are also accepted from the address blocks of hosts that agreed on a plain route, if
 * they arrive on an interface on which such a route was agreed. Everything else is dropped and counted, regardless of
 * the routes, so a missing or wrong route never sends a container's packet unencrypted.
 *
 * Packets that arrive from outside for another host are not forwarded, so no packet loops while hosts disagree on the
 * owner of an address. As in a bridged mesh, the host itself answers only its containers' DNS queries, and probes from
 * other hosts' own addresses.
 */

import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import { type ChainSpec, chainsFrom, sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { accept, counterNamed, drop, jump, match, type NamedSet, set } from "../../host/nftables/rules.ts";
import { hasOptions, optionsChain } from "../../host/spoofing/header-rules.ts";

export const routedTable = sectionOf("inet", "routed");

const blocksOf = (name: string): NamedSet => ({ name, key: "ipv4_addr", flags: ["interval", "timeout"], size: 65_536 });

const tunnelEnds = (name: string): NamedSet => ({
  name,
  key: ["ipv4_addr", "inet_proto"],
  flags: ["timeout"],
  size: 16_384,
});

/** The nftables sets that describe the hosts with which direct routes are agreed. */
export const agreed = {
  nextHops: { name: "next_hops", key: ["ifname", "ipv4_addr"], flags: ["timeout"], size: 16_384 },
  blocks: blocksOf("blocks"),
  formerBlocks: blocksOf("former_blocks"),
  hosts: { name: "hosts", key: "ipv4_addr", flags: ["timeout"], size: 16_384 },
  tunnelBlocks: blocksOf("tunnel_blocks"),
  tunnelPeers: tunnelEnds("tunnel_peers"),
  formerTunnelPeers: tunnelEnds("former_tunnel_peers"),
} as const satisfies Record<string, NamedSet>;

/**
 * The nftables set of the interfaces on which plain routes were agreed. Its elements stay until the fast path's
 * settings change. They must outlast a restart, because the rule that still accepts packets from the earlier router's
 * peers (`formerBlocks`) checks the interface too.
 */
export const segments: NamedSet = { name: "segments", key: "ifname" };

/** Addresses outside the mesh with which this host's containers may exchange packets: `weave route add --two-way`. */
export const outside: NamedSet = { name: "outside", key: "ipv4_addr", flags: ["interval"] };

/** Returns the chains of the routed mesh's guard. `port` is the UDP port of the probes. */
function guardChains(port: number): readonly ChainSpec[] {
  const { nextHops, blocks, formerBlocks, hosts, tunnelBlocks } = agreed;
  const ours = [overlayBridge, overlayTap];
  const fromContainers = match("iifname", "==", overlayBridge);
  const toContainers = match("oifname", "==", overlayBridge);
  // The pattern matches the sleeve's TAP device and the tunnel devices.
  const fromOtherHosts = match("iifname", "==", "weave-*");
  const fromSegment = match("iifname", "==", set(segments.name));
  const toTunnel = match("oifname", "==", "weave-rt-*");
  const toAgreedHop = match(["oifname", "rt ip nexthop"], "==", set(nextHops.name));
  const isFrom = ({ name }: NamedSet) => match("ip saddr", "==", set(name));
  const refused = [drop("stranger")];
  return stageChains({
    // Packets from other hosts cross no bridge here, so the bridge's rules do not check their IP options.
    options_check: [fromOtherHosts, isFrom(blocks), isFrom(formerBlocks)].map((fromMesh) => [
      hasOptions,
      fromMesh,
      jump("ip_options"),
    ]),
    forward_source: [
      [fromContainers, match("oifname", "!=", overlayBridge), counterNamed("sent")],
      [fromContainers, match("oifname", "==", ours), accept],
      [fromContainers, match("ip daddr", "==", set(blocks.name)), toAgreedHop, accept],
      [fromContainers, toTunnel, match("ip daddr", "==", set(tunnelBlocks.name)), toAgreedHop, accept],
      [fromContainers, match("ip daddr", "==", set(outside.name)), accept],
      [fromContainers, drop("unconsented")],
      [fromOtherHosts, toContainers, accept],
      [fromOtherHosts, ...refused],
      [isFrom(blocks), fromSegment, toContainers, accept],
      [isFrom(formerBlocks), fromSegment, toContainers, accept],
      [isFrom(outside), toContainers, accept],
      [isFrom(blocks), ...refused],
      [match("oifname", "==", ours), ...refused],
      [toTunnel, ...refused],
    ],
    input_access: [
      // spoof-rules.ts has already dropped all packets to the link-local gateway address except DNS.
      [fromContainers, match("ip daddr", "==", linkLocalAddress), accept],
      [match("iifname", "==", ours), drop("not_exposed")],
      [isFrom(hosts), match("udp dport", "==", port), accept],
      [fromOtherHosts, drop("not_exposed")],
      [isFrom(blocks), ...refused],
      [isFrom(formerBlocks), ...refused],
    ],
    output_access: [
      [toContainers, match("icmp type", "==", "redirect"), drop("local_only")],
      // Only root may send probes. While the router restarts, any local user could bind the probes' port and send some.
      [
        match("th sport", "==", port),
        match("udp dport", "==", port),
        match("meta skuid", "!=", 0),
        drop("forged_source"),
      ],
    ],
  });
}

/**
 * Returns the guard of a routed mesh, including `tunnelChains` from routed-tunnels.ts. The router fills its sets in
 * separate transactions. `forget` empties the sets of agreed hosts.
 */
export function routedGuard(port: number, tunnelChains: readonly ChainSpec[], forget: boolean): TableSpec {
  const agreements = [...Object.values(agreed), segments];
  return {
    ...routedTable,
    sets: [...(forget ? agreements.map((agreement) => setOf(agreement, [])) : agreements), outside],
    counters: ["sent"],
    chains: [...guardChains(port), ...chainsFrom(optionsChain), ...tunnelChains],
  };
}
