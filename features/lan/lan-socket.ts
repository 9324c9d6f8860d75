/** The packet socket of a LAN port, for hellos and for announcements of MACs. All calls are non-blocking. */
import { closeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import { loadAddon } from "../../host/addon.ts";
import { sleeveMark } from "../../host/devices/bridge.ts";
import { hostError } from "../../host/error.ts";
import { helloEtherType } from "./lan-rules.ts";

/** The public part of the socket, which a simulator can implement. */
export type LanFrames = Pick<LanSocket, keyof LanSocket>;

export class LanSocket {
  readonly #port: number;
  #descriptor: number;

  /** Opens the socket on the interface with the index `port`. @throws HOST_REQUIREMENT_MISSING */
  constructor(port: number) {
    this.#port = port;
    this.#descriptor = loadAddon().openPacketSocket(port, helloEtherType, sleeveMark);
    if (this.#descriptor >= 0) return;
    const text = `cannot open a packet socket (${getSystemErrorName(this.#descriptor)}). The router needs CAP_NET_RAW`;
    throw hostError("HOST_REQUIREMENT_MISSING", text, { missing: "packet socket" });
  }

  hasCarrier(): boolean {
    return loadAddon().hasCarrier(this.#descriptor, this.#port) === 1;
  }

  /**
   * Reads up to `count` received frames, oldest first. The socket gets only untagged frames with the hello EtherType.
   */
  take(count: number): readonly Uint8Array[] {
    return loadAddon().takeFrames(this.#descriptor, count);
  }

  /**
   * Sends a frame on the interface with the index `device`. Returns false if a rule dropped the frame, the queue is
   * full, or the interface is down.
   */
  send(frame: Uint8Array, device = this.#port): boolean {
    return loadAddon().sendFrame(this.#descriptor, device, frame) === 0;
  }

  close(): void {
    if (this.#descriptor >= 0) closeSync(this.#descriptor);
    this.#descriptor = -1;
  }
}
