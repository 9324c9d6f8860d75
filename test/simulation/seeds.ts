/**
 * Runs many seeds on as many threads as there are cores, and reports each result as it ends. A thread takes the next
 * seed when it has finished one, so a slow seed does not delay the others. The run always continues: a thread that
 * dies, or does not finish a seed in `seedMaxMs`, counts as a violation of that seed, and another thread takes its
 * place.
 */
import { Worker } from "node:worker_threads";
import { replayOf, type SeedJob, type SeedReport } from "./seed-worker.ts";

/** Minutes more than the largest scenario takes on a busy machine. */
const seedMaxMs = 15 * 60_000;
/** Room for young objects: with less the collector takes a tenth of the time. */
const resourceLimits = { maxYoungGenerationSizeMb: 96 };

/** Reports come in the order in which seeds end. `jobs` is asked for the next one when a thread has time. */
export async function playSeeds(
  jobs: Iterable<SeedJob>,
  threads: number,
  onReport: (report: SeedReport, job: SeedJob) => void,
): Promise<void> {
  const waiting = jobs[Symbol.iterator]();
  const runThread = (): Promise<void> =>
    new Promise<void>((resolve, reject) => {
      const worker = new Worker(new URL("./seed-worker.ts", import.meta.url), { resourceLimits });
      let job: SeedJob | undefined;
      let deadline: NodeJS.Timeout | undefined;
      const feed = () => {
        const next = waiting.next();
        job = next.done ? undefined : next.value;
        if (!job) return void worker.terminate().then(() => resolve());
        worker.postMessage(job);
        deadline = setTimeout(() => replace(new Error(`not done in ${seedMaxMs / 60_000} minutes`)), seedMaxMs);
      };
      const replace = (cause: unknown) => {
        clearTimeout(deadline);
        worker.removeAllListeners();
        if (job) onReport(deathOf(job, cause), job);
        void worker.terminate().then(runThread).then(resolve, reject);
      };
      worker.on("message", (report: SeedReport) => {
        clearTimeout(deadline);
        if (job) onReport(report, job);
        feed();
      });
      worker.on("error", (cause) => (job ? replace(cause) : reject(cause)));
      feed();
    });
  await Promise.all(Array.from({ length: threads }, runThread));
}

/** The thread crashed while playing its seed, for example out of memory. */
function deathOf(job: SeedJob, cause: unknown): SeedReport {
  const rule = `the thread died: ${cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)}`;
  const none = { answered: 0, refused: 0, excused: {} };
  const { seed, hosts = 0 } = job;
  const outcome = { seed, hosts, violations: [rule], trace: "", faults: {}, eventsByName: {} };
  return { ...none, ...outcome, milliseconds: 0, replay: replayOf(job) };
}
