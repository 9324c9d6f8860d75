/**
 * Lets containers reach their host's DNS server at `linkLocalAddress`, and nothing else of the host (decision 0038).
 *
 * The address is a local route, not an address of the bridge: the reverse-path filter refuses everything from an interface
 * without an address unless a route leads back by it, even in loose mode (bridge.ts). Such a bridge has its return route only in a
 * table that applies to packets from this address. spoof-rules.ts limits it to port 53, and keeps it off the overlay.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import { linkLocalAddress, linkLocalRoute } from "../../host/bridge.ts";
import { dnsPort, excessPort, excessZone, serverPorts, socketPort } from "../../host/dns-ports.ts";
import { type KernelState, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { bridgeOf } from "../../host/network-devices.ts";
import { match, translateTo } from "../../host/nftables/rules.ts";
import { forgetByDestination } from "../../host/tracked-connections.ts";

const table = 6784;
/** Before the rules of a routed mesh (datapath/kernel/routed.ts). */
const priority = 6780;

/** The addresses behind a network's bridge: the mesh's whole range for the default network. */
interface Segment {
  readonly number: number;
  readonly subnet: Cidr;
}

/**
 * @param segments empty if this host runs no DNS server
 * @param areInMainTable whether the main table has the return routes too. Then the routing rule is needed only in front of a VPN's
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
 * Translates port 53 to the server's ports, before Docker's NAT can take the query to a container that publishes that port. The kernel
 * runs NAT chains only for a flow's first packet, so other traffic does not pay for them.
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
 * Deletes the flows of queries that began while the rules were missing. A client that keeps its source port would otherwise never
 * reach the server again.
 * @throws HOST_NETLINK_REFUSED
 */
export function forgetUntranslatedQueries(): Promise<void> {
  return forgetByDestination(
    ({ address, port, serverPort }) =>
      address === linkLocalAddress && port === dnsPort && !serverPorts.includes(serverPort ?? dnsPort),
  );
}
