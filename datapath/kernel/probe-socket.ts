/**
 * Probes of the direct ways between hosts of a mesh that routes: a UDP socket of the router, at the host's own address in
 * the range. They go from host address to host address, as large as containers' packets, and are answered by a copy.
 *
 *   "WR", version 1, kind (1 probe, 2 answer), nonce (8 bytes), padding
 */

import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Probe } from "./route-probes.ts";

const magic = Buffer.from("WR\x01", "latin1");
const kinds = { probe: 1, answer: 2 } as const;
const headerBytes = 12;
/** IPv4 and UDP. */
const packetHeaderBytes = 28;

export interface RangeSocketEvents {
  /** Whether a probe of this address is answered. */
  answers(address: string): boolean;
  answered(probe: Probe): void;
}

export class RangeSocket {
  readonly #socket: Socket;
  readonly #port: number;
  readonly #mtu: number;

  private constructor(port: number, mtu: number, socket: Socket) {
    this.#port = port;
    this.#mtu = mtu;
    this.#socket = socket;
  }

  /** `address`: this host's, which the TAP device has. `mtu`: of containers. Rejects when the port is taken. */
  static async open(address: string, port: number, mtu: number, events: RangeSocketEvents): Promise<RangeSocket> {
    const socket = await bound(address, port);
    const probes = new RangeSocket(port, mtu, socket);
    socket.on("message", (message, { address: from }) => {
      const kind = kindOf(message);
      if (kind === kinds.probe && events.answers(from)) probes.#send(answerTo(message), from);
      if (kind === kinds.answer) events.answered({ address: from, nonce: message.toString("hex", 4, headerBytes) });
    });
    return probes;
  }

  probe({ address, nonce }: Probe): void {
    const message = Buffer.alloc(this.#mtu - packetHeaderBytes);
    magic.copy(message);
    message[3] = kinds.probe;
    message.write(nonce, 4, "hex");
    this.#send(message, address);
  }

  close(): void {
    this.#socket.close();
  }

  /** A failed send counts as a lost probe. */
  #send(message: Buffer, to: string): void {
    this.#socket.send(message, this.#port, to, () => {});
  }
}

async function bound(address: string, port: number): Promise<Socket> {
  const socket = createSocket("udp4");
  try {
    await once(socket.bind(port, address), "listening");
  } catch (error) {
    socket.close();
    throw error;
  }
  // Errors come from a failed path, which the next probe detects.
  return socket.on("error", () => ignoreError("probe-counts-as-lost")).unref();
}

function kindOf(message: Buffer): number | undefined {
  return message.length >= headerBytes && message.subarray(0, 3).equals(magic) ? message[3] : undefined;
}

function answerTo(probe: Buffer): Buffer {
  const answer = Buffer.from(probe);
  answer[3] = kinds.answer;
  return answer;
}
