/** Maps the same external port for TCP and UDP, with the first of PCP, NAT-PMP and UPnP that succeeds. */

import { randomInt } from "node:crypto";
import { type Endpoint, parseIpv4 } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { printable } from "../../base/printable.ts";
import { publicIpv4 } from "../../base/public-address.ts";
import type { Gateway, GatewayPath } from "./gateway.ts";
import { findNatPmp, findPcp } from "./pcp.ts";
import { findUpnp } from "./upnp.ts";

export interface Mapping {
  readonly path: GatewayPath;
  readonly gateway: Gateway;
  readonly external: Endpoint;
}

const portsTriedMax = 4;

export function isPublicIpv4(host: string): boolean {
  const address = parseIpv4(host);
  return address !== undefined && publicIpv4.covers(address);
}

/**
 * Tries PCP, NAT-PMP and UPnP in this order. `nonce` identifies a PCP mapping.
 * @throws an error whose message tells the user the cause
 */
export async function createMapping(path: GatewayPath, nonce: Uint8Array, wantedPort: number): Promise<Mapping> {
  let cause = "does not respond to PCP, NAT-PMP or UPnP";
  for (const find of [findPcp, findNatPmp, findUpnp])
    try {
      const gateway = await find(path, nonce);
      if (gateway) return await mapBoth(path, gateway, wantedPort);
    } catch (error) {
      cause = printable((error as Error).message, 200);
    }
  throw new Error(`gateway ${path.gateway} ${cause}`);
}

/**
 * Creates or renews the TCP and UDP mappings of one external port. Tries random ports if `wantedPort` is refused.
 * @throws an error whose message completes the sentence "the gateway ..."
 */
export async function mapBoth(path: GatewayPath, gateway: Gateway, wantedPort: number): Promise<Mapping> {
  for (let tried = 0; tried < portsTriedMax; tried++) {
    const external = await gateway.map("TCP", tried === 0 ? wantedPort : randomInt(20_000, 30_000));
    if (!external) continue;
    let isComplete = false;
    try {
      isComplete = await mapUdpBeside(external, path, gateway);
      if (isComplete) return { path, gateway, external };
    } finally {
      // Remove an unused TCP mapping, because some gateways never let a mapping expire.
      if (!isComplete)
        await gateway.unmap("TCP", external.port).catch(() => ignoreError("unused-port-mapping-remains"));
    }
  }
  throw new Error(`rejected ${portsTriedMax} ports as in use or not allowed`);
}

/**
 * Maps UDP at the external port that TCP got. Returns false if that port is unavailable or unsuitable.
 * @throws an error whose message completes the sentence "the gateway ..."
 */
async function mapUdpBeside({ host, port }: Endpoint, path: GatewayPath, gateway: Gateway): Promise<boolean> {
  if (!isPublicIpv4(host) || port === 0)
    throw new Error(
      `reports ${host.slice(0, 40)}:${port}, which is not a public address; it may be behind another NAT`,
    );
  // Gateways often offer the next higher port. The two ports after weave's own are unsuitable: other hosts let only
  // VXLAN packets out to these port numbers, so their other packets would never reach the mapping.
  if ([1, 2].includes(port - path.port)) return false;
  const udp = await gateway.map("UDP", port);
  if (udp && udp.port !== port)
    await gateway.unmap("UDP", udp.port).catch(() => ignoreError("unused-port-mapping-remains"));
  return udp?.port === port;
}

export async function removeMapping({ gateway, external }: Mapping): Promise<void> {
  await Promise.allSettled([gateway.unmap("TCP", external.port), gateway.unmap("UDP", external.port)]);
}
