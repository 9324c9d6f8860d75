/** The barrier's questions and answers: who learns what, and what a hostile host can send. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type RecordVersionView, recordKeyLengthMax, recordSets } from "../../api/barrier.ts";
import { latin1Decode } from "../../base/bytes.ts";
import { seededRandom } from "../../base/random.ts";
import { never } from "../../base/time.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { payloadBytesMax } from "../gossip-types.ts";
import { Survey } from "./survey.ts";
import type { AppliedOutcome, SurveyOutput } from "./survey-types.ts";
import { decodeReasons, decodeSurveyMessage, encodeReasons, encodeSurveyMessage, recordsPerQueryMax } from "./wire.ts";

const record: RecordVersionView = { set: "members", key: "admin/a", epoch: 0, version: 1_800_000_000_000 };
const failed: AppliedOutcome = { state: "failed", reasons: ["cannot update the rules of secret-db"] };
const header = { nonce: new Uint8Array(24), key: new Uint8Array(32) };

/** The other hosts recognize `admin` as their admin, and `member` is confined. */
function hostsOf() {
  const hostOf = (seed: number) => {
    const identity = deriveIdentity(crypto, seededRandom(seed).bytes(32));
    const isAdmin = (host: string): boolean => host === admin.key;
    const deps = { crypto, random: seededRandom(100 + seed), isAdmin, isConfined: (host: string) => !isAdmin(host) };
    return { key: identity.key, survey: new Survey(deps, identity) };
  };
  const [admin, member, target] = [hostOf(1), hostOf(2), hostOf(3)];
  return { admin, member, target };
}
type Host = ReturnType<typeof hostsOf>["admin"];

function payloadOf([output]: readonly SurveyOutput[]): Uint8Array {
  return output?.kind === "unicast" ? output.payload : expect.fail("nothing was sent");
}
const deliver = (from: Host, to: Host, payload: Uint8Array, now = 0) =>
  to.survey.step(now, { kind: "unicast", source: from.key, payload });
const ask = (from: Host, to: Host, id = 1) =>
  payloadOf(from.survey.step(0, { kind: "ask-applied", id, host: to.key, records: [record] }));

/** Returns the answer of `to`, which is not delivered yet. */
function answerTo(from: Host, to: Host, outcome: AppliedOutcome, id = 1): Uint8Array {
  const [wanted] = deliver(from, to, ask(from, to, id));
  if (wanted?.kind !== "applied-wanted") expect.fail("the question was refused");
  expect(wanted.query.records).toEqual([record]);
  return payloadOf(to.survey.step(0, { kind: "applied", host: from.key, query: wanted.query, outcome }));
}

test("every member gets the state, only an admin gets the reasons, and a relay cannot read them", () => {
  const { admin, member, target } = hostsOf();
  const toAdmin = answerTo(admin, target, failed);
  expect(latin1Decode(toAdmin)).not.toContain("secret-db");
  expect(deliver(target, admin, toAdmin)).toEqual([{ kind: "applied-received", id: 1, outcome: failed }]);
  const toMember = answerTo(member, target, failed);
  expect(deliver(target, member, toMember)).toMatchObject([{ outcome: { state: "failed", reasons: [] } }]);
  expect([admin, member, target].map(({ survey }) => survey.wakeAt())).toEqual([never, never, never]);
});

test("questions to one host do not replace each other, and a late answer counts for the repeated question", () => {
  const { admin, target } = hostsOf();
  const [first, second] = [answerTo(admin, target, failed, 1), answerTo(admin, target, failed, 2)];
  ask(admin, target, 1);
  expect([...deliver(target, admin, second), ...deliver(target, admin, first)]).toMatchObject([{ id: 2 }, { id: 1 }]);
});

test("an answer counts only from the host that was asked, and only for its own open question", () => {
  const { admin, member, target } = hostsOf();
  const answer = answerTo(admin, target, { state: "applied", reasons: [] });
  expect(deliver(member, admin, answer)).toEqual([]);
  admin.survey.step(0, { kind: "end-applied", id: 1 });
  ask(admin, target, 2);
  expect(deliver(target, admin, answer)).toEqual([]);
  expect(admin.survey.status().refused).toBe(2);
});

test("an answer says when reasons are cut short or left out", () => {
  const { admin, target } = hostsOf();
  const reasons = Array.from({ length: 20 }, () => `\x1b${"é".repeat(1_000)}`);
  const shown = Array.from({ length: 15 }, () => expect.stringMatching(/^\?é+\.\.\.$/));
  expect(deliver(target, admin, answerTo(admin, target, { state: "failed", reasons }))).toMatchObject([
    { outcome: { reasons: [...shown, "and 5 more"] } },
  ]);
});

test("a member's flood of questions is limited, and does not keep the admin from asking", () => {
  const { admin, member, target } = hostsOf();
  const query = ask(member, target);
  expect(Array.from({ length: 300 }, () => deliver(member, target, query)).flat()).toHaveLength(50);
  expect(deliver(admin, target, ask(admin, target))).toHaveLength(1);
  expect(deliver(member, target, query, 1_000)).toHaveLength(1);
});

describe("the wire", () => {
  const encodeQuery = (records: readonly object[]) =>
    encodeSurveyMessage({ kind: "appliedQuery", ...header, records: records as RecordVersionView[] });

  test("any versions survive encoding", async () => {
    const aRecord = fc.record({
      set: fc.constantFrom(...recordSets),
      key: fc.string({ minLength: 1 }),
      epoch: fc.nat(2 ** 32 - 1),
      version: fc.integer({ min: 0, max: 2 ** 48 - 1 }),
    });
    await fc.assert(
      fc.property(fc.array(aRecord), (records) => {
        expect(decodeSurveyMessage(encodeQuery(records))).toEqual({
          kind: "appliedQuery",
          ...header,
          records,
          isComplete: false,
        });
      }),
    );
  });

  test("the largest question fits into a unicast", () => {
    const longest = { ...record, key: "k".repeat(recordKeyLengthMax) };
    const bytes = encodeQuery(Array.from({ length: recordsPerQueryMax }, () => longest));
    expect(decodeSurveyMessage(bytes)).toBeDefined();
    expect(bytes.length).toBeLessThan(payloadBytesMax);
  });

  test.each([
    ["too many records", Array.from({ length: recordsPerQueryMax + 1 }, () => record)],
    ["an unknown set", [{ ...record, set: "topology" }]],
    ["a long key", [{ ...record, key: "k".repeat(recordKeyLengthMax + 1) }]],
    ["a key with a control character", [{ ...record, key: "a\nb" }]],
    ["a version that is not a number", [{ ...record, version: Number.NaN }]],
    ["a negative version", [{ ...record, version: -1 }]],
  ])("a question with %s is refused", (_, records) => {
    expect(decodeSurveyMessage(encodeQuery(records))).toBeUndefined();
  });

  test.each([
    ["control a terminal", ["\x1b[2J"]],
    ["are too long", ["x".repeat(513)]],
    ["are too many", Array.from({ length: 17 }, () => "x")],
  ])("reasons that %s are refused", (_, reasons) => {
    expect(decodeReasons(encodeReasons(reasons))).toBeUndefined();
  });

  test("an unknown state counts as pending", () => {
    const answer = { kind: "appliedAnswer", ...header, state: "unreachable", reasons: new Uint8Array() } as const;
    expect(decodeSurveyMessage(encodeSurveyMessage(answer as never))).toMatchObject({ state: "pending" });
  });

  test("no forged reasons make the requester throw", async () => {
    const { admin, target } = hostsOf();
    const query = decodeSurveyMessage(ask(admin, target));
    const nonce = query?.kind === "appliedQuery" ? query.nonce : expect.fail("no question");
    const aKey = fc.oneof(
      fc.constantFrom(new Uint8Array(), header.key),
      fc.uint8Array({ minLength: 32, maxLength: 32 }),
    );
    await fc.assert(
      fc.property(aKey, fc.uint8Array({ minLength: 1, maxLength: 40 }), (key, reasons) => {
        const forged = encodeSurveyMessage({ kind: "appliedAnswer", nonce, state: "applied", key, reasons });
        expect(deliver(target, admin, forged)).toEqual([]);
      }),
      { numRuns: 30 },
    );
  });

  test("a question with an unusable public key does not make the host throw", () => {
    const { admin, target } = hostsOf();
    const query = { kind: "appliedQuery", ...header, records: [] } as const;
    expect(target.survey.step(0, { kind: "applied", host: admin.key, query, outcome: failed })).toHaveLength(1);
  });
});
