/**
 * The whole mesh under virtual time, with faults from seeds. Each change plays small meshes, and the full run also large
 * ones. A seed that fails prints the command that plays it again, made small.
 */
import { describe, expect, it } from "vitest";
import { expectNoViolation, isFull, jobsOf } from "./expect-seeds.ts";
import { basicKinds, faultKinds, occasionalKinds } from "./faults.ts";
import { generate, hostsMax } from "./generate.ts";
import { hostsOf } from "./scenario.ts";
import { playSeed, type SeedJob } from "./seed-worker.ts";

describe("a simulated mesh keeps every rule", { timeout: 3_000_000 }, () => {
  it("with two to five hosts and all features", async () => {
    const jobs = jobsOf(isFull ? 400 : 22, { features: true }).filter(({ seed }) => hostsOf(generate(seed)) <= 5);
    const summary = await expectNoViolation(jobs);
    console.log(summary.text());
    if (isFull) expect(faultKinds.filter((kind) => (summary.faults.get(kind) ?? 0) < 20)).toEqual([]);
  });

  it("when its range is nearly full", async () => {
    const isTight = ({ seed }: SeedJob) => generate(seed).launches.some(({ range }) => range.prefixLength > 24);
    await expectNoViolation(jobsOf(isFull ? 400 : 40).filter(isTight));
  });

  it("with real cryptography", async () => {
    await expectNoViolation(jobsOf(isFull ? 50 : 1, { hosts: 3, crypto: "real" }));
  });

  // These reach corners that mixed scenarios seldom do.
  it.runIf(isFull).each(basicKinds)(
    "under every two kinds of fault, struck often: %s and each later kind",
    async (kind) => {
      const pairs = basicKinds.slice(basicKinds.indexOf(kind)).map((other) => [kind, other]);
      await expectNoViolation(pairs.flatMap((faults) => jobsOf(10, { hosts: 3, faults })));
    },
  );

  it.runIf(isFull)("under each occasional kind of fault together with every other kind", async () => {
    const pairs = occasionalKinds.flatMap((kind, at) =>
      [...basicKinds, ...occasionalKinds.slice(at)].map((other) => [kind, other]),
    );
    await expectNoViolation(jobsOf(pairs.length, { hosts: 3 }).map((job, at) => ({ ...job, faults: pairs[at] })));
  });

  it.runIf(isFull)(`with 6 to ${hostsMax} hosts`, async () => {
    await expectNoViolation(jobsOf(hostsMax - 5).map((job) => ({ ...job, hosts: job.seed + 5 })));
  });
});

it("a seed plays the same way twice, and another seed another way", async () => {
  const traceOf = async (seed: number) =>
    (await playSeed({ seed, hosts: 2, features: true, crypto: "stand-in" })).trace;
  const first = await traceOf(7);
  expect(await traceOf(7)).toBe(first);
  expect(await traceOf(8)).not.toBe(first);
});
