/** The remedies of `weave flows --denied --all-hosts`, from the record's lines to the text. */
import * as v from "valibot";
import { expect, test } from "vitest";
import { withCommands } from "../../features/flows/missing-entries.ts";
import { readLines, recordedLinesOf } from "../../features/flows/recorded-lines.ts";
import { weekText } from "./flows-text.ts";

/** Returns the indented lines for a denial that the host h2 reports with this item. */
function remediesFor(item: object, port: number | null = null): readonly string[] {
  const flow = {
    from: { type: "container", name: "job", address: "10.32.0.1", host: "2" },
    to: { type: "name", name: "example.org", address: null, host: null },
    protocol: "dns",
    port,
    firstMs: 0,
    lastMs: 0,
    answered: false,
    verdict: "denied",
    reason: "egress_label",
    policies: [],
    missing: [{ scope: "container", name: "job", entry: "example.org", state: "missing", ...item }],
  };
  const flows = readLines(recordedLinesOf({}, [flow as never]), v.object({})).flows.map(withCommands);
  const record = { state: "answered", watchedMs: 0, incomplete: [] } as const;
  const hosts = [
    { ...record, id: "1", name: "h1", flows: [] },
    { ...record, id: "2", name: "h2", flows },
  ];
  const lines = weekText({ hosts }, { ends: [], denied: true }).split("\n");
  return lines.filter((line) => line.startsWith("  ")).map((line) => line.trim());
}

test.each([
  [{}, ["on h2: weave egress add job example.org"]],
  [{ scope: "host", name: "ci" }, ["on h2: weave egress add --network ci example.org"]],
  [{ scope: "mesh", name: "ci" }, ["weave egress add --network ci --mesh example.org"]],
  [{ entry: "[2001:db8::1]:80" }, ["on h2: weave egress add job '[2001:db8::1]:80'"]],
  [{ state: "added", command: "reboot" }, ["the allowlist of job now allows example.org"]],
  [
    { state: "gone" },
    ["job was removed or renamed. If you create it again, add example.org to its weave.egress label"],
  ],
  [{ command: "reboot" }, ["on h2: weave egress add job example.org"]],
  [{ entry: "example.org;reboot" }, []],
  [{ entry: "example.org,0.0.0.0/0" }, []],
  [{ name: "--network=ci" }, []],
])("another host reports %j", (item, expected) => {
  expect(remediesFor(item)).toEqual(expected);
});

test("the command for another DNS server comes with a warning", () => {
  expect(remediesFor({ entry: "192.0.2.53:53" }, 53)).toEqual([
    expect.stringContaining("can send queries for any name"),
    "on h2: weave egress add job 192.0.2.53:53",
  ]);
});
