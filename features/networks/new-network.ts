/** Checks a network before this host creates it or begins to use it, and chooses its subnet. */
import { apiError } from "../../api/error.ts";
import { type Cidr, cidrContains, formatCidr, formatIpv4 } from "../../base/address.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { covers, mergeRanges, type Range, rangeOfCidr } from "../../ipam-crdt/range.ts";
import type { MeshNetworks } from "./mesh-networks.ts";
import { chooseSubnet, type Network, numberOf, prefixLengthMax } from "./network.ts";

export function networkRefused(name: string, reason: string): Error {
  return apiError("NETWORK_REFUSED", `cannot create network ${name}: ${reason}`, { network: name });
}

/**
 * Returns a new network with its number and subnet. The name must be valid and unused, and the mesh must have an
 * address ring.
 * @throws NETWORK_REFUSED, NETWORK_INVALID
 */
export function newNetwork(name: string, asked: Cidr | undefined, mesh: MeshNetworks, ipam: IpamStatus): Network {
  if (ipam.mode === "routed")
    throw networkRefused(
      name,
      "a routed mesh (--mode routed) has only one network. Use network policies to isolate containers instead",
    );
  const number = numberOf(name);
  const [twin] = mesh.withNumber(number);
  if (twin !== undefined)
    throw networkRefused(name, `it would have the same network number as ${twin.name}. Choose a different name`);
  const range = ipam.range as Cidr;
  if (asked !== undefined) checkSubnet(name, asked, mesh, ipam);
  const taken = mesh.all.map((network) => rangeOfCidr(network.subnet));
  const unwanted = unwantedRanges(range, ipam);
  // A confined host can make every subnet look unwanted. The choice must then still avoid the other hosts' containers.
  const occupied = mergeRanges(ipam.usedAddresses("unconfined").map((start) => ({ start, end: start + 1 })));
  const subnet =
    asked ?? chooseSubnet(name, range, [...taken, ...occupied], unwanted) ?? chooseSubnet(name, range, taken, unwanted);
  if (subnet !== undefined) return { name, number, subnet };
  throw networkRefused(
    name,
    `${formatCidr(range)} has no room for another subnet. Remove a network, or use a smaller --subnet`,
  );
}

/**
 * Checks a network before this host begins to use it, because another member may have declared it. It must not share a
 * segment with another network, and its subnet must not capture the host's routes to other containers.
 * @throws NETWORK_REFUSED
 */
export function assertUsable(
  { name, number, subnet }: Network,
  mesh: MeshNetworks,
  range: Cidr | undefined,
  attached: readonly Attachment[],
): void {
  const refusal = (reason: string) =>
    apiError("NETWORK_REFUSED", `cannot use network ${name}: ${reason}`, { network: name });
  const twin = mesh.withNumber(number).find((network) => network.name !== name && network.users.length > 0);
  if (twin !== undefined)
    throw refusal(`it has the same network number as ${twin.name}, which is in use. Choose a different name`);
  if (range !== undefined && !isPartOf(range, subnet))
    throw refusal(`its subnet ${formatCidr(subnet)} is outside the mesh range. Remove the network and recreate it`);
  const inside = attached.find(
    ({ network, addresses }) => network !== number && addresses.some(({ address }) => cidrContains(subnet, address)),
  );
  if (inside !== undefined)
    throw refusal(
      `${inside.containerId} is on a different network and has an address in ${formatCidr(subnet)}. Detach it first, or recreate the network with a different subnet`,
    );
}

function isPartOf(range: Cidr, subnet: Cidr): boolean {
  return covers(rangeOfCidr(range), rangeOfCidr(subnet)) && subnet.prefixLength > range.prefixLength;
}

function checkSubnet(name: string, subnet: Cidr, mesh: MeshNetworks, ipam: IpamStatus): void {
  const range = ipam.range as Cidr;
  if (!isPartOf(range, subnet) || subnet.prefixLength > prefixLengthMax) {
    const text = `${formatCidr(subnet)} is not a valid subnet for network ${name}. Use a subnet of the mesh range ${formatCidr(range)} that is /${prefixLengthMax} or larger`;
    throw apiError("NETWORK_INVALID", text, { network: name });
  }
  const overlapping = mesh.overlapping(subnet);
  if (overlapping !== undefined) {
    const reason = `${formatCidr(subnet)} overlaps ${formatCidr(overlapping.subnet)} of network ${overlapping.name}`;
    throw networkRefused(name, `${reason}. Choose a different subnet`);
  }
  const used = ipam.usedAddresses().find((address) => cidrContains(subnet, address));
  if (used !== undefined)
    throw networkRefused(
      name,
      `${formatIpv4(used)} is in use; run weave ipam ${formatIpv4(used)} to see where. Choose a different subnet`,
    );
}

/**
 * Returns the ranges that a new subnet should avoid: addresses in use, the default subnet, and space that an
 * unreachable host owns and so cannot hand over now.
 */
function unwantedRanges(range: Cidr, ipam: IpamStatus): readonly Range[] {
  const away = new Set(ipam.owners.flatMap(({ key, reachable }) => (reachable ? [] : [key])));
  const { defaultSubnet = range } = ipam;
  return mergeRanges([
    ...ipam.usedAddresses().map((address) => ({ start: address, end: address + 1 })),
    ...ipam.parts().filter(({ owner }) => owner !== undefined && away.has(owner)),
    ...(defaultSubnet.prefixLength > range.prefixLength ? [rangeOfCidr(defaultSubnet)] : []),
  ]);
}
