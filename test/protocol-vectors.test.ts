/** The examples in docs/design/protocol-*.md are the bytes that the product makes. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { protocolVectors, type Vectors } from "./protocol-vectors.ts";

const file = new URL("../docs/design/protocol-vectors.json", import.meta.url);
const vectors = JSON.parse(readFileSync(file, "utf8")) as Vectors;

test("docs/design/protocol-vectors.json is what the product makes", () => {
  expect(protocolVectors()).toEqual(vectors);
});
