/** The stopwatch around a CNI plugin. */
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { run } from "../../host/run.ts";
import { callsIn, stopwatch } from "./kubernetes-usage.ts";

test("the stopwatch passes a plugin's input, output and status through, and records each call", async () => {
  await using folder = await mkdtempDisposable(`${tmpdir()}/weave-bench-`);
  const [plugin, wrapper, log] = [`${folder.path}/plugin`, `${folder.path}/wrapper`, `${folder.path}/calls`];
  await writeFile(plugin, '#!/bin/sh\ncat; echo said >&2; [ "$CNI_COMMAND" = ADD ]\n', { mode: 0o755 });
  await writeFile(wrapper, stopwatch(plugin, log), { mode: 0o755 });
  const call = (command: string) =>
    run(wrapper, [], { environment: { CNI_COMMAND: command }, input: "{}", acceptStatus: [0, 1] });
  expect(await call("ADD")).toMatchObject({ status: 0, stdout: "{}", stderr: "said\n" });
  expect(await call("DEL")).toMatchObject({ status: 1 });
  const calls = callsIn(log);
  expect(calls).toMatchObject([
    { command: "ADD", hasFailed: false },
    { command: "DEL", hasFailed: true },
  ]);
  expect(calls.every(({ ms, cpuSeconds }) => ms >= 0 && cpuSeconds >= 0)).toBe(true);
});
