/**
 * Tests a confined host's limits in the kernel's shared tables. The files of /proc are copies with chosen numbers, because
 * the real neighbour table belongs to the whole machine. test/lab/security/budgets.nightly.test.ts fills real tables.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll } from "vitest";
import { testVariants } from "../../../base/testing/variants.ts";
import { allNodes, arp, broadcast, discovery, ipv4, ipv6, ipv6Of, macOf } from "../../testing/frames.ts";
import {
  addressOf,
  arrive,
  datagram,
  direct,
  flood,
  hex,
  mesh,
  outcomeOf,
  peer,
  type Step,
  session,
  wait,
  whole,
  zeros,
} from "../../testing/thread-bench.ts";

const directory = mkdtempSync(join(tmpdir(), "weave-proc-"));
afterAll(() => rmSync(directory, { recursive: true }));

const limit = 1_024;
const statistics = (used: number) =>
  `entries  allocs   destroys hash_grows\n${hex(used, 4)} 00003486 0000343d 00000008\n`;
const tables = {
  connections: (used: number) => ({
    "sys/net/netfilter/nf_conntrack_count": `${used}\n`,
    "sys/net/netfilter/nf_conntrack_max": `${limit}\n`,
  }),
  arp: (used: number) => ({
    "net/stat/arp_cache": statistics(used),
    "sys/net/ipv4/neigh/default/gc_thresh3": `${limit}\n`,
  }),
  ndisc: (used: number) => ({
    "net/stat/ndisc_cache": statistics(used),
    "sys/net/ipv6/neigh/default/gc_thresh3": `${limit}\n`,
  }),
  fragments: (used: number) => ({
    "net/sockstat": `sockets: used 124\nTCP: inuse 1 orphan 0 tw 0 alloc 677 mem 9999\nFRAG: inuse 3 memory ${used * 4_096}\n`,
    "sys/net/ipv4/ipfrag_high_thresh": `${limit * 4_096}\n`,
  }),
};
type Table = keyof typeof tables;

/** Sets how many 1,024ths of the table are in use. */
function fill(table: Table, used: number): readonly Step[] {
  return Object.entries(tables[table](used)).map(([name, text]) => {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    return { kind: "file", path: join(directory, name), text };
  });
}

/** Some cases wait for longer than the sessions of `mesh` last. */
const withLongSessions = (step: Step): Step =>
  step.kind === "sessions" ? session((step["set"] as [{ peer: number }])[0].peer, { lifetimeMs: 600_000 }) : step;

const emptyTables = [...Object.keys(tables).flatMap((table) => fill(table as Table, 0)), { kind: "proc", directory }];
const confined = [
  ...mesh.map(withLongSessions),
  peer(2, { networks: [0, 1] }),
  peer(3, { networks: [0] }),
  ...emptyTables,
];
const sent = (frame: string, host = 2, network = 0) => arrive(datagram(host, direct(network, whole(frame))));
const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const passes = "network 0";
const full = "dropTableFull";

const here = addressOf(1);
const endsOf = (source: number) => ({ toMac: macOf(here), fromMac: macOf(source), source, target: here });
const ends6Of = (source: number) => ({ ...endsOf(source), source: ipv6Of(source), target: ipv6Of(here) });
const ports = (port: number) => `${hex(port, 2)}0050${zeros(4)}`;

/** Each frame differs from those with another `number` in the entry that it adds. */
const frames = {
  udp: (host, number) => ipv4({ ...endsOf(addressOf(host)), payload: ports(number) }),
  tcp6: (host, number) => ipv6({ ...ends6Of(addressOf(host)), protocol: 6, payload: ports(number) }),
  ping: (host, number) => ipv4({ ...endsOf(addressOf(host)), protocol: 1, payload: `08000000${hex(number, 2)}0000` }),
  source: (host, number) => ipv4(endsOf(addressOf(host, number))),
  arp: (host, number) => {
    const source = addressOf(host, number);
    return arp({ ...endsOf(source), toMac: broadcast, operation: "request", senderMac: macOf(source) });
  },
  solicitation: (host, number) => {
    const group = { toMac: "333300000001", target: allNodes };
    return ipv6({ ...ends6Of(addressOf(host, number)), ...group, payload: discovery(135, here) });
  },
  broadcast: (host) => ipv4({ ...endsOf(addressOf(host)), toMac: broadcast, target: 0xffff_ffff }),
  "first fragment": (host, number) =>
    ipv4({ ...endsOf(addressOf(host)), payload: ports(number), fragmentOffset: 0x2000 }),
  "later fragment": (host) => ipv4({ ...endsOf(addressOf(host)), fragmentOffset: 1 }),
  "not IP": (host) => ipv4({ ...endsOf(addressOf(host)), type: 0x9000 }),
} satisfies Record<string, (host: number, number: number) => string>;

const attempt = {
  table: "connections" as Table,
  frame: "udp" as keyof typeof frames,
  used: 896,
  host: 2,
  number: 200,
  /** How many entries host 2 has added since the table was filled. It added the entry 0 before. */
  added: 0,
  pauseMs: 0,
  isFlooded: false,
};

function outcomeOfAttempt({ table, frame, used, host, number, added, pauseMs, isFlooded }: typeof attempt) {
  const last = frames[frame](host, number);
  return outcomeOf(
    ...confined,
    sent(frames[frame](2, 0)),
    ...fill(table, used),
    wait(100),
    ...times(added, (at) => sent(frames[frame](2, 1 + at))),
    wait(pauseMs),
    isFlooded ? arrive(datagram(host, flood(host, 0, whole(last)))) : sent(last, host),
  );
}

testVariants("a confined host adds no connection to the last eighth of the table", outcomeOfAttempt, attempt, full, [
  ["used", 895, passes],
  ["host", 4, passes],
  ["number", 0, passes],
  ["table", "arp", passes],
  ["table", "fragments", passes],
  ["frame", "tcp6", full],
  ["frame", "ping", full],
  ["frame", "first fragment", full],
  ["frame", "later fragment", passes],
  ["frame", "arp", passes],
  ["frame", "not IP", passes],
  ["pauseMs", 60_000, full],
]);

testVariants(
  "each confined host adds little to a table that is three quarters full",
  outcomeOfAttempt,
  { ...attempt, used: 768, added: 32 },
  full,
  [
    ["used", 767, passes],
    ["added", 31, passes],
    ["host", 3, passes],
    ["pauseMs", 60_000, passes],
  ],
);

testVariants(
  "a confined host adds no IPv4 neighbour to the last eighth of the table",
  outcomeOfAttempt,
  { ...attempt, table: "arp", frame: "arp" },
  full,
  [
    ["used", 895, passes],
    ["number", 0, passes],
    ["table", "ndisc", passes],
    ["frame", "source", full],
    ["frame", "broadcast", full],
    ["frame", "udp", passes],
    ["isFlooded", true, full],
  ],
);

testVariants(
  "a confined host adds no IPv6 neighbour to the last eighth of the table",
  outcomeOfAttempt,
  { ...attempt, table: "ndisc", frame: "solicitation" },
  full,
  [
    ["number", 0, passes],
    ["table", "arp", passes],
    ["frame", "tcp6", passes],
  ],
);

testVariants(
  "a confined host adds no IPv4 fragment to the last eighth of their memory",
  outcomeOfAttempt,
  { ...attempt, table: "fragments", frame: "later fragment" },
  full,
  [
    ["used", 767, passes],
    ["frame", "first fragment", full],
    ["frame", "udp", passes],
  ],
);

testVariants(
  "a flood makes the datapath read the table's size again at once",
  ({ added }: { added: number }) => {
    const udp = (number: number) => sent(frames.udp(2, number));
    return outcomeOf(...confined, udp(0), ...fill("connections", limit), ...times(added, (at) => udp(1 + at)));
  },
  { added: 33 },
  full,
  [["added", 32, passes]],
);

// A long frame arrives in three pieces of 100 bytes. The datapath has a code path for each of these orders.

for (const [title, indexes] of [
  ["in order", [0, 1, 2]],
  ["out of order", [2, 0, 1]],
  ["without the last", [0, 1]],
] as const)
  testVariants(
    `a new connection is denied if its frame's pieces arrive ${title}`,
    ({ used }: { used: number }) => {
      const frame = ipv4({ ...endsOf(addressOf(2)), protocol: 6, payload: `${zeros(12)}5010${zeros(248)}` });
      const pieceOf = (index: number) =>
        `00000001${hex(index, 1)}030064${`01010040${frame}`.slice(200 * index, 200 * index + 200)}`;
      const pieces = indexes.map((index) => datagram(2, direct(0, pieceOf(index))));
      return outcomeOf(
        ...confined,
        ...fill("connections", used),
        arrive(...pieces),
        ...(indexes.length < 3 ? [wait(5)] : []),
      );
    },
    { used: limit },
    full,
    [["used", 0, passes]],
  );

testVariants(
  "a confined host's fragment may not ask for a checksum",
  ({ fragmentOffset, header }: { fragmentOffset: number; header: string }) => {
    const frame = ipv4({ ...endsOf(addressOf(2)), payload: "0001005000080000", fragmentOffset });
    return outcomeOf(...confined, arrive(datagram(2, direct(0, `0000000100010000${header}${frame}`))));
  },
  { fragmentOffset: 0x2000, header: "01000000" },
  full,
  [
    ["fragmentOffset", 0, passes],
    ["header", "00000000", passes],
  ],
);

// Host 2 sends IPv6 datagrams of two fragments each, which together are larger than the limit on their memory.

const train = {
  firstBytes: 64,
  /** Added to the offset of the second fragment, in bytes. */
  gap: 0,
  secondMore: 0,
  secondMac: macOf(here),
  secondNetwork: 0,
  padding: "",
  protocol: 17,
  isReversed: false,
  pauseMs: 0,
};

function outcomeAfterTrains({
  firstBytes,
  gap,
  secondMore,
  secondMac,
  secondNetwork,
  padding,
  protocol,
  isReversed,
  pauseMs,
}: typeof train) {
  const fragment = (id: number, offsetAndMore: number, bytes: number, toMac = macOf(here)) => {
    const extensions = [[44, `00${hex(offsetAndMore, 2)}${hex(id, 4)}`]] as const;
    return ipv6({ ...ends6Of(addressOf(2)), toMac, extensions, protocol, payload: zeros(bytes) });
  };
  const datagrams = times(700, (id) => {
    const second = fragment(id, firstBytes + gap + secondMore, 8, secondMac) + padding;
    const parts = [() => sent(fragment(id, 1, firstBytes)), () => sent(second, 2, secondNetwork)];
    return (isReversed ? parts.toReversed() : parts).map((send) => send());
  });
  return outcomeOf(...confined, ...datagrams.flat(), wait(pauseMs), sent(fragment(999, 1, 1_024)));
}

testVariants(
  "a confined host's IPv6 fragments count until their datagram is complete",
  outcomeAfterTrains,
  train,
  passes,
  [
    ["firstBytes", 56, full],
    ["firstBytes", 66, full],
    ["gap", 8, full],
    ["secondMore", 1, full],
    ["secondMac", macOf(here + 1), full],
    ["secondNetwork", 1, full],
    ["padding", "00", full],
    ["protocol", 59, full],
    ["isReversed", true, full],
  ],
);

testVariants("IPv6 fragments count until the kernel's timeout", outcomeAfterTrains, { ...train, gap: 8 }, full, [
  ["pauseMs", 60_000, full],
  ["pauseMs", 60_001, passes],
]);
