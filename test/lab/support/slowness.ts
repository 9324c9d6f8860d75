/**
 * How many times slower this machine is now than at rest, measured by the time to start Node; at least 1. Tests scale
 * their time limits by it, so that busy processors do not fail them.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** On a machine that has nothing else to do. */
const nodeStartMs = 45;

export async function slownessNow(): Promise<number> {
  const tries: number[] = [];
  for (let i = 0; i < 3; i++) {
    const since = performance.now();
    await promisify(execFile)(process.execPath, ["-e", "0"]);
    tries.push(performance.now() - since);
  }
  return Math.max(1, (tries.toSorted((a, b) => a - b)[1] as number) / nodeStartMs);
}
