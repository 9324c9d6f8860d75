/** Arbitrary pages from other hosts, and arbitrary names of containers. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { Directory } from "./directory.ts";
import { addressesMax, nameFor, nameOf, type Registration, servicesMax } from "./registration.ts";
import { namePages } from "./registration-pages.ts";

const readPage = (value: Uint8Array | undefined) => namePages.read(value) ?? [];
const good: Registration = {
  owner: "c",
  name: "a.w",
  network: 0,
  addresses: ["10.0.0.1"],
  services: { "_http._tcp": 80 },
};
const bytesOf = (value: unknown) => Buffer.from(JSON.stringify(value) ?? "");

/** A registration with other fields, and with values of all sorts in its own. */
const aHostileOne = fc
  .tuple(
    fc.dictionary(fc.constantFrom(...Object.keys(good), "registration", "more", "__proto__"), fc.jsonValue()),
    fc.boolean(),
  )
  .map(([fields, isNearlyGood]) => (isNearlyGood ? { ...good, ...fields } : fields));

test("whatever a page has, reading it gives registrations with known fields, and never throws", () => {
  const aPage = fc.oneof(
    fc.uint8Array(),
    fc.jsonValue().map(bytesOf),
    fc.array(aHostileOne).map((listed) => bytesOf([...listed, good])),
  );
  fc.assert(
    fc.property(aPage, (page) => {
      const read = readPage(page);
      for (const one of read) expect(Object.keys(one)).toEqual(["owner", "name", "network", "addresses", "services"]);
      expect(readPage(namePages.write(read))).toEqual(read);
      new Directory(() => true).set("p", read, false);
    }),
    { numRuns: 1_000 },
  );
});

test("one registration that cannot be read costs itself alone, and surplus is not read", () => {
  const nested = `{"owner":"c","name":"b.w","network":0,"addresses":[],"services":{},"more":${"[".repeat(50_000)}${"]".repeat(50_000)}}`;
  const page = Buffer.from(`[${nested},${JSON.stringify({ ...good, owner: "\u001b[2J" })},${JSON.stringify(good)}]`);
  const read = readPage(page);
  expect(read).toEqual([{ owner: "c", name: "b.w", network: 0, addresses: [], services: {} }, good]);
  const services = Object.fromEntries(Array.from({ length: servicesMax + 1 }, (_, at) => [`_s${at}._tcp`, 1]));
  const addresses = Array.from({ length: addressesMax + 1 }, () => "10.0.0.1");
  const deep = { ...good, name: `${"a.".repeat(20)}w` };
  expect(readPage(bytesOf([{ ...good, services }, { ...good, addresses }, deep, good]))).toEqual([good]);
  expect(readPage(bytesOf(Array.from({ length: 60_000 }, () => good))).length).toBeLessThan(1_000);
});

test("a name of a separate network needs a valid number", () => {
  const separate = { ...good, network: 7 };
  const page = namePages.write([separate]);
  expect(readPage(page)).toEqual([separate]);
  const wrong = [undefined, -1, 1.5, 65_536, "7", null].map((network) => ({ ...good, network }));
  expect(readPage(bytesOf(wrong))).toEqual([]);
});

test("a container has a valid name however it is called, and no two have the same one by that", () => {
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
  expect(names.map(nameOf)).toEqual(names);
  fc.assert(
    fc.property(fc.string({ maxLength: 300 }), (name) => {
      const given = nameFor(name, "weave.internal");
      expect(nameOf(given)).toBe(given);
    }),
  );
});
