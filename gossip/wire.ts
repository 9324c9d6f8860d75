/**
 * Gossip's wire format, decoded and bounded: the messages between two neighbours inside their control connection.
 *
 *   broadcast    hop limit, root or nothing, and the source's bytes: source, nonce (8), channel, payload
 *   unicast      hop limit, signature (64), and the source's bytes: source, destination, nonce (8), channel, payload
 *   summary      at most `channelsMax` channels, each with an 8-byte hash of its digest
 *   digest       channel, digest, round
 *   difference   channel, payload or nothing, whether it is the last
 *
 * Relays forward the source's bytes unchanged; only hop limit and root change on the way. Payloads and digests have at most
 * `payloadBytesMax` bytes, names of channels 1 to 32 characters of [a-z0-9-]. Decoding never throws.
 */
import * as v from "valibot";
import { bytesEqual, decodeSafely, fromHex, toHex } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { gossip } from "../base/generated/gossip.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import {
  bytesField,
  bytesUpTo,
  caseOf,
  encodeAs,
  listField,
  numberIn,
  readCase,
  unlessDefault,
} from "../base/wire-fields.ts";
import { payloadBytesMax } from "./gossip-types.ts";
import { limitedReader, plainFieldsMax } from "./limited-reader.ts";

/** The longest frame that decodes: a payload and its envelope. */
export const gossipFrameBytesMax: number = payloadBytesMax + 1_024;
export const channelsMax = 64;
export const hopLimitMax = 255;
export const roundMax = 255;
export const gossipNonceBytes = 8;
const signatureBytes = 64;
/** Each channel of a summary is a field that holds two more. */
const envelopeFieldsMax = 3 * channelsMax + plainFieldsMax;

export interface Broadcast {
  /** The peer that the broadcast claims to come from. The claim is not authenticated. */
  readonly source: PeerKey;
  readonly nonce: Uint8Array;
  readonly channel: string;
  readonly payload: Uint8Array;
}

export interface Unicast {
  readonly source: PeerKey;
  readonly destination: PeerKey;
  readonly nonce: Uint8Array;
  readonly channel: string;
  readonly payload: Uint8Array;
}

/** A unicast as its source encoded it, and the source's signature (unicast.ts). */
export interface SignedUnicast {
  readonly original: Uint8Array;
  readonly signature: Uint8Array;
}

export interface ChannelHash {
  readonly channel: string;
  /** The hash of the channel's digest, as 16 hex digits. */
  readonly hash: string;
}

/** A decoded message from a neighbour. `original` holds the bytes as the source encoded them, for forwarding. */
export type Frame =
  | GossipExchange
  | {
      readonly kind: "broadcast";
      readonly hopLimit: number;
      readonly root: PeerKey | undefined;
      readonly original: Uint8Array;
      readonly broadcast: Broadcast;
    }
  | {
      readonly kind: "unicast";
      readonly hopLimit: number;
      readonly signed: SignedUnicast;
      readonly unicast: Unicast;
    }
  /** A frame of a newer version. It is ignored. */
  | { readonly kind: "unknown" };

export function encodeBroadcast(broadcast: Broadcast): Uint8Array {
  return encodeAs(gossip.Broadcast, { ...broadcast, source: keyBytes(broadcast.source) });
}

export function encodeUnicast({ source, destination, ...others }: Unicast): Uint8Array {
  return encodeAs(gossip.Unicast, { ...others, source: keyBytes(source), destination: keyBytes(destination) });
}

/** Encodes the frame that carries a broadcast over one link. `original` is from `encodeBroadcast`, or as received. */
export function encodeBroadcastFrame(original: Uint8Array, hopLimit: number, root: PeerKey | undefined): Uint8Array {
  return encodeAs(gossip.Envelope, { hopLimit, root: root && keyBytes(root), broadcast: original });
}

export function encodeUnicastFrame({ original, signature }: SignedUnicast, hopLimit: number): Uint8Array {
  return encodeAs(gossip.Envelope, { hopLimit, unicast: original, signature });
}

export function encodeExchange(exchange: GossipExchange): Uint8Array {
  if (exchange.kind !== "summary") return encodeAs(gossip.Envelope, { [exchange.kind]: exchange });
  const channels = exchange.channels.map(({ channel, hash }) => ({ channel, hash: fromHex(hash) }));
  return encodeAs(gossip.Envelope, { summary: { channels, answer: exchange.answer } });
}

/** Decodes a neighbour's message. Its payload is a view of `bytes`, which must not change. Copy what you keep. */
export function decodeFrame(bytes: Uint8Array): Result<Frame> {
  if (bytes.length > gossipFrameBytesMax) return failed("frame-length");
  const decoded = decodeSafely(bytes, (input) => gossip.Envelope.decode(limitedReader(input, envelopeFieldsMax)));
  if (!decoded.ok) return decoded;
  const envelope = decoded.value;
  if (envelope.broadcast.length > 0) return decodeBroadcastFrame(envelope);
  if (envelope.unicast.length > 0) return decodeUnicastFrame(envelope);
  return readCase(exchanges, envelope) ?? ok({ kind: "unknown" });
}

function decodeBroadcastFrame(envelope: gossip.Envelope): Result<Frame> {
  const { hopLimit, root } = envelope;
  const original = envelope.broadcast;
  const decoded = decodeSafely(original, (input) => gossip.Broadcast.decode(limitedReader(input)));
  if (!decoded.ok) return decoded;
  const { source, nonce, channel, payload } = decoded.value;
  if (hopLimit > hopLimitMax) return failed("hop-limit");
  if (root.length !== 0 && root.length !== 32) return failed("root");
  if (source.length !== 32) return failed("source");
  if (nonce.length !== gossipNonceBytes) return failed("nonce");
  if (!isChannelName(channel)) return failed("channel");
  if (payload.length > payloadBytesMax) return failed("payload-length");
  const broadcast = { source: peerKeyOf(source), nonce, channel, payload };
  const tree = root.length === 0 ? undefined : peerKeyOf(root);
  return ok({ kind: "broadcast", hopLimit, root: tree, original, broadcast });
}

function decodeUnicastFrame(envelope: gossip.Envelope): Result<Frame> {
  const { hopLimit, signature } = envelope;
  const original = envelope.unicast;
  const decoded = decodeSafely(original, (input) => gossip.Unicast.decode(limitedReader(input)));
  if (!decoded.ok) return decoded;
  const { source, destination, nonce, channel, payload } = decoded.value;
  if (hopLimit > hopLimitMax) return failed("hop-limit");
  if (signature.length !== signatureBytes) return failed("signature");
  if (source.length !== 32) return failed("source");
  if (destination.length !== 32 || bytesEqual(source, destination)) return failed("destination");
  if (nonce.length !== gossipNonceBytes) return failed("nonce");
  if (!isChannelName(channel)) return failed("channel");
  if (payload.length > payloadBytesMax) return failed("payload-length");
  const unicast = {
    source: peerKeyOf(source),
    destination: peerKeyOf(destination),
    nonce,
    channel,
    payload,
  };
  return ok({ kind: "unicast", hopLimit, signed: { original, signature }, unicast });
}

const channelName = v.pipe(v.string(), v.check(isChannelName));
const channelHash = v.object({ channel: channelName, hash: v.pipe(bytesField(8), v.transform(toHex)) });
const exchanges = {
  summary: caseOf("summary", { channels: listField(channelHash, channelsMax), answer: v.boolean() }),
  digest: caseOf("digest", { channel: channelName, digest: bytesUpTo(payloadBytesMax), round: numberIn(1, roundMax) }),
  difference: caseOf("difference", {
    channel: channelName,
    payload: unlessDefault(bytesUpTo(payloadBytesMax)),
    last: v.boolean(),
  }),
};
export type GossipExchange = v.InferOutput<(typeof exchanges)[keyof typeof exchanges]>;

export function isChannelName(channel: string): boolean {
  return /^[a-z0-9-]{1,32}$/.test(channel);
}
