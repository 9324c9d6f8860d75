/** The interface to the home router that PCP, NAT-PMP and UPnP all implement, and their exchange of UDP requests. */

import { createSocket } from "node:dgram";
import type { Endpoint } from "../../base/address.ts";

export type Transport = "TCP" | "UDP";

export interface GatewayPath {
  /** `gateway` is the home router's IPv4 address, and `local` is this host's source address towards it. */
  readonly gateway: string;
  readonly local: string;
  /** The port of this host to which the gateway should forward. */
  readonly port: number;
}

/** A client of one port mapping protocol. The messages of its errors complete the sentence "the gateway ...". */
export interface Gateway {
  readonly protocol: "PCP" | "NAT-PMP" | "UPnP";
  /**
   * Creates or renews a mapping, and returns the external address and port as the gateway reports them, unvalidated.
   * The port may differ from `externalPort`. Returns undefined if the port is taken or not permitted.
   */
  map(transport: Transport, externalPort: number): Promise<Endpoint | undefined>;
  unmap(transport: Transport, externalPort: number): Promise<unknown>;
}

/** The lifetime that is requested for a mapping. After a crash of the host, the mapping remains at most this long. */
export const leaseSeconds = 600;
const repeatMs = 400;
const timeoutMs = 2_000;

/**
 * Sends the UDP requests repeatedly, and returns the first datagram from the gateway that passes `isAnswer`. Returns
 * undefined after a timeout or a socket error.
 */
export function ask(
  { gateway, local }: GatewayPath,
  queries: readonly { readonly bytes: Buffer | string; readonly host: string; readonly port: number }[],
  isAnswer: (bytes: Buffer) => boolean,
): Promise<Buffer | undefined> {
  const socket = createSocket("udp4");
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
  const send = () => {
    // Errors of a send are ignored, because a firewall may refuse one destination and allow another.
    for (const { bytes, port, host } of queries) socket.send(bytes, port, host, () => {});
  };
  const timers = [setInterval(send, repeatMs), setTimeout(() => resolve(undefined), timeoutMs)];
  socket.on("error", () => resolve(undefined));
  socket.on("message", (bytes, { address }) => {
    if (address === gateway && isAnswer(bytes)) resolve(bytes);
  });
  socket.bind(0, local, send);
  return promise.finally(() => {
    for (const timer of timers) clearTimeout(timer);
    socket.close();
  });
}
