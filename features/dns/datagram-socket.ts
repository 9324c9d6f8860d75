/**
 * A UDP socket on which no client can hold up the responses to others.
 *
 * A response to an address that does not answer ARP waits in the kernel for three seconds, and counts against the socket's send buffer.
 * A few hundred of them fill it. A new socket has an empty buffer, so a full socket is replaced, and no response ever waits here.
 */

import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { familyOf } from "../../base/ip.ts";
import { loadAddon } from "../../host/addon.ts";
import type { HeldSockets } from "./held-sockets.ts";

export interface DatagramHandlers {
  message(datagram: Buffer, from: RemoteInfo): void;
  /** The socket failed and is closed. */
  failed(): void;
}

interface Bound {
  readonly socket: Socket;
  readonly descriptor: number;
}

export class DatagramSocket {
  readonly #held: HeldSockets;
  readonly #address: string;
  readonly #port: number;
  readonly #handlers: DatagramHandlers;
  /** Undefined: closed. */
  #bound: Bound | undefined;

  /** @throws the system's error if it cannot bind */
  constructor(held: HeldSockets, address: string, port: number, handlers: DatagramHandlers) {
    this.#held = held;
    this.#address = address;
    this.#port = port;
    this.#handlers = handlers;
    this.#bound = this.#bind(false);
  }

  /** Drops the datagram if it cannot be sent at once. @throws for port 0 */
  send(datagram: Uint8Array, port: number, address: string): void {
    this.#bound?.socket.send(datagram, port, address);
    if (this.#bound === undefined || this.#bound.socket.getSendQueueCount() === 0) return;
    // The datapath process closes its copy a moment later. Until then both have the port, and the newer one gets the queries.
    loadAddon().sharePort(this.#bound.descriptor, true);
    this.close();
    try {
      this.#bound = this.#bind(true);
    } catch {
      this.#handlers.failed();
    }
    this.#bound?.socket.send(datagram, port, address);
  }

  close(): void {
    if (this.#bound === undefined) return;
    this.#held.remove(this.#bound.descriptor);
    this.#bound.socket.close();
    this.#bound = undefined;
  }

  #bind(isShared: boolean): Bound {
    const descriptor = this.#held.listen("udp", this.#address, this.#port, isShared);
    const socket = datagramSocketOn(descriptor, familyOf(this.#address) === "IPv6" ? 6 : 4);
    socket.on("error", () => {
      if (socket !== this.#bound?.socket) return;
      this.close();
      this.#handlers.failed();
    });
    socket.on("message", (datagram, from) => this.#handlers.message(datagram, from));
    return { socket, descriptor };
  }
}

/** Node's socket for a bound descriptor, which it closes in the end. No other socket can bind its port. */
export function datagramSocketOn(descriptor: number, family: 4 | 6): Socket {
  // All addresses are numeric. With a synchronous `lookup`, `send` is synchronous too.
  const socket = createSocket({ type: `udp${family}`, lookup: (address, _, found) => found(null, address, family) });
  socket.bind({ fd: descriptor });
  // libuv has just allowed it.
  loadAddon().sharePort(descriptor, false);
  return socket;
}
