/**
 * A router with all features reads the largest value of each kind that a member may share, and the largest records of
 * the ring and the topology. Its work must be proportional to their size. Work is counted, not timed.
 */
import { expect, test } from "vitest";
import { formatIpv4 } from "../../../base/address.ts";
import { fromHex, utf8Encode } from "../../../base/bytes.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import { encodeRecords, signRecord } from "../../../gossip/signed-record.ts";
import type { Ipam } from "../../../ipam-crdt/ipam.ts";
import { encodeContent, floatingMax, type RingContent, ringKindName, tokensMax } from "../../../ipam-crdt/record.ts";
import { encodeRingDelta } from "../../../ipam-crdt/wire.ts";
import { signRecord as signPeerRecord } from "../../../mesh/peer-record.ts";
import { Topology } from "../../../mesh/topology.ts";
import { linksPerRecordMax } from "../../../mesh/wire.ts";
import { kindOf, kinds } from "../../../router/core/shared-values.ts";
import { alike, range, runningFor, worldOf } from "../by-hand.ts";
import { inOwnTask, runPromises } from "../promises.ts";
import { Lan } from "./lan.ts";
import { Site } from "./site.ts";
import { policyNames } from "./work.ts";

const workPerByteMax = 10;
/** What a router may do for any change, however small. */
const fixedWorkMax = 10_000;

/** Counts the elements of the arrays that `body` searches or copies by a method, and its look-ups in maps and sets. */
function workOf(body: () => void): number {
  let work = 0;
  const scans = "includes indexOf find findIndex findLast some every filter map flatMap reduce concat sort toSorted";
  const methods = [
    ...scans.split(" ").map((name) => [Array.prototype, name] as const),
    ...["get", "set", "has"].map((name) => [Map.prototype, name] as const),
    ...["add", "has"].map((name) => [Set.prototype, name] as const),
  ].map(([owner, name]) => ({ owner, name, original: Reflect.get(owner, name) as () => unknown }));
  for (const { owner, name, original } of methods)
    Reflect.set(owner, name, function (this: { length?: number }, ...args: unknown[]): unknown {
      work += this.length ?? 1;
      return Reflect.apply(original, this, args);
    });
  try {
    body();
  } finally {
    for (const { owner, name, original } of methods) Reflect.set(owner, name, original);
  }
  return work;
}

function expectLinear(work: number, bytes: number): void {
  expect(work).toBeLessThan(fixedWorkMax + workPerByteMax * bytes);
}

const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const hex = (at: number, digits: number) => at.toString(16).padStart(digits, "0");
const inRange = (at: number) => formatIpv4(range.address + 256 + at);
const outside = (at: number) => formatIpv4(0xac10_0000 + at);
const named = (label: string) => ({ name: `${label}.weave.internal` });
/** The cheap run has an eighth of the pages, which is enough to show quadratic work. */
const pageCount = process.env["WEAVE_TEST_FULL"] === "1" ? 16 : 2;
const pages = (entries: number, fields: (at: number) => object) =>
  times(pageCount, (page) =>
    times(entries, (at) => ({
      kind: "container",
      id: "c",
      network: 0,
      names: [],
      addresses: [],
      ...fields(entries * page + at),
    })),
  );

/** The kind, what is large, and the values. */
const largest: readonly (readonly [string, string, readonly unknown[]])[] = [
  [
    "endpoints/NUMBER",
    "one container's addresses",
    pages(7, (n) => ({
      addresses: times(256, (at) => inRange(256 * n + at)),
      floating: times(32, (at) => outside(32 * n + at)),
    })),
  ],
  [
    "endpoints/NUMBER",
    "replicas of a service",
    pages(800, (n) => ({ id: `c${n}`, addresses: [inRange(n)], names: [{ ...named("web"), isService: true }] })),
  ],
  [
    "endpoints/NUMBER",
    "namespaces at one address",
    pages(800, (n) => ({
      id: `c${n}`,
      addresses: [inRange(0)],
      labelled: { namespace: `n${n}`, labels: { app: `a${n}` } },
    })),
  ],
  [
    "endpoints/NUMBER",
    "names",
    pages(1, (n) => ({ addresses: times(4, inRange), names: times(2_048, (at) => named(`a.a.a.a.${n}.${at}`)) })),
  ],
  [
    "endpoints/NUMBER",
    "names times addresses",
    pages(1, (n) => ({ addresses: times(250, inRange), names: times(2_048, (at) => named(`${n}.${at}`)) })),
  ],
  [
    "endpoints/NUMBER",
    "labels and MACs",
    pages(1, (n) => ({
      addresses: times(256, (at) => inRange(256 * n + at)),
      macs: times(1_700, (at) => `02:00:00:${hex(n, 2)}:${hex(at >> 8, 2)}:${hex(at & 255, 2)}`),
      labelled: { namespace: "default", labels: Object.fromEntries(times(2_048, (at) => [`l${at}`, "v"])) },
    })),
  ],
  [
    "addresses",
    "targets",
    [{ addresses: times(1_000, (at) => ({ target: `${outside(at)}:6783`, peer: hex(at, 64) })) }],
  ],
  ["lan-ports", "ports", [{ ports: times(16, (at) => ({ port: `eth${at}`, network: "weave", shareDhcp: false })) }]],
  ["tunnel-ends", "addresses", [{ addresses: times(256, outside), port: 6_783 }]],
  [
    "multicast",
    "groups",
    [{ networks: times(256, (network) => ({ network, groups: times(4, (at) => `239.1.${network}.${at}`) })) }],
  ],
  [
    "networks",
    "declarations and removals",
    [
      {
        networks: times(256, (at) => ({
          id: hex(at, 8),
          name: `n${at}`,
          subnet: `${inRange(16 * at)}/28`,
          used: true,
        })),
        removed: times(4_096, (at) => hex(256 + at, 8)),
      },
    ],
  ],
  ["network-limit", "networks", [times(64, (at) => ({ name: `n${at}`, subnet: null }))]],
  ["selected-labels", "keys", [times(256, (at) => `l${at}`)]],
  [
    "routes",
    "routes",
    [
      {
        address: inRange(0),
        routes: times(64, (at) => ({ network: `${outside(256 * at)}/24`, twoWay: true, term: 1 })),
      },
    ],
  ],
  ["node-role", "a request", [{ cluster: "c", id: hex(1, 16), hasEnded: false }]],
  ["cluster-intruders", "keys", [times(32, (at) => hex(at, 64))]],
  ["trusts-underlay", "a flag", [{}]],
  ["feature-level", "a level", [{ level: Number.MAX_SAFE_INTEGER }]],
];

test("each kind that a member may share has a case", () => {
  const ofMembers = kinds.map(({ declaration }) => declaration.name).filter((name) => name.startsWith("KEY/"));
  expect(new Set(largest.map(([kind]) => `KEY/${kind}`))).toEqual(new Set(ofMembers));
});

test.for(largest)("%s with the most %s", ([kind, , values]) =>
  inOwnTask(() => {
    // The author is the founder, which owns most addresses and whose values no budget delays.
    const world = worldOf(alike(2));
    const [author, reader] = [world.host(0), world.host(1)];
    const site = new Site(world, new Lan(world), reader);
    const share = (name: string, value?: Uint8Array) => author.request({ kind: "share", name, value }, () => {});
    world.time.afterEach = runPromises;
    for (const host of world.hosts) world.launch(host);
    world.run(5_000);
    site.use({ kind: "start-container", host: 1, container: "db", network: "weave", name: "db", app: "db" });
    share(
      `policy/default/${policyNames[0]}`,
      utf8Encode(
        JSON.stringify({
          podSelector: { matchLabels: { app: "db" } },
          ingress: [{ from: [{ podSelector: { matchLabels: { app: "web" } } }, { podSelector: {} }] }],
        }),
      ),
    );
    world.run(3_000);
    expect(site.router?.table.all()).toHaveLength(1);

    const shared = values.map((json, at) => ({
      name: `${author.identity.key}/${kind.replace("NUMBER", String(at))}`,
      value: utf8Encode(JSON.stringify(json)),
    }));
    // Each change may take time in proportion to all pages of its author, so only the last two pages are measured.
    const measured = shared.slice(-2);
    for (const { name, value } of shared.slice(0, -2)) share(name, value);
    world.run(2_000);
    const work = workOf(() => {
      for (const { name, value } of measured) share(name, value);
      world.run(2_000);
      for (const { name } of shared) expect(kindOf(name)?.read(reader.router?.values.get(name)) ?? []).not.toEqual([]);
      for (const { name } of measured) share(name);
      world.run(2_000);
    });
    expect(world.violations).toEqual([]);
    expectLinear(
      work,
      shared.reduce((sum, { value }) => sum + value.length, 0),
    );
  }),
);

test.for(["transfers", "usage"])("the ring with the most %s of one host", (kind) => {
  const world = runningFor(5_000, alike(2));
  const [{ identity }, reader] = [world.host(0), world.host(1)];
  const meshId = fromHex(reader.router!.status().mesh.meshId!)!;
  const floating = times(floatingMax, (at) => range.address + at);
  const contents: readonly RingContent[] =
    kind === "usage"
      ? [
          {
            kind,
            floating,
            borrowed: floating,
            blocks: times(8_000, (at) => ({
              start: range.address + 64 * at,
              usedLow: 0xffff_ffff,
              usedHigh: 0xffff_ffff,
            })),
          },
        ]
      : times(tokensMax - 1, (at) => ({
          kind: "gift",
          owner: reader.identity.key,
          prefix: { address: range.address + 2 * at, prefixLength: 32 },
        }));
  const records = contents.map((content, at) =>
    signRecord(
      world.crypto,
      identity,
      { kind: ringKindName, context: meshId },
      { epoch: 0, version: 16 * (100 + at), content: encodeContent(content) },
    ),
  );
  const ipam = reader.router!.machines.ipam as Ipam;
  let stored = 0;
  const work = workOf(() => {
    for (let at = 0; at < records.length; at += 1_400) {
      const payload = encodeRingDelta({
        meshId,
        genesis: new Uint8Array(),
        records: encodeRecords(records.slice(at, at + 1_400)),
      });
      for (const output of ipam.step(reader.localNow, { kind: "ring", source: identity.key, payload }))
        if (output.kind === "persist") stored += output.writes.length;
    }
    ipam.addressUsers();
  });
  expect(stored).toBeGreaterThanOrEqual(records.length);
  // A record of the ring is mostly its signature and keys, so only its content counts.
  expectLinear(
    work,
    records.reduce((sum, { content }) => sum + content.length, 0),
  );
});

test("a topology record with the most links", () => {
  const { crypto, hosts } = worldOf(alike(2));
  const { seed, publicKey } = hosts[0]!.identity;
  const links = times(linksPerRecordMax, (at) => ({
    peer: hex(at, 16).repeat(4) as PeerKey,
    remote: outside(at),
    outbound: false,
  }));
  const { bytes } = signPeerRecord(crypto, seed, {
    publicKey,
    port: 6_783,
    withdrawn: false,
    incarnation: 1,
    version: 1,
    links,
  });
  const topology = new Topology(crypto, { self: hosts[1]!.identity.key, collectAfterMs: 1 });
  expectLinear(
    workOf(() => expect(topology.merge(bytes).kind).toBe("news")),
    bytes.length,
  );
});
