/** Tests which hosts may write each kind of shared value. */
import { expect, test } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { testVariants } from "../base/testing/variants.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import {
  authorsOf,
  type Confinement,
  encodeValueRecord,
  isAdminOnlyName,
  SharedValues,
  valuesDomain,
} from "./shared-values.ts";
import { encodeRecords, signRecord } from "./signed-record.ts";

const identity = (fill: number) => deriveIdentity(crypto, new Uint8Array(32).fill(fill));
const hosts = { self: identity(1), admin: identity(2), member: identity(3), stranger: identity(4) };
type HostName = keyof typeof hosts;
const withKeys = (name: string) => name.replace(/[A-Z]+/, (host) => hosts[host.toLowerCase() as HostName].key);

const own = {
  author: "member" as HostName,
  /** A host's name in capitals stands for its key. */
  name: "MEMBER/names",
  value: "1" as string | undefined,
  epoch: 0,
  version: 1,
  /** With a floor, the value takes over this slot. */
  slot: "policy/web",
  floor: 0,
  /** The kind of record for which it was signed. */
  signedAs: valuesDomain.kind,
};

/** The values of the host `self`, which is not a member. */
function mesh(hasAuthors = true) {
  const members = new Set([hosts.admin.key, hosts.member.key]);
  const admins = new Set([hosts.admin.key]);
  const confinements = new Map<PeerKey, Confinement>();
  const authors = {
    ...authorsOf({ isMember: (key) => members.has(key), isAdmin: (key) => admins.has(key) }),
    confinementOf: (key: PeerKey) => confinements.get(key),
  };
  const validate = (_name: string, value: Uint8Array) => expect(value).not.toEqual(utf8Encode("unreadable"));
  const isUnknown = (name: string) => name.includes("/newer/");
  const deps = { crypto, validate, isUnknown, durable: { get: () => undefined, keys: () => [] } };
  const values = new SharedValues({ ...deps, authors: hasAuthors ? authors : undefined }, hosts.self);
  const offer = ({ author, name, value, epoch, version, slot, floor, signedAs }: typeof own) => {
    const named = { name: withKeys(name), value: value === undefined ? value : utf8Encode(value) };
    const content = encodeValueRecord(named, { id: slot, floor });
    const record = signRecord(crypto, hosts[author], { ...valuesDomain, kind: signedAs }, { epoch, version, content });
    return values.step(0, { kind: "merge", payload: encodeRecords([record]) });
  };
  const review = () => values.step(0, { kind: "authors-changed" });
  const read = (name: string) => values.get(withKeys(name))?.length;
  return { authors, members, admins, confinements, values, offer, review, read };
}

function isRead(facts: typeof own): boolean {
  const { offer, read } = mesh();
  offer(facts);
  return read(facts.name) !== undefined;
}

testVariants("a member writes a name that begins with its key", isRead, own, true, [
  ["author", "admin", false],
  ["name", "ADMIN/names", false],
  ["name", "policy/shop/web", false],
  ["name", "route/MEMBER/default", false],
  ["name", "MEMBER/a name", false],
  ["name", "MEMBER/*", false],
  ["value", undefined, false],
  ["value", "1".repeat(131_073), false],
  ["value", "unreadable", false],
  ["epoch", 1, false],
  ["version", 0, false],
  ["signedAs", "ring", false],
]);

testVariants(
  "an admin approves something for a member",
  isRead,
  { ...own, author: "admin", name: "route/MEMBER/x" },
  true,
  [
    ["author", "stranger", false],
    ["author", "self", false],
    ["name", "route/STRANGER/x", false],
    ["name", "policy/shop/web", true],
  ],
);

test("a host that is not a member reads its own names, but no other host reads them", () => {
  expect(isRead({ ...own, author: "self", name: "SELF/names" })).toBe(true);
  expect(isRead({ ...own, author: "stranger", name: "STRANGER/names" })).toBe(false);
});

test("only names without a host's key at their start need an admin", () => {
  expect(["MEMBER/names", "route/MEMBER/x"].map(withKeys).map(isAdminOnlyName)).toEqual([false, true]);
});

test("a host's values and the approvals for it leave with its ejection, and return when that is undone", () => {
  const { members, offer, review, read } = mesh();
  offer(own);
  offer({ ...own, author: "admin", name: "route/MEMBER/x" });
  expect(review()).toEqual([]);
  members.delete(hosts.member.key);
  expect(review()).toContainEqual({ kind: "values-changed", names: new Set([withKeys("route/MEMBER/x")]) });
  expect([read(own.name), read("route/MEMBER/x")]).toEqual([undefined, undefined]);
  members.add(hosts.member.key);
  review();
  expect([read(own.name), read("route/MEMBER/x")]).toEqual([1, 1]);
});

test("when an admin is dismissed, the older value of another admin holds again", () => {
  const { admins, offer, review, read } = mesh();
  admins.add(hosts.member.key);
  offer({ ...own, author: "admin", name: "policy/web" });
  offer({ ...own, name: "policy/web", value: "22", version: 2 });
  expect(read("policy/web")).toBe(2);
  admins.delete(hosts.member.key);
  review();
  expect(read("policy/web")).toBe(1);
});

test("a record that waited for its author's admission does not replace a newer one", () => {
  const { members, offer, review, read } = mesh();
  members.delete(hosts.member.key);
  offer(own);
  members.add(hosts.member.key);
  offer({ ...own, value: "22", version: 2 });
  expect(review()).toEqual([]);
  expect([own, { ...own, value: "22", version: 2 }].flatMap(offer)).toEqual([]);
  expect(read(own.name)).toBe(2);
});

testVariants(
  "a confined host's value replaces its former one if it is within the confinement",
  ({ value, passes }: { value: string | undefined; passes: boolean | "throws" }) => {
    const { confinements, offer, read } = mesh();
    offer(own);
    confinements.set(hosts.member.key, () => (passes === "throws" ? JSON.parse("{") : passes));
    offer({ ...own, value, version: 2 });
    return read(own.name) !== 1;
  },
  { value: "22", passes: true },
  true,
  [
    ["passes", false, false],
    ["passes", "throws", false],
    ["value", undefined, true],
  ],
);

test("a stored value is judged again when its author's confinement changes", () => {
  const { confinements, offer, review, read } = mesh();
  confinements.set(hosts.member.key, () => true);
  offer(own);
  confinements.set(hosts.member.key, () => false);
  review();
  expect(read(own.name)).toBeUndefined();
});

test("a confinement never reads a value that is nested too deeply", () => {
  const { confinements, offer } = mesh();
  const lengths: number[] = [];
  confinements.set(hosts.member.key, (_, value) => lengths.push(value.length) > 0);
  for (const depth of [33, 32]) offer({ ...own, value: "[".repeat(depth) });
  expect(lengths).toEqual([32]);
});

test("the record's reader and the authors each keep a host from writing another host's name", () => {
  const { offer, read, authors } = mesh(false);
  offer({ ...own, author: "admin" });
  expect([read(own.name), authors.mayWrite(hosts.admin.key, withKeys(own.name))]).toEqual([undefined, false]);
});

test("an admin's values with two names do not replace each other", () => {
  const { offer, read } = mesh();
  const names = ["policy/web", "policy/db"];
  for (const name of names) offer({ ...own, author: "admin", name });
  expect(names.map(read)).toEqual([1, 1]);
});

const inSlot = { ...own, author: "admin" as HostName, name: "policy/db", floor: 5, version: 9 };

testVariants("an admin's value takes over a slot", isRead, inSlot, true, [
  ["name", "ADMIN/names", false],
  ["slot", "policy/*", false],
  ["floor", 9, false],
  ["floor", 1.5, false],
]);

testVariants(
  "a value that takes over a slot removes its author's older value there",
  (facts: typeof own) => {
    const { admins, offer, read } = mesh();
    admins.add(hosts.member.key);
    offer({ ...own, author: "admin", name: "policy/web", version: 5 });
    offer(facts);
    return read("policy/web") === undefined;
  },
  inSlot,
  true,
  [
    ["author", "member", false],
    ["slot", "policy/other", false],
    ["floor", 4, false],
  ],
);

test.each([["before"], ["after"]])(
  "a host that is confined %s it shares unknown kinds keeps only its newest 16, and all its other values",
  (when) => {
    const { confinements, offer, review, read } = mesh();
    const names = Array.from({ length: 20 }, (_, at) => `MEMBER/newer/${at}`);
    const offerAll = () => names.map((name, at) => offer({ ...own, name, version: 2 + at }));
    const kept = () => [own.name, ...names].filter((name) => read(name) !== undefined);
    offer(own);
    if (when === "after") offerAll();
    confinements.set(hosts.member.key, () => true);
    review();
    if (when === "before") offerAll();
    expect(kept()).toEqual([own.name, ...names.slice(4)]);
    confinements.clear();
    review();
    offerAll();
    expect(kept()).toEqual([own.name, ...names]);
  },
);
