/** Arbitrary pages from other hosts, and arbitrary names of containers. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { nameFor, normalizeDnsName } from "./dns-name.ts";
import { addressesMax, type RecordEntry, recordPages, servicesMax } from "./record-entry.ts";

const bytesOf = (value: unknown) => Buffer.from(JSON.stringify(value) ?? "");
const readPage = (value: Uint8Array | undefined) => recordPages.read(value) ?? [];
const good: RecordEntry = {
  kind: "container",
  id: "c",
  name: "web",
  network: 7,
  addresses: ["10.0.0.1"],
  names: [{ name: "a.w", services: { "_http._tcp": 80 } }],
  labelled: { namespace: "shop", labels: { app: "web", constructor: "a", prototype: "b" } },
};

test("whatever a page has, reading it gives entries with known fields, and never throws", async () => {
  const hostile = fc
    .dictionary(fc.constantFrom(...Object.keys(good), "host", "hostName", "__proto__"), fc.jsonValue())
    .chain((fields) => fc.constantFrom(fields, { ...good, ...fields }));
  const aPage = fc.oneof(
    fc.uint8Array(),
    fc.jsonValue().map(bytesOf),
    fc.array(hostile).map((listed) => bytesOf([...listed, good])),
  );
  await fc.assert(
    fc.property(aPage, (page) => {
      const read = readPage(page);
      for (const one of read) expect(Object.keys(good)).toEqual(expect.arrayContaining(Object.keys(one)));
      expect(readPage(recordPages.write(read))).toEqual(read);
    }),
    { numRuns: 1_000 },
  );
});

test("an entry that cannot be read costs only itself, and a name only itself", () => {
  const wrong = [
    ...[undefined, -1, 1.5, 65_536, "7"].map((network) => ({ network })),
    { id: "\u001b[2J" },
    { name: "\u001b[2J" },
    { addresses: ["fd00:0::1"] },
    { addresses: Array.from({ length: addressesMax + 1 }, () => "10.0.0.1") },
    { labelled: { namespace: "Shop", labels: {} } },
    { labelled: { namespace: "shop", labels: { app: "x y" } } },
  ];
  expect(readPage(bytesOf([...wrong.map((one) => ({ ...good, ...one })), null, good]))).toEqual([good]);
  const services = Object.fromEntries(Array.from({ length: servicesMax + 1 }, (_, at) => [`_s${at}._tcp`, 1]));
  const names = [{ name: "A.w" }, { name: `${"a.".repeat(20)}w` }, { name: "b.w", services }, ...good.names];
  expect(readPage(bytesOf([{ ...good, names, unknown: true }]))).toEqual([good]);
  expect(readPage(bytesOf(Array.from({ length: 60_000 }, () => good))).length).toBeLessThan(2_000);
});

test("names are as DNS has them", () => {
  const valid = ["DB.Weave.internal.", "*.a.w", "_x.w", "a_b"];
  expect(valid.map(normalizeDnsName)).toEqual(["db.weave.internal", "*.a.w", "_x.w", "a_b"]);
  const wrong = ["", ".", "a..b", "-a", "a-", "a b", "a.*.b", "é", "x".repeat(64), "a.".repeat(130)];
  expect(wrong.map(normalizeDnsName)).toEqual(wrong.map(() => undefined));
});

test("a container has a valid name however it is called, and no two have the same one by that", async () => {
  expect(["web", "Web", "my_app.v1.2", "web.weave.internal"].map((name) => nameFor(name, "weave.internal"))).toEqual([
    "web.weave.internal",
    "web.weave.internal",
    "my_app.v1.2.weave.internal",
    "web.weave.internal",
  ]);
  expect(nameFor("web-", "weave.internal")).toMatch(/^web-[0-9a-f]{8}\.weave\.internal$/);
  const wrong = [
    "web-",
    "web.",
    "web--",
    "x".repeat(70),
    `${"x".repeat(70)}y`,
    `${"x.".repeat(125)}x`,
    "/run/x",
    "-",
    "é",
  ];
  const names = wrong.map((name) => nameFor(name, "weave.internal"));
  expect(new Set(names).size).toBe(wrong.length);
  expect(names.map(normalizeDnsName)).toEqual(names);
  await fc.assert(
    fc.property(fc.string({ maxLength: 300 }), (name) => {
      const given = nameFor(name, "weave.internal");
      expect(normalizeDnsName(given)).toBe(given);
    }),
  );
});
