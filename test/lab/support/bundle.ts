/**
 * The global setup of the labs. It bundles the programs as the packages do, and `meshLab` runs those. Loading hundreds
 * of source files takes three times the CPU time, and the labs start thousands of commands and routers.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { installation } from "../../../host/program.ts";

/** @throws if the sources cannot be bundled */
export function setup(): void {
  execFileSync("sh", [join(import.meta.dirname, "bundle.sh"), process.execPath], { stdio: "inherit" });
  process.env["WEAVE_TEST_LAUNCHER"] = join(installation, "build/bundle/weave");
}
