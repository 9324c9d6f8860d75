/** A member that rewrites its records without pause is delayed, and no other host is. */

import { expect, test } from "vitest";
import { ok } from "../base/error.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity, type Identity } from "../crypto/identity.ts";
import { realCrypto } from "../crypto/primitives.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { rates } from "./budgets.ts";
import { RecordSet } from "./record-set.ts";
import { encodeRecords, signRecord } from "./signed-record.ts";

/** Quick for large records: a signature covers their hash. */
const crypto: typeof realCrypto = {
  ...standInCrypto,
  sha256: (data) => realCrypto.sha256(data),
  sign: (seed, message) => standInCrypto.sign(seed, realCrypto.sha256(message)),
  verify: (key, message, signature) => standInCrypto.verify(key, realCrypto.sha256(message), signature),
};
const random = seededRandom(1);
const newIdentity = () => deriveIdentity(crypto, random.bytes(32));
const [self, honest, hostile] = [newIdentity(), newIdentity(), newIdentity()];
const domain = { kind: "test", context: new Uint8Array(0) };
const large = 131_072;

function newSet(): RecordSet<undefined> {
  return new RecordSet(
    {
      name: domain.kind,
      read: ({ author, content }) => ok({ key: `${author}/${content[0]}`, value: undefined }),
      rivalsMax: 1,
      limit: ({ author }) => ({ group: author, records: Infinity, bytes: Infinity }),
      rateOf: () => rates.author,
    },
    { crypto, identity: self, durable: { get: () => undefined, keys: () => [] } },
  );
}

function signed(author: Identity, version: number, bytes: number, key = 0): Uint8Array {
  const content = new Uint8Array(bytes).fill(key);
  return encodeRecords([signRecord(crypto, author, domain, { epoch: 0, version, content })]);
}

/** Returns how many of the versions 1 to `count` were stored. */
function rewrite(set: RecordSet<undefined>, author: Identity, count: number, bytesOf = (_version: number) => large) {
  let stored = 0;
  for (let version = 1; version <= count; version++)
    stored += set.merge(signed(author, version, bytesOf(version))).added.length;
  return stored;
}

test("an author's records wait after 128 MiB, and the newest one is accepted later", () => {
  const set = newSet();
  set.setTime(3_600_000);
  expect(rewrite(set, hostile, 1_100)).toBe(1_024);
  expect(set.status()).toMatchObject({ delayed: 76, refused: 0 });
  expect(rewrite(set, honest, 1)).toBe(1);
  // A clock that is set back must not prolong the wait.
  set.setTime(0);
  set.setTime(1_000);
  expect(set.merge(signed(hostile, 1_100, large)).added).toHaveLength(1);
  expect(set.merge(signed(hostile, 1_101, large)).added).toHaveLength(0);
}, 60_000);

test("forged and repeated records cost an author nothing, and it can label 1,000 containers at once", () => {
  const set = newSet();
  expect(rewrite(set, { ...honest, seed: hostile.seed }, 600)).toBe(0);
  const repeated = signed(honest, 1, large, 1);
  for (let i = 0; i < 600; i++) set.merge(repeated);
  expect(rewrite(set, honest, 1_000, (containers) => 131 * containers)).toBe(1_000);
}, 60_000);

test("one author's records do not fill the start of an exchange", () => {
  const [set, other] = [newSet(), newSet()];
  for (let key = 0; key < 30; key++) set.merge(signed(hostile, 1, large, key));
  set.merge(signed(honest, 1, 10, 1));
  for (const payload of [...set.channelState.diff(other.channelState.digest())].slice(0, 2)) other.merge(payload);
  expect(other.at(`${honest.key}/1`)).toHaveLength(1);
});
