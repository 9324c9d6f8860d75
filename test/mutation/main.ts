/** `./test/mutate`: mutates the code that decides access, and fails if a mutant survives that is not listed as harmless. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { areas } from "./areas.ts";
import { buildMutatedCpp } from "./cpp-build.ts";
import { harmless } from "./harmless.ts";
import type { Mutant } from "./mutants.ts";
import { instrumented, type Order, type Outcome } from "./order.ts";

const usage = `Usage: ./test/mutate [--survivors] [AREA...]

Mutate the code that decides access, and run its nearest tests for each mutant. Exit with status 1 if a mutant
survives that test/mutation/harmless.ts does not list. Run it as root.

  --survivors  try only the mutants that the previous run did not kill and that are not harmless

Areas: ${Object.keys(areas).join(", ")}`;

const directory = "build/mutation";
const areaMsMax = 1_800_000;
const idOf = ({ file, name }: Mutant) => `${file} ${name}`;

/** Prints the area's results. False: something is wrong. */
function evaluate(area: string, onlySurvivors: boolean): boolean {
  const { mutants, sources } = instrumented(area);
  buildMutatedCpp(sources);
  const killedFile = `${directory}/${area}.killed`;
  const before = new Set(onlySurvivors && existsSync(killedFile) ? readFileSync(killedFile, "utf8").split("\n") : []);
  const indexesOf = (has: (mutant: Mutant) => boolean) => [...mutants.keys()].filter((index) => has(mutants[index]!));
  const isHarmless = ({ file, name }: Mutant) => harmless[file]?.[name] !== undefined;
  const killedBefore = indexesOf((mutant) => before.has(idOf(mutant)));
  const skipped = onlySurvivors ? [...killedBefore, ...indexesOf(isHarmless)] : [];
  const outcome = runTests({ area, skipped, outcomeFile: `${directory}/${area}.json` });
  if (outcome === undefined) return false;

  const killed = new Set([...killedBefore, ...outcome.killed, ...outcome.timedOut]);
  writeFileSync(killedFile, mutants.flatMap((mutant, index) => (killed.has(index) ? idOf(mutant) : [])).join("\n"));
  let [survivors, excused, wronglyExcused] = [0, 0, 0];
  for (const [index, { file, line, name }] of mutants.entries()) {
    const isExcused = isHarmless({ file, line, name });
    if (killed.has(index) && isExcused) {
      wronglyExcused++;
      console.log(`${file}:${line} is listed as harmless, but a test kills it: ${name}`);
    } else if (isExcused) excused++;
    else if (!killed.has(index)) {
      survivors++;
      console.log(
        `${file}:${line} ${outcome.reached.includes(index) ? "survives" : "changes nothing in any test"}: ${name}`,
      );
    }
  }
  for (const test of outcome.unrepeatable)
    console.log(`note: this test cannot be repeated, and kills nothing: ${test}`);
  const seconds = Math.round(Object.values(outcome.cpuMs).reduce((sum, ms) => sum + ms, 0) / 1_000);
  console.log(
    `${area}: ${mutants.length} mutants, ${killed.size} killed (${outcome.timedOut.length} by a time limit), ${excused} harmless, ${survivors} survivors; ${seconds} s of processor time`,
  );
  return survivors + wronglyExcused === 0;
}

/** Undefined: a test fails without a mutant, or the process did not end. */
function runTests(order: Order): Outcome | undefined {
  rmSync(order.outcomeFile, { force: true });
  const vitest = [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--reporter=dot",
    "--root",
    ".",
    "--config",
    "test/mutation/vitest.config.ts",
  ];
  const { status, stdout, stderr } = spawnSync(process.execPath, vitest, {
    env: { ...process.env, WEAVE_MUTATION: JSON.stringify(order) },
    encoding: "utf8",
    timeout: areaMsMax,
    maxBuffer: 256 * 1_024 * 1_024,
  });
  if (status === 0) return JSON.parse(readFileSync(order.outcomeFile, "utf8")) as Outcome;
  console.log(`${stdout}${stderr}\n${order.area}: the tests do not pass without mutants, or did not end`);
  return undefined;
}

const { values, positionals } = parseArgs({
  options: { survivors: { type: "boolean", default: false }, help: { type: "boolean", default: false } },
  allowPositionals: true,
});
if (values.help || positionals.some((area) => !Object.hasOwn(areas, area))) {
  console.log(usage);
  process.exit(values.help ? 0 : 64);
}
mkdirSync(directory, { recursive: true });
const results = (positionals.length > 0 ? positionals : Object.keys(areas)).map((area) =>
  evaluate(area, values.survivors),
);
process.exitCode = results.includes(false) ? 1 : 0;
