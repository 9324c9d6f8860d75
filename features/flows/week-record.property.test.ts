/** The week's record: what makes a row, its limits, its clock, its file, and its way to an admin. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { FlowEndView, RecordedFlowView } from "../../api/mesh-map.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { pageBytesMax } from "../../gossip/survey/wire.ts";
import { systemClock } from "../../host/system/clock.ts";
import { OtherRecords, pageFlowBytesMax } from "./other-records.ts";
import { writePauseMs } from "./record-file.ts";
import { recordedLinesOf } from "./recorded-lines.ts";
import { WeekRecord, weekMs, weekRecordBytesMax } from "./week-record.ts";

const [hour, day] = [3_600_000, 86_400_000];
const date = Date.UTC(2030, 0);
const container = (name: string, rest: Partial<FlowEndView> = {}): FlowEndView => ({
  type: "container",
  name,
  address: "10.32.0.1",
  host: "aa",
  namespace: "shop",
  labels: { "weave.host": "h1" },
  ...rest,
});
const flow = (from: FlowEndView, rest: Partial<RecordedFlowView> = {}): RecordedFlowView => ({
  from,
  to: container("db"),
  protocol: "tcp",
  port: 80,
  firstMs: 0,
  lastMs: 0,
  verdict: "allowed",
  policies: [],
  answered: true,
  ...rest,
});
const aFlow = fc
  .tuple(fc.constantFrom("web", 'wéb"', "job"), fc.nat(30), fc.boolean(), fc.constantFrom("allowed", "denied"))
  .map(([name, port, answered, verdict]) => flow(container(name), { port, answered, verdict }));
const aHistory = fc.array(fc.tuple(aFlow, fc.nat(hour)), { minLength: 1, maxLength: 40 });

function recordOf(history: readonly (readonly [RecordedFlowView, number])[] = [], bytesMax?: number): WeekRecord {
  const record = new WeekRecord(
    { hasEnded: ({ name }) => name?.startsWith("ended") === true, isInRange: (address) => !address.startsWith("172.") },
    bytesMax,
  );
  for (const [seen, pauseMs] of history) {
    record.add(seen);
    record.advance(pauseMs);
  }
  return record;
}

function restored(text: string): WeekRecord {
  const record = recordOf();
  record.restore(text);
  return record;
}

const compose = { "com.docker.compose.service": "web" };
const site = (address: string): FlowEndView => ({ type: "name", name: "api.example.com", address, host: null });

test.each([
  ["a new address", 1, container("web"), container("web", { address: "10.32.0.2" })],
  ["the other IP family", 2, container("web"), container("web", { address: "fd00::2" })],
  [
    "another address of a host",
    2,
    ...["10.32.0.9", "192.0.2.9"].map((address) => ({ ...site(address), type: "host" as const })),
  ],
  ["an address outside the mesh", 2, container("web"), container("web", { address: "172.18.0.2" })],
  ["another name", 2, container("web"), container("job")],
  ["other labels", 2, container("web"), container("web", { labels: { app: "web" } })],
  ["another namespace", 2, container("web"), container("web", { namespace: "blog" })],
  ["another replica", 1, container("web-1", { labels: compose }), container("web-2", { labels: compose })],
  ["a pod's next revision", 1, ...["1", "2"].map((at) => container(at, { labels: { "pod-template-hash": at } }))],
  ["a name's next address", 1, site("192.0.2.1"), site("192.0.2.2")],
  ["a name's other private address", 2, site("192.168.5.1"), site("192.168.5.2")],
])("%s: %i rows, with the latest end", (_, count, ...ends) => {
  const { flows } = recordOf(ends.map((to) => [flow(container("client"), { to }), 1])).page(date);
  expect(flows).toHaveLength(count);
  expect(flows.map(({ to }) => to)).toContainEqual(ends[1]);
});

test("neither a scan nor jobs with ever new names displace other connections, and the record says whose are missing", () => {
  const usual = [
    ...Array.from({ length: 10 }, (_, port) => flow(container("web"), { port })),
    flow(container("scanner")),
  ];
  const record = recordOf(
    usual.map((seen) => [seen, 1]),
    40_000,
  );
  for (let at = 100; at < 1_100; at++) {
    record.add(flow(container("scanner"), { port: at, answered: false }));
    record.add(flow(container(`ended-${at}`)));
  }
  const kept = record.page(date).flows.map((seen) => ({ ...seen, firstMs: 0, lastMs: 0 }));
  expect(kept).toEqual(expect.arrayContaining(usual));
  expect(record.incomplete.toSorted()).toEqual([
    "the history was too full to record all connections from containers that have exited",
    "the history was too full to record all unanswered connections from scanner",
  ]);
  record.advance(weekMs + 1);
  record.tidy();
  expect([record.bytes, record.incomplete, record.watchedMs]).toEqual([0, [], weekMs]);
});

test("the file stays within the limit, and a smaller record than the history says so", async () => {
  await fc.assert(
    fc.property(aHistory, (history) => {
      const [small, whole] = [recordOf(history, 4_000), recordOf(history)];
      const text = small.saved(date);
      expect(Buffer.byteLength(text.slice(text.indexOf("\n")))).toBeLessThanOrEqual(4_000);
      expect(small.incomplete.length > 0).toBe(small.page(date).flows.length < whole.page(date).flows.length);
    }),
  );
});

test("a restart keeps all; its pause makes connections older, but is not watched", async () => {
  await fc.assert(
    fc.property(aHistory, fc.integer({ min: 1, max: 30 * day }), (history, pauseMs) => {
      const before = recordOf(history);
      const after = restored(restored(before.saved(date)).saved(date + pauseMs));
      after.tidy();
      // Each restart adds a millisecond.
      const older = (ms: number) => ms + 2 * pauseMs + 2;
      const { flows } = before.page(date);
      expect(after.page(date + 2 * pauseMs).flows).toEqual(
        flows.map((seen) => ({ ...seen, firstMs: older(seen.firstMs), lastMs: older(seen.lastMs) })),
      );
      expect([after.watchedMs, after.incomplete]).toEqual([before.watchedMs, []]);
    }),
  );
});

test.each([
  ["boots in 1970", date, 0],
  ["wrote its file in 1970", 0, date],
])("a host that %s keeps its record for a week of watching", (_, savedAt, now) => {
  const record = restored(recordOf([[flow(container("web")), day]]).saved(savedAt));
  record.advance(5 * day);
  record.tidy();
  expect([record.watchedMs, record.page(now).flows[0]?.lastMs]).toEqual([6 * day, 6 * day + 1]);
  record.advance(day);
  record.tidy();
  expect(record.page(now).flows).toEqual([]);
});

test("a damaged line of the file costs only itself, and is reported", async () => {
  const aDamage = fc.oneof(
    fc.nat().map((at) => (line: string) => line.slice(0, 1 + (at % (line.length - 1)))),
    fc.constantFrom("\0\0", "null", "[]", "{}").map((text) => () => text),
  );
  await fc.assert(
    fc.property(aHistory, fc.nat(), aDamage, (history, place, damage) => {
      const lines = recordOf(history).saved(date).trimEnd().split("\n");
      const at = place % lines.length;
      const record = restored(lines.with(at, damage(lines[at]!)).join("\n"));
      expect(record.page(date).flows).toHaveLength(lines.length - (at === 0 ? 1 : 2));
      expect(record.incomplete).toEqual(["part of the history file was corrupted"]);
    }),
  );
});

test("no record is written at more than 8 MiB a day, or more than once an hour", async () => {
  await fc.assert(
    fc.property(fc.nat(weekRecordBytesMax), (bytes) => {
      expect(writePauseMs(bytes, false)).toBeGreaterThanOrEqual(hour);
      expect(Math.round((bytes * day) / writePauseMs(bytes, true))).toBeLessThanOrEqual(8 * 1_024 * 1_024);
    }),
  );
});

/** Fetches the record of a host that answers with `pageAfter`. */
async function fetched(pageAfter: (after: string) => string) {
  const key = "key" as PeerKey;
  const others: OtherRecords = new OtherRecords({
    clock: systemClock,
    present: () => new Set([key]),
    ask(host, after) {
      const page = utf8Encode(pageAfter(after));
      expect(page.length).toBeLessThanOrEqual(pageBytesMax);
      others.received(host, page);
    },
  });
  return (await others.fetch([{ key, id: "aa", name: "h1" }]))[0]!;
}
const heading = { state: "answered", watchedMs: 1, incomplete: [] };

test("a full record arrives whole, also while it changes", async () => {
  const labels = { a: "x".repeat(500), b: "x".repeat(500) };
  const record = recordOf(
    Array.from({ length: 3_200 }, (_, port) => [flow(container("web", { labels }), { port }), 0]),
  );
  const all = record.page(date).flows;
  expect(record.bytes).toBeGreaterThan(weekRecordBytesMax - 2_000);
  const answer = await fetched((after) => {
    record.add(all.at(-after.charCodeAt(0)) ?? all[0]!);
    const { flows, next } = record.page(date, after, pageFlowBytesMax);
    return recordedLinesOf({ ...heading, next }, flows);
  });
  expect([answer.flows.map(({ port }) => port), answer.incomplete]).toEqual([all.map(({ port }) => port), []]);
});

test.each([
  ["is between other hosts", flow(container("web", { host: "bb" }), { to: container("db", { host: "cc" }) })],
  ["adds an entry to a label", flow(container("web"), { to: { ...site("192.0.2.1"), name: "a.example,0.0.0.0/0" } })],
  ["controls the terminal", flow(container("\x1b[2J"))],
  ["has a command for a policy", flow(container("web"), { policies: ["$(id)"] })],
  ["has no address", flow(container("web", { address: "anywhere" }))],
])("another host's connection that %s is left out, and reported", async (_, forged) => {
  const honest = flow(container("web"));
  expect(await fetched(() => recordedLinesOf(heading, [forged, honest]))).toMatchObject({
    flows: [honest],
    incomplete: ["the host reported invalid connections"],
  });
});

test("a host's endless pages find an end", async () => {
  const { incomplete } = await fetched(() => recordedLinesOf({ ...heading, next: "more" }, []));
  expect(incomplete).toEqual(["the response was too large to include all of this host's connections"]);
});
