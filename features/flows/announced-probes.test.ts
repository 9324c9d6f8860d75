/** An announcement excuses a probe's packets, and no real connection beside it. */
import { expect, test } from "vitest";
import { AnnouncedProbes } from "./announced-probes.ts";
import { type CountedFlow, textOfKey } from "./flow-counters.ts";

const key = { client: "10.32.0.1", server: "10.32.0.2", protocol: 6, port: 80 };
const counter = (kind: CountedFlow["kind"], packets: number, rest: Partial<CountedFlow> = {}): CountedFlow => ({
  ...key,
  family: "bridge",
  kind,
  packets,
  bytes: (kind === "opening" ? 60 : 52) * packets,
  lastAt: 1_000,
  ...rest,
});
const udp = { protocol: 17 };

test.each([
  ["a connection without data", true, [counter("opening", 1), counter("sent", 3), counter("returned", 2)]],
  ["a second connection", false, [counter("opening", 2), counter("sent", 6)]],
  ["a connection with data", false, [counter("opening", 1), counter("sent", 3, { bytes: 3 * 52 + 1 })]],
  ["many attempts", false, [counter("opening", 9)]],
  ["a late attempt", false, [counter("opening", 1, { lastAt: 11_000 })]],
  ["the late end of a connection", true, [counter("sent", 1, { lastAt: 60_000 })]],
  ["another port", false, [counter("opening", 1, { port: 81 })]],
  ["a datagram", true, [counter("sent", 1, udp)]],
  ["a datagram in both tables", true, [counter("sent", 1, udp), counter("sent", 1, { ...udp, family: "inet" })]],
  ["two datagrams", false, [counter("sent", 2, udp)]],
])("%s: excused is %s", (_, isExcused, grown) => {
  const probes = new AnnouncedProbes();
  for (const protocol of [6, 17]) probes.add(0, "aa", { ...key, protocol });
  expect(probes.excuse(textOfKey(grown[0]!), grown)).toBe(isExcused);
});

test("an announcement counts once, over all readings, and many do not add up to a long connection", () => {
  const probes = new AnnouncedProbes();
  for (let times = 0; times < 100; times++) probes.add(0, "aa", key);
  const excused = Array.from({ length: 6 }, () => probes.excuse(textOfKey(key), [counter("sent", 4)]));
  expect(excused).toEqual([true, true, true, true, false, false]);
});
