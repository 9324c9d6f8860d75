/** Questions for shared labels: which answers count, and the limits of both messages. */
import { expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { payloadBytesMax } from "../gossip-types.ts";
import { Survey } from "./survey.ts";
import type { SurveyOutput } from "./survey-types.ts";
import { idsPerQueryMax, labelPageBytesMax } from "./wire.ts";

function hostOf(seed: number) {
  const identity = deriveIdentity(crypto, seededRandom(seed).bytes(32));
  const deps = { crypto, random: seededRandom(100 + seed), isAdmin: () => false, isConfined: () => false };
  return { key: identity.key, survey: new Survey(deps, identity) };
}
type Host = ReturnType<typeof hostOf>;

function payloadOf([output]: readonly SurveyOutput[]): Uint8Array {
  return output?.kind === "unicast" ? output.payload : expect.fail("nothing was sent");
}
const deliver = (from: Host, to: Host, payload: Uint8Array) =>
  to.survey.step(0, { kind: "unicast", source: from.key, payload });
const ask = (from: Host, to: Host, ids = ["web"]) =>
  payloadOf(from.survey.step(0, { kind: "ask-labels", host: to.key, ids }));

/** Returns the answer of `to`, which is not delivered yet. */
function answerTo(from: Host, to: Host, page: Uint8Array): Uint8Array {
  const [wanted] = deliver(from, to, ask(from, to));
  if (wanted?.kind !== "labels-wanted") expect.fail("the question was refused");
  return payloadOf(to.survey.step(0, { kind: "labels", host: from.key, query: wanted.query, page }));
}

test("an answer counts once, only from the host that was asked, and even after the question was repeated", () => {
  const [proxy, home, relay] = [hostOf(1), hostOf(2), hostOf(3)];
  const page = Uint8Array.of(1, 2, 3);
  const answer = answerTo(proxy, home, page);
  ask(proxy, home);
  expect(deliver(relay, proxy, answer)).toEqual([]);
  expect(deliver(home, proxy, answer)).toEqual([{ kind: "labels-received", host: home.key, page }]);
  ask(proxy, home);
  expect(deliver(home, proxy, answer)).toEqual([]);
});

test("the largest messages fit into a unicast, and larger ones are refused", () => {
  const [proxy, home] = [hostOf(1), hostOf(2)];
  const ids = (count: number) => Array.from({ length: count }, () => "x".repeat(128));
  expect(deliver(proxy, home, ask(proxy, home, ids(idsPerQueryMax)))).toHaveLength(1);
  expect(deliver(proxy, home, ask(proxy, home, ids(idsPerQueryMax + 1)))).toEqual([]);
  expect(deliver(home, proxy, answerTo(proxy, home, new Uint8Array(labelPageBytesMax + 1)))).toEqual([]);
  const largest = answerTo(proxy, home, new Uint8Array(labelPageBytesMax));
  expect(largest.length).toBeLessThan(payloadBytesMax);
  expect(deliver(home, proxy, largest)).toHaveLength(1);
});
