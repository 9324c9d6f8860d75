/** One peer's handshake: crossing inits, repeated and old ones, back-off. */
import { describe, expect, it } from "vitest";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { type HandshakeStep, initAttemptsMax, initBackoffMs, SessionHandshake } from "./session-handshake.ts";
import type { DataSuite } from "./suite.ts";
import { decode } from "./wire.ts";

const meshId = new Uint8Array(16).fill(7);
const identities = [1, 2]
  .map((fill) => deriveIdentity(standInCrypto, new Uint8Array(32).fill(fill)))
  .toSorted((a, b) => (a.key < b.key ? -1 : 1));

function pair(): [SessionHandshake, SessionHandshake] {
  const [small, large] = identities as [(typeof identities)[0], (typeof identities)[0]];
  const deps = { crypto: standInCrypto, random: seededRandom(3), unixMs: () => 0 };
  return [
    new SessionHandshake(deps, { identity: small, remotePublicKey: large.publicKey }),
    new SessionHandshake(deps, { identity: large, remotePublicKey: small.publicKey }),
  ];
}

function payload(step: HandshakeStep | undefined): Uint8Array {
  if (step?.kind === "send") return step.payload;
  if (step?.kind === "agreed" && step.reply) return step.reply;
  throw new Error(`nothing to send: ${step?.kind}`);
}

function give(
  to: SessionHandshake,
  bytes: Uint8Array,
  now = 0,
  index = 99,
  mesh = meshId,
  suites: readonly DataSuite[] = ["nacl"],
): HandshakeStep {
  const message = decode(bytes);
  if (!message.ok) throw new Error(message.error);
  if (message.value.kind === "init") return to.initReceived(now, message.value.init, index, suites, mesh);
  if (message.value.kind === "reply") return to.replyReceived(message.value.initIndex, message.value.reply, suites);
  if (message.value.kind === "refusal") return to.refusalReceived(message.value);
  throw new Error("a close");
}

describe("a session's handshake", () => {
  it("refuses an init that is older than an accepted one, and still answers a new one at once", () => {
    const [a, b] = pair();
    const inits = [1, 2, 3].map((index) => {
      const init = payload(a.start(0, index, ["nacl"], meshId));
      give(a, payload(give(b, init, 1_000 * index)));
      return init;
    });
    expect(decode(payload(give(b, inits[0]!, 9_000)))).toMatchObject({ value: { reason: "old-init", sequence: 3 } });
    expect(give(b, inits[0]!, 9_001)).toEqual({ kind: "dropped", why: "an old init" });
    expect(give(b, payload(a.start(0, 4, ["nacl"], meshId)), 9_002).kind).toBe("agreed");
  });

  it("settles crossing inits: the smaller key's init wins", () => {
    const [small, large] = pair();
    const fromSmall = payload(small.start(0, 1, ["nacl"], meshId));
    const fromLarge = payload(large.start(0, 2, ["nacl"], meshId));
    // Sent again: the first one may have arrived before the other side was ready.
    expect(give(small, fromLarge)).toEqual({ kind: "send", payload: fromSmall });
    const answered = give(large, fromSmall, 0, 3);
    expect(answered.kind).toBe("agreed");
    expect(large.inProgress).toBe(false);
    expect(give(small, payload(answered)).kind).toBe("agreed");
  });

  it("lets the other side begin once its own inits were sent in vain", () => {
    const [small, large] = pair();
    const fromSmall = payload(small.start(0, 1, ["nacl"], meshId));
    const fromLarge = payload(large.start(0, 2, ["nacl"], meshId));
    for (const now of [1_000, 2_000, 3_000]) {
      expect(give(small, fromLarge, now)).toEqual({ kind: "send", payload: fromSmall });
      small.wake(small.deadline());
    }
    const answered = give(small, fromLarge, 4_000);
    expect(answered.kind).toBe("agreed");
    expect(give(large, payload(answered)).kind).toBe("agreed");
  });

  it("agrees on a link so slow that each side gives way to the other", () => {
    const [small, large] = pair();
    const fromSmall = payload(small.start(0, 1, ["nacl"], meshId));
    const fromLarge = payload(large.start(0, 2, ["nacl"], meshId));
    for (let i = 0; i < 3; i++) small.wake(small.deadline());
    const reply = payload(give(large, fromSmall, 6_000, 3));
    give(small, fromLarge, 6_000, 4);
    expect(give(small, reply)).toMatchObject({ kind: "agreed", session: { initiator: true } });
    expect(give(small, reply).kind).toBe("dropped");
  });

  it("answers a repeated init the same again without a new session, also after another one", () => {
    const [a, b] = pair();
    const first = payload(a.start(0, 1, ["nacl"], meshId));
    const reply = payload(give(b, first, 0));
    expect(give(b, first, 1)).toEqual({ kind: "send", payload: reply });
    give(a, reply);
    const second = payload(a.start(0, 5, ["nacl"], meshId));
    expect(give(b, second, 500).kind).toBe("agreed");
    expect(give(b, first, 1_000)).toEqual({ kind: "send", payload: reply });
  });

  it("looks at a peer's inits only now and then", () => {
    const [a, b] = pair();
    const first = payload(a.start(0, 1, ["nacl"], meshId));
    const reply = give(b, first, 0);
    give(a, payload(reply));
    const second = payload(a.start(0, 5, ["nacl"], meshId));
    expect(give(b, second, 10)).toEqual({ kind: "dropped", why: "too many inits" });
    expect(give(b, second, 200).kind).toBe("agreed");
  });

  it("refuses another mesh, and takes a peer that has none yet", () => {
    const none = new Uint8Array(0);
    const [a, b] = pair();
    const init = payload(a.start(0, 1, ["nacl"], meshId));
    expect(give(b, init, 0, 2, new Uint8Array(16).fill(8))).toEqual({ kind: "dropped", why: "other mesh" });
    expect(give(b, init, 500, 2, none).kind).toBe("agreed");
  });

  it("takes no reply with a suite that was not offered, or that we no longer take", () => {
    const offered: readonly DataSuite[] = ["aes-256-gcm", "nacl"];
    const [a, b] = pair();
    const reply = decode(payload(give(b, payload(a.start(0, 1, offered, meshId)), 0, 2, meshId, offered)));
    if (!reply.ok || reply.value.kind !== "reply") throw new Error("no reply");
    const changed = { ...reply.value.reply, suite: "none" };
    const why = "reply with a different suite or a weak key";
    expect(a.replyReceived(1, changed, [...offered, "none"])).toEqual({ kind: "dropped", why });
    expect(a.replyReceived(1, reply.value.reply, ["nacl"]).kind).toBe("dropped");
  });

  it("tells the initiator that there is no common suite", () => {
    const [a, b] = pair();
    const first = give(b, payload(a.start(0, 1, ["aes-256-gcm"], meshId)), 0, 2);
    if (first.kind !== "refused" || !first.payload) throw new Error(`not refused: ${first.kind}`);
    const refusal = first.payload;
    expect(first.theirs).toEqual(["aes-256-gcm"]);
    expect(give(b, refusal)).toEqual({ kind: "dropped", why: "refusal of an unknown init" });
    expect(a.inProgress).toBe(true);
    expect(give(a, refusal)).toEqual({ kind: "refused", payload: undefined, theirs: ["nacl"] });
    expect(a.inProgress).toBe(false);
    a.start(1_000, 3, ["aes-256-gcm"], meshId);
    expect(give(a, refusal)).toEqual({ kind: "dropped", why: "refusal of an unknown init" });
  });

  it("sends its init again with growing pauses, then gives it up", () => {
    const [a] = pair();
    const first = payload(a.start(0, 1, ["nacl"], meshId));
    const pauses: number[] = [];
    let now = 0;
    for (;;) {
      pauses.push(a.deadline() - now);
      now = a.deadline();
      const step = a.wake(now);
      if (step?.kind === "unanswered") break;
      expect(payload(step)).toEqual(first);
    }
    expect(pauses).toHaveLength(initAttemptsMax);
    for (const [i, pause] of pauses.entries()) {
      const base = initBackoffMs[Math.min(i, initBackoffMs.length - 1)]!;
      expect(pause).toBeGreaterThanOrEqual(base);
      expect(pause).toBeLessThanOrEqual(1.5 * base);
    }
    expect(a.inProgress).toBe(false);
  });
});
