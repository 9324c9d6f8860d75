/**
 * The key agreement of a datapath session, without I/O, between two peers that know each other's identity keys, in one
 * round trip:
 *
 *   initiator -> init    ephemeral X25519 key, ML-KEM public key, session index, accepted suites, mesh id
 *   responder -> reply   ephemeral X25519 key, ML-KEM ciphertext, session index, the chosen suite
 *
 * Both messages travel as gossip unicasts, which are signed, so they are authenticated. The session keys are derived
 * from the X25519 secret, the ML-KEM secret, and a transcript of both identities and both messages. So the keys are
 * forward secret, recorded traffic stays secret unless both exchanges are broken, and both sides have the same keys
 * only if they saw the same messages. The first encrypted datagram confirms the keys.
 * Cost: two X25519 operations at each side, and half as much for ML-KEM.
 */
import { concatBytes, joinBytes, utf8Encode } from "../base/bytes.ts";
import type { Random } from "../base/random.ts";
import type { Crypto, DirectionalKeys, KemKeyPair } from "./crypto.ts";
import type { Identity } from "./identity.ts";

interface Deps {
  readonly crypto: Crypto;
  readonly random: Random;
}

export interface SessionParties {
  readonly identity: Identity;
  /** The other side's identity key. */
  readonly remotePublicKey: Uint8Array;
}

export interface SessionInit {
  /** The initiator's session index, 32 bits. The responder writes it into the headers of its datagrams. */
  readonly index: number;
  /** The initiator's ephemeral X25519 public key, 32 bytes. */
  readonly ephemeral: Uint8Array;
  /** ML-KEM-768 public key, 1184 bytes. */
  readonly kem: Uint8Array;
  /** The cipher suites that the initiator accepts, in order of preference. */
  readonly suites: readonly string[];
  /** The id of the initiator's mesh: 16 bytes, or empty. */
  readonly meshId: Uint8Array;
  /** The sender's settings, not interpreted here. */
  readonly settings: Uint8Array;
  /** A counter that rises with each init and reply of the sender, so that the receiver recognizes a replay. */
  readonly sequence: number;
}

export interface SessionReply {
  readonly index: number;
  readonly ephemeral: Uint8Array;
  /** ML-KEM-768 ciphertext, 1088 bytes. */
  readonly kem: Uint8Array;
  /** One of the suites that the init offered. */
  readonly suite: string;
  /** The responder's settings and replay counter, with the same meaning as in `SessionInit`. */
  readonly settings: Uint8Array;
  readonly sequence: number;
}

/** The initiator's state while it waits for the reply: the init that it sent, and the private halves of its keys. */
export interface StartedSession {
  readonly init: SessionInit;
  readonly secret: Uint8Array;
  readonly kem: KemKeyPair;
}

export function initiateSession(
  { crypto, random }: Deps,
  terms: Omit<SessionInit, "ephemeral" | "kem">,
): StartedSession {
  const secret = random.bytes(32);
  const kem = crypto.kemKeyPair(random.bytes(64));
  return { secret, kem, init: { ...terms, ephemeral: crypto.x25519PublicKey(secret), kem: kem.publicKey } };
}

/** Returns the responder's reply and session keys, or undefined if a public key in the init is invalid. */
export function answerSession(
  { crypto, random }: Deps,
  parties: SessionParties,
  init: SessionInit,
  terms: Omit<SessionReply, "ephemeral" | "kem">,
): { readonly reply: SessionReply; readonly keys: DirectionalKeys } | undefined {
  const secret = random.bytes(32);
  const shared = crypto.x25519(secret, init.ephemeral);
  const encapsulated = crypto.encapsulate(init.kem);
  if (!shared || !encapsulated) return undefined;
  const reply = { ...terms, ephemeral: crypto.x25519PublicKey(secret), kem: encapsulated.ciphertext };
  const transcript = transcriptOf(crypto, parties.remotePublicKey, parties.identity.publicKey, init, reply);
  const keys = keysOf(crypto, shared, encapsulated.secret, transcript);
  return { reply, keys: { send: keys.fromResponder, receive: keys.fromInitiator } };
}

/** Returns the initiator's session keys. Undefined if the reply has an invalid key or a suite that was not offered. */
export function finishSession(
  crypto: Crypto,
  parties: SessionParties,
  started: StartedSession,
  reply: SessionReply,
): DirectionalKeys | undefined {
  if (!started.init.suites.includes(reply.suite)) return undefined;
  const shared = crypto.x25519(started.secret, reply.ephemeral);
  const encapsulated = started.kem.decapsulate(reply.kem);
  if (!shared || !encapsulated) return undefined;
  const transcript = transcriptOf(crypto, parties.identity.publicKey, parties.remotePublicKey, started.init, reply);
  const keys = keysOf(crypto, shared, encapsulated, transcript);
  return { send: keys.fromInitiator, receive: keys.fromResponder };
}

const transcriptLabel = utf8Encode("weave session 1, transcript\0");
const keysLabel = utf8Encode("weave session 1, keys");

/**
 * Hashes both identities and both messages. Every field of variable length is prefixed with its length, so that two
 * different handshakes never give the same bytes.
 */
function transcriptOf(
  crypto: Crypto,
  initiator: Uint8Array,
  responder: Uint8Array,
  init: SessionInit,
  reply: SessionReply,
): Uint8Array {
  return crypto.sha512(
    joinBytes([
      transcriptLabel,
      initiator,
      responder,
      uint32(init.index),
      uint64(init.sequence),
      init.ephemeral,
      init.kem,
      ...withLength(init.meshId),
      ...withLength(init.settings),
      uint32(init.suites.length),
      ...init.suites.flatMap((suite) => withLength(utf8Encode(suite))),
      uint32(reply.index),
      uint64(reply.sequence),
      reply.ephemeral,
      reply.kem,
      ...withLength(reply.settings),
      ...withLength(utf8Encode(reply.suite)),
    ]),
  );
}

function keysOf(crypto: Crypto, shared: Uint8Array, encapsulated: Uint8Array, transcript: Uint8Array) {
  const bytes = crypto.hkdf(concatBytes(shared, encapsulated), transcript, keysLabel, 64);
  return { fromInitiator: bytes.slice(0, 32), fromResponder: bytes.slice(32) };
}

function withLength(bytes: Uint8Array): readonly Uint8Array[] {
  return [uint32(bytes.length), bytes];
}

function uint64(value: number): Uint8Array {
  return concatBytes(uint32(Math.floor(value / 2 ** 32)), uint32(value));
}

function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}
