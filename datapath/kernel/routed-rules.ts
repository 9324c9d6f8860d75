/**
 * The guard of a mesh that routes. Containers' packets leave the host through the sleeve, or directly to an owner that
 * agreed on a direct path. Packets are accepted from the sleeve, from a tunnel (routed-tunnels.ts guards its outer
 * packets), or from the segments and blocks of owners that agreed on a plain route. Everything else is dropped and
 * counted, regardless of the routes, so a missing or wrong route never sends a container's packet unencrypted. Packets
 * from outside for another host are not forwarded, so no packet loops while hosts disagree on an owner. As in a mesh of
 * one segment, the host itself answers only its containers' DNS queries, and probes of other hosts' own addresses.
 */

import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { type ChainSpec, sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { accept, counterNamed, drop, match, type NamedSet, set } from "../../host/nftables/rules.ts";
import { overlayTap } from "../../host/tap.ts";

export const routedTable = sectionOf("inet", "routed");

const blocksOf = (name: string): NamedSet => ({ name, key: "ipv4_addr", flags: ["interval", "timeout"], size: 65_536 });

const tunnelEnds = (name: string): NamedSet => ({
  name,
  key: ["ipv4_addr", "inet_proto"],
  flags: ["timeout"],
  size: 16_384,
});

/** Hosts with which direct routes are agreed. */
export const agreed = {
  nextHops: { name: "next_hops", key: ["ifname", "ipv4_addr"], flags: ["timeout"], size: 16_384 },
  blocks: blocksOf("blocks"),
  formerBlocks: blocksOf("former_blocks"),
  hosts: { name: "hosts", key: "ipv4_addr", flags: ["timeout"], size: 16_384 },
  tunnelBlocks: blocksOf("tunnel_blocks"),
  tunnelPeers: tunnelEnds("tunnel_peers"),
  formerTunnelPeers: tunnelEnds("former_tunnel_peers"),
} as const satisfies Record<string, NamedSet>;

/** The interfaces on which plain routes were agreed. They stay while the consent is the same, for `formerBlocks` too. */
export const segments: NamedSet = { name: "segments", key: "ifname" };

/** Addresses outside the mesh with which this host's containers may exchange packets: `weave route add --two-way`. */
export const outside: NamedSet = { name: "outside", key: "ipv4_addr", flags: ["interval"] };

/** `port`: UDP, of probes. */
function guardChains(port: number): readonly ChainSpec[] {
  const { nextHops, blocks, formerBlocks, hosts, tunnelBlocks } = agreed;
  const ours = [overlayBridge, overlayTap];
  const fromContainers = match("iifname", "==", overlayBridge);
  const toContainers = match("oifname", "==", overlayBridge);
  // The sleeve and the tunnels.
  const fromOtherHosts = match("iifname", "==", "weave-*");
  const fromSegment = match("iifname", "==", set(segments.name));
  const toTunnel = match("oifname", "==", "weave-rt-*");
  const toAgreedHop = match(["oifname", "rt ip nexthop"], "==", set(nextHops.name));
  const isFrom = ({ name }: NamedSet) => match("ip saddr", "==", set(name));
  const refused = [drop("stranger")];
  return stageChains({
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
      // spoof-rules.ts has dropped all but DNS.
      [fromContainers, match("ip daddr", "==", linkLocalAddress), accept],
      [match("iifname", "==", ours), drop("not_exposed")],
      [isFrom(hosts), match("udp dport", "==", port), accept],
      [fromOtherHosts, drop("not_exposed")],
      [isFrom(blocks), ...refused],
      [isFrom(formerBlocks), ...refused],
    ],
    output_access: [
      [toContainers, match("icmp type", "==", "redirect"), drop("local_only")],
      // A local user can bind the port of probes while the router restarts.
      [
        match("th sport", "==", port),
        match("udp dport", "==", port),
        match("meta skuid", "!=", 0),
        drop("forged_source"),
      ],
    ],
  });
}

/** `tunnelChains`: routed-tunnels.ts has them. The router fills the sets by transactions of its own; `forget` empties the agreements. */
export function routedGuard(port: number, tunnelChains: readonly ChainSpec[], forget: boolean): TableSpec {
  const agreements = [...Object.values(agreed), segments];
  return {
    ...routedTable,
    sets: [...(forget ? agreements.map((one) => setOf(one, [])) : agreements), outside],
    counters: ["sent"],
    chains: [...guardChains(port), ...tunnelChains],
  };
}
