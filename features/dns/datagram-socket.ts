/**
 * A UDP socket on which no client can hold up the responses to others.
 *
 * A response to an address that does not answer ARP waits in the kernel for three seconds, and counts against the
 * socket's send buffer. A few hundred of these responses fill the buffer. This class then replaces the full socket by
 * a new one with an empty buffer, so that no response is ever queued in the router.
 */

import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { familyOf } from "../../base/ip.ts";
import { loadAddon } from "../../host/addon.ts";
import type { HeldSockets } from "../held-sockets.ts";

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
  /** The current socket, or undefined after it has been closed. */
  #bound: Bound | undefined;

  /** @throws an error with the system's reason if the port cannot be bound */
  constructor(held: HeldSockets, address: string, port: number, handlers: DatagramHandlers) {
    this.#held = held;
    this.#address = address;
    this.#port = port;
    this.#handlers = handlers;
    this.#bound = this.#bind(false);
  }

  /** Sends a datagram, or drops it if it cannot be sent at once. @throws if the destination port is 0 */
  send(datagram: Uint8Array, port: number, address: string): void {
    this.#bound?.socket.send(datagram, port, address);
    if (this.#bound === undefined || this.#bound.socket.getSendQueueCount() === 0) return;
    // The send buffer is full, so replace the socket. The datapath process closes its copy of the old socket a moment
    // later. Until then both sockets share the port, and the kernel delivers queries to the newer socket.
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

/** Creates a socket that accepts only numeric addresses. Its `lookup` is synchronous, so `send` is synchronous too. */
export function newDatagramSocket(family: 4 | 6): Socket {
  return createSocket({ type: `udp${family}`, lookup: (address, _, found) => found(null, address, family) });
}

/**
 * Wraps a bound descriptor in a Node socket, which closes the descriptor when it is closed itself. No other socket can
 * bind the same port afterwards.
 */
export function datagramSocketOn(descriptor: number, family: 4 | 6): Socket {
  const socket = newDatagramSocket(family);
  socket.bind({ fd: descriptor });
  // libuv enables port sharing (SO_REUSEADDR) when it adopts a descriptor, so disable it again.
  loadAddon().sharePort(descriptor, false);
  return socket;
}
