/**
 * Keeps the host from routing between networks. Their bridges share no port, but a host that has an address on two of them
 * forwards what containers send to its MAC. Its DNS server must not carry packets into a network either. The table exists only on
 * hosts with a separate network.
 */
import { hashOf } from "../../base/bytes.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { anyBridge, bridgeOf, defaultNetwork } from "../../host/network-devices.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { listRules } from "../../host/nftables/listing.ts";
import { removeTable } from "../../host/nftables/remove-table.ts";
import { accept, drop, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import { type Table, Transaction } from "../../host/nftables/transaction.ts";

const table: Table = { family: "inet", name: "weave_networks" };
const same: NamedSet = { name: "same", key: ["ifname", "ifname"] };
/** Docker gives the containers of all our networks a second interface on this bridge, as their way out. */
const dockersGateway = "docker_gwbridge";

/**
 * Containers on the bridges of Docker and podman can forge any source address, and the server would send its answer to that address.
 * The reverse-path filter of those bridges is loose on most distributions.
 */
const forgedQuestions: Rule = [match("ip daddr", "==", linkLocalAddress), match("fib saddr . iif oif", "==", 0), drop];

/** Writes the rules for the bridges of these networks, unless they are there. @throws HOST_NFTABLES_REFUSED */
export async function isolateNetworks(networks: readonly number[], netns?: string): Promise<void> {
  if (networks.every((network) => network === defaultNetwork)) return void (await removeTable(table, netns));
  const bridges = networks.map(bridgeOf).toSorted();
  const between = (from: string, to: string) => [match("iifname", "==", from), match("oifname", "==", to)];
  const rules: readonly Rule[] = [
    // With br_netfilter, bridged frames pass this hook too.
    [match(["iifname", "oifname"], "==", set(same.name)), accept],
    [...between(anyBridge, anyBridge), drop],
    [...between(anyBridge, dockersGateway), drop],
    [...between(dockersGateway, anyBridge), drop],
  ];
  // The chain's name says which bridges it is for, so the number of its rules shows whether all is there.
  const chain = `forwarded_${hashOf(bridges.join()).toString(16)}`;
  const present = (await listRules(table, netns)).filter((rule) => [chain, "arriving"].includes(rule.chain));
  if (present.length === rules.length + 1) return;
  const to = new Transaction(table.family, table.name);
  to.replaceTable();
  to.addSet(same);
  to.addElements(
    same,
    bridges.map((bridge) => ({ key: [bridge, bridge] })),
  );
  to.addChain(chain, { type: "filter", hook: "forward", priority: -300 });
  to.replaceRules(chain, rules);
  // After the redirection of Docker's questions (docker-dns.ts).
  to.addChain("arriving", { type: "filter", hook: "prerouting", priority: 0 });
  to.replaceRules("arriving", [forgedQuestions]);
  await commit(to, netns);
}
