/** Plays one seed: in a worker thread for each message, or called directly. */
import { parentPort } from "node:worker_threads";
import { realCrypto } from "../../crypto/primitives.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { FaultKind } from "./faults.ts";
import { generate } from "./generate.ts";
import { drawInterference } from "./interference/draw.ts";
import { inOwnTask } from "./promises.ts";
import { drawRuntimeScenario } from "./runtimes/draw.ts";
import { type Outcome, play, type Scenario } from "./scenario.ts";
import { formatSteps, type Kept, keepSteps, parseSteps, ruleOf, shrink } from "./shrink.ts";

export interface SeedJob {
  readonly seed: number;
  /** Undefined: as many as the seed draws. */
  readonly hosts: number | undefined;
  /** Only these kinds of fault, whatever the seed draws. */
  readonly faults?: readonly FaultKind[] | undefined;
  /** Whether the routers run their features, whatever the seed draws. */
  readonly features?: boolean | undefined;
  /** A scenario of `runtimes/`, which ignores the three fields above. */
  readonly runtimes?: boolean | undefined;
  /** A scenario of `interference/`, which ignores them too. */
  readonly interference?: boolean | undefined;
  readonly crypto: "stand-in" | "real";
  /** Play these steps of the scenario only (`shrink.ts`). */
  readonly keep?: string | undefined;
}

export interface SeedReport extends Outcome {
  readonly milliseconds: number;
  /** The command that plays this seed again. */
  readonly replay: string;
}

/** Plays of one shrinking at most. */
const shrinkPlaysMax = 150;

export function playSeed(job: SeedJob, log?: (line: string) => void): Promise<SeedReport> {
  return inOwnTask(() => playNow(job, log));
}

function playNow(job: SeedJob, log?: (line: string) => void): SeedReport {
  const began = performance.now();
  const scenario = scenarioOf(job);
  const crypto = job.crypto === "real" ? realCrypto : standInCrypto;
  const outcome = play(scenario, { crypto, log });
  return { ...outcome, milliseconds: Math.round(performance.now() - began), replay: replayOf(job) };
}

function drawnFor(job: SeedJob): Scenario {
  if (job.interference) return drawInterference(job.seed);
  return job.runtimes ? drawRuntimeScenario(job.seed) : generate(job.seed, job);
}

function scenarioOf(job: SeedJob): Scenario {
  const { keep } = job;
  const drawn = drawnFor(job);
  return keep === undefined ? drawn : keepSteps(drawn, parseSteps(keep));
}

/** The scenario's steps, numbered, in the order in which they come. */
export function showScenario(job: SeedJob): string {
  const { steps } = drawnFor(job);
  const kept = new Set(job.keep === undefined ? steps.keys() : parseSteps(job.keep).steps);
  return [...steps.entries()]
    .filter(([index]) => kept.has(index))
    .toSorted(([, a], [, b]) => a.at - b.at)
    .map(([index, step]) => `${String(index).padStart(4)} ${JSON.stringify(step)}`)
    .join("\n");
}

/** Shrinks a failing seed. Returns the command that replays it, and the violation. */
export function shrunk(job: SeedJob): Promise<string> {
  return inOwnTask(() => shrunkNow(job));
}

function shrunkNow(job: SeedJob): string {
  const [first = ""] = playNow(job).violations;
  const rule = ruleOf(first);
  const withKept = (kept: Kept): SeedJob => ({ ...job, keep: formatSteps(kept) });
  const fails = (kept: Kept) => playNow(withKept(kept)).violations.some((violation) => ruleOf(violation) === rule);
  const kept = shrink(drawnFor(job), fails, shrinkPlaysMax);
  const small = playNow(withKept(kept));
  return [
    `seed ${job.seed} shrunk to ${kept.steps.length} steps: ${small.replay}`,
    ...small.violations.slice(0, 3),
  ].join("\n  ");
}

export function replayOf({ seed, hosts, faults, features, runtimes, interference, crypto, keep }: SeedJob): string {
  const size = hosts === undefined ? "" : ` --hosts ${hosts}`;
  const only = faults === undefined ? "" : ` --faults ${faults.join()}`;
  const above = features === undefined ? "" : ` --${features ? "" : "no-"}features`;
  const kept = keep === undefined ? "" : ` --keep ${keep}`;
  return `./test/simulate --seed ${seed}${runtimes ? " --runtimes" : ""}${interference ? " --interference" : ""}${size}${only}${above}${kept}${crypto === "real" ? " --real-crypto" : ""}`;
}

parentPort?.on("message", (job: SeedJob) => void playSeed(job).then((report) => parentPort?.postMessage(report)));
