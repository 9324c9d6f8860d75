/** Finding a router that starts, and killing one that hangs, with real processes. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { runPaths } from "../../api/paths.ts";
import { status } from "../status/status.ts";
import { endRouterProcesses, isAlive } from "./processes.ts";

/** A process that has the name of `program`, and its id in `file`. It ignores SIGTERM if it `hangs`. */
async function start(program: string, file: string, hangs: boolean): Promise<number> {
  const script = `${hangs ? "trap '' TERM;" : ""} echo; read line`;
  const child = spawn("sh", ["-c", script, `/${program}`], { detached: true });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "data");
  writeFileSync(file, `${child.pid}\n`);
  return child.pid as number;
}

test("the id of a process that has ended meanwhile is not killed, because another process may have it", async () => {
  const paths = runPaths({ WEAVE_RUN_DIR: mkdtempSync(`${tmpdir()}/weave-processes-`) });
  onTestFinished(() => rmSync(paths.directory, { recursive: true }));
  await start("router/supervisor", paths.supervisorPid, false);
  const router = await start("router/main", paths.routerPid, true);
  using kill = vi.spyOn(process, "kill");
  await endRouterProcesses(paths, { timeoutMs: 2_000 });
  expect(kill.mock.calls.filter(([, signal]) => signal === "SIGKILL")).toEqual([[router, "SIGKILL"]]);
  expect(isAlive(router)).toBe(false);
});

test("a router that was asked to end is awaited, although it has removed the file with its id", async () => {
  const paths = runPaths({ WEAVE_RUN_DIR: mkdtempSync(`${tmpdir()}/weave-processes-`) });
  onTestFinished(() => rmSync(paths.directory, { recursive: true }));
  const asked = await start("router/main", paths.routerPid, true);
  rmSync(paths.routerPid);
  await endRouterProcesses(paths, { timeoutMs: 100, exitingPid: asked });
  expect(isAlive(asked)).toBe(false);
});

test("while a router starts, weave status names its step and does not suggest a launch", async () => {
  const directory = mkdtempSync(`${tmpdir()}/weave-processes-`);
  vi.stubEnv("WEAVE_RUN_DIR", directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const paths = runPaths(process.env);
  writeFileSync(paths.startStep, "reading its state");
  await expect(status(undefined, {})).rejects.toThrow("run weave launch to start it");
  await start("router/supervisor", paths.supervisorPid, false);
  await expect(status(undefined, {})).rejects.toThrow(/^the router is still starting: it is reading its state\./);
});
