/** Which real processes count as stuck. */
import { spawn } from "node:child_process";
import { expect, onTestFinished, test, vi } from "vitest";
import { type ProgressOptions, whileProgressing } from "./process-progress.ts";
import { slowDown } from "./testing/slow-down.ts";

const idleMsMax = 500;
const idle = { ok: false, error: "made no progress for 0.5 s" };
const done = { ok: true, value: true };
const loop = "while :; do :; done";

function start(script: string): number {
  const pid = spawn("sh", ["-c", script], { detached: true, stdio: "ignore" }).pid as number;
  onTestFinished(() => void process.kill(-pid, "SIGKILL"));
  return pid;
}

/** Watches a process that never answers. */
function watch(pid: number, more: Partial<ProgressOptions> = {}) {
  return whileProgressing({ pids: () => [pid], idleMsMax, ...more }, () => new Promise<never>(() => {}));
}

/** Watches a process that answers after twice the limit. That is counted in samples, which are slower on a busy machine. */
function watchUntilLate(pid: number, more: Partial<ProgressOptions> = {}) {
  let samples = 0;
  const pids = () => {
    samples++;
    return [pid];
  };
  return whileProgressing({ pids, idleMsMax, ...more }, () => samples > 20 || undefined);
}

test.each([
  ["sleeps", "exec sleep 1000"],
  ["is stopped", `kill -STOP $$; ${loop}`],
  ["is stopped while its child works", `(${loop}) & kill -STOP $$`],
  ["only runs timers", `exec ${process.execPath} -e 'setInterval(() => {}, 20)'`],
])("a process that %s is stuck", async (_, script) => {
  expect(await watch(start(script))).toEqual(idle);
});

test("an endless loop is stuck when it has used its CPU time", async () => {
  const error = "used 0.2 s of CPU time without finishing";
  expect(await watch(start(loop), { cpuMsMax: 200 })).toEqual({ ok: false, error });
});

test("after a minute of waiting, the probes are a second apart", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const startedAt = Date.now();
  let probes = 0;
  await whileProgressing({ pids: () => [], idleMsMax: 60_000 }, () => {
    vi.advanceTimersByTime(60_000);
    return ++probes === 2 || undefined;
  });
  expect(Date.now() - startedAt).toBeGreaterThan(900);
});

test("a process whose child works is not stuck", async () => {
  expect(await watchUntilLate(start(`(${loop}) & wait`))).toEqual(done);
});

test("a process that is stopped nearly all the time is not stuck", async () => {
  const pid = start(loop);
  let outcome: unknown;
  const watching = watchUntilLate(pid).then((result) => {
    outcome = result;
  });
  while (outcome === undefined) await slowDown(pid, idleMsMax / 4, idleMsMax);
  await watching;
  expect(outcome).toEqual(done);
});

test("new steps are progress, but repeated steps are not", async () => {
  const pid = start("exec sleep 1000");
  let step = 0;
  expect(await watchUntilLate(pid, { step: () => String(step++) })).toEqual(done);
  expect(await watch(pid, { step: () => String(step++ % 2) })).toEqual(idle);
});
