/**
 * Lets containers reach their host's DNS server at `linkLocalAddress`, and nothing else of the host
 * (features/dns/README.md#how-queries-reach-the-server).
 *
 * The address is a local route, not an address of the bridge. On an interface without an address, the reverse-path
 * filter drops every packet unless the return route uses that interface, even in loose mode (bridge.ts). So a bridge
 * without an address gets its return route in a separate routing table, which applies only to packets from the DNS
 * address. spoof-rules.ts limits the address to port 53, and keeps it off the overlay.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import { linkLocalAddress, linkLocalRoute } from "../../host/devices/bridge.ts";
import { bridgeOf } from "../../host/devices/network-devices.ts";
import { dnsPort, excessPort, excessZone, serverPorts, socketPort } from "../../host/filter/dns-ports.ts";
import { forgetByDestination } from "../../host/filter/tracked-connections.ts";
import { type KernelState, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { match, translateTo } from "../../host/nftables/rules.ts";

const table = 6784;
/** The priority of the routing rule. It comes before the rules of a routed mesh (datapath/kernel/routed.ts). */
const priority = 6780;

/** The addresses behind a network's bridge: the mesh's whole range for the default network. */
interface Segment {
  readonly number: number;
  readonly subnet: Cidr;
}

/**
 * Returns the routes and the routing rule that connect containers with the DNS server's link-local address.
 * @param segments the subnets of the DNS clients. The list is empty if this host runs no DNS server
 * @param areInMainTable whether the main table has the return routes too. The routing rule is then needed only to
 *   precede a VPN's catch-all rule
 */
export function dnsAddressState(segments: readonly Segment[], areInMainTable: boolean): KernelState {
  const claims = { routingNumbers: [table] };
  if (segments.length === 0) return { claims };
  const back = segments.map(({ number, subnet }) => ({
    table,
    destination: formatCidr(subnet),
    device: bridgeOf(number),
  }));
  return {
    claims,
    routes: [linkLocalRoute, ...back],
    routingRules: [{ priority, from: `${linkLocalAddress}/32`, table, isOnlyBeforeCatchAll: areInMainTable }],
  };
}

/**
 * Translates port 53 to the server's ports, before Docker's NAT can take the query to a container that publishes that
 * port. The kernel runs NAT chains only for a flow's first packet, so these rules do not slow down other traffic.
 * @param hasZones whether the kernel has connection tracking zones
 */
export function dnsPortTable(isServing: boolean, hasZones: boolean): TableSpec {
  const isQuery = [
    match("ip daddr", "==", linkLocalAddress),
    match("meta l4proto", "==", ["tcp", "udp"]),
    match("th dport", "==", dnsPort),
  ];
  const toServer = [...isQuery, translateTo(linkLocalAddress, socketPort)];
  const toExcess = [...isQuery, match("ct original zone", "==", excessZone), translateTo(linkLocalAddress, excessPort)];
  const chains = stageChains({ dnat_dns: [...(hasZones ? [toExcess] : []), toServer], output_dnat_dns: [toServer] });
  return { ...sectionOf("inet", "dns"), chains: isServing ? chains : [] };
}

/**
 * Deletes the conntrack entries of DNS queries that were sent while the NAT rules were missing. A client that keeps
 * its source port would otherwise never reach the server again.
 * @throws HOST_NETLINK_REFUSED
 */
export function forgetUntranslatedQueries(): Promise<void> {
  return forgetByDestination(
    ({ address, port, serverPort }) =>
      address === linkLocalAddress && port === dnsPort && !serverPorts.includes(serverPort ?? dnsPort),
  );
}
