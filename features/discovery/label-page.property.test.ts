/** A page of labels is read as it was written, and no input yields a container with some of its labels missing. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { labelPageBytesMax } from "../../gossip/survey/wire.ts";
import { detailsBytesMax, jsonBytesOf, type SharedDetails } from "../containers/shared-labels.ts";
import { readPage, writePage } from "./label-page.ts";

const aText = fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("__proto__", "constructor", "", "\ud800"));
const somePorts = fc.array(fc.integer({ min: 1, max: 65_535 }), { maxLength: 3 });
const aContainer = fc.record<SharedDetails>({
  id: fc.stringMatching(/^[0-9a-f]{12}$/),
  labels: fc.array(fc.tuple(aText, aText), { maxLength: 5 }).map(Object.fromEntries),
  exposedPorts: fc.record({ tcp: somePorts, udp: somePorts, sctp: somePorts }),
  image: aText,
  createdAt: fc.nat(),
  startedAt: fc.nat(),
  hasHealthCheck: fc.boolean(),
});
const someContainers = fc.uniqueArray(aContainer, { selector: ({ id }) => id, minLength: 1, maxLength: 5 });
const pageOf = (value: unknown) => utf8Encode(JSON.stringify(value));

test("containers are read as they were written, whatever their labels are", async () => {
  await fc.assert(
    fc.property(someContainers, (containers) => {
      expect(JSON.stringify(readPage(writePage(containers)))).toBe(JSON.stringify(containers));
    }),
  );
});

test("a wrong field costs its container and no other, and an unknown field is dropped", async () => {
  const wrong = [
    { labels: { rule: 1 } },
    { labels: ["rule"] },
    { labels: null },
    { labels: { large: "x".repeat(detailsBytesMax) } },
    { id: "../a b" },
    { exposedPorts: { tcp: [0], udp: [], sctp: [] } },
    { startedAt: 1e16 },
    { image: undefined },
  ];
  await fc.assert(
    fc.property(someContainers, fc.constantFrom(...wrong), ([first, ...others], change) => {
      const page = pageOf([{ ...first, ...change }, ...others.map((details) => ({ ...details, env: ["A=b"] }))]);
      expect(JSON.stringify(readPage(page))).toBe(JSON.stringify(others));
    }),
  );
});

test("arbitrary input yields no container", async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array(), fc.jsonValue().map(pageOf)), (page) => {
      expect(readPage(page)).toEqual([]);
    }),
  );
});

test("a page holds whole containers, as many of the first as fit, and at least one", async () => {
  const sizes = fc.array(fc.nat(detailsBytesMax - 200), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(sizes, (lengths) => {
      const rest = { exposedPorts: { tcp: [], udp: [], sctp: [] }, image: "", createdAt: 0, startedAt: 0 };
      const containers = lengths.map((length, index) => ({
        id: String(index),
        labels: { large: "x".repeat(length) },
        ...rest,
        hasHealthCheck: false,
      }));
      const page = writePage(containers);
      const read = readPage(page);
      expect(page.length).toBeLessThanOrEqual(labelPageBytesMax);
      expect(read).toEqual(containers.slice(0, Math.max(1, read.length)));
      const next = containers[read.length];
      if (next) expect(page.length + 1 + jsonBytesOf(next)).toBeGreaterThan(labelPageBytesMax);
    }),
    { numRuns: 20 },
  );
});
