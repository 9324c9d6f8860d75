/** supervisor.sh, with scripts in place of the router. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { exitStatus, permanentStatuses } from "./process/exit-status.ts";

/** Runs a script as the router, until the supervisor ends. */
function supervise(script: string) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/weave-supervisor-`);
  const words = [`${import.meta.dirname}/supervisor.sh`, "pid", "sh", "-c", script];
  const result = spawnSync("sh", words, { cwd: directory.path, encoding: "utf8", timeout: 20_000 });
  expect(existsSync(`${directory.path}/pid`)).toBe(false);
  return result;
}

test.each(Object.values(exitStatus))("after status %i the router starts again only if that may help", (status) => {
  const { stderr } = supervise(`echo >>starts; [ $(wc -l <starts) = 3 ] || exit ${status}`);
  const isFinal = status === 0 || permanentStatuses.includes(status);
  expect(stderr.match(/\d+ ms/g)).toEqual(isFinal ? null : ["100 ms", "200 ms"]);
});

test("a signal ends the router first, and then the supervisor", () => {
  const router = "trap 'sleep 0.2; ls pid; exit 1' TERM; kill $(cat pid); for _ in $(seq 100); do sleep 0.1; done";
  expect(supervise(router)).toMatchObject({ status: 0, stdout: "pid\n" });
});

test("a signal while the supervisor reads its file to remove it does not leave the file", () => {
  const router = "id=$(cat pid); rm pid; mkfifo pid; { kill $id; echo $id; } >pid & exit 64";
  expect(supervise(router).status).toBe(64);
});
