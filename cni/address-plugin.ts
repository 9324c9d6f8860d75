/**
 * `weave-ipam`: assigns addresses of the mesh to interfaces that other plugins create (`bridge`, `macvlan`), so that no
 * two hosts assign the same address. The addresses stay allocated under the network's name until DEL or GC, because the
 * router has no interface of its own that shows whether the container still exists.
 */

import { pluginDone } from "../api/plugin-reply.ts";
import type { HttpReply } from "../api/routes.ts";
import { formatCidr, subnetOf } from "../base/address.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { type DualAddress, type Gateways, gatewaysAt } from "../features/containers/dual-address.ts";
import type { ContainerOverlay } from "../features/containers/overlay.ts";
import { type AddressOwner, cniPrefix } from "../features/containers/owners.ts";
import { sameAddress } from "../host/containers/inside.ts";
import { assertAvailable, expected } from "./check.ts";
import { cniError } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { type CniNetwork, readCniNetwork, requestsOf, validAttachmentsOf } from "./network.ts";
import { renderResult } from "./result.ts";

/** Runs one CNI command of the plugin `weave-ipam`, and returns the reply for the plugin executable. */
export async function answerAddresses(
  invocation: Invocation,
  overlay: ContainerOverlay,
  signal: AbortSignal,
): Promise<HttpReply> {
  const owner: AddressOwner = {
    container: `${prefixOf(invocation)}${invocation.containerId}`,
    interface: invocation.interface,
  };
  switch (invocation.command) {
    case "ADD":
      return add(invocation, owner, overlay, signal);
    case "DEL":
      await overlay.release(owner);
      break;
    case "CHECK":
      check(invocation, owner, overlay);
      break;
    case "GC":
      await collect(invocation, overlay);
      break;
    case "STATUS":
      await assertAvailable(overlay, ["addresses"]);
  }
  return pluginDone;
}

/** Returns the string with which the owner name (`AddressOwner.container`) of this CNI network's containers begins. */
function prefixOf({ network }: Invocation): string {
  return `${cniPrefix}${network}/`;
}

async function add(
  invocation: Invocation,
  owner: AddressOwner,
  overlay: ContainerOverlay,
  signal: AbortSignal,
): Promise<HttpReply> {
  const network = readCniNetwork(invocation);
  const { subnet = overlay.subnet() } = network;
  const given: DualAddress[] = [];
  try {
    for (const requested of requestsOf(network, subnet, { kind: "subnet", subnet }))
      given.push(await overlay.allocate(owner, requested, signal));
    const gateway = await gatewayOf(invocation, network, given, overlay, signal);
    const hasIpv6 = overlay.networks.hasIpv6();
    const ips = given.flatMap(({ ipv4, ipv6 }) => [
      { address: formatCidr(ipv4), gateway: gateway.ipv4 },
      ...(ipv6 === undefined || !hasIpv6 ? [] : [{ address: ipv6, gateway: gateway.ipv6 }]),
    ]);
    return renderResult({ interfaces: [], ips, routes: network.routes, dns: network.dns }, invocation.version);
  } catch (error) {
    // Report the original error. If the release fails too, the runtime's DEL frees the addresses.
    await overlay.release(owner).catch(() => ignoreError("release-is-left-to-cni-del"));
    throw error;
  }
}

/**
 * Returns the gateway addresses for the result of ADD. With `isGateway`, the calling plugin (such as `bridge`) assigns
 * the gateway address to its bridge, so an address is allocated for that purpose. If the result named no gateway, that
 * plugin would use the subnet's first address, which another host may have. Each network has one fixed gateway address
 * on each host.
 */
async function gatewayOf(
  { network: name }: Invocation,
  { gateway, isGateway }: CniNetwork,
  [first]: readonly DualAddress[],
  overlay: ContainerOverlay,
  signal: AbortSignal,
): Promise<Gateways> {
  if (gateway !== undefined) return { ipv4: gateway };
  if (!isGateway || first === undefined) return {};
  const owner: AddressOwner = { container: `${cniPrefix}${name}`, interface: "gateway" };
  return gatewaysAt(await overlay.allocate(owner, { kind: "subnet", subnet: subnetOf(first.ipv4) }, signal));
}

function check(invocation: Invocation, owner: AddressOwner, overlay: ContainerOverlay): void {
  const { ips } = expected(invocation);
  const mine = overlay
    .held()
    .find(
      (allocation) => allocation.owner.container === owner.container && allocation.owner.interface === owner.interface,
    );
  if (mine?.addresses.some((held) => ips.some(({ address }) => sameAddress(formatCidr(held), address)))) return;
  throw cniError("CNI_CHECK_FAILED", `${invocation.containerId} does not own any of the addresses in prevResult`);
}

async function collect(invocation: Invocation, overlay: ContainerOverlay): Promise<void> {
  const valid = validAttachmentsOf(invocation);
  if (valid === undefined) return;
  const prefix = prefixOf(invocation);
  for (const { owner } of overlay.held()) {
    if (!owner.container.startsWith(prefix)) continue;
    const container = owner.container.slice(prefix.length);
    if (!valid.has({ container, interface: owner.interface })) await overlay.release(owner);
  }
}
