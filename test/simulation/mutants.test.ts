/**
 * Tests the simulator: each mutant of the product breaks a rule within 200 seeds. The lines that mutants change are
 * looked up each time; the seeds are played in `--full`.
 */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { type Mutant, mutants, mutated } from "./mutants.ts";
import type { SeedJob, SeedReport } from "./seed-worker.ts";
import { playSeeds } from "./seeds.ts";

const full = process.env["WEAVE_TEST_FULL"] !== undefined;
const seedsMax = 200;

/** The mutant's seed first, then all; none is begun after one was found. */
async function firstFailure(mutant: Mutant): Promise<SeedReport | undefined> {
  const failed: SeedReport[] = [];
  const play = (seeds: Iterable<number>) => {
    const jobs = function* () {
      for (const seed of seeds) if (failed.length === 0) yield jobOf(mutant, seed);
    };
    const take = (report: SeedReport) => void (report.violations.length > 0 && failed.push(report));
    return playSeeds(jobs(), availableParallelism(), take, mutant);
  };
  await play([mutant.seed]);
  await play(Array.from({ length: seedsMax }, (_, index) => index + 1));
  return failed[0];
}

function jobOf({ connectionLimit, hosts = 4, faults, features, nats }: Mutant, seed: number): SeedJob {
  return {
    seed,
    hosts,
    connectionLimit,
    faults,
    features: features ?? false,
    nats: nats ?? false,
    crypto: "stand-in",
  };
}

describe("a mutant", () => {
  it.each(mutants)("has its line in the product: $name", (mutant) => {
    const text = readFileSync(path.resolve(import.meta.dirname, "../..", mutant.file), "utf8");
    expect(mutated(mutant, text)).not.toBe(text);
  });

  it.runIf(full).each(mutants)(`is caught within ${seedsMax} seeds: $name`, { timeout: 600_000 }, async (mutant) => {
    const found = await firstFailure(mutant);
    console.log(`${mutant.name}: seed ${found?.seed}: ${found?.violations[0]}`);
    expect(found?.violations).not.toBeUndefined();
    // The same seed passes without the mutant.
    const reports: SeedReport[] = [];
    await playSeeds([jobOf(mutant, found?.seed ?? 0)], 1, (report) => reports.push(report));
    expect(reports.flatMap(({ violations }) => violations)).toEqual([]);
  });
});
