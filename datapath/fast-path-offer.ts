/**
 * A host's offer of a fast path in the handshake of a session: an item in the signed field `extensions`, beside those
 * of session-extensions.ts.
 *
 *   kind 2, fast path   flags (1; bit 0: consents), VXLAN network identifier (3), UDP port (2), and in a
 *                       mesh that routes the sender's own address in the range (4), once it has one, then
 *                       those of its VXLAN and IPIP tunnels (4 each; 0: it has no such tunnel), big-endian
 */

import { type Ipv4, ipv4Bytes } from "../base/address.ts";
import type { TunnelAddresses } from "./fast-path-types.ts";

export interface FastPathOffer {
  /** The sender agrees to use the fast path with the receiver. */
  readonly consents: boolean;
  readonly vni: number;
  readonly port: number;
  /** The sender's own address in a mesh that routes: probes of the direct route go there. */
  readonly hostAddress?: Ipv4 | undefined;
  /** Sent only with `hostAddress`. */
  readonly tunnelAddresses?: TunnelAddresses | undefined;
}

const kindFastPath = 2;
const valueBytes = 6;
const routedValueBytes = 10;
const tunnelsValueBytes = 18;

export function encodeFastPathOffer({ consents, vni, port, hostAddress, tunnelAddresses }: FastPathOffer): Uint8Array {
  const ofTunnels = tunnelAddresses === undefined ? [] : [tunnelAddresses.vxlan ?? 0, tunnelAddresses.ipip ?? 0];
  const addresses = hostAddress === undefined ? [] : [hostAddress, ...ofTunnels];
  return Uint8Array.of(
    kindFastPath,
    valueBytes + 4 * addresses.length,
    consents ? 1 : 0,
    (vni >>> 16) & 255,
    (vni >>> 8) & 255,
    vni & 255,
    (port >>> 8) & 255,
    port & 255,
    ...addresses.flatMap(ipv4Bytes),
  );
}

/** Undefined: the sender does not support the fast path, or the bytes are not valid. */
export function decodeFastPathOffer(extensions: Uint8Array): FastPathOffer | undefined {
  for (let at = 0; at + 2 <= extensions.length; ) {
    const [kind, length] = [extensions[at] as number, extensions[at + 1] as number];
    const value = extensions.subarray(at + 2, at + 2 + length);
    if (value.length < length) return undefined;
    if (kind === kindFastPath && length >= valueBytes) {
      const byte = (index: number) => value[index] as number;
      const address = (first: number) => [0, 1, 2, 3].reduce((all, at) => all * 256 + byte(first + at), 0);
      return {
        consents: (byte(0) & 1) === 1,
        vni: (byte(1) << 16) | (byte(2) << 8) | byte(3),
        port: (byte(4) << 8) | byte(5),
        ...(length >= routedValueBytes && { hostAddress: address(6) }),
        ...(length >= tunnelsValueBytes && {
          tunnelAddresses: { vxlan: address(10) || undefined, ipip: address(14) || undefined },
        }),
      };
    }
    at += 2 + length;
  }
  return undefined;
}
