/**
 * The messages of the sessions' handshake, carried by gossip's unicast channel `session`, decoded and bounded. Invalid
 * input never throws: `decode` returns a Result.
 *
 *   SessionMessage   exactly one of init | reply | close | refusal; at most `sessionMessageBytesMax`
 *   Init             index, sequence, ephemeral key (32), kem (1184), suites (1 to 8), mesh id (16 or none), settings (to 256)
 *   Reply            the init's index, index, sequence, ephemeral key (32), kem (1088), suite, settings (to 256)
 *   Close            index
 *   Refusal          the init's index, reason (1 to 32 of a-z and -), suites (to 8), sequence
 *
 * Indexes are never 0. Fields of newer versions are skipped and are not in the transcript, except those inside `settings`
 * (session-settings.ts).
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { weave_session as wire } from "../base/generated/datapath.js";
import { kemCiphertextBytes, kemPublicKeyBytes } from "../crypto/crypto.ts";
import type { SessionInit, SessionReply } from "../crypto/session-keys.ts";

export const sessionMessageBytesMax = 2048;
const suitesMax = 8;
const suiteNameMax = 32;
const settingsBytesMax = 256;
/** Leaves room to count on in a JavaScript number. */
const sequenceMax = 2 ** 52;
const reasonPattern = /^[a-z-]{1,32}$/;

export type SessionMessage =
  | { readonly kind: "init"; readonly init: SessionInit }
  | { readonly kind: "reply"; readonly initIndex: number; readonly reply: SessionReply }
  | { readonly kind: "close"; readonly index: number }
  | {
      readonly kind: "refusal";
      readonly initIndex: number;
      /** A stable code. */
      readonly reason: string;
      /** The suites that the sender accepts. */
      readonly suites: readonly string[];
      /** For an old init: the highest sequence that the sender has accepted. Otherwise 0. */
      readonly sequence: number;
    };

export function encode(message: SessionMessage): Uint8Array {
  return plain(wire.SessionMessage.encode(bodyOf(message)).finish());
}

function bodyOf(message: SessionMessage): wire.SessionMessage.$Properties {
  switch (message.kind) {
    case "init":
      return { init: { ...message.init, suites: [...message.init.suites], settings: someOf(message.init.settings) } };
    case "reply":
      return { reply: { ...message.reply, initIndex: message.initIndex, settings: someOf(message.reply.settings) } };
    case "close":
      return { close: message };
    case "refusal":
      return { refusal: { ...message, suites: [...message.suites], sequence: message.sequence || null } };
  }
}

export function decode(bytes: Uint8Array): Result<SessionMessage> {
  if (bytes.length > sessionMessageBytesMax) return failed("message too long");
  const decoded = decodeSafely(bytes, (input) => wire.SessionMessage.decode(input), "undecodable bytes");
  if (!decoded.ok) return decoded;
  const { init, reply, close, refusal } = decoded.value;
  if (init) return checkedInit(init);
  if (reply) return checkedReply(reply);
  if (refusal) return checkedRefusal(refusal);
  if (!close) return failed("neither init, reply, close nor refusal");
  return close.index ? ok({ kind: "close", index: close.index }) : failed("a close without index");
}

function checkedInit(init: wire.Init.$Properties): Result<SessionMessage> {
  const { index, ephemeral, kem, suites, meshId, settings } = init;
  if (!index || ephemeral?.length !== 32 || kem?.length !== kemPublicKeyBytes)
    return failed("an init with a part missing");
  const sequence = sequenceOf(init);
  if (!sequence) return failed("an init without a valid sequence");
  if (!suites || suites.length === 0 || suites.length > suitesMax) return failed("an init without suites, or too many");
  if (suites.some((suite) => suite.length > suiteNameMax)) return failed("a suite's name is too long");
  if (settings && settings.length > settingsBytesMax) return failed("settings that are too long");
  if (meshId && meshId.length !== 0 && meshId.length !== 16) return failed("a mesh id that is not 16 bytes");
  return ok({
    kind: "init",
    init: {
      index,
      sequence,
      ephemeral: plain(ephemeral),
      kem: plain(kem),
      suites: [...suites],
      meshId: plain(meshId ?? new Uint8Array(0)),
      settings: plain(settings ?? new Uint8Array(0)),
    },
  });
}

function checkedReply(reply: wire.Reply.$Properties): Result<SessionMessage> {
  const { initIndex, index, ephemeral, kem, suite, settings } = reply;
  if (!initIndex || !index || !suite || suite.length > suiteNameMax) return failed("a reply with a part missing");
  const sequence = sequenceOf(reply);
  if (!sequence) return failed("a reply without a valid sequence");
  if (ephemeral?.length !== 32 || kem?.length !== kemCiphertextBytes) return failed("a reply without keys");
  if (settings && settings.length > settingsBytesMax) return failed("settings that are too long");
  return ok({
    kind: "reply",
    initIndex,
    reply: {
      index,
      sequence,
      ephemeral: plain(ephemeral),
      kem: plain(kem),
      suite,
      settings: plain(settings ?? new Uint8Array(0)),
    },
  });
}

function checkedRefusal(refusal: wire.Refusal.$Properties): Result<SessionMessage> {
  const { initIndex, reason } = refusal;
  const suites = refusal.suites ?? [];
  if (!initIndex) return failed("a refusal without index");
  if (!reason || !reasonPattern.test(reason)) return failed("a refusal without a code");
  if (suites.length > suitesMax || suites.some((suite) => suite.length > suiteNameMax))
    return failed("a refusal with too many suites, or one whose name is too long");
  return ok({ kind: "refusal", initIndex, reason, suites: [...suites], sequence: sequenceOf(refusal) });
}

/** 0: absent or too large. */
function sequenceOf(message: { readonly sequence?: number | null | undefined }): number {
  // The decoder returns an object for 64 bits.
  const sequence = Number(message.sequence ?? 0);
  return sequence <= sequenceMax ? sequence : 0;
}

/** An empty field is not sent. */
function someOf(bytes: Uint8Array): Uint8Array | null {
  return bytes.length > 0 ? bytes : null;
}
