/** A stored process id may belong to another process by now, which the lab must leave alone. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { isLabProcessAlive, killAndWait, type ProcessRecord, recordOf, withDescendants } from "./process.ts";

test("kills a process with its child, unless its start time shows that the id was reused", async () => {
  const shell = spawn("sh", ["-c", "sleep 300 & echo $!; wait"]);
  const [childId] = await once(shell.stdout, "data");
  const parent = (await recordOf(shell.pid as number)) as ProcessRecord;
  const child = (await recordOf(Number(String(childId)))) as ProcessRecord;
  onTestFinished(() => killAndWait([parent, child]));

  await killAndWait(await withDescendants([{ pid: parent.pid, startTime: parent.startTime - 1 }]));
  expect([await isLabProcessAlive(parent), await isLabProcessAlive(child)]).toEqual([true, true]);

  await killAndWait(await withDescendants([parent]));
  expect([await isLabProcessAlive(parent), await isLabProcessAlive(child)]).toEqual([false, false]);
});
