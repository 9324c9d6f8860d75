/**
 * Probes: the datagrams that two members exchange without a session (docs/design/protocol-sleeve.md, "Probes").
 *
 *     0 version, 1 type, 2 kind, 3 reserved, 4 receiver's index, 8 sender's short id, 12 cookie, 20 echo, 28 content,
 *     then the MAC (message authentication code)
 *
 * Index and MAC differ between the two directions, so a datagram that is sent back to its sender is not valid.
 */
import { concatBytes, secretsEqual, utf8Encode } from "../base/bytes.ts";
import { keyBytes, type PeerKey } from "../base/host-id.ts";
import type { Crypto } from "../crypto/crypto.ts";

/** The kinds of probes. A handshake message travels in two halves, because it may be longer than the path's MTU. */
export const probeKinds = ["request", "answer", "first-half", "second-half"] as const;
export const cookieBytes = 8;
const headerBytes = 28;
const macBytes = 16;
/** The first two bytes of a probe: the protocol version and the datagram type, as in native/wire.h. */
const versionAndType = [1, 3];

export interface ReconnectProbe {
  readonly kind: (typeof probeKinds)[number];
  readonly shortId: number;
  /** A value that the receiver must send back in `echo`, to prove that it gets datagrams at the probed endpoint. */
  readonly cookie: Uint8Array;
  /** The cookie that the receiver sent earlier, echoed back. It is all zeros in a request. */
  readonly echo: Uint8Array;
  readonly content: Uint8Array;
}

/** The key for the probes in one direction between two hosts. */
export interface ProbeKey {
  /** An index in each probe, never 0, by which the kernel and the datapath process can drop strangers' datagrams. */
  readonly index: number;
  readonly macKey: Uint8Array;
}

export function probeKeyOf(crypto: Crypto, pairKey: Uint8Array, receiver: PeerKey): ProbeKey {
  const bytes = crypto.hkdf(pairKey, keyBytes(receiver), utf8Encode("weave probe 1"), 36);
  return { index: viewOf(bytes).getUint32(0) || 1, macKey: bytes.slice(4) };
}

export function encodeProbe(crypto: Crypto, key: ProbeKey, probe: ReconnectProbe): Uint8Array {
  const body = concatBytes(new Uint8Array(12), probe.cookie, probe.echo, probe.content);
  body.set([...versionAndType, probeKinds.indexOf(probe.kind) + 1]);
  viewOf(body).setUint32(4, key.index);
  viewOf(body).setUint32(8, probe.shortId);
  return concatBytes(body, macOf(crypto, key, body));
}

/** Authenticates and decodes a probe. Returns undefined if it is malformed, or was not made with this key. */
export function decodeProbe(crypto: Crypto, key: ProbeKey, datagram: Uint8Array): ReconnectProbe | undefined {
  if (datagram.length < headerBytes + macBytes || viewOf(datagram).getUint32(4) !== key.index) return undefined;
  const body = datagram.subarray(0, -macBytes);
  if (!secretsEqual(macOf(crypto, key, body), datagram.subarray(-macBytes))) return undefined;
  const kind = probeKinds[viewOf(body).getUint8(2) - 1];
  const shortId = viewOf(body).getUint32(8);
  if (kind === undefined || shortId === 0) return undefined;
  return {
    kind,
    shortId,
    cookie: body.slice(12, 20),
    echo: body.slice(20, headerBytes),
    content: body.slice(headerBytes),
  };
}

function macOf(crypto: Crypto, { macKey }: ProbeKey, body: Uint8Array): Uint8Array {
  return crypto.hkdf(macKey, new Uint8Array(0), crypto.sha256(body), macBytes);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
