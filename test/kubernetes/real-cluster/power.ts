/** A power cut for a node. Unlike the lab's own, it also removes the control groups of pods. */
import { readdir, readFile, rmdir, stat } from "node:fs/promises";
import { netnsOfName } from "../../../host/netns.ts";
import { processesIn, withDescendants } from "../../../weave-cli/lab/process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { unplug } from "../../../weave-cli/lab/underlay.ts";
import { powerOff, powerOn } from "../../../weave-cli/lab/virtual-host.ts";

/** Kills the node's programs and pods, and removes its namespaces with all their interfaces, rules and mounts. */
export async function cutPower(labName: string, hostName: string): Promise<void> {
  const lab = await readLab(labName);
  const host = hostNamed(lab, hostName);
  const { ino } = await stat(netnsOfName(host.netns));
  const own = await processesIn(new Set([ino]), []);
  // Otherwise the router could react to the lost cable, and the runtime could start a container after the listing.
  for (const { pid } of own) pause(pid);
  // Before the kill, so that no peer gets a reset from a closing socket.
  await unplug(lab, host);
  const all = await withDescendants(own);
  const groups = new Set((await Promise.all(all.map(({ pid }) => controlGroupsOf(pid)))).flat());
  await powerOff(lab, host);
  for (const group of groups) await rmdir(group).catch(() => {});
}

/** Gives the node new namespaces and its cable. No program runs in it. */
export async function restorePower(labName: string, hostName: string): Promise<void> {
  const lab = await readLab(labName);
  await powerOn(lab, hostNamed(lab, hostName));
}

/** A process may have ended by now, as in the next function. */
function pause(pid: number): void {
  try {
    process.kill(pid, "SIGSTOP");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** The folders that the runtime made for a container. They belong to the machine, and would outlive the node. */
async function controlGroupsOf(pid: number): Promise<readonly string[]> {
  const text = await readFile(`/proc/${pid}/cgroup`, "utf8").catch(() => "");
  const path = /\/k8s\.io\/[0-9a-f]{64}$/m.exec(text)?.[0];
  if (path === undefined) return [];
  // Version 1 has a tree for each controller.
  return ["", ...(await readdir("/sys/fs/cgroup"))].map((tree) => `/sys/fs/cgroup/${tree}${path}`);
}
