/**
 * Stops the start of a container until the router has written rules into its network namespace, for Docker before release 28
 * (decision 0175). These releases create the namespace after their last call to the plugin.
 *
 * - Docker then opens the sandbox's file for writing, to mount the namespace there. The router has a lease on that file, so the kernel
 *   lets Docker wait (fcntl(2), "Leases").
 * - A lease ends with the router. So the container's interface has another name until the rules are written. If the router has ended,
 *   Docker does not find the interface, and the start fails.
 */
import { closeSync, constants, mkdirSync, openSync, rmSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../../host/addon.ts";
import { renameLink } from "../../host/netlink/link.ts";
import { describeErrno } from "../../host/netlink/socket.ts";
import { netnsIdentityIfAny, netnsOfProcess, ownNetnsIdentity } from "../../host/netns.ts";
import type { Namespace } from "../containers/container-kernel.ts";

/** A container whose namespace exists, and whose first instruction has not run. */
export interface Paused extends Namespace {
  readonly id: string;
}

interface Barrier {
  /** The path by which the router reaches the sandbox's file. */
  readonly sandboxFile: string;
  /** The name under which Docker looks for the interface, and another one. */
  readonly interfaceName: string;
  readonly hiddenName: string;
  /** False when Docker has given the start up. */
  isStarting(): boolean;
  /** Gets all containers of Docker that are at this point of their start. If it throws, the start fails. */
  prepare(paused: readonly Paused[]): Promise<void>;
}

const pollMs: Millis = 5;

/**
 * Resolves when the barrier stands. `passed` resolves when the start goes on or was given up.
 * @throws the system's error; so does `passed`, and the errors of `prepare`
 */
export async function raiseBarrier(barrier: Barrier): Promise<{ readonly passed: Promise<void> }> {
  const { sandboxFile, interfaceName, hiddenName } = barrier;
  mkdirSync(dirname(sandboxFile), { recursive: true, mode: 0o755 });
  const file = openSync(sandboxFile, constants.O_RDONLY | constants.O_CREAT, 0o644);
  const errno = loadAddon().takeReadLease(file);
  if (errno !== 0) {
    closeSync(file);
    rmSync(sandboxFile);
    throw new Error(
      `cannot take a lease on ${sandboxFile}: ${describeErrno(errno).text}. Check the sysctl fs.leases-enable`,
    );
  }
  await renameLink(interfaceName, hiddenName).catch((error: Error) => {
    closeSync(file);
    throw error;
  });
  async function pass(): Promise<void> {
    while (loadAddon().isLeaseBroken(file) === 0) {
      if (!barrier.isStarting()) return rmSync(sandboxFile, { force: true });
      await sleep(pollMs, undefined, { ref: false });
    }
    await barrier.prepare(await pausedContainers());
    await renameLink(hiddenName, interfaceName);
  }
  return { passed: pass().finally(() => closeSync(file)) };
}

/**
 * runc has two children at this point: the container's first process, and Docker's hook, whose arguments are `libnetwork-setkey`, flags,
 * and the container's id. O(processes).
 */
async function pausedContainers(): Promise<readonly Paused[]> {
  const read = (pid: number, file: string) =>
    // A process may end at any time.
    readFile(`/proc/${pid}/${file}`, "latin1").catch(() => "");
  const pids = (await readdir("/proc")).map(Number).filter(Number.isInteger);
  const processes = await Promise.all(
    pids.map(async (pid) => {
      // The program's name is in parentheses, and may contain anything.
      const [, name, parent] = /^\d+ \((.*)\) \S (\d+) /s.exec(await read(pid, "stat")) ?? [];
      return { pid, name, parent };
    }),
  );
  const paused: Paused[] = [];
  // Docker starts the hook as /proc/PID/exe.
  for (const hook of processes.filter(({ name }) => name === "exe")) {
    const id = /^libnetwork-setkey\0(?:-[^\0]*\0)*([0-9a-f]{64})\0/.exec(await read(hook.pid, "cmdline"))?.[1];
    // A process in a container could have the same arguments.
    if (id === undefined || (await netnsIdentityIfAny(netnsOfProcess(hook.pid))) !== ownNetnsIdentity) continue;
    for (const { pid } of processes.filter(({ parent }) => parent === hook.parent)) {
      const identity = await netnsIdentityIfAny(netnsOfProcess(pid));
      if (identity !== undefined && identity !== ownNetnsIdentity)
        paused.push({ id, identity, netns: netnsOfProcess(pid) });
    }
  }
  return paused;
}
