/** Which contents of resolv.conf get the DNS server back. test/lab/support/reference/changes.ts has real podman delete it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { restoreNameServer } from "./name-server.ts";

const ours = "nameserver 169.254.67.83\n";

test.each([
  ["gets the server that podman deleted", "search weave.internal\n", ours],
  ["gets the server on a line of its own", "search weave.internal", `\n${ours}`],
  ["keeps the server that its container chose", "search weave.internal\nnameserver 127.0.0.1\n", ""],
  ["stays empty while its container writes it", "", ""],
  ["is not read to its end if it is huge", `${"#\n".repeat(40_000)}${ours}`, ""],
])("resolv.conf %s", async (_, text, added) => {
  const directory = mkdtempSync(`${tmpdir()}/weave-resolv-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(`${directory}/resolv.conf`, text);
  await restoreNameServer(`${directory}/resolv.conf`);
  expect(readFileSync(`${directory}/resolv.conf`, "utf8")).toBe(text + added);
});
