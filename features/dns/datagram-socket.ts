/**
 * A UDP socket on which no client can hold up the answers to others.
 *
 * An answer to an address that does not answer ARP waits in the kernel for three seconds, and counts against the socket's send buffer.
 * A few hundred of them fill it. A new socket has an empty buffer, so a full socket is replaced, and no answer ever waits here.
 */

import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { familyOf } from "../../base/ip.ts";

export interface DatagramHandlers {
  message(datagram: Buffer, from: RemoteInfo): void;
  /** The socket failed and is closed. */
  failed(): void;
}

export class DatagramSocket {
  readonly #address: string;
  readonly #port: number;
  readonly #handlers: DatagramHandlers;
  /** Undefined: closed. */
  #socket: Socket | undefined;

  /** @throws the system's error if it cannot bind */
  constructor(address: string, port: number, handlers: DatagramHandlers) {
    this.#address = address;
    this.#port = port;
    this.#handlers = handlers;
    this.#socket = this.#bind();
  }

  /** Drops the datagram if it cannot be sent at once. @throws for port 0 */
  send(datagram: Uint8Array, port: number, address: string): void {
    this.#socket?.send(datagram, port, address);
    if (this.#socket === undefined || this.#socket.getSendQueueCount() === 0) return;
    this.close();
    try {
      this.#socket = this.#bind();
    } catch {
      this.#handlers.failed();
    }
    this.#socket?.send(datagram, port, address);
  }

  close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }

  #bind(): Socket {
    const family = familyOf(this.#address) === "IPv6" ? 6 : 4;
    // All addresses are numeric. With a synchronous `lookup`, `bind` and `send` are synchronous too.
    const socket = createSocket({ type: `udp${family}`, lookup: (address, _, found) => found(null, address, family) });
    let failure: Error | undefined;
    socket.on("error", (error) => {
      failure = error;
      if (socket !== this.#socket) return;
      this.close();
      this.#handlers.failed();
    });
    socket.on("message", (datagram, from) => this.#handlers.message(datagram, from));
    socket.bind(this.#port, this.#address);
    if (failure === undefined) return socket;
    socket.close();
    throw failure;
  }
}
