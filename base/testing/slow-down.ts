/** Imitates an overloaded machine for one process, without loading the real one. */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/** For `forMs`, stops the process for `pauseMs` whenever it has used one more tick of CPU time. */
export async function slowDown(pid: number, pauseMs: number, forMs: number): Promise<void> {
  const ticks = () => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ").slice(11, 13).join();
  for (const end = performance.now() + forMs; performance.now() < end;) {
    process.kill(pid, "SIGSTOP");
    await sleep(pauseMs);
    const before = ticks();
    process.kill(pid, "SIGCONT");
    while (ticks() === before && performance.now() < end) await sleep(2);
  }
}
