/**
 * Encodes and decodes the messages of the session handshake, which gossip's unicast channel `session` carries. Decoding
 * checks the limits of the fields. Invalid input never throws: `decode` returns a Result.
 *
 * Session indexes are never 0. Fields of newer versions are skipped, so the handshake's transcript does not
 * authenticate them. The exception is the fields inside `settings` (session-settings.ts).
 */
import * as v from "valibot";
import { decodeSafely } from "../base/bytes.ts";
import { failed, type Result } from "../base/error.ts";
import { weave_session as wire } from "../base/generated/datapath.js";
import { bytesField, bytesUpTo, caseOf, encodeAs, listField, numberIn, readCase } from "../base/wire-fields.ts";
import { kemCiphertextBytes, kemPublicKeyBytes } from "../crypto/crypto.ts";

export const sessionMessageBytesMax = 2048;
const suitesMax = 8;
const suiteNameMax = 32;
const settingsBytesMax = 256;
/** The highest sequence number that is accepted. It leaves room to count further in a JavaScript number. */
const sequenceMax = 2 ** 52;

// wire.proto explains the fields.
const index = numberIn(1, 0xffff_ffff);
const suite = v.pipe(v.string(), v.maxLength(suiteNameMax));
const suites = listField(suite, suitesMax);
// The protobuf decoder returns a `Long` object for a 64-bit field, so the schema converts it to a number.
const sequenceFrom = (least: number) => v.pipe(v.unknown(), v.transform(Number), numberIn(least, sequenceMax));
const common = { index, sequence: sequenceFrom(1), ephemeral: bytesField(32), settings: bytesUpTo(settingsBytesMax) };

const messages = {
  init: v.pipe(
    v.object({ ...common, kem: bytesField(kemPublicKeyBytes), suites, meshId: bytesField(0, 16) }),
    v.check((init) => init.suites.length > 0),
    v.transform((init) => ({ kind: "init", init }) as const),
  ),
  reply: v.pipe(
    v.object({ ...common, initIndex: index, kem: bytesField(kemCiphertextBytes), suite: v.pipe(suite, v.nonEmpty()) }),
    v.transform(({ initIndex, ...reply }) => ({ kind: "reply", initIndex, reply }) as const),
  ),
  refusal: caseOf("refusal", {
    initIndex: index,
    reason: v.pipe(v.string(), v.regex(/^[a-z-]{1,32}$/)),
    suites,
    sequence: v.fallback(sequenceFrom(0), 0),
  }),
  close: caseOf("close", { index }),
};
export type SessionMessage = v.InferOutput<(typeof messages)[keyof typeof messages]>;

export function encode(message: SessionMessage): Uint8Array {
  if (message.kind === "init") return encodeAs(wire.SessionMessage, { init: message.init });
  const fields = message.kind === "reply" ? { ...message.reply, initIndex: message.initIndex } : message;
  return encodeAs(wire.SessionMessage, { [message.kind]: fields });
}

export function decode(bytes: Uint8Array): Result<SessionMessage> {
  if (bytes.length > sessionMessageBytesMax) return failed("message too long");
  const decoded = decodeSafely(bytes, (input) => wire.SessionMessage.decode(input), "undecodable bytes");
  if (!decoded.ok) return decoded;
  return readCase(messages, decoded.value) ?? failed("neither init, reply, close nor refusal");
}
