/** All hosts end with the same records, whatever the order, repetition, loss and restarts, and however many there were. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { failed, ok } from "../base/error.ts";
import type { DurableState } from "../base/machine.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { type RecordChanges, type RecordKind, RecordSet } from "./record-set.ts";
import { encodeRecords, signRecord } from "./signed-record.ts";

const identities = [1, 2, 3].map((seed) => deriveIdentity(crypto, seededRandom(seed).bytes(32)));
const founder = identities[0]!.key;

/** An author's claim to a range, which a covering claim replaces; or a seat that it gives to another author. */
interface Claim {
  readonly start: number;
  readonly end: number;
  readonly seat: number;
}

const claims: RecordKind<Claim> = {
  name: "claim",
  read: ({ author, content: [start = 0, size = 0, seat = 0] }) => {
    if (start === 255) throw new RangeError("Maximum call stack size exceeded");
    if (size === 0) return failed("empty");
    const value = { start, end: start + size, seat };
    return ok({ key: seat > 0 ? `seat/${identities[seat - 1]?.key}` : `${author}/${start}/${size}`, value });
  },
  mayWrite: ({ author }, set) => author === founder || set.at(`seat/${author}`).length > 0,
  rivalsMax: 2,
  covering: {
    groupOf: ({ author, value }) => (value.seat > 0 ? undefined : author),
    covers: ({ value: newer }, { value: older }) => newer.start <= older.start && newer.end >= older.end,
    *coveringKeys({ author, value: { start, end } }) {
      for (let from = 0; from <= start; from++)
        for (let size = end - from; size <= 4; size++) yield `${author}/${from}/${size}`;
    },
    isCovered: () => false,
  },
  limit: ({ author, value }) =>
    value.seat > 0 ? { group: "seats", records: 8, bytes: 10_000 } : { group: author, records: 3, bytes: 440 },
  total: { records: 7, bytes: 900, isProtected: (group) => group === "seats" },
};

class Host {
  readonly stored = new Map<string, Uint8Array>();
  readonly #identity: (typeof identities)[number];
  set: RecordSet<Claim>;

  constructor(at: number) {
    this.#identity = identities[at]!;
    this.set = this.#opened();
  }

  restart(): void {
    this.set = this.#opened();
  }

  #opened(): RecordSet<Claim> {
    const durable: DurableState = {
      get: (key) => this.stored.get(key),
      keys: (prefix) => [...this.stored.keys()].filter((key) => key.startsWith(prefix)).sort(),
    };
    return new RecordSet(claims, { crypto, identity: this.#identity, durable });
  }

  write(key: string, content: Uint8Array, order?: { readonly version: number }): RecordChanges<Claim> {
    return this.#stored(this.set.write(key, content, order));
  }

  take(payload: Uint8Array): RecordChanges<Claim> {
    return this.#stored(this.set.merge(payload));
  }

  /** As anti-entropy does it, in both directions; `isLost`: one answer never arrives. */
  exchangeWith(other: Host, isLost = false): void {
    let query: Uint8Array | undefined = this.set.channelState.digest();
    let [requester, asked]: [Host, Host] = [this, other];
    for (let round = 1; query !== undefined && round <= 4; round++) {
      const answers = [...asked.set.channelState.diff(query)];
      const next = asked.set.channelState.refine!(query);
      for (const payload of isLost ? answers.slice(1) : answers) requester.take(payload);
      [requester, asked, query] = [asked, requester, next];
    }
  }

  shown(): readonly string[] {
    return [...this.set.records()].map(({ id }) => id).sort();
  }

  #stored(changes: RecordChanges<Claim>): RecordChanges<Claim> {
    for (const { key, value } of changes.writes)
      if (value === undefined) this.stored.delete(key);
      else this.stored.set(key, value);
    return changes;
  }
}

const range = fc.record({ start: fc.nat(6), size: fc.integer({ min: 1, max: 4 }) });
const anEvent = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ host: fc.nat(2), range, version: fc.integer({ min: 1, max: 4 }), padding: fc.nat(60) }),
  },
  { weight: 1, arbitrary: fc.record({ host: fc.nat(2), seat: fc.nat(2) }) },
  { weight: 2, arbitrary: fc.record({ host: fc.nat(2), meets: fc.nat(2), isLost: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ host: fc.nat(2), restarts: fc.constant(true) }) },
);

test("hosts that exchange what they have end with the same records, also over their limits and after a restart", async () => {
  await fc.assert(
    fc.property(fc.array(anEvent, { maxLength: 40 }), (events) => {
      const hosts = [0, 1, 2].map((at) => new Host(at));
      for (const one of events) {
        const host = hosts[one.host]!;
        if ("range" in one) {
          const { start, size } = one.range;
          const content = Uint8Array.of(start, size, 0, ...new Uint8Array(one.padding));
          host.write(`${identities[one.host]!.key}/${start}/${size}`, content, one);
        } else if ("seat" in one) host.write(`seat/${identities[one.seat]!.key}`, Uint8Array.of(0, 1, one.seat + 1));
        else if ("meets" in one) host.exchangeWith(hosts[one.meets]!, one.isLost);
        else host.restart();
      }
      const shown = () => hosts.map((host) => host.shown().join()).join(" ");
      for (let [round, before] = [0, ""]; round < 12 && before !== shown(); round++) {
        before = shown();
        for (const host of hosts) for (const other of hosts) if (host !== other) host.exchangeWith(other);
      }
      for (const host of hosts) {
        expect(host.shown()).toEqual(hosts[0]!.shown());
        host.restart();
        expect(host.shown()).toEqual(hosts[0]!.shown());
        expect(host.set.channelState.digest()).toEqual(hosts[0]!.set.channelState.digest());
        expect(host.set.channelState.refine!(hosts[0]!.set.channelState.digest())).toBeUndefined();
      }
    }),
    { numRuns: 150 },
  );
});

test("a record that is written twice is in the set once", () => {
  const [once, twice] = [new Host(0), new Host(0)];
  const content = Uint8Array.of(1, 1, 0);
  for (const host of [once, twice, twice]) host.write(`${founder}/1/1`, content, { version: 1 });
  expect(twice.set.channelState.digest()).toEqual(once.set.channelState.digest());
});

test.each(["before", "in the same payload", "in a later payload", "by a write", "by a review"])(
  "a record counts only with its author's signature and an order of at most tomorrow, if the right comes %s",
  (when) => {
    const [unixMs, tomorrowMs] = [1_800_000_000_000, 1_800_086_400_000];
    const [domain, author] = [{ kind: claims.name, context: new Uint8Array(0) }, identities[1]!];
    const claim = { epoch: tomorrowMs / 1_000, version: tomorrowMs, content: Uint8Array.of(1, 1, 0) };
    const seat = signRecord(crypto, identities[0]!, domain, { epoch: 0, version: 1, content: Uint8Array.of(0, 1, 2) });
    const counts = (record: { bytes: Uint8Array }) => {
      let isAppointed = false;
      const kind: typeof claims = { ...claims, mayWrite: (one, all) => isAppointed || claims.mayWrite!(one, all) };
      const set = new RecordSet(kind, {
        crypto,
        identity: identities[0]!,
        durable: { get: () => undefined, keys: () => [] },
      });
      set.setTime(unixMs);
      if (when === "before") set.merge(encodeRecords([seat]));
      set.merge(encodeRecords(when === "in the same payload" ? [record, seat] : [record]));
      if (when === "in a later payload") set.merge(encodeRecords([seat]));
      if (when === "by a write") set.write(`seat/${author.key}`, seat.content);
      isAppointed = when === "by a review";
      if (isAppointed) set.reviewAuthors();
      return [...set.records()].some((one) => one.author !== founder);
    };
    const honest = signRecord(crypto, author, domain, claim);
    const wrong = [
      ...Array.from(honest.bytes, (byte, at) => ({ bytes: honest.bytes.with(at, byte ^ 1) })),
      signRecord(crypto, { ...author, seed: identities[2]!.seed }, domain, claim),
      signRecord(crypto, author, { ...domain, kind: "other" }, claim),
      signRecord(crypto, author, { ...domain, context: Uint8Array.of(1) }, claim),
      signRecord(crypto, author, domain, { ...claim, epoch: claim.epoch + 1 }),
      signRecord(crypto, author, domain, { ...claim, version: claim.version + 1 }),
    ];
    expect(counts(honest)).toBe(true);
    expect(wrong.findIndex(counts)).toBe(-1);
  },
);
