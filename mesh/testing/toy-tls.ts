/**
 * One end of a simulated TLS handshake. Its three flights are one byte each, so they are delayed, cut off and lost like other data:
 * the dialer's hello, the listener's answer, and the dialer's last flight. Nothing is encrypted.
 */
import type { SecureChannel } from "../mesh-types.ts";

export const tlsFlight: Uint8Array = Uint8Array.of(0x16);

export class ToyTls {
  readonly #channel: SecureChannel;
  readonly #isDialer: boolean;
  #flightsDue: number;

  /** A dialer sends `tlsFlight` when TCP is open. `channel`: what this end learns. */
  constructor(isDialer: boolean, channel: SecureChannel) {
    this.#channel = channel;
    this.#isDialer = isDialer;
    this.#flightsDue = isDialer ? 1 : 2;
  }

  /** Takes the flights from the start of `bytes`, and returns the rest. */
  receive(
    bytes: Uint8Array,
    send: (flight: Uint8Array) => void,
    secured: (channel: SecureChannel) => void,
  ): Uint8Array {
    if (this.#flightsDue === 0) return bytes;
    this.#flightsDue--;
    if (this.#isDialer || this.#flightsDue > 0) send(tlsFlight);
    if (this.#flightsDue === 0) secured(this.#channel);
    return bytes.subarray(tlsFlight.length);
  }
}

/** An exporter that differs for each `number` of a connection. */
export function toyExporter(number: number): Uint8Array {
  const exporter = new Uint8Array(32);
  new DataView(exporter.buffer).setUint32(0, number);
  return exporter;
}
