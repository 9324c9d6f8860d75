/** The home router as all three protocols see it, and questions to it by UDP. */

import { createSocket } from "node:dgram";
import type { Endpoint } from "../../base/address.ts";

export type Transport = "TCP" | "UDP";

export interface Way {
  /** IPv4 addresses of the home router, and of this host towards it. */
  readonly gateway: string;
  readonly local: string;
  /** This host's port. */
  readonly port: number;
}

/** Errors have a message that continues "the gateway ...". */
export interface Gateway {
  readonly protocol: "PCP" | "NAT-PMP" | "UPnP";
  /** Creates or renews a mapping, perhaps of another port. The answer is unchecked. Undefined: the port is taken or not permitted. */
  map(transport: Transport, externalPort: number): Promise<Endpoint | undefined>;
  unmap(transport: Transport, externalPort: number): Promise<unknown>;
}

/** A mapping outlasts a crashed host by this time. */
export const leaseSeconds = 600;
const repeatMs = 400;
const timeoutMs = 2_000;

/** Repeats the questions until a datagram of the gateway passes `isAnswer`. Undefined: none did. */
export function ask(
  { gateway, local }: Way,
  questions: readonly { readonly bytes: Buffer | string; readonly host: string; readonly port: number }[],
  isAnswer: (bytes: Buffer) => boolean,
): Promise<Buffer | undefined> {
  const socket = createSocket("udp4");
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
  const send = () => {
    // A firewall may refuse one of the destinations.
    for (const { bytes, port, host } of questions) socket.send(bytes, port, host, () => {});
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
