/**
 * The router's UDP socket for probing the direct paths in a routed mesh. It is bound to the host's own address in the
 * mesh's range. Probes travel between these host addresses, are as large as containers' packets, and are echoed.
 *
 *   "WR", version 1, kind (1 probe, 2 answer), nonce (8 bytes), padding
 */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { RouteProbe } from "./route-probes.ts";
import type { KernelSettings } from "./settings.ts";

const magic = Buffer.from("WR\x01", "latin1");
const kinds = { probe: 1, answer: 2 } as const;
const headerBytes = 12;
/** The size of the IPv4 and UDP headers. */
const packetHeaderBytes = 28;

export interface ProbeSocket {
  probe(probe: RouteProbe): void;
  close(): void;
}

interface ProbeSocketEvents {
  /** Whether this host answers probes that come from `address`. */
  answers(address: string): boolean;
  answered(probe: RouteProbe): void;
}

/** Opens the socket at `address`, this host's address on the TAP or tunnel device. Rejects if the port is taken. */
export async function openProbeSocket(
  address: string,
  { port, mtu }: KernelSettings,
  events: ProbeSocketEvents,
): Promise<ProbeSocket> {
  const socket = createSocket("udp4");
  await once(socket.bind(port, address), "listening").catch((error: unknown) => {
    socket.close();
    throw error;
  });
  // Errors come from a failed path, which the next probe detects.
  socket.on("error", () => ignoreError("probe-counts-as-lost")).unref();
  const send = (kind: number, message: Buffer, to: string) => {
    magic.copy(message);
    message[3] = kind;
    socket.send(message, port, to, () => {});
  };
  socket.on("message", (message, { address: from }) => {
    const kind = message.length >= headerBytes && message.subarray(0, 3).equals(magic) ? message[3] : undefined;
    if (kind === kinds.probe && events.answers(from)) send(kinds.answer, message, from);
    if (kind === kinds.answer) events.answered({ address: from, nonce: message.toString("hex", 4, headerBytes) });
  });
  return {
    probe({ address: to, nonce }) {
      const message = Buffer.alloc(mtu - packetHeaderBytes);
      message.write(nonce, 4, "hex");
      send(kinds.probe, message, to);
    },
    close: () => socket.close(),
  };
}
