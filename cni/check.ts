/**
 * CHECK: verifies that a container's interface still has everything that ADD gave it. Routes and addresses that later
 * plugins of the chain added are allowed. STATUS: verifies that containers can be added.
 */

import type { CniRequest } from "../api/containers.ts";
import type { ContainerOverlay } from "../features/containers/overlay.ts";
import { portOf } from "../features/containers/owners.ts";
import { defaultNetworkName, numberOf } from "../features/networks/network.ts";
import { sameAddress } from "../host/containers/inside.ts";
import { bridgeOf } from "../host/devices/network-devices.ts";
import type { CniOverlay } from "./delegate.ts";
import { cniError } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { meshNetworkOf, previousResultOf, readCniNetwork } from "./network.ts";
import type { PluginResult } from "./result.ts";

/**
 * CHECK: compares the container's interface, addresses and routes with `prevResult`, the result of ADD.
 * @throws CNI_CHECK_FAILED, CNI_CONFIG_INVALID, HOST_NAMESPACE_INVALID
 */
export async function checkInterface(invocation: Invocation, call: CniRequest, overlay: CniOverlay): Promise<void> {
  const { platform } = overlay;
  const { containerId, interface: name } = invocation;
  const fail = (what: string) => cniError("CNI_CHECK_FAILED", `${containerId}: ${what}`);
  const previous = expected(invocation);
  const at = previous.interfaces.findIndex((entry) => entry.name === name && (entry.sandbox ?? "") !== "");
  if (at < 0) throw cniError("CNI_CONFIG_INVALID", `prevResult has no interface ${name} in the container`);
  const netns = await platform.namespaceOf(call);
  const inside = await platform.getLink(name, netns);
  if (inside === undefined) throw fail(`interface ${name} no longer exists`);
  if (!inside.isUp) throw fail(`interface ${name} is down`);
  const { mac } = previous.interfaces[at] ?? {};
  if (mac !== undefined && mac.toLowerCase() !== inside.mac)
    throw fail(`${name} has MAC address ${inside.mac}, expected ${mac}`);
  const addresses = await platform.listAddresses(name, netns);
  for (const { address } of previous.ips.filter((ip) => ip.interface === at))
    if (!addresses.some((assigned) => !assigned.isLocal && sameAddress(assigned.address, address)))
      throw fail(`${name} is missing address ${address}`);
  const present = (await platform.routesThrough(name, netns)).map(({ destination }) => destination);
  const { isDefaultGateway, routes } = readCniNetwork(invocation);
  const ours = [...(isDefaultGateway ? ["0.0.0.0/0"] : []), ...routes.map(({ dst }) => dst)];
  const missing = previous.routes.find(
    ({ dst }) =>
      ours.some((destination) => sameAddress(destination, dst)) &&
      !present.some((destination) => sameAddress(destination, dst)),
  );
  if (missing !== undefined) throw fail(`the route to ${missing.dst} is missing`);
  const attachment = overlay.endpoints.get(portOf({ container: containerId, interface: name }));
  const port = attachment && (await platform.getLink(attachment.hostInterface));
  if (attachment === undefined || port?.master !== bridgeOf(attachment.network))
    throw fail(`${name} is not attached to a bridge on this host`);
  const network = meshNetworkOf(invocation) ?? defaultNetworkName;
  if (attachment.network !== numberOf(network)) throw fail(`${name} is not on network ${network}`);
  if (mac !== undefined) await overlay.containers.takeMac({ container: containerId, interface: name }, inside.mac);
  const held = overlay.held().find(({ owner }) => owner.container === containerId && owner.interface === name);
  const lost = attachment.addresses.find(
    ({ address }) => !held?.addresses.some((allocated) => allocated.address === address),
  );
  if (lost !== undefined)
    throw fail(`an address of ${name} is no longer allocated to this container. To see why, run weave status`);
}

/** Returns `prevResult`, the state that CHECK expects to find. @throws CNI_CONFIG_INVALID if it is missing */
export function expected(invocation: Invocation): PluginResult {
  const previous = previousResultOf(invocation);
  if (previous !== undefined) return previous;
  throw cniError("CNI_CONFIG_INVALID", "CHECK requires prevResult, the result of ADD");
}

/**
 * STATUS: verifies that the router's readiness checks with the names in `needed` pass. Unreachable peers do not count,
 * because this host can still run workloads.
 * @throws CNI_NOT_AVAILABLE, CNI_CONNECTIVITY_LIMITED
 */
export async function assertAvailable(overlay: ContainerOverlay, needed: readonly string[]): Promise<void> {
  const { checks } = await overlay.ready();
  const [failed] = needed.flatMap((name) => checks.filter((check) => check.name === name && !check.ok));
  if (failed === undefined) return;
  throw cniError(failed.name === "addresses" ? "CNI_NOT_AVAILABLE" : "CNI_CONNECTIVITY_LIMITED", failed.detail);
}
