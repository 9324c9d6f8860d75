/**
 * A router with all features reads the largest value of each kind, and the largest records of
 * the ring, the topology and membership. Its work must be proportional to their size. Work is counted, not timed.
 */
import { expect, test } from "vitest";
import { routeNamesMax } from "../../../api/announced-routes.ts";
import { formatIpv4 } from "../../../base/address.ts";
import { fromHex, utf8Encode } from "../../../base/bytes.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import { standInCrypto } from "../../../crypto/testing/stand-in.ts";
import { encodeRecords, signRecord } from "../../../gossip/signed-record.ts";
import type { Ipam } from "../../../ipam-crdt/ipam.ts";
import { encodeContent, floatingMax, type RingContent, ringKindName, tokensMax } from "../../../ipam-crdt/record.ts";
import { encodeRingDelta } from "../../../ipam-crdt/wire.ts";
import { keptMax } from "../../../mesh/members/floor.ts";
import {
  admissionOf,
  encodeStatement,
  invitationsMax,
  type MemberStatement,
  membersKindName,
} from "../../../mesh/members/statement.ts";
import { noTerms } from "../../../mesh/members/terms.ts";
import { recoveryKey, unixMs, withTwoAdmins } from "../../../mesh/members/testing/host.ts";
import { signPeerRecord } from "../../../mesh/peer-record.ts";
import { Topology } from "../../../mesh/topology.ts";
import { linksPerRecordMax } from "../../../mesh/wire.ts";
import { kindOf, sharedValueKinds } from "../../../router/core/shared-values.ts";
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

/** `id` replaces NAME in the kind. */
type Case = readonly [kind: string, whatIsLarge: string, values: readonly unknown[], id?: string];

const largest: readonly Case[] = [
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

const labels = (count: number) => Object.fromEntries(times(count, (at) => [`l${at}`, "v"]));
const policy = (ingress: readonly object[]) => [{ podSelector: {}, ingress }];

/** The kinds that only admins write. */
const largestOfAdmins: readonly Case[] = [
  [
    "policy/NAME",
    "address blocks",
    policy([{ from: times(3_000, (at) => ({ ipBlock: { cidr: `${outside(2 * at)}/32` } })) }]),
    "default/large",
  ],
  [
    "policy/NAME",
    "exceptions",
    policy([{ from: [{ ipBlock: { cidr: "172.16.0.0/12", except: times(6_000, (at) => `${outside(2 * at)}/32`) } }] }]),
    "default/large",
  ],
  ["policy/NAME", "ports", policy([{ ports: times(8_000, (at) => ({ port: 1 + 2 * at })) }]), "default/large"],
  [
    "policy/NAME",
    "rules",
    policy(
      times(1_500, (at) => ({
        from: [{ podSelector: { matchLabels: { app: `a${at}` } } }],
        ports: [{ port: 1 + at }],
      })),
    ),
    "default/large",
  ],
  [
    "cluster-policy/NAME",
    "networks",
    [
      {
        tier: "Admin",
        priority: 1,
        subject: { namespaces: {} },
        egress: times(25, (rule) => ({
          action: "Deny",
          to: times(10, (peer) => ({ networks: times(25, (at) => `${outside(500 * rule + 50 * peer + 2 * at)}/32`) })),
        })),
      },
    ],
    "large",
  ],
  [
    "allowlist/NAME",
    "entries and replaced versions",
    [
      {
        id: hex(0, 16),
        replaces: times(4_096, (at) => hex(1 + at, 16)),
        entries: times(256, (at) => `n${at}.example`),
      },
    ],
    `${hex(0, 16)}/ci`,
  ],
  ["namespace/NAME", "labels", [labels(10_000)], "default"],
  [
    "route/KEY/NAME",
    "names",
    [{ names: times(routeNamesMax, (at) => ({ name: `n${at}`, address: outside(at) })) }],
    "172.16.0.0/16",
  ],
  ["services/NAME", "ranges", [{ order: 0, ranges: times(4_096, (at) => `${outside(256 * at)}/24`) }], "c"],
  ["publish/KEY/NAME", "ports", [{}], "weave/db/1-65535/tcp"],
  ["route-use/KEY/NAME", "addresses", [{}], "0.0.0.0/0"],
  ["name/KEY/NAME", "names", [{}], ":.apps"],
  ["trusted/KEY/NAME", "fields", [{ implied: true }], "h"],
  ["reserved-name/NAME", "fields", [{}], "h"],
  ["node-role/KEY", "fields", [{ cluster: "c", id: hex(1, 16) }]],
];
const cases = [...largest.map(([kind, what, values]): Case => [`KEY/${kind}`, what, values]), ...largestOfAdmins];

test("each kind of shared value has a case", () => {
  expect(new Set(cases.map(([kind]) => kind))).toEqual(
    new Set(sharedValueKinds.map(({ declaration }) => declaration.name)),
  );
});

test.for(cases)("%s with the most %s", ([kind, , values, id = ""]) =>
  inOwnTask(() => {
    // The author is the founder, which owns most addresses.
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
      name: kind.replace("KEY", author.identity.key).replace("NUMBER", String(at)).replace("NAME", id),
      value: utf8Encode(JSON.stringify(json)),
    }));
    for (const { name, value } of shared) expect(kindOf(name)?.declaration.check?.(name, value)).toBeUndefined();
    const work = workOf(() => {
      for (const { name, value } of shared) share(name, value);
      world.run(2_000);
      for (const { name } of shared) expect(kindOf(name)?.read(reader.router?.values.get(name)) ?? []).not.toEqual([]);
      for (const { name } of shared) share(name);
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
          kind: "transfer",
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

const keyAt = (at: number) => hex(1 + at, 64) as PeerKey;
const admissions = times(1_000, (at) => admissionOf({ peer: keyAt(at), name: "same" }, unixMs / 1_000));
const invitations = times(invitationsMax, (at) => ({
  key: keyAt(at),
  uses: 1,
  expires: unixMs / 1_000 + 60,
  terms: noTerms,
}));

test.for<readonly [string, readonly MemberStatement[]]>([
  ["a full payload of hosts with one name", admissions],
  ["a full payload of removals", admissions.map((admission) => ({ ...admission, ejected: true }))],
  ["the most invitations", [{ kind: "invitations", open: invitations, cancelled: invitations }]],
  ["the largest floor", [{ kind: "floor", below: 1 + keptMax, kept: new Set(times(keptMax, (at) => 1 + at)) }]],
])("membership with %s", ([, statements]) => {
  const [admin, , reader] = withTwoAdmins();
  const domain = { kind: membersKindName, context: recoveryKey.publicKey };
  const records = statements.map((statement, at) =>
    signRecord(standInCrypto, admin.identity, domain, {
      epoch: 0,
      version: unixMs + 100 + at,
      content: encodeStatement(statement),
    }),
  );
  const work = workOf(() => {
    reader.take(reader.members.step(0, { kind: "merge", payload: encodeRecords(records) }));
    reader.members.status();
  });
  expect(records.filter(({ id }) => !reader.disk.has(`${membersKindName}/${id}`)).length).toBe(0);
  expectLinear(
    work,
    records.reduce((sum, { content }) => sum + content.length, 0),
  );
});
