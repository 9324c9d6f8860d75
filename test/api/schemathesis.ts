/**
 * Runs Schemathesis, which generates requests from an OpenAPI document and checks the answers. It is a Python package,
 * so a pinned version is installed into our own folder on first use.
 */
import { existsSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type RunResult, run } from "../../host/run.ts";

const version = "4.32.5";
const directory = fileURLToPath(new URL(`../../build/schemathesis-${version}`, import.meta.url));
const installMsMax = 300_000;

/** Exit status 0: nothing found; 1: see the output. */
export async function schemathesis(words: readonly string[], timeoutMs: number): Promise<RunResult> {
  if (!existsSync(directory)) await install();
  const environment = { PYTHONPATH: directory, LC_ALL: "C.UTF-8" };
  // It writes its cache into the working directory.
  const program = ["--chdir", directory, "python3", "bin/schemathesis"];
  return run("env", [...program, ...words], { environment, timeoutMs, acceptStatus: [0, 1] });
}

async function install(): Promise<void> {
  const words = ["-m", "pip", "install", "--quiet", "--target", directory, `schemathesis==${version}`];
  try {
    await run("python3", words, { timeoutMs: installMsMax });
  } catch (error) {
    // A partial installation must not be mistaken for a complete one.
    rmSync(directory, { recursive: true, force: true });
    const why = (error as Error).message;
    throw new Error(`schemathesis ${version} cannot be had from PyPI, and only --full needs it: ${why}`);
  }
}
