/**
 * The field `extensions` of a session's handshake: a list of items, each with its kind (1 byte), its length (1 byte)
 * and its value. Unknown kinds are skipped, and so is an incomplete item at the end. If there are two MTUs, the last
 * one wins.
 *
 *   kind 1   2 bytes   MTU of the side's overlay (bridge and containers' interfaces), 576 to 65535
 *   kind 2   6 to 18 bytes   fast path: fast-path-offer.ts
 *   kind 4   1 byte    relaying: 1: the side forwards no traffic of other hosts; any other value or no item: it does
 */

export interface SessionExtensions {
  readonly overlayMtu: number | undefined;
  /** Forwards unicast traffic of other hosts. */
  readonly relays: boolean;
}

const kindOverlayMtu = 1;
const overlayMtuMin = 576;
const kindRelaying = 4;
const relaysNothing = 1;

export function encodeExtensions({ overlayMtu, relays }: SessionExtensions): Uint8Array {
  return Uint8Array.of(
    ...(overlayMtu === undefined ? [] : [kindOverlayMtu, 2, overlayMtu >> 8, overlayMtu & 0xff]),
    ...(relays ? [] : [kindRelaying, 1, relaysNothing]),
  );
}

/** Never fails: invalid and unknown items are ignored. */
export function decodeExtensions(bytes: Uint8Array): SessionExtensions {
  let overlayMtu: number | undefined;
  let relays = true;
  for (let at = 0; at + 2 <= bytes.length; ) {
    const [kind, length] = [bytes[at], bytes[at + 1] as number];
    const value = bytes.subarray(at + 2, at + 2 + length);
    if (value.length < length) break;
    if (kind === kindOverlayMtu && length === 2) {
      const mtu = ((value[0] as number) << 8) | (value[1] as number);
      if (mtu >= overlayMtuMin) overlayMtu = mtu;
    }
    if (kind === kindRelaying && length === 1) relays = value[0] !== relaysNothing;
    at += 2 + length;
  }
  return { overlayMtu, relays };
}
