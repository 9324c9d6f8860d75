/** The reference documents the vocabulary of reasons. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { denialReasons, unknownReasons } from "../../api/decision.ts";
import { traceReasons } from "./verdict.ts";

test.each([
  ["Denied", denialReasons],
  ["Unknown", unknownReasons],
  ["Other failures", traceReasons],
])("the reference's section %s lists exactly the codes that the commands print", (heading, reasons) => {
  const page = readFileSync(new URL("../../docs/reference/reasons.md", import.meta.url), "utf8");
  const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const listed = Array.from(section.matchAll(/^\| `(\w+)` \|/gm), ([, code = ""]) => code);
  expect(listed.toSorted()).toEqual(Object.keys(reasons).toSorted());
});
