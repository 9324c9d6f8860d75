/**
 * The rules and routes that send a published port's replies out of the uplink on which the connection arrived
 * (features/publish/README.md#several-uplinks). Pure.
 *
 * The kernel routes a reply while it still has the container's address, so a routing rule for the uplink's address does
 * not match it. These rules mark the connection's packets, and the mark selects a table with the uplink's routes.
 */
import { familyOf, type Ip, type IpFamily, ipFamilies, prefixOf } from "../../base/ip.ts";
import { type KernelState, sectionOf, stageChains } from "../../host/kernel/state.ts";
import type { Route } from "../../host/netlink/route.ts";
import type { RoutingRule } from "../../host/netlink/routing-rule.ts";
import { addToMark, hasLabel, labelConnection, match, type Rule } from "../../host/nftables/rules.ts";
import { type SecondaryUplink, secondaryUplinkTables } from "../../host/underlay/secondary-uplinks.ts";
import { headerOf } from "./forwarding-rules.ts";
import { ipv6Metric } from "./ipv6.ts";

const [targetsTable, ...tables] = secondaryUplinkTables;
export const secondaryUplinksMax = tables.length;
/** The rules come before those of gateway-routes.ts, which also match packets from the bridges. */
const priority = 6785;
/** The conntrack label of a published port's connection that has arrived on a secondary uplink. */
const arrivedLabel = 102;
/**
 * The packet marks are 0x1800 to 0x1e00. The routing rules compare all bits above weave's low byte, so that no other
 * program's mark matches merely because it shares some bits.
 */
const markOf = (slot: number) => 0x1800 + (slot << 8);
const markMask = 0xffff_ff00;
const metricIn = (family: IpFamily) => (family === "IPv4" ? undefined : ipv6Metric);

/** An address of a container to which a published port leads. */
export interface PublishTarget {
  readonly address: string;
  readonly bridge: string;
}

/** Returns the kernel state for at most `secondaryUplinksMax` uplinks of each family. Without uplinks, it removes all. */
export function replyRoutingState(uplinks: readonly SecondaryUplink[], all: readonly PublishTarget[]): KernelState {
  const parts = ipFamilies.flatMap((family) => {
    const targets = all.filter(({ address }) => familyOf(address) === family);
    const own = targets.length > 0 ? uplinks.filter((uplink) => uplink.family === family) : [];
    return own.map((uplink, slot) => partOf(uplink, slot, targets));
  });
  const ownCalls = ownCallsOf(uplinks, all);
  const chains = stageChains({
    after_dnat: parts.flatMap(({ labelling, marking }) => [labelling, marking]),
    // The host's own ICMP errors about such a connection, such as "fragmentation needed", must take the uplink too.
    output_route_marks: parts.map(({ marking }) => marking),
  });
  // A strict reverse-path filter must look up the arriving packet's mark, or it would expect the first uplink.
  const strict = uplinks.filter(({ hasStrictFilter }) => hasStrictFilter);
  return {
    claims: { routingNumbers: secondaryUplinkTables, includesIpv6: true },
    tables: [{ ...sectionOf("inet", "publish_uplinks"), chains }],
    sysctls: Object.fromEntries(strict.map(({ device }) => [`net/ipv4/conf/${device}/src_valid_mark`, "1"])),
    routes: [...parts, ownCalls].flatMap<Route>(({ routes }) => routes),
    routingRules: [...parts, ownCalls].flatMap<RoutingRule>(({ routingRules }) => routingRules),
  };
}

/**
 * Routes the host's own connections to its published ports. Their source is the address that they called, so the
 * administrator's rule for that address would send them out of the uplink.
 */
function ownCallsOf(uplinks: readonly SecondaryUplink[], all: readonly PublishTarget[]) {
  const table = targetsTable;
  const targets = all.filter(({ address }) => uplinks.some(({ family }) => family === familyOf(address)));
  return {
    routes: targets.map(({ address, bridge }) => ({
      table,
      destination: prefixOf(address as Ip),
      device: bridge,
      metric: metricIn(familyOf(address)),
    })),
    routingRules: uplinks.flatMap(({ family, addresses }) =>
      addresses.map((address) => ({ family, priority, table, from: prefixOf(address as Ip), inputDevice: "lo" })),
    ),
  };
}

function partOf(
  { family, device, addresses, routes }: SecondaryUplink,
  slot: number,
  targets: readonly PublishTarget[],
) {
  const header = headerOf[family];
  const table = tables[slot] as number;
  const isToTarget = match(
    `${header} daddr`,
    "==",
    targets.map(({ address }) => address),
  );
  const wasToUplink: Rule = [
    match("ct status", "==", "dnat"),
    match("meta nfproto", "==", family === "IPv4" ? "ipv4" : "ipv6"),
    match(`ct original ${header} daddr`, "==", addresses),
  ];
  return {
    // The label tells these connections from those of local containers to the same address, whose replies stay here.
    labelling: [...wasToUplink, match("iifname", "==", device), isToTarget, labelConnection(arrivedLabel)],
    marking: [...wasToUplink, hasLabel(arrivedLabel), addToMark(markOf(slot))],
    routes: routes.map((route) => ({ ...route, table, metric: metricIn(family) })),
    // The rules name the input interface, because the clients' packets have the mark too, and must reach the container.
    routingRules: [...new Set(targets.map(({ bridge }) => bridge)), "lo"].map((inputDevice) => ({
      family,
      priority,
      table,
      inputDevice,
      maskedMark: [markOf(slot), markMask] as const,
    })),
  };
}
