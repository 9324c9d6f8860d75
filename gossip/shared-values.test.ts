/** All hosts end with the same values, and no member can write, block or corrupt the values of others. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import type { DurableState } from "../base/machine.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import {
  authorsOf,
  encodeValueRecord,
  isShareableValue,
  SharedValues,
  type SharedValuesInput,
  valuesDomain,
} from "./shared-values.ts";
import { decodeRecords, encodeRecords, payloadsOf, signRecord } from "./signed-record.ts";
import { tombstonesKept } from "./tombstones.ts";

const identities = [1, 2, 3, 4].map((seed) => deriveIdentity(crypto, seededRandom(seed).bytes(32)));
const [first, second, third] = identities;
const unreadable = 255;
const names = ["policy/n/a", "policy/n/b", `${first!.key}/containers`];

class Host {
  readonly disk = new Map<string, Uint8Array>();
  /** The view of a reader that reads only the changed values. */
  readonly read = new Map<string, string>();
  /** Authors and names that `mayWrite` refuses. */
  readonly barred = new Set<string>();
  readonly admins = new Set<string>();
  values: SharedValues;
  readonly #identity: (typeof identities)[number];

  constructor(at: number) {
    this.#identity = identities[at]!;
    this.values = this.#started();
  }

  restart(): void {
    this.values = this.#started();
  }

  /** It cannot read a value that begins with `unreadable`. */
  #started(): SharedValues {
    const validate = (_name: string, value: Uint8Array) => {
      if (value[0] === unreadable) throw new RangeError("Maximum call stack size exceeded");
    };
    const durable: DurableState = {
      get: (key) => this.disk.get(key),
      keys: (prefix) => [...this.disk.keys()].filter((key) => key.startsWith(prefix)).sort(),
    };
    const authors = {
      isAdmin: (author: string) => this.admins.has(author),
      mayWrite: (author: string, name: string) => !this.barred.has(author) && !this.barred.has(`${author} ${name}`),
    };
    return new SharedValues({ crypto, durable, validate, authors }, this.#identity);
  }

  /** Returns the published payload. */
  take(input: SharedValuesInput): Uint8Array {
    const outputs = this.values.step(0, input);
    for (const output of outputs)
      if (output.kind === "persist")
        for (const { key, value } of output.writes)
          if (value === undefined) this.disk.delete(key);
          else this.disk.set(key, value);
      else if (output.kind === "values-changed")
        for (const name of output.names) {
          const value = this.values.get(name);
          if (value === undefined) this.read.delete(name);
          else this.read.set(name, value.join());
        }
    return outputs.flatMap((output) => (output.kind === "publish" ? [output.payload] : []))[0] ?? new Uint8Array(0);
  }

  /** The code of the refusal; undefined: the value is stored. */
  refusalOf(name: string, value: Uint8Array | undefined): string | undefined {
    return this.values.step(0, { kind: "share", name, value }).find((output) => output.kind === "refused")?.code;
  }

  shown(): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.values.all()].flatMap(([name, value]) => (value ? [[name, value.join()]] : [])));
  }
}

function signed(author: typeof first, name: string, value: Uint8Array | undefined, version = 1): Uint8Array {
  return encodeRecords([
    signRecord(crypto, author!, valuesDomain, { epoch: 0, version, content: encodeValueRecord({ name, value }) }),
  ]);
}

test("the last value holds, a withdrawn one does not come back, and its readers learn which names changed", () => {
  const [a, b] = [new Host(0), new Host(1)];
  const old = a.take({ kind: "share", name: names[0]!, value: Uint8Array.of(1) });
  const learned = b.values.step(0, { kind: "merge", payload: old });
  expect(learned).toContainEqual({ kind: "values-changed", names: new Set([names[0]]) });
  const gone = b.take({ kind: "share", name: names[0]!, value: undefined });
  a.take({ kind: "merge", payload: gone });
  expect(a.values.step(0, { kind: "merge", payload: old })).toEqual([]);
  expect([a.shown(), b.shown()]).toEqual([{}, {}]);
});

test("what is forged, another's, too long or malformed is refused and counted", () => {
  const host = new Host(2);
  const one = Uint8Array.of(1);
  const forged = signed(first, names[0]!, one);
  forged[4] = (forged[4] as number) ^ 1;
  const bad: readonly (readonly [string, Uint8Array])[] = [
    [names[0]!, new Uint8Array(131_073)],
    ["a name", one],
    [names[0]!, utf8Encode("[".repeat(50_000) + "]".repeat(50_000))],
  ];
  expect(bad.map(([name, value]) => isShareableValue(name, value))).toEqual([false, false, false]);
  const payloads = [forged, signed(second, names[2]!, one), ...bad.map((said) => signed(first, ...said))];
  for (const payload of [...payloads, Uint8Array.of(255, 255)]) host.take({ kind: "merge", payload });
  expect(host.shown()).toEqual({});
  expect(host.values.status().refused).toBe(6);
  host.take({ kind: "merge", payload: signed(first, names[2]!, one) });
  expect(host.shown()).toEqual({ [names[2]!]: "1" });
});

test("a value that ends its reader is not stored, and one that is stored does not keep a host from starting", () => {
  const host = new Host(0);
  const [poison, good] = [unreadable, 1].map((byte, at) => signed(second, names[at]!, Uint8Array.of(byte)));
  for (const payload of [poison!, good!]) host.take({ kind: "merge", payload });
  expect(host.shown()).toEqual({ [names[1]!]: "1" });
  expect(host.disk.size).toBe(1);

  host.disk.set("value/0", decodeRecords(poison!)![0]!);
  host.restart();
  expect(host.shown()).toEqual({ [names[1]!]: "1" });
  host.take({ kind: "share", name: names[0]!, value: Uint8Array.of(2) });
  host.restart();
  expect(host.shown()).toEqual({ [names[1]!]: "1", [names[0]!]: "2" });
});

test("no member can make a name unchangeable by a high version", async () => {
  let unixMs = 1_800_000_000_000;
  const hosts = [0, 1].map((at) => new Host(at)) as [Host, Host];
  const aMomentLater = () => {
    unixMs++;
    for (const host of hosts) host.take({ kind: "unix-time", unixMs });
  };
  aMomentLater();
  await fc.assert(
    fc.property(fc.nat(2 ** 31), fc.integer({ min: -2, max: 2 }), (high, near) => {
      for (const version of [high, unixMs + 86_400_000 + near, 2 ** 48 - 2])
        for (const host of hosts)
          host.take({ kind: "merge", payload: signed(third, names[0]!, undefined, version + 1) });
      aMomentLater();
      const payload = hosts[0].take({ kind: "share", name: names[0]!, value: Uint8Array.of(7) });
      hosts[1].take({ kind: "merge", payload });
      expect(hosts.map((host) => host.shown())).toEqual([{ [names[0]!]: "7" }, { [names[0]!]: "7" }]);
    }),
  );
});

test("one member fills its own share only, and an honest host learns before that it has no room", () => {
  const [host, other] = [new Host(0), new Host(1)];
  const value = new Uint8Array(100_000);
  other.take({ kind: "merge", payload: host.take({ kind: "share", name: "policy/n/p", value }) });
  for (let at = 0; at < 60; at++) other.take({ kind: "merge", payload: signed(third, `policy/n/${at}`, value) });
  expect([...other.values.all()].map(([name]) => name)).toContain("policy/n/p");
  expect(Object.keys(other.shown()).length).toBe(42);

  let shared = 1;
  while (host.refusalOf(`policy/n/${shared}`, value) === undefined) shared++;
  expect(shared).toBe(41);
  expect(Object.keys(host.shown()).length).toBe(shared);
  expect(host.refusalOf("policy/n/more", value)).toBe("SHARED_VALUES_FULL");
  expect(host.refusalOf("policy/n/1", value)).toBeUndefined();
});

test("members that fill the set with high versions displace neither an admin's values nor a modest member's", () => {
  const [admin, modest, self] = [first!, second!, identities[3]!];
  const host = new Host(3);
  host.admins.add(admin.key);
  const one = Uint8Array.of(1);
  const fill = (author: typeof first, prefix: string, count: number, version: number) => {
    const records = Array.from({ length: count }, (_, at) => {
      const content = encodeValueRecord({ name: `${prefix}/${at}`, value: one });
      return signRecord(crypto, author!, valuesDomain, { epoch: 0, version, content });
    });
    for (const payload of payloadsOf(records)) host.values.step(0, { kind: "merge", payload });
  };
  const countOf = (prefix: string) => [...host.values.all()].filter(([name]) => name.startsWith(prefix)).length;
  fill(admin, "policy/n", 4_090, 1);
  fill(modest, modest.key, 100, 1);
  fill(self, self.key, 4_000, 1);
  for (let seed = 100; seed < 116; seed++) {
    const hostile = deriveIdentity(crypto, seededRandom(seed).bytes(32));
    fill(hostile, hostile.key, 4_096, 1_000);
  }
  expect(host.values.status()).toMatchObject({ records: 65_536, crowding: expect.any(String) });
  expect(["policy/", modest.key, self.key].map(countOf)).toEqual([4_090, 100, 4_000]);

  fill(admin, "policy/later", 1, 1);
  fill(third, third!.key, 10, 1);
  expect(["policy/later", third!.key].map(countOf)).toEqual([1, 10]);
  // This host has more than its share, so other hosts would not keep more.
  expect(host.refusalOf(`${self.key}/more`, one)).toBe("SHARED_VALUES_FULL");
  expect(host.refusalOf(`${self.key}/0`, undefined)).toBeUndefined();
  host.admins.add(self.key);
  expect(host.refusalOf("policy/own", one)).toBeUndefined();
});

test("every write that stores nothing is refused with a code", () => {
  const host = new Host(0);
  const one = Uint8Array.of(1);
  expect(host.refusalOf("a name", one)).toBe("SHARED_VALUE_REFUSED");
  expect(host.refusalOf(names[0]!, Uint8Array.of(unreadable))).toBe("SHARED_VALUE_REFUSED");
  host.take({ kind: "merge", payload: signed(second, names[0]!, one, 86_400_000) });
  expect(host.refusalOf(names[0]!, undefined)).toBe("SHARED_VALUE_REFUSED");
  host.barred.add(first!.key);
  expect(host.refusalOf(names[1]!, one)).toBe("NOT_AN_ADMIN");
});

const authorsAndNames = [first!, second!, third!].flatMap((author) =>
  names.slice(0, 2).flatMap((name) => [author.key, `${author.key} ${name}`]),
);
const anOffer = fc.record({
  author: fc.nat(2),
  name: fc.constantFrom(...names.slice(0, 2)),
  version: fc.integer({ min: 1, max: 4 }),
  value: fc.option(fc.nat(9), { nil: undefined }),
});
const aBar = fc.record({ bar: fc.constantFrom(...authorsAndNames), isBarred: fc.boolean() });

test("hosts with the same answers and the same records have the same values, in whatever order both came", async () => {
  const hostsLater = 3;
  await fc.assert(
    fc.property(
      fc.array(anOffer, { maxLength: 12 }),
      fc.array(fc.array(fc.oneof(aBar, fc.nat(11)), { maxLength: 20 }), { minLength: 2, maxLength: 2 }),
      fc.subarray(authorsAndNames),
      fc.boolean(),
      (offers, histories, barred, isRestarted) => {
        const payloads = offers.map(({ author, name, version, value }) =>
          signed(identities[author], name, value === undefined ? undefined : Uint8Array.of(value), version),
        );
        const shown = histories.map((history) => {
          // Neither author nor reader of its own names.
          const host = new Host(hostsLater);
          for (const one of history) {
            if (typeof one === "number") host.take({ kind: "merge", payload: payloads[one] ?? new Uint8Array(0) });
            else {
              if (one.isBarred) host.barred.add(one.bar);
              else host.barred.delete(one.bar);
              host.take({ kind: "authors-changed" });
            }
          }
          for (const payload of payloads) host.take({ kind: "merge", payload });
          if (isRestarted) host.restart();
          host.barred.clear();
          for (const one of barred) host.barred.add(one);
          host.take({ kind: "authors-changed" });
          // Records that waited for their authors were in memory only.
          if (isRestarted) for (const payload of payloads) host.take({ kind: "merge", payload });
          expect(host.disk.size).toBe(host.values.status().records);
          expect(Object.fromEntries(host.read)).toEqual(host.shown());
          return host.shown();
        });
        expect(shown[0]).toEqual(shown[1]);
        for (const name of names) {
          const allowed = offers.filter(
            (one) =>
              one.name === name &&
              !barred.includes(identities[one.author]!.key) &&
              !barred.includes(`${identities[one.author]!.key} ${name}`),
          );
          const newest = Math.max(...allowed.map(({ version }) => version));
          const values = allowed.filter(({ version }) => version === newest).map(({ value }) => value?.toString());
          if (values.length > 0) expect(values).toContain(shown[0]![name]);
          else expect(shown[0]![name]).toBeUndefined();
        }
      },
    ),
  );
});

test("a dismissed admin's policy gives way to the one that it replaced", () => {
  const [host, admin, thief] = [new Host(0), new Host(1), new Host(2)];
  const policy = names[0]!;
  const good = admin.take({ kind: "share", name: policy, value: Uint8Array.of(1) });
  for (const other of [host, thief]) other.take({ kind: "merge", payload: good });
  host.take({ kind: "merge", payload: thief.take({ kind: "share", name: policy, value: undefined }) });
  expect(host.shown()).toEqual({});
  host.barred.add(third!.key);
  host.take({ kind: "authors-changed" });
  expect(host.shown()).toEqual({ [policy]: "1" });
});

test("a host has a version of a value only while it accepts the author", () => {
  const [host, admin] = [new Host(0), new Host(1)];
  const share = (byte: number) => ({
    payload: admin.take({ kind: "share", name: names[0]!, value: Uint8Array.of(byte) }),
    record: admin.values.recordOf(names[0]!)!,
  });
  const versions = [share(1), share(2), share(3)];
  const has = () => versions.map(({ record }) => host.values.records.hasAtLeast(record));
  host.barred.add(second!.key);
  host.take({ kind: "merge", payload: versions[1]!.payload });
  expect(has()).toEqual([false, false, false]);
  host.barred.clear();
  host.take({ kind: "authors-changed" });
  expect(has()).toEqual([true, true, false]);
});

test("members write their own names, and admins those without an owner", () => {
  const [admin, member, stranger] = [first!.key, second!.key, third!.key];
  const authors = authorsOf({
    isMember: (peer) => peer !== stranger,
    isAdmin: (peer) => peer === admin,
  });
  const written = [admin, member, stranger].map((author) =>
    ["policy/n/a", "namespace/n", `${admin}/containers`, `${member}/names/0`, `${stranger}/names/0`].map((name) =>
      authors.mayWrite(author, name),
    ),
  );
  expect(written).toEqual([
    [true, true, true, false, false],
    [false, false, false, true, false],
    [false, false, false, false, false],
  ]);
});

test("a value about a host counts only while that host is a member, also after a successor signed it", () => {
  const members = new Set([first!.key, second!.key]);
  const authors = authorsOf({ isMember: (peer) => members.has(peer), isAdmin: (peer) => peer === first!.key });
  const values = new SharedValues({ crypto, durable: { get: () => undefined, keys: () => [] }, authors }, first!);
  const [name, value] = [`route/${second!.key}/0.0.0.0/0`, Uint8Array.of(1)];
  const changed = [{ kind: "values-changed", names: new Set([name]) }];
  values.step(0, { kind: "share", name, value });
  members.delete(second!.key);
  expect(values.step(0, { kind: "authors-changed" })).toEqual(changed);
  expect([...values.all()]).toEqual([[name, undefined]]);
  expect(values.step(0, { kind: "share", name, value })).toMatchObject([{ kind: "refused" }]);
  values.step(0, { kind: "sign-again" });
  members.add(second!.key);
  expect(values.step(0, { kind: "authors-changed" })).toEqual(changed);
  expect(values.get(name)).toEqual(value);
});

test("hosts that disagree about an author exchange little more than its records", () => {
  const [a, b] = [new Host(0), new Host(1)];
  for (let at = 0; at < 1_000; at++) {
    const payload = signed(second, `policy/n/${at}`, new Uint8Array(500));
    for (const host of [a, b]) host.take({ kind: "merge", payload });
  }
  b.barred.add(third!.key);
  const record = signed(third, names[0]!, Uint8Array.of(1));
  for (const host of [a, b]) host.take({ kind: "merge", payload: record });
  /** All rounds of one exchange of `a` with `b`. */
  const exchanged = () => {
    let bytes = 0;
    let query: Uint8Array | undefined = a.values.channelState.digest();
    for (let [requester, asked] = [a, b]; query !== undefined; [requester, asked] = [asked, requester]) {
      bytes += query.length;
      const answers = [...asked.values.channelState.diff(query)];
      for (const payload of answers) {
        bytes += payload.length;
        requester.take({ kind: "merge", payload });
      }
      query = asked.values.channelState.refine!(query);
    }
    return bytes;
  };
  const hash = b.values.channelState.digest();
  const bytes = [exchanged(), exchanged()];
  expect(bytes[0]).toBe(bytes[1]);
  expect(bytes[0]).toBeLessThan(2_000);
  // News would make the neighbours exchange again at once.
  expect(b.values.channelState.digest()).toBe(hash);
});

test("a successor keeps the values of a dismissed author, and a flood of them displaces none of its own", () => {
  const successor = new Host(0);
  successor.take({ kind: "share", name: "policy/n/own", value: Uint8Array.of(1) });
  for (let at = 0; at < 31; at++)
    for (const author of [second, third])
      successor.take({
        kind: "merge",
        payload: signed(author, `policy/${author!.key}/${at}`, new Uint8Array(130_000), 2),
      });
  successor.take({ kind: "merge", payload: signed(second, "policy/n/kept", Uint8Array.of(2)) });
  successor.take({ kind: "sign-again" });
  for (const author of [second, third]) successor.barred.add(author!.key);
  successor.take({ kind: "authors-changed" });
  expect(["policy/n/own", "policy/n/kept"].map((name) => successor.read.get(name))).toEqual(["1", "2"]);
});

describe("tombstones", () => {
  const one = Uint8Array.of(1);
  const many = tombstonesKept + 20;
  const create = (host: Host, name: string) => host.take({ kind: "share", name, value: one });
  const remove = (host: Host, name: string) => host.take({ kind: "share", name, value: undefined });
  /** Creates and removes `count` values with new names. Returns the published payloads. */
  const churn = (host: Host, count: number, prefix = "job") =>
    Array.from({ length: count }, (_, at) => `${prefix}/${at}`).flatMap((name) => [
      create(host, name),
      remove(host, name),
    ]);
  const send = (from: Host, to: Host) =>
    to.take({ kind: "merge", payload: encodeRecords([...from.disk.values()].map((bytes) => ({ bytes }))) });
  const backupOf = (host: Host) => {
    const restored = new Host(0);
    send(host, restored);
    return restored;
  };

  test("an admin creates and removes more names than its limit, and keeps only the latest tombstones", () => {
    const admin = new Host(0);
    create(admin, "old");
    churn(admin, 5_000);
    remove(admin, "old");
    churn(admin, tombstonesKept - 1, "later");
    create(admin, "last");
    expect(admin.shown()).toEqual({ last: "1" });
    expect(admin.disk.size).toBe(tombstonesKept + 2);
    expect([...admin.values.all()].map(([name]) => name)).toContain("old");
  });

  test("a host that was off cannot bring back a value whose tombstone was reused", () => {
    const [admin, off] = [new Host(0), new Host(1)];
    off.take({ kind: "merge", payload: create(admin, "old") });
    remove(admin, "old");
    churn(admin, many);
    admin.restart();
    expect([...admin.values.all()].map(([name]) => name)).not.toContain("old");
    send(off, admin);
    send(admin, off);
    expect([admin.shown(), off.shown()]).toEqual([{}, {}]);
  });

  test("a removal still counts as received when its tombstone was reused", () => {
    const [admin, late] = [new Host(0), new Host(1)];
    remove(admin, "old");
    const removal = admin.values.recordOf("old")!;
    churn(admin, many);
    expect([admin.values.recordOf("old"), late.values.records.hasAtLeast(removal)]).toEqual([undefined, false]);
    send(admin, late);
    expect(late.values.records.hasAtLeast(removal)).toBe(true);
    expect(late.values.records.hasAtLeast({ ...removal, version: removal.version + 1_000_000 })).toBe(false);
  });

  test("a tombstone stays while it hides another admin's value", () => {
    const [admin, other] = [new Host(0), new Host(1)];
    admin.take({ kind: "merge", payload: create(other, "theirs") });
    remove(admin, "theirs");
    churn(admin, many);
    expect(admin.shown()).toEqual({});
  });

  test("one removal makes room on an admin that is at its limit", () => {
    const admin = new Host(0);
    for (let at = 0; at < 4_096; at++) create(admin, `policy/${at}`);
    expect(admin.refusalOf("more", one)).toBe("SHARED_VALUES_FULL");
    remove(admin, "policy/7");
    expect(admin.refusalOf("more", one)).toBeUndefined();
    expect(Object.keys(admin.shown())).toHaveLength(4_096);
  });

  test("a restored admin that takes a slot a second time loses neither value", () => {
    const admin = new Host(0);
    churn(admin, many);
    const restored = backupOf(admin);
    create(admin, "forgotten");
    create(restored, "new");
    send(admin, restored);
    expect(restored.shown()).toEqual({ forgotten: "1", new: "1" });
    remove(restored, "new");
    churn(restored, 2 * many, "later");
    expect(restored.shown()).toEqual({ forgotten: "1" });
  });

  test("a restored admin shares a value again that a forgotten record covers", () => {
    const admin = new Host(0);
    const restored = backupOf(admin);
    churn(admin, many);
    create(restored, "job/0");
    send(admin, restored);
    expect(restored.shown()).toEqual({ "job/0": "1" });
  });

  test("a restored admin's value wins over its forgotten value in another slot", () => {
    const admin = new Host(0);
    const restored = backupOf(admin);
    churn(admin, many);
    admin.take({ kind: "share", name: "web", value: Uint8Array.of(2) });
    create(restored, "web");
    send(admin, restored);
    expect(restored.shown()).toEqual({ web: "1" });
  });

  test("a value that another admin signs again still yields to its author's removal", () => {
    const [admin, successor] = [new Host(0), new Host(1)];
    churn(successor, many);
    successor.take({ kind: "merge", payload: create(admin, "web") });
    successor.take({ kind: "sign-again" });
    successor.take({ kind: "merge", payload: remove(admin, "web") });
    expect(successor.shown()).toEqual({});
  });

  test("two admins' changes give the values of a plain map, in whatever order a third host gets them", async () => {
    const change = fc.record({
      author: fc.constantFrom(0, 0, 0, 0, 1),
      // Some of these names have lost their slots, some lose them next, and the others are new.
      name: fc.nat(80).map((at) => (at < 40 ? `job/${at}` : `policy/${at}`)),
      value: fc.option(fc.nat(9), { nil: undefined, freq: 2 }),
      arrival: fc.nat(),
    });
    await fc.assert(
      fc.property(fc.array(change, { minLength: 100, maxLength: 200 }), (changes) => {
        const [admins, late] = [[new Host(0), new Host(1)], new Host(2)] as const;
        const expected = new Map<string, string>();
        const history = churn(admins[0], many).map((payload, at) => ({ payload, arrival: changes[at]?.arrival ?? 0 }));
        send(admins[0], admins[1]);
        const published = changes.map(({ author, name, value, arrival }) => {
          if (value === undefined) expected.delete(name);
          else expected.set(name, `${value}`);
          const bytes = value === undefined ? undefined : Uint8Array.of(value);
          const payload = admins[author].take({ kind: "share", name, value: bytes });
          admins[1 - author]!.take({ kind: "merge", payload });
          return { payload, arrival };
        });
        for (const { payload } of [...history, ...published].toSorted((a, b) => a.arrival - b.arrival))
          late.take({ kind: "merge", payload });
        for (const host of [...admins, late]) {
          expect(host.read).toEqual(expected);
          expect([...host.disk.keys()].sort()).toEqual([...late.disk.keys()].sort());
        }
      }),
      { numRuns: 20 },
    );
  });
});
