/** Names and checks the state with which a container translates service addresses (features/services). */
import { listRoutes, mainTable, ownProtocol } from "../netlink/route.ts";
import { listRules } from "../nftables/listing.ts";

/** The nftables table inside a client of services. */
export const servicesTableId = { family: "ip", name: "weave_services" } as const;
/** The metric by which the route to the service range is recognized, even after the range has been changed. */
export const serviceRouteMetric = 6784;

/**
 * Returns whether the network namespace translates service addresses. `lost` means that it has the route to the service
 * range, but a program has removed the rules.
 * @throws HOST_NAMESPACE_INVALID, HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
 */
export async function serviceRulesIn(netns: string): Promise<"in-force" | "lost" | "none"> {
  const routes = await listRoutes({ family: "IPv4", table: mainTable, protocol: ownProtocol }, netns);
  if (!routes.some(({ metric }) => metric === serviceRouteMetric)) return "none";
  return (await hasServiceRules(netns)) ? "in-force" : "lost";
}

/**
 * Whether the table still has its rules. `nft flush table` leaves the table and its chains, so this looks into the
 * chain that every connection passes, which has a single rule.
 * @throws HOST_NAMESPACE_INVALID, HOST_NFTABLES_REFUSED
 */
export async function hasServiceRules(netns: string): Promise<boolean> {
  return (await listRules({ ...servicesTableId, chain: "balancing" }, netns)).length > 0;
}
