/** Whether a denied flow's entry is still missing after its list was edited. */
import { expect, test } from "vitest";
import { allowlistInLabel } from "../containers/allowlist.ts";
import { stateUpdater } from "./missing-entries.ts";

test.each([
  ["dns", "a.example.com", "a.example.com:443", "added"],
  ["dns", "a.example.com", "*.example.com:443", "added"],
  ["dns", "a.example.com", "b.example.com:443", "missing"],
  ["icmp", "a.example.com", "a.example.com:443", "missing"],
  ["tcp", "a.example.com:80", "a.example.com:443", "missing"],
  ["tcp", "a.example.com:80", "a.example.com", "added"],
])("for a %s flow that lacked %s, the list %s makes the state %s", (protocol, entry, label, state) => {
  const owner = { scope: "container", name: "job" } as const;
  const update = stateUpdater([{ ...owner, entries: allowlistInLabel(label) }]);
  expect(update({ protocol, missing: [{ ...owner, entry, state: "missing" }] }).missing[0]?.state).toBe(state);
});
