/** How long a container keeps the addresses of its responses, also over a restart of the router. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { encode } from "dns-packet";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { type Ip, ipFromValue } from "../../base/ip.ts";
import { journalFilesIn } from "../../host/files/journal-files.ts";
import { queriedHostName } from "./query.ts";
import { addressesIn } from "./records.ts";
import { graceMs, Resolutions, resolutionsMax } from "./resolutions.ts";
import { ResolvedNames } from "./resolved-names.ts";

const ip = (number: number, family: "IPv4" | "IPv6" = "IPv4") => ipFromValue(family, BigInt(number));
const response = (name: string, ...addresses: Ip[]) => ({ name, addresses, ttlSeconds: 1 });
const pairs = (resolutions: Pick<Resolutions, "all">) =>
  resolutions
    .all()
    .map(({ name, address }) => `${name} ${address}`)
    .sort();

test("the latest addresses stay for good, and earlier ones for the grace period after their TTL", () => {
  const resolutions = new Resolutions();
  resolutions.record(0, response("a", ip(1), ip(2)));
  resolutions.record(0, response("a", ip(1, "IPv6")));
  resolutions.record(10 * graceMs, response("a", ip(3)));
  resolutions.expire(11 * graceMs + 999);
  expect(pairs(resolutions)).toEqual(["a 0.0.0.1", "a 0.0.0.2", "a 0.0.0.3", "a ::1"]);
  resolutions.retain(11 * graceMs, new Set([ip(2)]));
  resolutions.expire(11 * graceMs + 1_000);
  expect(pairs(resolutions)).toEqual(["a 0.0.0.2", "a 0.0.0.3", "a ::1"]);
  resolutions.expire(100 * graceMs);
  expect(pairs(resolutions)).toEqual(["a 0.0.0.3", "a ::1"]);
  expect([ip(1), ip(3)].map((address) => resolutions.namesOf(address))).toEqual([[], ["a"]]);
});

test("a name that rotates its addresses pushes out only its own, unless all are fresh; then the limit reports itself", () => {
  for (const everyMs of [5_000, 1]) {
    const resolutions = new Resolutions();
    resolutions.record(0, response("steady", ip(0)));
    for (let at = 1; at <= 2 * resolutionsMax; at++) resolutions.record(at * everyMs, response("rotating", ip(at)));
    expect(resolutions.namesOf(ip(0))[0]).toBe(everyMs === 1 ? undefined : "steady");
    expect(resolutions.all().length).toBeLessThanOrEqual(resolutionsMax);
    expect(resolutions.all().length).toBeGreaterThan(0.9 * resolutionsMax);
    expect(resolutions.overflowedAt !== undefined).toBe(everyMs === 1);
  }
});

test("when old names fill the limit, a fresh address outlasts the next response for its name", () => {
  const resolutions = new Resolutions();
  for (let at = 0; at < resolutionsMax; at++) resolutions.record(0, response(`old${at}`, ip(0)));
  for (const at of [1, 2, 3]) resolutions.record(graceMs + at, response("rotating", ip(at)));
  expect([1, 2, 3].map((at) => resolutions.namesOf(ip(at))[0])).toEqual(["rotating", "rotating", "rotating"]);
  expect(resolutions.overflowedAt).toBeUndefined();
});

test("each address that was sent is kept, a repeated response changes nothing, and a restart loses none", async () => {
  const directory = mkdtempSync(`${tmpdir()}/weave-resolved-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const address = fc.tuple(fc.nat(9), fc.constantFrom("IPv4", "IPv6")).map(([number, family]) => ip(number, family));
  const responses = fc.array(
    fc.tuple(fc.constantFrom("a", "b.example.org"), fc.uniqueArray(address, { minLength: 1 })),
  );
  const [container, clock] = [{ containerId: "../pod/1" }, { now: () => 0 }];
  const launch = () => new ResolvedNames(journalFilesIn(`${directory}/resolved`), clock);
  await fc.assert(
    fc.property(responses, (all) => {
      const names = launch();
      for (const [name, addresses] of all) {
        names.record(container, response(name, ...addresses));
        const before = names.of(container).all();
        names.record(container, response(name, ...addresses.toReversed()));
        expect(names.of(container).all()).toBe(before);
      }
      const sent = [...new Set(all.flatMap(([name, addresses]) => addresses.map((text) => `${name} ${text}`)))].sort();
      expect([pairs(names.of(container)), pairs(launch().of(container))]).toEqual([sent, sent]);
      expect(names.of({ containerId: "other" }).all()).toEqual([]);
      names.keepOnly([]);
      expect([names.of(container).all(), launch().of(container).all()]).toEqual([[], []]);
    }),
  );

  const names = launch();
  for (let at = 0; at < 5 * resolutionsMax; at++) names.record(container, response("a", ip(at)));
  expect(pairs(launch().of(container))).toEqual(pairs(names.of(container)));
  expect(journalFilesIn(`${directory}/resolved`).readAll().get(container.containerId)?.split("\n").length).toBeLessThan(
    2 * resolutionsMax + 2,
  );
});

test("only the answer section gives addresses, and no damaged response throws", async () => {
  const message = encode({
    type: "response",
    questions: [{ type: "A", name: "api.example.com" }],
    answers: [
      { type: "CNAME", name: "api.example.com", data: "edge.example.net", ttl: 900 },
      { type: "A", name: "edge.example.net", data: "203.0.113.1", ttl: 7 },
      { type: "TXT", name: "edge.example.net", data: "abc" },
      { type: "AAAA", name: "edge.example.net", data: "2001:db8::1", ttl: 3 },
    ],
    additionals: [{ type: "A", name: "ns.example.net", data: "198.51.100.53" }],
  });
  expect(addressesIn(message)).toEqual({ addresses: ["203.0.113.1", "2001:db8::1"], ttlSeconds: 7 });
  const edits = fc.array(fc.tuple(fc.nat(message.length - 1), fc.nat(255)));
  await fc.assert(
    fc.property(edits, fc.integer({ min: 12, max: message.length }), (changes, length) => {
      const damaged = Buffer.from(message);
      for (const [at, byte] of changes) damaged[at] = byte;
      expect(addressesIn(damaged.subarray(0, length)).addresses.length).toBeLessThan(9);
    }),
  );
});

test("a label with a dot or another strange byte makes no host name", () => {
  const query = (...labels: string[]) =>
    Buffer.concat([
      Buffer.alloc(12),
      ...labels.map((label) => Buffer.from(String.fromCharCode(label.length) + label, "latin1")),
      Buffer.alloc(5),
    ]);
  expect(queriedHostName(query("_SIP", "a-1", "Example", "org"))).toBe("_sip.a-1.example.org");
  for (const labels of [[], ["data.example", "org"], ["a b", "org"], ["a\n", "org"], ["\u00e4", "org"]])
    expect(queriedHostName(query(...labels))).toBeUndefined();
});
