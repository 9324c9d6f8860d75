/** Plays seeds for a test. A seed that fails prints the command that plays it again, made small. */
import { availableParallelism } from "node:os";
import { expect } from "vitest";
import { playSeed, type SeedJob, type SeedReport, shrunk } from "./seed-worker.ts";
import { playSeeds } from "./seeds.ts";
import { Summary } from "./summary.ts";

export const isFull = process.env["WEAVE_TEST_FULL"] === "1";

/** The seeds from 1 to `count`. */
export function jobsOf(count: number, wished: Partial<SeedJob> = {}): SeedJob[] {
  return Array.from({ length: count }, (_, at) => ({ seed: at + 1, hosts: undefined, crypto: "stand-in", ...wished }));
}

/** Divides `jobs` among several tests, so that a long run reports a failure before its last seed. */
export function inBatches(jobs: readonly SeedJob[]): { firstSeed: number; jobs: SeedJob[] }[] {
  const size = 250;
  return jobs.flatMap(({ seed }, at) =>
    at % size === 0 ? [{ firstSeed: seed, jobs: jobs.slice(at, at + size) }] : [],
  );
}

export async function expectNoViolation(jobs: readonly SeedJob[]): Promise<Summary> {
  const summary = new Summary();
  const failures: string[] = [];
  let firstFailed: SeedJob | undefined;
  const take = (report: SeedReport, job: SeedJob) => {
    summary.add(report);
    if (report.violations.length === 0) return;
    firstFailed ??= job;
    failures.push(`${report.violations.join("\n  ")}\nagain: ${report.replay}`);
  };
  // Other test files run beside this one, and each thread must first load and compile the product.
  if (isFull) await playSeeds(jobs, availableParallelism(), take);
  else for (const job of jobs) take(await playSeed(job), job);
  if (firstFailed) failures.unshift(await shrunk(firstFailed));
  expect(failures, failures.join("\n")).toEqual([]);
  expect(summary.seeds).toBe(jobs.length);
  return summary;
}
