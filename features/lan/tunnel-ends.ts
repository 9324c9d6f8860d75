/**
 * Tunnel ends are the underlay addresses and ports of the members. Their traffic must not pass a LAN port
 * (docs/design/paths.md#what-may-carry-the-overlay). Other hosts know a host behind a NAT only by its public address,
 * so while the mesh has a LAN port, each host shares the addresses of its interfaces.
 */
import * as v from "valibot";
import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import { parseIp } from "../../base/ip.ts";
import { abridged } from "../../base/lists.ts";
import { vxlanPortOf } from "../../host/devices/network-devices.ts";
import { SharedValue, validItems } from "../shared-value.ts";

/** The most addresses that a host shares. The bridge of each Compose project adds one to its host, or two with IPv6. */
const addressesMax = 256;

/**
 * A host's underlay addresses and control port. A confined host may not share this value, because by listing foreign
 * addresses it could block ports of devices in other networks.
 */
export const tunnelEnds = new SharedValue({
  name: "KEY/tunnel-ends",
  schema: v.object({
    addresses: validItems(
      v.pipe(
        v.string(),
        v.check((text) => parseIp(text) === text),
      ),
      addressesMax,
    ),
    port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
  }),
  toJson: (value) => (value.addresses.length === 0 ? undefined : value),
});

type HostEnds = { readonly addresses: readonly string[]; readonly port: number };

/** Returns the value that a host shares, given the addresses of its interfaces and its control port. */
export function hostEndsOf(addresses: readonly string[], port: number): HostEnds {
  return { addresses: addresses.flatMap((text) => parseIp(text) ?? []).slice(0, addressesMax), port };
}

/** Returns a warning that names the addresses beyond the limit, which `hostEndsOf` leaves out. */
export function surplusEndsWarnings(addresses: readonly string[]): readonly string[] {
  if (addresses.length <= addressesMax) return [];
  return [
    `this host has more than ${addressesMax} addresses, so LAN ports do not filter the mesh's own traffic at ${abridged(addresses.slice(addressesMax), 3)}. Remove unused addresses or Docker networks`,
  ];
}

/** Returns each address of these hosts with the host's control port and with its VXLAN port, without duplicates. */
export function endpointsOf(hosts: readonly HostEnds[]): readonly Endpoint[] {
  const ends = hosts.flatMap(({ addresses, port }) =>
    addresses.flatMap((host) => [port, vxlanPortOf(port)].map((endPort) => ({ host, port: endPort }))),
  );
  return [...new Map(ends.map((end) => [formatEndpoint(end), end])).values()];
}
