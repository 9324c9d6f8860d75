/**
 * Lets containers reach their host's DNS server at `linkLocalAddress`, and nothing else of the host (decision 0038).
 *
 * The address is a local route, not an address of the bridge: the reverse-path filter refuses everything from an interface
 * without an address unless a route leads back by it, even in loose mode (bridge.ts). The only such routes are in a table
 * that applies to packets from this address. spoof-rules.ts limits it to port 53, and keeps it off the overlay.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import { linkLocalAddress, linkLocalRoute } from "../../host/bridge.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { bridgeOf } from "../../host/network-devices.ts";

const table = 6784;
/** Before the rules of a routed mesh (datapath/kernel/routed.ts). */
const priority = 6780;

/** The addresses behind a network's bridge: the mesh's whole range for the default network. */
interface Segment {
  readonly number: number;
  readonly subnet: Cidr;
}

/** `segments`: empty if this host runs no DNS server. */
export function dnsAddressState(segments: readonly Segment[]): KernelState {
  const claims = { routingNumbers: [priority, table] };
  if (segments.length === 0) return { claims };
  const back = segments.map(({ number, subnet }) => ({
    table,
    destination: formatCidr(subnet),
    device: bridgeOf(number),
  }));
  return {
    claims,
    routes: [linkLocalRoute, ...back],
    routingRules: [{ priority, from: `${linkLocalAddress}/32`, table }],
  };
}
