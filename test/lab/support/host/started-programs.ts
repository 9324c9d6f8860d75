/** Shows whether a router starts programs. */
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { MeshLab } from "../mesh-lab.ts";

/** Whether the router of a host runs a program to its end during `work`, or in the `ms` after it. */
export async function startsPrograms(
  lab: MeshLab,
  host: string,
  ms: number,
  work?: () => Promise<void>,
): Promise<boolean> {
  const pid = (await lab.ok(host, "cat", "/run/weave/router.pid")).trim().split(/\s/)[0];
  // `cminflt` of proc_pid_stat(5): the page faults of the children that have ended.
  const faults = async () => (await readFile(`/proc/${pid}/stat`, "utf8")).split(") ")[1]?.split(" ")[8];
  const before = await faults();
  await work?.();
  await sleep(ms);
  return (await faults()) !== before;
}
