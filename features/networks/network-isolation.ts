/**
 * Keeps the host from routing between networks. Their bridges share no port, but a host that has an address on two of
 * them forwards packets that containers send to its MAC. Its DNS server must not carry packets into a network either.
 * The rules exist only on hosts with a separate network.
 */

import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { type KernelState, sectionOf, setOf, stageChains } from "../../host/kernel/state.ts";
import { anyBridge, bridgeOf, clientDevice, defaultNetwork, egressBridge } from "../../host/network-devices.ts";
import { accept, drop, goto, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";

const table = sectionOf("inet", "networks");
const same: NamedSet = { name: "same", key: ["ifname", "ifname"] };

/**
 * Containers on the bridges of Docker and podman can forge any source address, and the server would send its answer to that address.
 * The reverse-path filter of those bridges is loose on most distributions.
 */
const forgedQueries: Rule = [
  match("ip daddr", "==", linkLocalAddress),
  match("fib saddr . iif oif", "==", 0),
  drop("forged_source"),
];

/**
 * @param networks those that have a bridge on this host
 * @param hasDocker the exception for Docker's published ports turns on connection tracking, which other hosts do not need
 * @param allowed each matches connections that may pass between networks, because they are for a public port of this host
 */
export function isolationState(
  networks: readonly number[],
  hasDocker: boolean,
  allowed: readonly Rule[] = [],
): KernelState {
  if (networks.every((network) => network === defaultNetwork)) return { tables: [{ ...table, chains: [] }] };
  const between = (from: string, to: string) => [match("iifname", "==", from), match("oifname", "==", to)];
  const rules: readonly Rule[] = [
    // With br_netfilter, bridged frames pass this hook too.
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
  // After the redirection of Docker's queries (docker-dns.ts).
  const chains = [
    { name: "only_published", rules: onlyPublished },
    ...stageChains({ forward_isolation: rules, after_dnat: [forgedQueries] }),
  ];
  return { protection: "the rules that separate networks", tables: [{ ...table, sets: [setOf(same, pairs)], chains }] };
}
