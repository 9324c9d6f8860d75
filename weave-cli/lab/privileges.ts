/**
 * Decides whether a lab command runs as it is, or again in a user namespace. `namespaces.sh` does the work, because its
 * checks must also run in a clone that has no Node yet.
 */
import type { Server } from "node:net";
import { readText } from "../../host/files/text-file.ts";
import { installation } from "../../host/program.ts";
import { run, runInForeground } from "../../host/run.ts";
import { labError } from "./error.ts";
import { inheritedSocketVariable } from "./map-proxy.ts";

const script = `${installation}/weave-cli/lab/namespaces.sh`;
const refusedStatus = 9;
/** CAP_NET_ADMIN and CAP_SYS_ADMIN, as a mask of capabilities (capabilities(7)). */
const neededCapabilities = (1n << 12n) | (1n << 21n);

/** Whether this process can manage labs without entering a user namespace. */
export function isPrivileged(): boolean {
  const effective = /^CapEff:\s*(\w+)$/m.exec(readText("/proc/self/status") ?? "")?.[1] ?? "0";
  return process.geteuid?.() === 0 && (BigInt(`0x${effective}`) & neededCapabilities) === neededCapabilities;
}

/**
 * Checks that this user can start a lab on this machine. `words` are the arguments of `weave`, which the remedy repeats.
 * @throws LAB_NOT_POSSIBLE
 */
export async function assertLabCanRun(words: readonly string[]): Promise<void> {
  const options = { acceptStatus: [0, refusedStatus], timeoutMs: 60_000 };
  const { status, stderr } = await run("sh", [script, "check", ...words], options);
  // `errorText` adds the prefix and the indentation again. It also appends the error's code, which the final line break
  // keeps out of the suggested command.
  if (status !== 0) throw labError("LAB_NOT_POSSIBLE", stderr.replace(/^weave: /, "").replaceAll("\n  ", "\n"));
}

/**
 * Runs `weave` with these arguments in the user namespace of this user's labs, and returns its exit status. That
 * command cannot reach the machine's network, so it needs `mapSocket` to open a map.
 */
export function runInUserNamespace(words: readonly string[], mapSocket?: Server): Promise<number> {
  const environment = mapSocket === undefined ? {} : { [inheritedSocketVariable]: "3" };
  return runInForeground("sh", [script, "enter", ...words], environment, mapSocket);
}
