/**
 * Guards pods against broadcast and multicast. Such packets have no receiver that a policy could name, and connection
 * tracking takes a host that answers them for the one that began. So a pod that accepts no traffic gets from the bridge
 * only packets for its own addresses and for groups that it joined itself. IPv4 to any other address is dropped. Of the
 * groups that contain all hosts, IPv4 UDP and all IPv6 except ICMPv6 are dropped (a fragment may not contain its type).
 * ARP, neighbour discovery and groups such as those of mDNS pass.
 */
import { commit } from "../../host/nftables/kernel.ts";
import { accept, drop, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
const own: NamedSet = { name: "own", key: ["ifname", "ipv4_addr"] };
/** All nodes, and those that neighbour discovery looks for by their addresses. */
const allNodes = ["ff02::1", { from: "ff02::1:ff00:0", to: "ff02::1:ffff:ffff" }];

const rules: readonly Rule[] = [
  [match("oifname", "!=", set(closed.name)), accept],
  [
    match("ether type", "==", "ip"),
    match("ip daddr", "!=", "224.0.0.0/4"),
    match(["oifname", "ip daddr"], "!=", set(own.name)),
    drop,
  ],
  [match("ip daddr", "==", "224.0.0.1"), match("meta l4proto", "==", "udp"), drop],
  [match("ip6 daddr", "==", allNodes), match("meta l4proto", "==", "icmpv6"), accept],
  [match("ip6 daddr", "==", allNodes), drop],
];

export class GroupGuard {
  readonly #netns: string | undefined;
  /** The rules as last written; undefined: the kernel's state is unknown. */
  #written: Transaction | undefined;

  constructor(netns?: string) {
    this.#netns = netns;
  }

  /** These ports and no others, with their IPv4 addresses. @throws HOST_NFTABLES_REFUSED */
  async guard(ports: ReadonlyMap<string, readonly string[]>): Promise<void> {
    const update = updateFor(ports);
    if (this.#written?.end().equals(update.end()) === true) return;
    this.#written = undefined;
    await commit(update, this.#netns);
    this.#written = update;
  }

  /** Another program changed rules: the next call writes them again. */
  forget(): void {
    this.#written = undefined;
  }
}

function updateFor(ports: ReadonlyMap<string, readonly string[]>): Transaction {
  const to = new Transaction("bridge", "weave_policy");
  if (ports.size === 0) {
    to.deleteTable();
    return to;
  }
  to.addTable();
  for (const one of [closed, own]) {
    to.addSet(one);
    to.flushSet(one);
  }
  to.addChain("delivering", { type: "filter", hook: "forward", priority: -290 });
  to.replaceRules("delivering", rules);
  to.addElements(
    closed,
    Array.from(ports.keys(), (key) => ({ key })),
  );
  to.addElements(
    own,
    [...ports].flatMap(([port, addresses]) => addresses.map((address) => ({ key: [port, address] }))),
  );
  return to;
}
