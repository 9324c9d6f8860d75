/** Additions to shared values that a later release may make (docs/compatibility.md). */
import fc from "fast-check";
import { expect, test } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import { readPage } from "../features/dns/registration.ts";
import { objectsIn } from "../features/policy/objects/shared-values.ts";
import { validateValue } from "./shared-value-validation.ts";

const host = "a".repeat(64);
const encoded = (value: unknown) => utf8Encode(JSON.stringify(value));

test("a value of an unknown kind is stored, whatever it holds", () => {
  const values = fc.oneof(fc.jsonValue().map(encoded), fc.uint8Array());
  fc.assert(
    fc.property(fc.constantFrom("network/db", `${host}/groups`), values, (name, value) => {
      expect(() => validateValue(name, value)).not.toThrow();
    }),
  );
});

test("an unknown field costs a container neither its labels nor its name", () => {
  const added = { addresses: ["10.32.0.1"], network: 7, unknown: true };
  const container = { id: "c", namespace: "shop", name: "db", labels: { app: "db" }, ...added };
  expect(objectsIn([`${host}/containers`, encoded([container])]).objects.pods).toMatchObject([
    { labels: { app: "db" } },
  ]);
  expect(readPage(encoded([{ owner: "c", name: "db.weave.local", services: {}, ...added }]))).toHaveLength(1);
});
