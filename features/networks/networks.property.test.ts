/** The reader of declarations, the choice of subnets, and the view that hosts must agree on. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isShareableValue } from "../../gossip/shared-values.ts";
import { covers, overlaps, rangeOfCidr } from "../../ipam-crdt/range.ts";
import {
  type Declaration,
  declarationsMax,
  type HostDeclarations,
  declarations as kind,
  noDeclarations,
  removalsMax,
} from "./declaration.ts";
import { MeshNetworks } from "./mesh-networks.ts";
import { chooseSubnet, numberOf } from "./network.ts";

const cidr = (text: string) => parseCidr(text) as Cidr;
const json = (value: unknown) => Buffer.from(JSON.stringify(value));
const readDeclarations = (value: Uint8Array | undefined) => kind.read(value) ?? noDeclarations;
const keys = ["a", "b", "c", "d"] as PeerKey[];
const [self, other] = keys as [PeerKey, PeerKey];
const everyHost = new Set(keys);

const id = fc.integer({ min: 0, max: 15 }).map((number) => number.toString(16).padStart(8, "0"));
const declaration: fc.Arbitrary<Declaration> = fc.record({
  id,
  name: fc.constantFrom("db", "web", "cameras"),
  subnet: fc.constantFrom(...["10.33.0.0/20", "10.33.0.0/24", "10.34.0.0/20"].map(cidr)),
  used: fc.boolean(),
  ipv6: fc.boolean(),
});
const declarations: fc.Arbitrary<HostDeclarations> = fc.record({
  networks: fc.uniqueArray(declaration, { selector: ({ name }) => name }),
  removed: fc.array(id, { maxLength: 4 }),
});
const meshes = fc.tuple(...keys.map((key) => declarations.map((one) => [key, one] as const)));

describe("the reader", () => {
  test("reads what was written", async () => {
    await fc.assert(
      fc.property(declarations, (one) => {
        expect(readDeclarations(kind.write(one))).toEqual(one);
      }),
    );
  });

  test("takes any bytes", async () => {
    const values = fc.oneof(fc.uint8Array(), fc.jsonValue().map(json));
    await fc.assert(fc.property(values, (value) => readDeclarations(value).networks.length === 0));
  });

  test("a bad entry costs only that entry, and unknown fields are dropped", async () => {
    const good = { id: "00000001", name: "db", subnet: "10.33.0.0/20", used: true, later: 1 };
    const wrong = fc.oneof(
      fc.jsonValue(),
      fc.constantFrom("weave", "", "-x", "a b", "x".repeat(129), 7).map((name) => ({ ...good, name })),
      fc.constantFrom("10.33.0.1/20", "10.33.0.0/31", "fd00::/64", null).map((subnet) => ({ ...good, subnet })),
    );
    await fc.assert(
      fc.property(wrong, (entry) => {
        expect(readDeclarations(json({ networks: [good, entry], removed: [entry, good.id, {}] }))).toEqual({
          networks: [{ id: good.id, name: "db", subnet: cidr(good.subnet), used: true, ipv6: false }],
          removed: [good.id],
        });
      }),
    );
  });

  test("keeps its limits, at which the value can still be shared", () => {
    const networks = Array.from({ length: declarationsMax + 1 }, (_, at) => ({
      id: "00000001",
      name: String(at).padStart(128, "x"),
      subnet: cidr("100.100.100.100/30"),
      used: false,
      ipv6: false,
    }));
    const read = readDeclarations(kind.write({ networks, removed: Array(removalsMax + 1).fill("00000001") }));
    expect([read.networks.length, read.removed.length]).toEqual([declarationsMax, removalsMax]);
    expect(isShareableValue("networks", kind.write(read))).toBe(true);
  });
});

describe("names", () => {
  test("have the numbers that other releases compute", () => {
    expect(["weave", "db", "cameras"].map(numberOf)).toEqual([0, 7649, 51985]);
  });

  test("get subnets in the range that overlap no other, until the range is full", async () => {
    const ranges = fc.constantFrom(["10.32.0.0/12", 20], ["10.32.0.0/16", 24], ["10.32.0.0/24", 28]);
    await fc.assert(
      fc.property(ranges, fc.array(fc.string(), { maxLength: 20 }), ([text, prefixLength], names) => {
        const range = cidr(String(text));
        const taken: ReturnType<typeof rangeOfCidr>[] = [];
        for (const name of names) {
          const subnet = chooseSubnet(name, range, taken, []);
          expect(subnet === undefined).toBe(prefixLength === 28 && taken.length === 16);
          if (subnet === undefined) return;
          expect(subnet.prefixLength).toBe(prefixLength);
          expect(covers(rangeOfCidr(range), rangeOfCidr(subnet))).toBe(true);
          expect(taken.filter((one) => overlaps(one, rangeOfCidr(subnet)))).toEqual([]);
          taken.push(rangeOfCidr(subnet));
        }
      }),
    );
  });

  test("get a subnet with unwanted addresses only if there is no other", () => {
    const range = cidr("10.32.0.0/12");
    const first = chooseSubnet("db", range, [], []) as Cidr;
    expect(chooseSubnet("db", range, [], [{ start: first.address + 9, end: first.address + 10 }])).not.toEqual(first);
    expect(chooseSubnet("db", range, [], [rangeOfCidr(range)])).toEqual(first);
  });
});

describe("the view", () => {
  const shown = ({ all }: MeshNetworks) => all.map(({ name, subnet }) => `${name} ${formatCidr(subnet)}`);
  const usedBy = ({ networks }: HostDeclarations) =>
    networks.filter(({ used }) => used).map(({ name, subnet }) => ({ name, number: numberOf(name), subnet }));

  /** Hosts revise their declarations until none changes. */
  function settle(hosts: Map<PeerKey, HostDeclarations>): void {
    for (let round = 0; round < 10; round++) {
      const before = JSON.stringify([...hosts]);
      for (const [key, own] of hosts)
        hosts.set(
          key,
          new MeshNetworks(hosts, key, everyHost).revised(usedBy(own), () => "ffffffff"),
        );
      if (JSON.stringify([...hosts]) === before) return;
    }
    throw new Error("the hosts do not settle");
  }

  test("is the same on hosts that use no network, in whichever order the declarations came", async () => {
    await fc.assert(
      fc.property(meshes, (hosts) => {
        const forwards = new MeshNetworks(new Map(hosts), "x" as PeerKey, everyHost);
        expect(new MeshNetworks(new Map(hosts.toReversed()), "y" as PeerKey, everyHost).all).toEqual(forwards.all);
      }),
    );
  });

  test("no other host can remove or change a network that this host uses", async () => {
    await fc.assert(
      fc.property(meshes, fc.subarray(keys), (hosts, present) => {
        const view = new MeshNetworks(new Map(hosts), self, new Set(present));
        for (const network of usedBy(hosts[0]![1])) expect(view.named(network.name)).toMatchObject(network);
      }),
    );
  });

  test("hosts settle without changing the networks, and then keep no needless removal", async () => {
    await fc.assert(
      fc.property(meshes, (list) => {
        const hosts = new Map(list);
        const before = shown(new MeshNetworks(hosts, self, everyHost)).map((text) => text.split(" ")[0]);
        settle(hosts);
        expect(new MeshNetworks(hosts, self, everyHost).all.map(({ name }) => name)).toEqual(before);
        const usedIds = [...hosts.values()].flatMap(({ networks }) => networks.filter(({ used }) => used));
        for (const { removed } of hosts.values())
          for (const one of removed) expect(usedIds.map(({ id }) => id)).toContain(one);
      }),
    );
  });

  test("a removed network that an unreachable host uses is back when the host is", () => {
    const db = { id: "00000001", name: "db", subnet: cidr("10.33.0.0/20"), used: true, ipv6: false };
    const hosts = new Map([
      [self, { networks: [], removed: [db.id] }],
      [other, { networks: [db], removed: [] }],
    ]);
    expect(shown(new MeshNetworks(hosts, self, new Set()))).toEqual([]);
    expect(shown(new MeshNetworks(hosts, self, everyHost))).toEqual(["db 10.33.0.0/20"]);
  });

  test("reports two subnets, overlapping subnets and equal numbers", () => {
    const twin = Array.from({ length: 500_000 }, (_, at) => `n${at}`).find(
      (name) => numberOf(name) === numberOf("db"),
    )!;
    const one = (name: string, subnet: string) => ({
      id: "00000001",
      name,
      subnet: cidr(subnet),
      used: true,
      ipv6: false,
    });
    const hosts = new Map([
      [self, { networks: [one("db", "10.33.0.0/20")], removed: [] }],
      [other, { networks: [one("db", "10.34.0.0/20"), one(twin, "10.33.0.0/24")], removed: [] }],
    ]);
    const view = new MeshNetworks(hosts, self, everyHost);
    expect(view.conflictsOf(view.named("db")!)).toEqual([
      expect.stringContaining("10.33.0.0/20 on this host but 10.34.0.0/20 on another host"),
      expect.stringContaining(`db and ${twin} have the same number`),
      expect.stringContaining(`db and ${twin} overlap`),
    ]);
    expect(new MeshNetworks(hosts, other, everyHost).withNumber(numberOf("db"))).toHaveLength(2);
  });
});
