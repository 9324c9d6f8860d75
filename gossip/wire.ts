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
import { bytesEqual, decodeSafely, fromHex, plain, toHex } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { gossip } from "../base/generated/gossip.js";
import { type PeerKey, peerKeyOf } from "../base/host-id.ts";
import { payloadBytesMax } from "./gossip-types.ts";

/** The longest frame that decodes: a payload and its envelope. */
export const gossipFrameBytesMax: number = payloadBytesMax + 1_024;
export const channelsMax = 64;
export const hopLimitMax = 255;
export const roundMax = 255;
export const nonceBytes = 8;
const signatureBytes = 64;

export interface Broadcast {
  /** Not authenticated. */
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
  /** 16 hex digits. */
  readonly hash: string;
}

export type Exchange =
  | { readonly kind: "summary"; readonly channels: readonly ChannelHash[]; readonly answer: boolean }
  | { readonly kind: "digest"; readonly channel: string; readonly digest: Uint8Array; readonly round: number }
  | {
      readonly kind: "difference";
      readonly channel: string;
      readonly payload: Uint8Array | undefined;
      readonly last: boolean;
    };

/** `original` are the source's bytes. */
export type Frame =
  | Exchange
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

export function encodeBroadcast({ source, nonce, channel, payload }: Broadcast): Uint8Array {
  return plain(gossip.Broadcast.encode({ source: bytesOf(source), nonce, channel, payload }).finish());
}

export function encodeUnicast({ source, destination, nonce, channel, payload }: Unicast): Uint8Array {
  const [from, to] = [bytesOf(source), bytesOf(destination)];
  return plain(gossip.Unicast.encode({ source: from, destination: to, nonce, channel, payload }).finish());
}

/** The frame for one more link; `original` is from `encodeBroadcast`, or as received. */
export function encodeBroadcastFrame(original: Uint8Array, hopLimit: number, root: PeerKey | undefined): Uint8Array {
  const tree = root === undefined ? {} : { root: bytesOf(root) };
  return plain(gossip.Envelope.encode({ hopLimit, ...tree, broadcast: original }).finish());
}

export function encodeUnicastFrame({ original, signature }: SignedUnicast, hopLimit: number): Uint8Array {
  return plain(gossip.Envelope.encode({ hopLimit, unicast: original, signature }).finish());
}

export function encodeExchange(exchange: Exchange): Uint8Array {
  return plain(gossip.Envelope.encode(exchangeBody(exchange)).finish());
}

function exchangeBody(exchange: Exchange): gossip.Envelope.$Properties {
  switch (exchange.kind) {
    case "summary": {
      const channels = exchange.channels.map(({ channel, hash }) => ({ channel, hash: bytesOf(hash) }));
      return { summary: { channels, answer: exchange.answer } };
    }
    case "digest":
      return { digest: { channel: exchange.channel, digest: exchange.digest, round: exchange.round } };
    case "difference": {
      const { channel, payload, last } = exchange;
      return { difference: payload ? { channel, payload, last } : { channel, last } };
    }
  }
}

/** The decoded payload is a view of `bytes`, which must not change afterwards. Copy what you keep. */
export function decodeFrame(bytes: Uint8Array): Result<Frame> {
  if (bytes.length > gossipFrameBytesMax) return failed("frame-length");
  const decoded = decodeSafely(bytes, (input) => gossip.Envelope.decode(input));
  if (!decoded.ok) return decoded;
  const envelope = decoded.value;
  if (envelope.broadcast.length > 0) return decodeBroadcastFrame(envelope);
  if (envelope.unicast.length > 0) return decodeUnicastFrame(envelope);
  if (envelope.summary) return decodeSummary(envelope.summary);
  if (envelope.digest) return decodeDigest(envelope.digest);
  if (envelope.difference) return decodeDifference(envelope.difference);
  return ok({ kind: "unknown" });
}

function decodeBroadcastFrame(envelope: gossip.Envelope): Result<Frame> {
  const { hopLimit, root } = envelope;
  const original = envelope.broadcast;
  const decoded = decodeSafely(original, (input) => gossip.Broadcast.decode(input));
  if (!decoded.ok) return decoded;
  const { source, nonce, channel, payload } = decoded.value;
  if (hopLimit > hopLimitMax) return failed("hop-limit");
  if (root.length !== 0 && root.length !== 32) return failed("root");
  if (source.length !== 32) return failed("source");
  if (nonce.length !== nonceBytes) return failed("nonce");
  if (!isChannelName(channel)) return failed("channel");
  if (payload.length > payloadBytesMax) return failed("payload-length");
  const broadcast = { source: peerKeyOf(source), nonce, channel, payload: partOf(payload) };
  const tree = root.length === 0 ? undefined : peerKeyOf(root);
  return ok({ kind: "broadcast", hopLimit, root: tree, original, broadcast });
}

function decodeUnicastFrame(envelope: gossip.Envelope): Result<Frame> {
  const { hopLimit, signature } = envelope;
  const original = envelope.unicast;
  const decoded = decodeSafely(original, (input) => gossip.Unicast.decode(input));
  if (!decoded.ok) return decoded;
  const { source, destination, nonce, channel, payload } = decoded.value;
  if (hopLimit > hopLimitMax) return failed("hop-limit");
  if (signature.length !== signatureBytes) return failed("signature");
  if (source.length !== 32) return failed("source");
  if (destination.length !== 32 || bytesEqual(source, destination)) return failed("destination");
  if (nonce.length !== nonceBytes) return failed("nonce");
  if (!isChannelName(channel)) return failed("channel");
  if (payload.length > payloadBytesMax) return failed("payload-length");
  const unicast = {
    source: peerKeyOf(source),
    destination: peerKeyOf(destination),
    nonce,
    channel,
    payload: partOf(payload),
  };
  return ok({ kind: "unicast", hopLimit, signed: { original, signature }, unicast });
}

function decodeSummary(summary: gossip.Summary.$Properties): Result<Frame> {
  const rows = summary.channels ?? [];
  if (rows.length > channelsMax) return failed("channels");
  const channels: ChannelHash[] = [];
  for (const { channel, hash } of rows) {
    if (!channel || !isChannelName(channel)) return failed("channel");
    if (hash?.length !== 8) return failed("hash");
    channels.push({ channel, hash: toHex(hash) });
  }
  return ok({ kind: "summary", channels, answer: summary.answer ?? false });
}

function decodeDigest({ channel, digest, round }: gossip.Digest.$Properties): Result<Frame> {
  if (!channel || !isChannelName(channel)) return failed("channel");
  if (!round || round > roundMax) return failed("round");
  if ((digest?.length ?? 0) > payloadBytesMax) return failed("digest-length");
  return ok({ kind: "digest", channel, digest: partOf(digest), round });
}

function decodeDifference({ channel, payload, last }: gossip.Difference.$Properties): Result<Frame> {
  if (!channel || !isChannelName(channel)) return failed("channel");
  if ((payload?.length ?? 0) > payloadBytesMax) return failed("payload-length");
  const carried = payload && payload.length > 0 ? payload : undefined;
  return ok({ kind: "difference", channel, payload: carried, last: last ?? false });
}

export function isChannelName(channel: string): boolean {
  return /^[a-z0-9-]{1,32}$/.test(channel);
}

const nothing = new Uint8Array(0);

/** The bytes of a field; none when it is absent. */
function partOf(field: Uint8Array | null | undefined): Uint8Array {
  return field && field.length > 0 ? field : nothing;
}

/** Decodes hex text of our own. */
function bytesOf(hex: string): Uint8Array {
  return fromHex(hex) ?? nothing;
}
