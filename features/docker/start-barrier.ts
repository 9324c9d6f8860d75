/**
 * Pauses the start of a container until the router has written rules into its network namespace. This is for Docker
 * before release 28 (features/allowlists/README.md#blocking-dockers-resolver), which creates the namespace after its
 * last call to the plugin.
 *
 * - Docker then opens the sandbox's file for writing, to mount the namespace there. The router holds a file lease on
 *   it, so the kernel blocks Docker's call (fcntl(2), "Leases").
 * - A lease ends if the router exits, and the container would then start without its rules. To prevent that, the
 *   container's interface has another name until the rules are written. If the router has exited, Docker does not find
 *   the interface, and the start fails.
 */
import { closeSync, constants, mkdirSync, openSync, rmSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fallBackTo } from "../../base/ignored-errors.ts";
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
  /** The name under which Docker looks for the interface. */
  readonly interfaceName: string;
  /** The name that the interface has while the barrier stands, so that Docker cannot find it. */
  readonly hiddenName: string;
  /** Returns false once Docker has abandoned the start. */
  isStarting(): boolean;
  /**
   * Writes the rules. It gets all Docker containers that are paused at this point of their start. If it throws, the
   * start fails.
   */
  prepare(paused: readonly Paused[]): Promise<void>;
}

const pollMs: Millis = 5;

/**
 * Sets up the barrier, and resolves when it is in place. The returned promise `passed` resolves when the start
 * continues or is abandoned.
 * @throws the system's error. `passed` rejects with the system's error, or with that of `prepare`.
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
      `cannot acquire a lease on ${sandboxFile}: ${describeErrno(errno).text}. Check the fs.leases-enable sysctl`,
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
 * Finds the containers that wait at a barrier. At this point runc has two children: the container's first process, and
 * Docker's hook, whose arguments are `libnetwork-setkey`, flags, and the container's id. O(processes).
 */
async function pausedContainers(): Promise<readonly Paused[]> {
  const read = (pid: number, file: string) =>
    // A process may end at any time.
    readFile(`/proc/${pid}/${file}`, "latin1").catch(fallBackTo("", "process-is-unreadable"));
  const pids = (await readdir("/proc")).map(Number).filter(Number.isInteger);
  const processes = await Promise.all(
    pids.map(async (pid) => {
      // In /proc/PID/stat the program's name is in parentheses, and may contain any character.
      const [, name, parent] = /^\d+ \((.*)\) \S (\d+) /s.exec(await read(pid, "stat")) ?? [];
      return { pid, name, parent };
    }),
  );
  const paused: Paused[] = [];
  // Docker starts the hook as /proc/PID/exe, so its process name is `exe`.
  for (const hook of processes.filter(({ name }) => name === "exe")) {
    const id = /^libnetwork-setkey\0(?:-[^\0]*\0)*([0-9a-f]{64})\0/.exec(await read(hook.pid, "cmdline"))?.[1];
    // Accept only a hook in the host's network namespace, because a process in a container could fake the same
    // arguments.
    if (id === undefined || (await netnsIdentityIfAny(netnsOfProcess(hook.pid))) !== ownNetnsIdentity) continue;
    for (const { pid } of processes.filter(({ parent }) => parent === hook.parent)) {
      const identity = await netnsIdentityIfAny(netnsOfProcess(pid));
      if (identity !== undefined && identity !== ownNetnsIdentity)
        paused.push({ id, identity, netns: netnsOfProcess(pid) });
    }
  }
  return paused;
}
