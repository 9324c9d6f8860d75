/** The reference's page of commands is the help as it is now. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { commandReference } from "./generate-reference.ts";

test("docs/reference/commands.md is up to date", async () => {
  const page = readFileSync(new URL("../docs/reference/commands.md", import.meta.url), "utf8");
  expect(page).toContain("### weave policy rm");
  expect(page, "run `npm run generate`").toBe(await commandReference());
});
