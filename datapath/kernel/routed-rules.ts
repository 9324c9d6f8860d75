/**
 * The guard of a mesh that routes. Containers' packets leave the host through the sleeve, or directly to an owner that
 * agreed on a direct path. Packets are accepted from the sleeve, from a tunnel (routed-tunnels.ts guards its outer
 * packets), or from the segments and blocks of owners that agreed on a plain route. Everything else is dropped and counted,
 * whatever the routes say, so a missing or wrong route never sends a container's packet unencrypted.
 * Packets from outside for another host are not forwarded, so no packet loops while
 * hosts disagree on an owner. As in a mesh of one segment, the host itself answers only its containers' DNS questions,
 * and probes of other hosts' own addresses.
 */
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { accept, counterNamed, drop, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import { type Hook, Transaction } from "../../host/nftables/transaction.ts";
import { overlayTap } from "../../host/tap.ts";

export const routedTable = { family: "inet", name: "weave_routed" } as const;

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

interface GuardChain {
  readonly name: string;
  readonly hook: Hook["hook"];
  readonly rules: readonly Rule[];
}

/** `port`: UDP, of probes. */
export function guardChains(port: number): readonly GuardChain[] {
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
  const refused = [counterNamed("strangers"), drop];
  return [
    {
      name: "forwarded",
      hook: "forward",
      rules: [
        [fromContainers, match("oifname", "==", ours), accept],
        [fromContainers, match("ip daddr", "==", set(blocks.name)), toAgreedHop, accept],
        [fromContainers, toTunnel, match("ip daddr", "==", set(tunnelBlocks.name)), toAgreedHop, accept],
        [fromContainers, match("ip daddr", "==", set(outside.name)), accept],
        [fromContainers, counterNamed("unconsented"), drop],
        [fromOtherHosts, toContainers, accept],
        [fromOtherHosts, ...refused],
        [isFrom(blocks), fromSegment, toContainers, accept],
        [isFrom(formerBlocks), fromSegment, toContainers, accept],
        [isFrom(outside), toContainers, accept],
        [isFrom(blocks), ...refused],
        [match("oifname", "==", ours), ...refused],
        [toTunnel, ...refused],
      ],
    },
    {
      name: "arriving",
      hook: "input",
      rules: [
        // spoof-rules.ts has dropped all but DNS.
        [fromContainers, match("ip daddr", "==", linkLocalAddress), accept],
        [match("iifname", "==", ours), drop],
        [isFrom(hosts), match("udp dport", "==", port), accept],
        [fromOtherHosts, drop],
        [isFrom(blocks), ...refused],
        [isFrom(formerBlocks), ...refused],
      ],
    },
    { name: "leaving", hook: "output", rules: [[toContainers, match("icmp type", "==", "redirect"), drop]] },
  ];
}

/** `forget`: removes every agreement. */
export function routedGuard(port: number, forget: boolean): Transaction {
  const to = new Transaction(routedTable.family, routedTable.name);
  to.addTable();
  for (const one of [...Object.values(agreed), segments]) {
    to.addSet(one);
    if (forget) to.flushSet(one);
  }
  to.addSet(outside);
  to.addCounter("unconsented");
  to.addCounter("strangers");
  for (const { name, hook, rules } of guardChains(port)) {
    to.addChain(name, { type: "filter", hook, priority: -300 });
    to.replaceRules(name, rules);
  }
  return to;
}
