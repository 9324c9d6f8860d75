/** Counters that grow, end and begin anew become flows of the last hour. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { CountedFlow } from "./flow-counters.ts";
import { FlowTable, type Past } from "./flow-table.ts";
import type { FlowEvaluation } from "./verdicts.ts";

const counted = (packets: number, rest: Partial<CountedFlow> = {}): CountedFlow => ({
  family: "inet",
  client: "10.32.0.1",
  server: "10.32.0.2",
  protocol: 6,
  port: 80,
  kind: "sent",
  packets,
  bytes: 100 * packets,
  lastAt: 0,
  ...rest,
});
const minute = 60_000;
const pastWith = (name: string, verdict: "allowed" | "denied", policy: string): Past => ({
  ends: ({ client, server }) => ({
    from: { id: name, type: "container", name, host: "aa", address: client },
    to: { id: "db", type: "container", name: "db", host: "aa", address: server },
  }),
  isOwn: () => false,
  verdict: () => ({ verdict, policies: [policy] }),
});
const past = pastWith("web", "allowed", "open");
const counts = (...flows: readonly CountedFlow[]) => ({ flows, missed: 0 });

test("all that was counted within the hour is told, whenever it was read, and nothing that is older", async () => {
  // How many packets pass in each minute; 0 ends the kernel's counter, which then begins anew.
  await fc.assert(
    fc.property(fc.array(fc.nat(3), { minLength: 1, maxLength: 200 }), async (passing) => {
      const table = new FlowTable();
      let counter = 0;
      for (const [at, packets] of passing.entries()) {
        counter = packets === 0 ? 0 : counter + packets;
        await table.take(at * minute, counter === 0 ? counts() : counts(counted(counter)), 1, past);
      }
      const sumOf = (minutes: number) => passing.slice(-minutes).reduce((sum, packets) => sum + packets, 0);
      const told = table.list((passing.length - 1) * minute)[0]?.out.packets ?? 0;
      expect(told).toBeGreaterThanOrEqual(sumOf(60));
      expect(told).toBeLessThanOrEqual(sumOf(71));
    }),
  );
});

test("a flood of flows finds an end, is counted, and leaves room for other clients", async () => {
  const table = new FlowTable();
  await table.take(0, counts(counted(1, { client: "10.32.0.3" })), 1, pastWith("early", "allowed", "open"));
  await table.take(0, counts(...Array.from({ length: 5_000 }, (_, port) => counted(1, { port }))), 1, past);
  await table.take(0, counts(counted(1, { client: "10.32.0.4" })), 1, pastWith("late", "allowed", "open"));
  expect(table.list(0)).toHaveLength(4_096);
  expect(table.list(0).flatMap(({ from }) => (from.name === "web" ? [] : from.name))).toEqual(["early", "late"]);
  expect(table.missed).toBe(5_002 - 4_096);
});

test("a flood of flows is judged in slices, between which the event loop runs", async () => {
  const inTurn = { now: 0, most: 0 };
  const verdict: Past["verdict"] = (...asked) => {
    if (inTurn.now++ === 0) setImmediate(() => Object.assign(inTurn, { now: 0 }));
    inTurn.most = Math.max(inTurn.most, inTurn.now);
    return past.verdict(...asked);
  };
  const flood = Array.from({ length: 1_000 }, (_, port) => counted(1, { port }));
  expect(await new FlowTable().take(0, counts(...flood), 1, { ...past, verdict })).toHaveLength(1_000);
  expect(inTurn.most).toBe(256);
});

const onBridge = (kind: CountedFlow["kind"], bytes: number, rest: Partial<CountedFlow> = {}) =>
  counted(2, { family: "bridge", kind, bytes: 2 * bytes, ...rest });
const udp = { protocol: 17 };
const ipv6 = { client: "fd00::1", server: "fd00::2" };

test.each([
  ["a SYN without a reply", false, [onBridge("opening", 60)]],
  ["a SYN and a reset", false, [onBridge("opening", 60), onBridge("returned", 40)]],
  ["the same with IPv6", false, [onBridge("opening", 80, ipv6), onBridge("returned", 60, ipv6)]],
  ["an ACK and a padded reset", false, [onBridge("sent", 40), onBridge("returned", 46)]],
  ["a SYN and a SYN-ACK", true, [onBridge("opening", 60), onBridge("returned", 60)]],
  ["the same in the spare sets", true, [onBridge("asked", 60), onBridge("replied", 60)]],
  ["a tracked connection with bare ACKs", true, [counted(2), counted(2, { kind: "returned", bytes: 80 })]],
  ["datagrams in one direction", false, [onBridge("sent", 40, udp)]],
  ["datagrams from a low port, without a client", false, [onBridge("returned", 40, udp)]],
  ["datagrams in both directions", true, [onBridge("sent", 40, udp), onBridge("returned", 40, udp)]],
])("%s: answered is %s", async (_, answered, counters) => {
  expect(await new FlowTable().take(0, counts(...counters), 1, past)).toMatchObject([{ answered }]);
});

test("of a sample each packet stands for as many as it was drawn from", async () => {
  const table = new FlowTable();
  await table.take(0, { flows: [counted(10)], missed: 1 }, 1, past);
  await table.take(minute, { flows: [counted(12)], missed: 3 }, 16, past);
  await table.take(2 * minute, { flows: [counted(13)], missed: 3 }, 1, past);
  expect(table.list(2 * minute)[0]?.out).toEqual({ packets: 10 + 32 + 1, bytes: 4_300 });
  expect(table.missed).toBe(1 + 32);
});

test("a connection keeps its verdict, and new ones with another verdict or another client are other flows", async () => {
  const table = new FlowTable();
  const take = async (opening: number, later: number, then: Past) => {
    const all = [counted(later), counted(later, { kind: "returned" }), counted(opening, { kind: "opening" })];
    await table.take(0, counts(...all), 1, then);
  };
  await take(1, 10, past);
  await take(4, 20, pastWith("web", "denied", "closed"));
  await take(5, 21, pastWith("next", "allowed", "open"));
  expect(
    table
      .list(0)
      .toSorted((a, b) => b.in.bytes - a.in.bytes)
      .map((flow) => [flow.from.name, flow.verdict, ...flow.policies, flow.out.packets]),
  ).toEqual([
    ["web", "allowed", "open", 21],
    ["next", "allowed", "open", 2],
    ["web", "denied", "closed", 3],
  ]);
});

const deciding = (verdict: FlowEvaluation): Past => ({ ...past, verdict: () => verdict });
const dropped = deciding({ verdict: "denied", reason: "not_exposed", policies: [] });
const rejected = deciding({ verdict: "denied", reason: "egress_label", policies: [] });
const undecided = deciding({ verdict: "unknown", reason: "host_facts", policies: [] });
const syn = onBridge("opening", 60);

test.each([
  ["a dropped SYN", dropped, [syn], "denied"],
  ["a dropped ACK of no connection", dropped, [onBridge("sent", 40)], "denied"],
  ["a SYN that an allowlist resets", rejected, [syn, onBridge("returned", 40)], "denied"],
  ["a SYN that is answered against the verdict", dropped, [syn, onBridge("returned", 60)], "allowed"],
  ["an unanswered SYN that another host decides on", undecided, [syn], "unknown"],
  ["the same with a reset", undecided, [syn, onBridge("returned", 40)], "allowed"],
])("%s has its true verdict", async (_, then, counters, verdict) => {
  expect(await new FlowTable().take(0, counts(...counters), 1, then)).toMatchObject([{ verdict }]);
});

test("a reading between a SYN and its answer leaves no unknown flow behind", async () => {
  const table = new FlowTable();
  await table.take(0, counts(syn), 1, undecided);
  await table.take(1, counts(syn, onBridge("returned", 60, { lastAt: 1 })), 1, undecided);
  expect(table.list(1).map(({ verdict, reason }) => [verdict, reason])).toEqual([["allowed", undefined]]);
});

const droppedElsewhere = deciding({
  verdict: "denied",
  reason: "policy_ingress",
  policies: ["db"],
  needsSilence: true,
});
const verdictsIn = (table: FlowTable) => table.list(minute).map(({ verdict, out }) => `${verdict} ${out.packets}`);

test.each([
  ["answered", 2, ["allowed 2"]],
  ["unanswered", 1, ["allowed 1", "denied 1"]],
])("a second connection that another host should deny is %s", async (_, replies, expected) => {
  const table = new FlowTable();
  await table.take(
    1_000,
    counts(counted(1, { kind: "opening" }), counted(1, { kind: "returned" })),
    1,
    droppedElsewhere,
  );
  const again = [counted(2, { kind: "opening", lastAt: 2_000 }), counted(replies, { kind: "returned", lastAt: 2_001 })];
  await table.take(3_000, counts(...again), 1, droppedElsewhere);
  expect(verdictsIn(table)).toEqual(expected);
});

test.each([
  ["an answer", [onBridge("returned", 60, { lastAt: 30 })], ["allowed 2"]],
  ["silence", [], ["denied 2"]],
])("another host's denial waits for %s if the reading follows the SYN at once", async (_, replies, expected) => {
  const table = new FlowTable();
  expect(await table.take(10, counts(syn), 1, droppedElsewhere)).toEqual([]);
  await table.take(1_000, counts(syn, ...replies), 1, droppedElsewhere);
  expect(verdictsIn(table)).toEqual(expected);
});
