/** One external port for both TCP and UDP, by the first protocol that grants it. */

import { randomInt } from "node:crypto";
import { cidrContains, type Endpoint, parseAddressWithPrefix } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { printable } from "../../base/printable.ts";
import { notPublic } from "../subnet-routes/destinations.ts";
import type { Gateway, Way } from "./gateway.ts";
import { findNatPmp, findPcp } from "./pcp.ts";
import { findUpnp } from "./upnp.ts";

export interface Mapping {
  readonly way: Way;
  readonly gateway: Gateway;
  readonly external: Endpoint;
}

const portsTriedMax = 4;

export function isPublicIpv4(host: string): boolean {
  const address = parseAddressWithPrefix(`${host}/32`)?.address;
  return address !== undefined && !notPublic.some((network) => cidrContains(network, address));
}

/** @throws an error with the cause, for the user */
export async function createMapping(way: Way, nonce: Uint8Array, wantedPort: number): Promise<Mapping> {
  let cause = "does not answer PCP, NAT-PMP or UPnP";
  for (const find of [findPcp, findNatPmp, findUpnp])
    try {
      const gateway = await find(way, nonce);
      if (gateway) return await mapBoth(way, gateway, wantedPort);
    } catch (error) {
      cause = printable((error as Error).message, 200);
    }
  throw new Error(`the gateway ${way.gateway} ${cause}`);
}

/** Also renews. @throws as `Gateway` */
export async function mapBoth(way: Way, gateway: Gateway, wantedPort: number): Promise<Mapping> {
  for (let tried = 0; tried < portsTriedMax; tried++) {
    const external = await gateway.map("TCP", tried === 0 ? wantedPort : randomInt(20_000, 30_000));
    if (!external) continue;
    let isComplete = false;
    try {
      isComplete = await mapUdpBeside(external, way, gateway);
      if (isComplete) return { way, gateway, external };
    } finally {
      // Some gateways keep a mapping for ever.
      if (!isComplete)
        await gateway.unmap("TCP", external.port).catch(() => ignoreError("unused-port-mapping-remains"));
    }
  }
  throw new Error(`refused ${portsTriedMax} ports as taken or not permitted`);
}

/** False: UDP cannot have the port that TCP got. @throws as `Gateway` */
async function mapUdpBeside({ host, port }: Endpoint, way: Way, gateway: Gateway): Promise<boolean> {
  if (!isPublicIpv4(host) || port === 0)
    throw new Error(
      `reports ${host.slice(0, 40)}:${port}, which is not a public address: it may be behind another NAT`,
    );
  // Gateways like to offer the next port, but peers let only VXLAN leave for the two after weave's own.
  if ([1, 2].includes(port - way.port)) return false;
  const udp = await gateway.map("UDP", port);
  if (udp && udp.port !== port)
    await gateway.unmap("UDP", udp.port).catch(() => ignoreError("unused-port-mapping-remains"));
  return udp?.port === port;
}

export async function removeMapping({ gateway, external }: Mapping): Promise<void> {
  await Promise.allSettled([gateway.unmap("TCP", external.port), gateway.unmap("UDP", external.port)]);
}
