/** Loads the addon that lets tests call parts of the packet thread (native/testing/). It does not ship. */
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
const isSanitized = process.env["WEAVE_TEST_SANITIZED"] === "1";

/** Builds the addon if a source has changed, and returns its path. `hooks` has the same cipher library as the product. */
export function buildHooks(name: "hooks" | "hooks-openssl" = "hooks"): string {
  execFileSync("make", ["-s", "-C", root, isSanitized ? "sanitized" : "testing"]);
  return join(root, isSanitized ? "build/sanitized" : "build", `testing/${name}.node`);
}

/** The caller declares the functions that it uses. */
export function loadHooks(): unknown {
  return createRequire(import.meta.url)(buildHooks());
}
