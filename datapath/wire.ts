/**
 * The messages of the sessions' handshake, carried by gossip's unicast channel `session`, decoded and bounded. Invalid
 * input never throws: `decode` returns a Result.
 *
 *   SessionMessage   exactly one of init | reply | close | refusal; at most `sessionMessageBytesMax`
 *   Init             index, ephemeral key (32), kem (1184), suites (1 to 8), mesh id (16 or none), extensions (to 256)
 *   Reply            the init's index, index, ephemeral key (32), kem (1088), suite, extensions (to 256)
 *   Close            index
 *   Refusal          the init's index, reason (1 to 32 of a-z and -), suites (to 8)
 *
 * Indexes are never 0. Fields of newer versions are skipped and not signed; data that must be signed goes into
 * `extensions` (session-extensions.ts).
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { weave_session as wire } from "../base/generated/datapath.js";
import { kemCiphertextBytes, kemPublicKeyBytes } from "../crypto/crypto.ts";
import type { SessionInit, SessionReply } from "../crypto/session-keys.ts";

export const sessionMessageBytesMax = 2048;
const suitesMax = 8;
const suiteNameMax = 32;
const extensionsBytesMax = 256;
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
    };

export function encode(message: SessionMessage): Uint8Array {
  switch (message.kind) {
    case "init":
      return finish(
        wire.SessionMessage.encode({
          init: { ...message.init, suites: [...message.init.suites], extensions: someOf(message.init.extensions) },
        }),
      );
    case "reply":
      return finish(
        wire.SessionMessage.encode({
          reply: { ...message.reply, initIndex: message.initIndex, extensions: someOf(message.reply.extensions) },
        }),
      );
    case "close":
      return finish(wire.SessionMessage.encode({ close: { index: message.index } }));
    case "refusal":
      return finish(
        wire.SessionMessage.encode({
          refusal: { initIndex: message.initIndex, reason: message.reason, suites: [...message.suites] },
        }),
      );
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
  const { index, ephemeral, kem, suites, meshId, extensions } = init;
  if (!index || ephemeral?.length !== 32 || kem?.length !== kemPublicKeyBytes)
    return failed("an init with a part missing");
  if (!suites || suites.length === 0 || suites.length > suitesMax) return failed("an init without suites, or too many");
  if (suites.some((suite) => suite.length > suiteNameMax)) return failed("a suite's name is too long");
  if (extensions && extensions.length > extensionsBytesMax) return failed("extensions that are too long");
  if (meshId && meshId.length !== 0 && meshId.length !== 16) return failed("a mesh id that is not 16 bytes");
  return ok({
    kind: "init",
    init: {
      index,
      ephemeral: plain(ephemeral),
      kem: plain(kem),
      suites: [...suites],
      meshId: plain(meshId ?? new Uint8Array(0)),
      extensions: plain(extensions ?? new Uint8Array(0)),
    },
  });
}

function checkedReply(reply: wire.Reply.$Properties): Result<SessionMessage> {
  const { initIndex, index, ephemeral, kem, suite, extensions } = reply;
  if (!initIndex || !index || !suite || suite.length > suiteNameMax) return failed("a reply with a part missing");
  if (ephemeral?.length !== 32 || kem?.length !== kemCiphertextBytes) return failed("a reply without keys");
  if (extensions && extensions.length > extensionsBytesMax) return failed("extensions that are too long");
  return ok({
    kind: "reply",
    initIndex,
    reply: {
      index,
      ephemeral: plain(ephemeral),
      kem: plain(kem),
      suite,
      extensions: plain(extensions ?? new Uint8Array(0)),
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
  return ok({ kind: "refusal", initIndex, reason, suites: [...suites] });
}

/** An empty field is not sent. */
function someOf(bytes: Uint8Array): Uint8Array | null {
  return bytes.length > 0 ? bytes : null;
}

function finish(writer: { finish(): Uint8Array }): Uint8Array {
  return plain(writer.finish());
}
