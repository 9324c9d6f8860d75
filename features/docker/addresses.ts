/**
 * Docker's address plugin (libnetwork's remote IPAM driver): a pool is a subnet of the mesh's range, on all hosts the
 * same, and each host allocates from its own part. Docker's requests name no container, so an owner is made up, under
 * which the container's interface is recorded later. Networks with `--ipam-driver null` do not use it.
 */
import { randomBytes } from "node:crypto";
import type { AddressRequest } from "../../api/address-notation.ts";
import { type Cidr, cidrContains, formatCidr, parseCidr, parseIpv4 } from "../../base/address.ts";
import { type Fields, fieldsAt, textAt, wrong } from "../../base/fields.ts";
import type { Overlay } from "../containers/overlay.ts";
import type { AddressOwner } from "../containers/owners.ts";
import { dockersPrefix, isDockers } from "../containers/owners.ts";
import { unsupported, wrongIpam } from "./error.ts";
import type { DockerOverlay } from "./network-names.ts";

/** The name of our address space in Docker. */
export const addressSpace = "weave";
/** Docker appends a number to get the interface's name in the container. The same as in Weave Net. */
export const interfacePrefix = "ethwe";

export function requestPool(request: Fields, overlay: Overlay): object {
  if (request["V6"] === true) throw unsupported("--ipv6", "containers of the mesh have IPv6 addresses without it");
  if (textAt(request, "SubPool") !== undefined)
    throw unsupported("--ip-range", "each host has a part of the subnet already, and no other gives from it");
  const text = textAt(request, "Pool");
  // Docker does not name the network here, so the hosts could not agree on a subnet.
  if (text === undefined) throw wrongIpam("--ipam-driver weave needs --subnet");
  const pool = parseCidr(text);
  if (pool === undefined) throw wrong("Pool", text, "a subnet");
  const range = overlay.range();
  if (!cidrContains(range, pool.address) || pool.prefixLength < range.prefixLength)
    throw unsupported(`--subnet ${text}`, `the mesh has the addresses of ${formatCidr(range)}`);
  const shown = formatCidr(pool);
  // Docker wants one of each pool. None has this address, and containers leave by Docker's own bridge.
  return { PoolID: shown, Pool: shown, Data: { "com.docker.network.gateway": shown } };
}

export async function requestAddress(request: Fields, overlay: DockerOverlay, signal: AbortSignal): Promise<object> {
  const pool = poolOf(request);
  if (textAt(fieldsAt(request, "Options"), "RequestAddressType") === "com.docker.network.gateway")
    throw unsupported("--gateway", "containers leave the mesh by Docker's own bridge");
  await ensureNetworkOf(pool, overlay, signal);
  const owner = ownerFor(randomBytes(6).toString("hex"));
  const { ipv4 } = await overlay.allocate(owner, addressRequestOf(textAt(request, "Address"), pool), signal);
  return { Address: formatCidr({ address: ipv4.address, prefixLength: pool.prefixLength }), Data: {} };
}

/** Before the first address is taken: the mesh creates no network in a subnet that has addresses in use. */
async function ensureNetworkOf(pool: Cidr, overlay: DockerOverlay, signal: AbortSignal): Promise<void> {
  const isPool = (subnet: Cidr | undefined) => subnet !== undefined && formatCidr(subnet) === formatCidr(pool);
  if (isPool(overlay.subnet()) || overlay.networks.separate().some(({ subnet }) => isPool(subnet))) return;
  const network = (await overlay.dockerNetworks.read()).find(({ subnet }) => isPool(subnet));
  await overlay.ensureNetwork(network?.name, pool, signal);
}

/** An unknown address is not an error: it was released when its container vanished. */
export async function releaseAddress(request: Fields, overlay: Overlay): Promise<object> {
  const owner = ownerOf(parseIpv4(textAt(request, "Address") ?? ""), overlay);
  if (owner !== undefined) await overlay.release(owner);
  return {};
}

/** `digits`: 12 hexadecimal ones, which no other interface of this host has. */
export function ownerFor(digits: string): AddressOwner {
  return { container: dockersPrefix + digits, interface: `${interfacePrefix}0` };
}

/** The owner of an address from `requestAddress`. */
export function ownerOf(address: number | undefined, overlay: Overlay): AddressOwner | undefined {
  const isIt = (held: Cidr) => held.address === address;
  return overlay.held().find(({ owner, addresses }) => isDockers(owner) && addresses.some(isIt))?.owner;
}

function poolOf(request: Fields): Cidr {
  const text = textAt(request, "PoolID") ?? "";
  const pool = parseCidr(text);
  if (pool === undefined) throw wrong("PoolID", text, "a subnet");
  return pool;
}

function addressRequestOf(text: string | undefined, pool: Cidr): AddressRequest {
  if (text === undefined) return { kind: "subnet", subnet: pool };
  const address = parseIpv4(text);
  if (address === undefined) throw wrong("Address", text, "an IPv4 address");
  return { kind: "exact", address: { address, prefixLength: pool.prefixLength } };
}
