/**
 * The router as Docker's address plugin (libnetwork's remote IPAM driver). A pool is a subnet of the mesh's range. It
 * is the same on all hosts, and each host allocates from its own part. Docker's requests carry no container id, so the
 * plugin makes up an owner, under which the container's interface is recorded later. Networks with `--ipam-driver null`
 * do not use this plugin.
 *
 * A pool's id is its subnet, or with `--ip-range` the subnet, a comma and that range. Without `--subnet`, the subnet is
 * that of the mesh's network with the same name, but Docker asks for the pool without sending that name. Such a pool is
 * therefore 0.0.0.0/0, and its id is a made-up gateway address. Docker's API lists that address with the network, which
 * later gives the name (features/docker/README.md#networks-by-name). The id of an IPv6 pool is `ipv6:` followed by the
 * id of the IPv4 pool.
 */

import type { AddressRequest } from "../../api/address-notation.ts";
import { type Cidr, cidrContains, cidrSize, formatCidr, parseCidr, parseIpv4, subnetOf } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import { ipOf } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { wrongValue } from "../../base/json/read.ts";
import { overlaps, rangeOfCidr } from "../../ipam-crdt/range.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import { type AddressOwner, dockersPrefix, isDockers, portOf } from "../containers/owners.ts";
import { dockerRefusal, unsupportedInDocker } from "./error.ts";
import { isWeaveNetwork } from "./known-networks.ts";
import type { DockerOverlay } from "./plugin.ts";
import type { PluginRequest } from "./plugin-request.ts";
import { leaseKeyOfStarting } from "./starting.ts";

/** The name of our address space in Docker. */
export const addressSpace = "weave";
/**
 * The prefix of interface names in containers; Docker appends a number. Images expect their neighbours on `eth0`, so
 * weave takes that name, and the egress interface on docker_gwbridge is `eth1` (decision 0115).
 */
export const interfacePrefix = "eth";
const gatewayKey = "com.docker.network.gateway";
/** The option in which Docker 29 and later names the container that needs an address. */
const nameKey = "com.docker.network.endpoint.name";
const ipv6Pools = "ipv6:";

export async function requestPool(
  request: PluginRequest,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<object> {
  const text = request.Pool;
  if (request.V6) return requestIpv6Pool(text, overlay);
  if (text === undefined) {
    const id = `0.${overlay.random.bytes(3).join(".")}`;
    await overlay.pools.begin({ id, subnet: undefined }, signal);
    return poolAnswer(id, "0.0.0.0/0", `${id}/0`);
  }
  const subnet = parseCidr(text);
  if (subnet === undefined) throw wrongValue("Pool", text, "a subnet");
  const range = overlay.range();
  if (!cidrContains(range, subnet.address) || subnet.prefixLength < range.prefixLength) throw outside(subnet, range);
  const clash = overlay.networks
    .separate()
    .find((network) => overlaps(rangeOfCidr(network.subnet), rangeOfCidr(subnet)));
  if (clash !== undefined && formatCidr(clash.subnet) !== formatCidr(subnet) && !isOnDefaultNetwork(subnet, overlay)) {
    const why = `subnet ${text} overlaps ${formatCidr(clash.subnet)} of network ${clash.name}`;
    const remedy = "Choose a --subnet (`subnet` in Compose) that is not listed by `weave network ls`";
    throw dockerRefusal(`${why}. ${remedy}`);
  }
  const id = [formatCidr(subnet), request.SubPool ?? []].flat().join();
  await overlay.pools.begin({ id, subnet }, signal);
  return poolAnswer(id, formatCidr(subnet));
}

export function releasePool(request: PluginRequest, { pools }: DockerOverlay): object {
  pools.end(request.PoolID);
  return {};
}

/** Grants any IPv6 pool. `createNetwork` later refuses a pool that does not correspond to the IPv4 subnet. */
function requestIpv6Pool(text: string | undefined, overlay: DockerOverlay): object {
  const { id = "", subnet } = overlay.pools.latest ?? {};
  return poolAnswer(ipv6Pools + id, text ?? ipv6PoolFor(subnet, overlay));
}

/**
 * Returns the IPv6 pool that corresponds to an IPv4 pool. `subnet` is undefined if the network has no `--subnet`.
 * @throws DOCKER_REFUSED
 */
export function ipv6PoolFor(subnet: Cidr | undefined, overlay: DockerOverlay): string {
  return subnet === undefined ? "::/0" : derivedIpv6(subnet, overlay);
}

/**
 * Builds the response to `RequestPool`. Docker requires a gateway in each pool. The gateway is a dummy: no container
 * has that address, and containers reach the outside by docker_gwbridge.
 */
function poolAnswer(id: string, subnet: string, gateway = subnet): object {
  return { PoolID: id, Pool: subnet, Data: { [gatewayKey]: gateway } };
}

/**
 * Returns the error for a subnet outside the mesh's range. It proposes a subnet, the same on every host. The proposal
 * keeps the low bits, so that fixed addresses change only in their first octets.
 */
function outside(subnet: Cidr, range: Cidr): Error {
  const prefixLength = Math.max(subnet.prefixLength, range.prefixLength + 4);
  const address = range.address + (subnet.address % cidrSize(range.prefixLength));
  // Do not propose the start of the range, because the first host gives those addresses to containers on the network
  // `weave`.
  const proposed = formatCidr({
    address: address + (address === range.address ? cidrSize(prefixLength) : 0),
    prefixLength,
  });
  const text =
    `subnet ${formatCidr(subnet)} is outside the mesh range ${formatCidr(range)}. Use --subnet ${proposed}. ` +
    `In Compose, set \`subnet: ${proposed}\`, and move \`gateway\`, \`ip_range\`, each \`ipv4_address\` and any other uses of these addresses into that subnet`;
  return dockerRefusal(text);
}

export async function requestAddress(
  request: PluginRequest,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<object> {
  const id = request.PoolID ?? "";
  const text = request.Address;
  const options = request.Options;
  // This request is for the address of `--gateway`. Grant it without an allocation, because Docker only displays it.
  if (options.RequestAddressType === gatewayKey) return { Address: `${text}/${text?.includes(":") ? 128 : 32}` };
  if (id.startsWith(ipv6Pools)) return { Address: requestIpv6Address(id, text, overlay) };
  const { pool, part } = await subnetsOf(id, overlay, signal);
  const network = separateNetworkOf(pool, overlay);
  const leaseKey = text === undefined ? await leaseKeyOfStarting(overlay, network, options[nameKey]) : undefined;
  const { ipv4, ipv6 } = await allocateOnce(addressRequestOf(text, pool, part), leaseKey, overlay, signal);
  const given = { address: ipv4.address, prefixLength: pool.prefixLength };
  if (ipv6 !== undefined) overlay.latestIpv6.set(ipv6Pools + id, derivedIpv6(given, overlay));
  // On the network `weave`, return a /32 if separate networks exist. Their subnets lie inside that of `weave`, and
  // Docker refuses an address whose subnet overlaps a route of the container (network-routes.ts).
  const isSingle = isOnDefaultNetwork(ipv4, overlay) && overlay.routes.separateSubnets().length > 0;
  return { Address: formatCidr(isSingle ? { ...given, prefixLength: 32 } : given) };
}

/**
 * Allocates an address. If the request is for a fixed or leased address that is still pending (call-order.ts), it is a
 * repeat, and gets that address again. A repeated request for just any address cannot be told from another container's,
 * so it gets a second address, which the sweep releases.
 */
function allocateOnce(
  requested: AddressRequest,
  leaseKey: string | undefined,
  overlay: DockerOverlay,
  signal: AbortSignal,
): ReturnType<ContainerOverlay["allocate"]> {
  const { calls, containers } = overlay;
  const [wanted] = requested.kind === "exact" ? [requested.address.address] : containers.stored.leasedTo(leaseKey);
  return calls.forAddress(wanted, async () => {
    const holder = syntheticOwnerOf(wanted, overlay);
    const owner = holder && calls.isPending(holder) ? holder : ownerFor(toHex(overlay.random.bytes(6)));
    const given = await overlay.allocate(owner, requested, signal, leaseKey);
    calls.beginPending(owner);
    return given;
  });
}

/**
 * Returns the IPv6 address that is derived from the IPv4 address most recently allocated in this pool. That works
 * because Docker asks for it directly after the IPv4 address, and for one container of a network at a time.
 */
function requestIpv6Address(pool: string, wanted: string | undefined, overlay: DockerOverlay): string {
  const address = overlay.latestIpv6.get(pool);
  if (address === undefined)
    throw unsupportedInDocker("IPv6 is not enabled for the mesh on this host", "--ipv6", "`enable_ipv6`");
  if (wanted === undefined || wanted === ipOf(address)) return address;
  const why = `a container's IPv6 address is derived from its IPv4 address and would be ${ipOf(address)}`;
  throw unsupportedInDocker(why, "--ip6", "`ipv6_address`");
}

/** Returns the IPv6 subnet or address that is derived from an IPv4 subnet or address. @throws DOCKER_REFUSED */
export function derivedIpv6(ipv4: Cidr, overlay: DockerOverlay): string {
  const prefix = overlay.ipv6Prefix();
  if (prefix === undefined) throw unsupportedInDocker("the mesh has no IPv6 addresses yet", "--ipv6", "`enable_ipv6`");
  return ipv6Of(prefix, ipv4);
}

/** Whether an address with its prefix, or a subnet, is that of the network `weave`. */
export function isOnDefaultNetwork(address: Cidr, overlay: ContainerOverlay): boolean {
  return formatCidr(subnetOf(address)) === formatCidr(overlay.subnet());
}

/** The subnet of the pool with this id, and the part of it from which addresses are chosen. */
async function subnetsOf(
  id: string,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<Record<"pool" | "part", Cidr>> {
  if (parseIpv4(id) !== undefined) {
    const pool = await overlay.ensureNetwork((await overlay.adapter.networks.get(id)).name, undefined, signal);
    return { pool, part: pool };
  }
  const [pool, part = pool] = id.split(",").map(parseCidr);
  if (pool === undefined || part === undefined) throw wrongValue("PoolID", id, "a subnet");
  await ensureNetworkOf(pool, overlay, signal);
  return { pool, part };
}

function separateNetworkOf(pool: Cidr, overlay: ContainerOverlay): string | undefined {
  return overlay.networks.separate().find(({ subnet }) => formatCidr(subnet) === formatCidr(pool))?.name;
}

/**
 * Creates the mesh's network for a pool unless it exists. Call it before the first allocation, because the mesh creates
 * no network in a subnet that has addresses in use.
 */
async function ensureNetworkOf(pool: Cidr, overlay: DockerOverlay, signal: AbortSignal): Promise<void> {
  const isPool = (subnet: Cidr | undefined) => subnet !== undefined && formatCidr(subnet) === formatCidr(pool);
  if (isPool(overlay.subnet()) || separateNetworkOf(pool, overlay) !== undefined) return;
  const network = (await overlay.adapter.networks.read())?.filter(isWeaveNetwork).find(({ subnet }) => isPool(subnet));
  await overlay.ensureNetwork(network?.name, pool, signal);
}

/**
 * Handles Docker's call `ReleaseAddress`. An unknown address is not an error, because the router releases the addresses
 * of vanished containers itself.
 *
 * The call may be late, and another container may have the address by now. So an address is kept if it has an
 * interface, or is about to get one. If that interface is only a leftover, the next request for the address removes it.
 */
export async function releaseAddress(request: PluginRequest, overlay: DockerOverlay): Promise<object> {
  const address = parseIpv4(request.Address ?? "");
  const owner = syntheticOwnerOf(address, overlay);
  if (owner === undefined) return {};
  await overlay.calls.awaitPending(owner);
  await overlay.calls.forAddress(address, async () => {
    if (overlay.endpoints.get(portOf(owner)) === undefined) await overlay.release(owner);
    else overlay.containers.markAbandoned(owner);
  });
  return {};
}

/**
 * Returns a synthetic owner for an address. `digits` must be 12 hexadecimal digits that no other interface of this host
 * has.
 */
export function ownerFor(digits: string): AddressOwner {
  return { container: dockersPrefix + digits, interface: `${interfacePrefix}0` };
}

/** Returns the synthetic owner to which `requestAddress` has allocated the address. */
export function syntheticOwnerOf(address: number | undefined, overlay: ContainerOverlay): AddressOwner | undefined {
  const isIt = (held: Cidr) => held.address === address;
  return overlay.held().find(({ owner, addresses }) => isDockers(owner) && addresses.some(isIt))?.owner;
}

function addressRequestOf(text: string | undefined, pool: Cidr, part: Cidr): AddressRequest {
  if (text === undefined) return { kind: "subnet", subnet: part };
  const address = parseIpv4(text);
  if (address === undefined) throw wrongValue("Address", text, "an IPv4 address");
  return { kind: "exact", address: { address, prefixLength: pool.prefixLength } };
}
