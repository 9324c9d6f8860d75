/**
 * Keeps the host from routing between networks. The networks' bridges share no port, but a host that has an address on
 * two of them would forward the packets that containers send to its MAC. The rules also keep the host's DNS server from
 * sending responses into a network for forged queries. They exist only on hosts with a separate network.
 */

import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { anyBridge, bridgeOf, clientDevice, defaultNetwork, egressBridge } from "../../host/devices/network-devices.ts";
import { type KernelState, sectionOf, setOf, stageChains } from "../../host/kernel/state.ts";
import { accept, drop, goto, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";

const table = sectionOf("inet", "networks");
const same: NamedSet = { name: "same", key: ["ifname", "ifname"] };

/**
 * Drops DNS queries that fail the reverse path check. Containers on the bridges of Docker and podman can forge any
 * source address, and the DNS server would send its response to that address. The kernel's own reverse-path filter does
 * not help, because it is loose on most distributions.
 */
const forgedQueries: Rule = [
  match("ip daddr", "==", linkLocalAddress),
  match("fib saddr . iif oif", "==", 0),
  drop("forged_source"),
];

/**
 * Returns the firewall rules that separate the networks on this host.
 * @param networks the numbers of the networks that have a bridge on this host
 * @param hasDocker whether to add the exception for Docker's published ports. It turns on connection tracking, which
 *   other hosts do not need.
 * @param allowed matches for connections that may pass between networks, because they are for a public port of this
 *   host
 */
export function isolationState(
  networks: readonly number[],
  hasDocker: boolean,
  allowed: readonly Rule[] = [],
): KernelState {
  if (networks.every((network) => network === defaultNetwork)) return { tables: [{ ...table, chains: [] }] };
  const between = (from: string, to: string) => [match("iifname", "==", from), match("oifname", "==", to)];
  const rules: readonly Rule[] = [
    // Accept frames that stay on one bridge. With br_netfilter they pass this hook too.
    [match("iifname", "==", anyBridge), match(["iifname", "oifname"], "==", set(same.name)), accept],
    [...between(overlayBridge, clientDevice), accept],
    [...between(clientDevice, overlayBridge), accept],
    ...allowed.map((connections) => [...between(anyBridge, anyBridge), ...connections, accept]),
    [...between(anyBridge, anyBridge), drop("isolated")],
    [...between(anyBridge, egressBridge), goto("only_published")],
    [...between(egressBridge, anyBridge), goto("only_published")],
  ];
  const onlyPublished = [...(hasDocker ? [[match("ct status", "==", "dnat"), accept]] : []), [drop("isolated")]];
  const pairs = networks.map((network) => [bridgeOf(network), bridgeOf(network)]);
  // `forgedQueries` runs after destination NAT, so that it also sees the queries that docker-dns.ts has redirected.
  const chains = [
    { name: "only_published", rules: onlyPublished },
    ...stageChains({ forward_isolation: rules, after_dnat: [forgedQueries] }),
  ];
  return { protection: "the network isolation rules", tables: [{ ...table, sets: [setOf(same, pairs)], chains }] };
}
