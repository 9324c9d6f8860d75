/**
 * The nftables table that translates service addresses inside a client's network namespace
 * (features/services/README.md#the-translation). Pure.
 */
import { type Cidr, formatCidr, formatIpv4, subnetOf } from "../../base/address.ts";
import { chainsFrom, type TableSpec } from "../../host/kernel/state.ts";
import {
  accept,
  drop,
  jump,
  match,
  type Rule,
  refusePort,
  resetTcp,
  translateInTurn,
  translateSource,
  translateTo,
} from "../../host/nftables/rules.ts";
import type { Service } from "./service-table.ts";

/** The part of a service that decides a client's rules and flows. */
export interface Target extends Pick<Service, "ready" | "draining"> {
  readonly address: string;
}

/** One of a client's networks. */
export interface ClientNetwork {
  /** The client's IPv4 addresses on the network, with their prefix lengths. There is at least one. */
  readonly sources: readonly Cidr[];
  readonly targets: readonly Target[];
}

/** The table's identity. Declaring it like this, without chains, removes it. */
export const servicesTable: TableSpec = { family: "ip", name: "weave_services", chains: [] };

const hooks = {
  // A connection gets destination NAT only once, so run before a container's own rules, such as a transparent proxy's.
  balancing: { type: "nat", hook: "output", priority: -102 },
  // Run after the NAT that hides Docker's egress address, and before any masquerading in the container.
  source: { type: "nat", hook: "postrouting", priority: 99 },
  // All NAT chains of the output hook run at priority -100, so this chain sees only the addresses that they left.
  sent: { type: "filter", hook: "output", priority: -99 },
  // Forwarded packets are not translated: a neighbour could otherwise borrow this client's address and permissions.
  forwarded: { type: "filter", hook: "forward", priority: -99 },
} as const;

/**
 * Returns the table for a client on these networks.
 * @param firstTurn selects the replica that gets the first connection. Pass a random number: each write restarts the
 * rotation, so all clients would otherwise prefer the same replica.
 */
export function translationTable(block: Cidr, networks: readonly ClientNetwork[], firstTurn: number): TableSpec {
  const served = networks
    .map(({ sources, targets }) => ({ sources, targets: targets.filter(({ ready }) => ready.length > 0) }))
    .filter(({ targets }) => targets.length > 0);
  const untranslated = [[match("ip daddr", "==", formatCidr(block)), jump("rejected")]];
  const rules: Record<string, readonly Rule[]> = {
    balancing: [
      [match("ip daddr", "!=", formatCidr(block)), accept],
      ...served.flatMap(({ targets }) => targets.map((target) => balancingRule(target, firstTurn))),
    ],
    source: served.flatMap(sourceRules),
    sent: untranslated,
    forwarded: untranslated,
    rejected: [
      // NAT skips a packet that conntrack finds invalid. A reset would end the open connection that sent it.
      [match("ct state", "==", "invalid"), drop("no_gateway")],
      [match("meta l4proto", "==", "tcp"), resetTcp("no_gateway")],
      [refusePort("no_gateway")],
    ],
  };
  return { ...servicesTable, chains: chainsFrom(rules, hooks) };
}

function balancingRule({ address, ready }: Target, firstTurn: number): Rule {
  const rotated = ready.map((_, turn) => ready[(firstTurn + turn) % ready.length] as string);
  const translation = rotated.length === 1 ? translateTo(rotated[0] as string) : translateInTurn(rotated);
  return [match("ip daddr", "==", address), translation];
}

/**
 * Gives a connection the client's address on the service's network. The kernel has chosen the source before the
 * translation, by the route to the service address, so it may belong to another interface. Masquerading would do the
 * same, but the kernel forgets masqueraded connections when the router renews an address (features/docker/egress-nat.ts).
 */
function sourceRules({ sources, targets }: ClientNetwork): readonly Rule[] {
  const addresses = targets.map(({ address }) => address);
  const isOfNetwork = match("ct original ip daddr", "==", addresses);
  const [first, ...others] = sources as readonly [Cidr, ...Cidr[]];
  return [
    ...others.map((source) => [
      isOfNetwork,
      match("ip daddr", "==", formatCidr(subnetOf(source))),
      translateSource(formatIpv4(source.address)),
    ]),
    [isOfNetwork, translateSource(formatIpv4(first.address))],
  ];
}
