/** vitest's global setup. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";

/**
 * Runs `prepare-machine.sh`, which prints its own errors.
 * @throws if this is a container whose cgroups cannot be prepared
 */
export function setup(): void {
  execFileSync("sh", [join(import.meta.dirname, "prepare-machine.sh")], { stdio: ["ignore", "ignore", "inherit"] });
}
