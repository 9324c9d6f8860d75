/** Which flows `weave flows TEXT` lists. */
import { expect, test } from "vitest";
import { endsMatcher } from "./selection.ts";

const flowOf = (name: string, address: string, site: string) =>
  ({
    from: { type: "container", name, address, host: "h1" },
    to: { type: "name", name: site, address: null, host: null },
  }) as const;
const flows = [
  flowOf("j7", "10.32.0.1", "example.org"),
  flowOf("j7b", "10.32.0.12", "api.example.org"),
  flowOf("idle2", "10.32.1.3", "example.net"),
];

test.each([
  ["j7", "j7"],
  ["j", "j7 j7b"],
  ["idle", ""],
  ["idl", "idle2"],
  ["10.32.0.1", "j7"],
  ["10.32.0.", "j7 j7b"],
  ["example.org", "j7 j7b"],
  ["j7 .net", "j7 idle2"],
])("%s selects the flows of: %s", (texts, expected) => {
  const selected = flows.filter(endsMatcher(texts.split(" "), flows, () => ["idle"]));
  expect(selected.map(({ from }) => from.name).join(" ")).toBe(expected);
});
