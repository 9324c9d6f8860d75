/** A server for the releases of `publishRelease` inside a machine, so that it needs no network and ends with the machine. */
import { cpSync } from "node:fs";
import { machine as processor } from "node:os";
import { join } from "node:path";
import type { Machine } from "./machine.ts";

export const repository = "http://127.0.0.1:8000";

/** `packages` is the folder that the machine sees as `/packages`. */
export async function serveDownloads(machine: Machine, packages: string): Promise<void> {
  cpSync(process.execPath, join(packages, "node"), { force: false });
  // Node needs libatomic, which the machine must not have before the package's dependencies bring it.
  const libatomic = `/usr/lib/${processor()}-linux-gnu/libatomic.so.1`;
  cpSync(libatomic, join(packages, "server-libraries/libatomic.so.1"), { dereference: true, force: false });
  cpSync(join(import.meta.dirname, "downloads-program.ts"), join(packages, "server.ts"));
  await machine.ok(
    "systemd-run",
    "--setenv=LD_LIBRARY_PATH=/packages/server-libraries",
    "/packages/node",
    "/packages/server.ts",
  );
  await machine.ok("curl", "--retry", "60", "--retry-connrefused", "--retry-delay", "1", repository);
}
