/** The rules of the mesh-wide allowlists, on the real store of signed values. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { apiError } from "../../api/error.ts";
import { featureLevel } from "../../api/feature-level.ts";
import { parseCidr } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { authorsOf, SharedValues, type SharedValuesInput } from "../../gossip/shared-values.ts";
import { kindOf, validateValue } from "../../router/core/shared-values.ts";
import { entriesMax, formatEntry } from "../containers/allowlist.ts";
import type { FeatureContext } from "../feature.ts";
import { demandOf } from "../levels/demands.ts";
import { MeshAllowlists } from "./mesh-lists.ts";
import { meshAllowlistVersions, recordIdOf } from "./mesh-record.ts";

const identities = [1, 2, 3, 4].map((seed) => deriveIdentity(crypto, seededRandom(seed).bytes(32)));
const keys = identities.map(({ key }) => key);
const signal = new AbortController().signal;

/** The first three hosts are admins. Records travel only when a test delivers them. */
class Host {
  readonly key: PeerKey;
  readonly admins = new Set(keys.slice(0, 3));
  readonly members = new Set(keys);
  /** The payloads that this host has published, in order. */
  readonly published: Uint8Array[] = [];
  values!: SharedValues;
  feature!: MeshAllowlists;
  readonly #at: number;
  readonly #disk = new Map<string, Uint8Array>();
  readonly #random;
  #watchers: ((names: ReadonlySet<string>) => void)[] = [];

  constructor(at: number) {
    this.#at = at;
    this.#random = seededRandom(100 + at);
    this.key = keys[at] as PeerKey;
    this.restart();
  }

  restart(): void {
    const isAdmin = (key: PeerKey) => this.admins.has(key);
    const durable = {
      get: (key: string) => this.#disk.get(key),
      keys: (prefix: string) => [...this.#disk.keys()].filter((key) => key.startsWith(prefix)).toSorted(),
    };
    const authors = authorsOf({ isAdmin, isMember: (key) => this.members.has(key) });
    this.values = new SharedValues({ crypto, durable, validate: validateValue, authors }, identities[this.#at]!);
    this.#watchers = [];
    const get = (network: string) => {
      if (network === "typo") throw apiError("NETWORK_UNKNOWN", "unknown");
    };
    this.feature = new MeshAllowlists({
      self: this.key,
      values: this.values,
      watchValues: (changed: () => void) => void this.#watchers.push(changed),
      share: async (name: string, value: Uint8Array | undefined) => this.take({ kind: "share", name, value }),
      isAdmin,
      members: () => ({ hosts: [{ name: "home", state: "admin" }] }),
      random: this.#random,
      networks: { get },
      serviceRange: parseCidr("100.100.0.0/16"),
    } as unknown as FeatureContext & { networks: never; serviceRange: never });
  }

  take(input: SharedValuesInput): void {
    for (const output of this.values.step(0, input)) {
      if (output.kind === "refused") throw apiError(output.code, output.message);
      if (output.kind === "publish") this.published.push(output.payload);
      if (output.kind === "values-changed") for (const changed of this.#watchers) changed(output.names);
      for (const { key, value } of output.kind === "persist" ? output.writes : [])
        if (value === undefined) this.#disk.delete(key);
        else this.#disk.set(key, value);
    }
  }

  hear(...others: readonly Host[]): void {
    for (const payload of others.flatMap(({ published }) => published)) this.take({ kind: "merge", payload });
  }

  /** Signs any JSON as this host's version of a list. */
  forge(network: string, json: unknown): string {
    const name = meshAllowlistVersions.nameOf({ id: recordIdOf(this.key, network) });
    this.take({ kind: "share", name, value: utf8Encode(JSON.stringify(json)) });
    return name;
  }

  list(network = "ci"): readonly string[] | undefined {
    return this.feature.lists.get().get(network)?.map(formatEntry);
  }

  async put(entries: string[], network = "ci") {
    return this.feature.handlers["PUT /v1/allowlists/mesh/{network}"]({ network, entries }, signal);
  }

  async edit(add: string[], remove: string[] = [], network = "ci") {
    return this.feature.handlers["PATCH /v1/allowlists/mesh/{network}"]({ network, add, remove }, signal);
  }

  async delete(network = "ci") {
    return this.feature.handlers["DELETE /v1/allowlists/mesh/{network}"]({ network }, signal);
  }
}

const newMesh = () => keys.map((_, at) => new Host(at)) as [Host, Host, Host, Host];
const version = { id: "0123456789abcdef", replaces: [], entries: ["a.example"] };

test("a list is created, edited and deleted, and an empty list is not a deleted one", async () => {
  const [home, , , member] = newMesh();
  expect(await home.edit(["B.example.", "10.1.2.3/32", "b.example"])).toMatchObject({ before: null, changed: true });
  expect(await home.edit(["b.example"])).toMatchObject({ changed: false });
  member.hear(home);
  member.restart();
  expect(member.list()).toEqual(["10.1.2.3", "b.example"]);
  await home.edit([], ["b.example", "10.1.2.3"]);
  member.hear(home);
  expect(member.list()).toEqual([]);
  expect([await home.delete(), await home.delete()]).toMatchObject([{ changed: true }, { changed: false }]);
  member.hear(home);
  expect(member.list()).toBeUndefined();
});

test("the removal of an entry that a wider one covers gets a warning", async () => {
  const [home] = newMesh();
  await home.put(["*.example", "a.example"]);
  expect((await home.edit([], ["a.example"])).warnings).toEqual(["a.example is still allowed by the entry *.example"]);
});

test.each([
  ["a.example", "private:a.example:443", true],
  ["a.example", "*.example:443", true],
  ["private:a.example:443", "a.example", true],
  ["192.0.2.1", "192.0.2.0/24:22", true],
  ["a.example:80", "a.example:443", false],
  ["a.example", "b.example:443", false],
  ["*.example", "a.example", false],
])("the removal of %s while %s stays gets a warning: %s", async (removed, kept, isWarned) => {
  const [home] = newMesh();
  await home.put([removed, kept]);
  const expected = isWarned ? [`${removed} is still partly allowed by the entry ${kept}`] : [];
  expect((await home.edit([], [removed])).warnings).toEqual(expected);
});

test("simultaneous requests to one admin all take effect", async () => {
  const [home] = newMesh();
  await home.put(["a.example"]);
  await Promise.all([home.edit([], ["a.example"]), home.edit(["b.example"]), home.edit(["c.example"])]);
  expect(home.list()).toEqual(["b.example", "c.example"]);
});

test("a request that cannot be carried out is refused, and changes nothing", async () => {
  const [home] = newMesh();
  const full = Array.from({ length: entriesMax }, (_, at) => `${"x".repeat(63)}.`.repeat(3).concat(`n${at}.example`));
  await home.put(full);
  await expect(home.edit(["one-more.example"])).rejects.toThrow(`more than ${entriesMax} entries`);
  await expect(home.edit(["no entry"])).rejects.toThrow("invalid entry");
  await expect(home.edit([], ["a.example"])).rejects.toThrow("has no entry a.example");
  await expect(home.edit([], ["a.example"], "other")).rejects.toThrow("has no mesh-wide allowlist");
  await expect(home.edit(["a.example"], [], "typo")).rejects.toMatchObject({ code: "NETWORK_UNKNOWN" });
  await expect(home.delete("other")).rejects.toMatchObject({ code: "ALLOWLIST_UNKNOWN" });
  await expect(home.put(["100.100.0.1"])).rejects.toThrow("is in the service range");
  await expect(home.put([], "a/b")).rejects.toMatchObject({ code: "NETWORK_INVALID" });
  expect([home.published.length, home.list()?.length]).toEqual([1, entriesMax]);
});

test("the network weave gets no list, even from a forged record", async () => {
  const [home] = newMesh();
  await expect(home.put([], "weave")).rejects.toMatchObject({ code: "NETWORK_REFUSED" });
  expect(() => home.forge("weave", version)).toThrow("it is not valid");
  home.forge("ci", version);
  expect([...home.feature.lists.get().keys()]).toEqual(["ci"]);
});

test("a member can neither widen nor delete a list, even if it takes itself for an admin", async () => {
  const [home, , , member] = newMesh();
  await home.put(["a.example"]);
  member.hear(home);
  for (const request of [member.edit(["b.example"]), member.put([]), member.delete(), member.delete("other")])
    await expect(request).rejects.toMatchObject({ code: "NOT_AN_ADMIN" });
  member.admins.add(member.key);
  await member.edit(["b.example"]);
  home.hear(member);
  expect([member.list(), home.list()]).toEqual([["a.example", "b.example"], ["a.example"]]);
  await member.delete();
  home.hear(member);
  expect([member.list(), home.list()]).toEqual([undefined, ["a.example"]]);
});

test("a concurrent addition does not undo a removal, and the next edit settles the difference", async () => {
  const [home, office] = newMesh();
  await home.put(["kept.example", "removed.example"]);
  office.hear(home);
  await home.edit([], ["removed.example"]);
  await office.edit(["new.example"]);
  await office.edit(["newer.example"]);
  home.hear(office);
  office.hear(home);
  for (const host of [home, office]) {
    expect(host.list()).toEqual(["kept.example"]);
    expect(host.feature.warnings()).toEqual([expect.stringContaining("new.example, newer.example, removed.example")]);
  }
  await office.edit(["new.example"]);
  home.hear(office);
  expect([home.list(), home.feature.warnings()]).toEqual([["kept.example", "new.example"], []]);
});

test("in any order of edits and deliveries, a host allows only what all of its latest versions allow", async () => {
  const admin = fc.nat(2);
  const entries = fc.subarray(["a.example", "b.example", "c.example"]);
  const step = fc.oneof(fc.record({ admin, entries }), fc.record({ host: fc.nat(3), edit: fc.nat() }));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 4, maxLength: 30, size: "max" }), async (steps) => {
      const hosts = newMesh();
      /** `past` has the edits that the author had received, and their own past. */
      const edits: { entries: string[]; payload: Uint8Array; past: ReadonlySet<number> }[] = [];
      const received = hosts.map(() => new Set<number>());
      const pastOf = (host: number) => new Set([...received[host]!].flatMap((at) => [...edits[at]!.past]));
      const allowedBy = (host: number) => {
        const latest = [...received[host]!.difference(pastOf(host))].map((at) => edits[at]!.entries);
        return latest[0]?.filter((entry) => latest.every((other) => other.includes(entry)));
      };
      for (const next of steps) {
        const at = "admin" in next ? next.admin : next.host;
        const host = hosts[at]!;
        if ("admin" in next) {
          await host.put(next.entries);
          const past = pastOf(at).union(received[at]!);
          received[at]!.add(edits.length);
          edits.push({ entries: next.entries, payload: host.published.at(-1)!, past });
        } else if (edits.length > 0) {
          received[at]!.add(next.edit % edits.length);
          host.take({ kind: "merge", payload: edits[next.edit % edits.length]!.payload });
        }
        expect(host.list() === undefined).toBe(received[at]!.size === 0);
        expect(allowedBy(at) ?? []).toEqual(expect.arrayContaining([...(host.list() ?? [])]));
      }
      for (const [at, host] of hosts.entries()) {
        host.hear(...hosts);
        received[at] = new Set(edits.keys());
        expect(host.list()).toEqual(allowedBy(at));
      }
    }),
  );
});

test("a successor adopts the versions that it has, and a dismissed admin's later ones are void", async () => {
  const [home, office, , member] = newMesh();
  await home.put(["a.example"]);
  office.hear(home);
  office.take({ kind: "sign-again" });
  await home.edit(["stolen.example"]);
  await home.put([], "later");
  member.hear(home, office);
  expect([member.list(), member.list("later")]).toEqual([["a.example", "stolen.example"], []]);
  for (const host of [office, member]) {
    host.admins.delete(home.key);
    host.members.delete(home.key);
    host.take({ kind: "authors-changed" });
  }
  expect([member.list(), member.list("later")]).toEqual([["a.example"], undefined]);
  await office.edit(["b.example"]);
  member.hear(office);
  expect(member.list()).toEqual(["a.example", "b.example"]);
  await office.delete();
  member.hear(office);
  expect(member.list()).toBeUndefined();
});

test("a network may be named like a host's key", async () => {
  const [home] = newMesh();
  await home.put([], "e".repeat(64));
  expect(home.list("e".repeat(64))).toEqual([]);
});

const needing = (scope: string) => ({ ...version, $needs: { level: featureLevel + 1, scope } });

test.each([
  ["a higher level", needing("network/ci"), "network/ci"],
  ["a higher level and a wider scope", needing("containers"), "containers"],
  ["a higher level and another network's scope", needing("network/other"), "containers"],
  ["an unknown field", { ...version, except: [] }, "network/ci"],
  ["an unknown kind of entry", { ...version, entries: ["a.example", "!b.example"] }, "network/ci"],
  ["an entry without a canonical form", { ...version, entries: ["private:db."] }, "network/ci"],
  ["too many entries", { ...version, entries: Array(entriesMax + 1).fill("a.example") }, "network/ci"],
  ["no object", null, "network/ci"],
])("a record with %s empties the list of its network until an admin replaces it", async (_, json, scope) => {
  const [home, office] = newMesh();
  await home.put(["a.example"]);
  await home.put(["a.example"], "other");
  const name = office.forge("ci", json);
  home.hear(office);
  home.restart();
  expect([home.list(), home.list("other")]).toEqual([[], ["a.example"]]);
  expect(demandOf(name, home.values.get(name), kindOf)).toMatchObject({ scope, fault: expect.any(String) });
  await expect(home.edit(["b.example"])).rejects.toMatchObject({ code: "HOSTS_OUTDATED" });
  expect(await home.put([])).toMatchObject({ changed: true });
  await home.edit(["b.example"]);
  expect([home.list(), demandOf(name, home.values.get(name), kindOf)]).toEqual([["b.example"], undefined]);
});

test("versions that replace each other all count", () => {
  const [home, office] = newMesh();
  const other = "f".repeat(16);
  home.forge("ci", { ...version, replaces: [other], entries: ["a.example", "b.example"] });
  office.forge("ci", { id: other, replaces: [version.id], entries: ["b.example", "c.example"] });
  home.hear(office);
  expect(home.list()).toEqual(["b.example"]);
});
