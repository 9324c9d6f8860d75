/** vitest's global setup. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";

/**
 * Runs `prepare-machine.sh`, which prints its own errors.
 * @throws if this is a container whose cgroups cannot be prepared
 */
export function setup(): void {
  execFileSync("sh", [join(import.meta.dirname, "prepare-machine.sh")], { stdio: ["ignore", "ignore", "inherit"] });
  preferSystemPython();
}

/**
 * The tests start many short Python programs. Through the shim of a version manager such as pyenv, each start takes
 * five times the CPU time. Only `python3` is redirected, so that the user's PATH still chooses all other programs.
 */
function preferSystemPython(): void {
  const python = "/usr/bin/python3";
  if (!existsSync(python)) return;
  const directory = join(import.meta.dirname, "../../build/python");
  mkdirSync(directory, { recursive: true });
  try {
    symlinkSync(python, join(directory, "python3"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
  process.env["PATH"] = `${directory}:${process.env["PATH"]}`;
}
