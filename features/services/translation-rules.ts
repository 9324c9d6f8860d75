/**
 * The nftables table that translates service addresses inside a client's network namespace
 * (features/services/README.md#the-translation). Pure.
 */
import { type Cidr, formatCidr, formatIpv4, subnetOf } from "../../base/address.ts";
import { servicesTableId } from "../../host/containers/service-rules.ts";
import { chainsFrom, type TableSpec } from "../../host/kernel/state.ts";
import {
  drop,
  jump,
  match,
  type Rule,
  refusePort,
  resetTcp,
  translateInTurn,
  translateSource,
  translateTo,
  verdictMap,
} from "../../host/nftables/rules.ts";
import type { VirtualService } from "./service-table.ts";

/** The part of a service that decides a client's rules and flows. */
export interface ServiceTarget extends Pick<VirtualService, "ready" | "draining"> {
  readonly address: string;
}

/** One of a client's networks. */
export interface ClientNetwork {
  /** The client's IPv4 addresses on the network, with their prefix lengths. There is at least one. */
  readonly sources: readonly Cidr[];
  /** The network's services. There is at least one. */
  readonly targets: readonly ServiceTarget[];
}

/** The table's identity. Declaring it like this, without chains, removes it. */
export const servicesTable: TableSpec = { ...servicesTableId, chains: [] };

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
 * Returns the table for a client on these networks. Each service has a chain of its own, so a change of its replicas
 * changes nothing else.
 * @param firstTurn selects the replica that gets the first connection. Give each client a random number, or all
 * short-lived clients would use the same replica.
 */
export function serviceNatTable(block: Cidr, networks: readonly ClientNetwork[], firstTurn: number): TableSpec {
  const targets = networks.flatMap((network) => network.targets);
  const chainsByAddress = targets.map((target) => ({ key: target.address, data: jump(chainOf(target)) }));
  const untranslated = [[match("ip daddr", "==", formatCidr(block)), jump("rejected")]];
  const rules: Record<string, readonly Rule[]> = {
    balancing: [[verdictMap("ip daddr", chainsByAddress)]],
    ...Object.fromEntries(targets.map((target) => [chainOf(target), balancingRules(target, firstTurn)])),
    source: networks.flatMap(sourceRules),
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

/** Names a service's chain. A dot would mark the chain as part of a section. */
function chainOf({ address }: ServiceTarget): string {
  return `to_${address.replaceAll(".", "_")}`;
}

function balancingRules({ ready }: ServiceTarget, firstTurn: number): readonly Rule[] {
  const rotated = ready.map((_, turn) => ready[(firstTurn + turn) % ready.length] as string);
  // A single replica needs no CONFIG_NFT_NUMGEN.
  return rotated.length > 1 ? [[translateInTurn(rotated)]] : rotated.map((replica) => [translateTo(replica)]);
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
