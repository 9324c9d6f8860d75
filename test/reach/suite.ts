/** The tests that compare the decision function with the kernel, one for each seed. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { installation } from "../../host/program.ts";
import { dockerRelease } from "../lab/support/runtimes/docker-host.ts";
import { compare } from "./compare.ts";
import { reachLab } from "./lab.ts";
import { configurationOf, pairOf } from "./seeds.ts";

const printedMax = 5;

/** Returns the seeds that WEAVE_TEST_REACH names, as `7`, `1..200` or `7,20..29`. @throws if it has another form */
function chosenSeeds(): readonly number[] | undefined {
  return process.env["WEAVE_TEST_REACH"]?.split(",").flatMap(seedsIn);
}

function seedsIn(text: string): readonly number[] {
  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(text) ?? [];
  if (!(Number(first) <= Number(last)))
    throw new Error(`WEAVE_TEST_REACH has "${text}". Use seeds or ranges, such as 7,20..29`);
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, at) => Number(first) + at);
}

/** To be called at the top of a test file. */
export function describeReach(defaultSeeds: readonly number[]): void {
  const lab = reachLab();
  const cases = (chosenSeeds() ?? defaultSeeds).map((seed) => [seed, pairOf(seed).join(" with ")] as const);
  test.each(cases)("seed %i: %s", async (seed) => {
    const context = [
      `configuration: ${JSON.stringify(configurationOf(seed))}`,
      `To repeat: WEAVE_TEST_DOCKER=${dockerRelease} WEAVE_TEST_REACH=${seed} ./test/run test/lab/security/reach.slow.test.ts`,
    ];
    const { disagreements, counts } = await compare(lab, seed).catch((cause) => {
      throw new Error([String(cause), ...context].join("\n"), { cause });
    });
    const texts = disagreements.map(({ text }) => text);
    if (texts.length > 0) {
      const log = join(installation, "build", `reach-${seed}.log`);
      await mkdir(join(log, ".."), { recursive: true });
      await writeFile(log, `${[...texts, ...context].join("\n")}\n`);
      expect.fail(
        [`${texts.length} disagreements; ${log} has all`, ...texts.slice(0, printedMax), ...context].join("\n"),
      );
    }
    // A lab in which nothing passes would agree with a function that denies everything.
    expect(counts.get("allowed")).toBeGreaterThan(50);
    expect(counts.get("delivered frames")).toBeGreaterThan(0);
  });
}
