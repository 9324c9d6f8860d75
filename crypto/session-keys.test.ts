/** The sessions' key agreement: both sides have the same keys exactly when they saw the same messages. */
import { describe, expect, it } from "vitest";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity, type Identity } from "./identity.ts";
import { realCrypto } from "./primitives.ts";
import {
  answerSession,
  finishSession,
  initiateSession,
  type SessionInit,
  type SessionParties,
  type SessionReply,
} from "./session-keys.ts";
import { standInCrypto } from "./testing/stand-in.ts";

const bytes = (fill: number, length = 32) => new Uint8Array(length).fill(fill);
const flipped = (original: Uint8Array) => original.map((byte, i) => (i === 3 ? byte ^ 1 : byte));

describe.each([
  ["real", realCrypto],
  ["stand-in", standInCrypto],
])("session keys over %s primitives", (_, crypto) => {
  const [a, b, c] = [1, 2, 3].map((seed) => deriveIdentity(crypto, bytes(seed))) as [Identity, Identity, Identity];
  const deps = { crypto, random: seededRandom(5) };
  const parties = (identity: Identity, remote: Identity): SessionParties => ({
    identity,
    remotePublicKey: remote.publicKey,
  });
  const offer = {
    index: 0xfedcba98,
    suites: ["nacl", "none"],
    meshId: bytes(7, 16),
    settings: bytes(3, 5),
    sequence: 1,
  };
  const choice = { index: 7, suite: "nacl", settings: bytes(4, 2), sequence: 1 };

  it("agree on both sides, and differ by direction and each time", () => {
    const started = initiateSession(deps, offer);
    const answered = answerSession(deps, parties(b, a), started.init, choice)!;
    const keys = finishSession(crypto, parties(a, b), started, answered.reply)!;
    expect(keys.send).toEqual(answered.keys.receive);
    expect(keys.receive).toEqual(answered.keys.send);
    expect(keys.send).not.toEqual(keys.receive);
    const again = answerSession(deps, parties(b, a), started.init, choice)!;
    expect(again.keys.send).not.toEqual(answered.keys.send);
  });

  it("differ when an identity or any field of a message differs between the sides", () => {
    const started = initiateSession(deps, offer);
    const { init } = started;
    const changedInits: Partial<SessionInit>[] = [
      { index: 1 },
      { kem: flipped(init.kem) },
      { suites: ["nacl"] },
      { suites: ["none", "nacl"] },
      { meshId: bytes(0, 0) },
      { meshId: flipped(init.meshId) },
      { settings: bytes(3, 4) },
      { sequence: 2 ** 32 + 1 },
    ];
    const changedReplies = (reply: SessionReply): Partial<SessionReply>[] => [
      { index: 8 },
      { ephemeral: flipped(reply.ephemeral) },
      { kem: flipped(reply.kem) },
      { suite: "none" },
      { settings: bytes(4, 3) },
      { sequence: 2 },
    ];
    const { reply, keys } = answerSession(deps, parties(b, a), init, choice)!;
    const initiators = [
      ...changedInits.map((change) =>
        finishSession(crypto, parties(a, b), { ...started, init: { ...init, ...change } }, reply),
      ),
      ...changedReplies(reply).map((change) => finishSession(crypto, parties(a, b), started, { ...reply, ...change })),
      finishSession(crypto, parties(a, c), started, reply),
      finishSession(crypto, parties(c, b), started, reply),
      finishSession(crypto, parties(a, b), initiateSession(deps, offer), reply),
    ];
    for (const initiator of initiators) expect(initiator?.send).not.toEqual(keys.receive);
    expect(finishSession(crypto, parties(a, b), started, reply)?.send).toEqual(keys.receive);
  });

  it("refuse an invalid key, and a suite that was not offered", () => {
    const started = initiateSession(deps, offer);
    const low = { ephemeral: bytes(0) };
    expect(answerSession(deps, parties(b, a), { ...started.init, ...low }, choice)).toBeUndefined();
    const { reply } = answerSession(deps, parties(b, a), started.init, choice)!;
    expect(finishSession(crypto, parties(a, b), started, { ...reply, ...low })).toBeUndefined();
    const short = { kem: bytes(1, 1_087) };
    expect(answerSession(deps, parties(b, a), { ...started.init, ...short }, choice)).toBeUndefined();
    expect(finishSession(crypto, parties(a, b), started, { ...reply, ...short })).toBeUndefined();
    expect(finishSession(crypto, parties(a, b), started, { ...reply, suite: "unheard-of" })).toBeUndefined();
  });
});
