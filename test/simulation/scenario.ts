/**
 * A scenario is data: the hosts' launch options, and timed steps. Three acts: hosts launch; faults and work run
 * together; faults stop, and after a bounded time of quiet everything must have converged.
 */
import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { tapped } from "./broadcast-tap.ts";
import { checkAlways } from "./checkers.ts";
import type { Fault } from "./faults.ts";
import { isAboutBarrier } from "./features/barrier-checker.ts";
import { Lan } from "./features/lan.ts";
import { checkAbsence, checkFeatures, checkRestart } from "./features/rules.ts";
import { Site } from "./features/site.ts";
import type { FeatureWork } from "./features/work.ts";
import { keepEndingExcuses } from "./healing.ts";
import { checkHomes } from "./homes-checker.ts";
import type { LaunchOptions } from "./host-deps.ts";
import { type MoveStep, playAttack } from "./interference/attack.ts";
import type { Interference } from "./interference/stage.ts";
import { isolated } from "./isolation.ts";
import { MembersChecker } from "./members-checker.ts";
import { checkMerges } from "./merge-checker.ts";
import { awaitEndOfOutage } from "./outage.ts";
import { runPromises } from "./promises.ts";
import { RecordSamples } from "./record-samples.ts";
import { RuntimeHost } from "./runtimes/runtime-host.ts";
import type { RuntimeWork } from "./runtimes/work.ts";
import { checkSettled } from "./settled-checkers.ts";
import { SharedValuesChecker } from "./shared-values-checker.ts";
import { strike } from "./strike.ts";
import { awaitSeveredConnections } from "./strike-underlay.ts";
import { TermsChecker } from "./terms-checker.ts";
import { type Work, Workload } from "./workload.ts";
import { World } from "./world.ts";

export type Step =
  | { readonly at: Millis; readonly launch: number }
  | { readonly at: Millis; readonly fault: Fault }
  | { readonly at: Millis; readonly work: Work }
  | { readonly at: Millis; readonly use: FeatureWork }
  | { readonly at: Millis; readonly runtime: RuntimeWork }
  | MoveStep;

export interface Scenario {
  readonly seed: number;
  readonly launches: readonly LaunchOptions[];
  /** The routers run their features. */
  readonly features?: boolean;
  /** The first host has models of Docker, podman and CNI, and the rules are those of `runtimes/`. */
  readonly runtimes?: boolean;
  /** A confined host attacks, and the rules are those of `interference/`. */
  readonly interference?: Interference;
  readonly steps: readonly Step[];
  /** Faults end here. */
  readonly healAt: Millis;
  /** Everything has settled by here. */
  readonly settledAt: Millis;
}

export interface Outcome {
  readonly seed: number;
  readonly hosts: number;
  readonly violations: readonly string[];
  /** Equal for two runs of one scenario. */
  readonly trace: string;
  /** How often each excuse hid a broken rule (`excuses.ts`). */
  readonly excused: Readonly<Record<string, number>>;
  readonly answered: number;
  readonly refused: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly eventsByName: Readonly<Record<string, number>>;
}

/** After the faults: enough time for most hosts to share a value. */
const lastValuesMs: Millis = 20_000;
/** Events between two looks at everything. */
const checkEvery = 1000;

export interface PlayDeps {
  readonly crypto: Crypto;
  readonly log?: ((line: string) => void) | undefined;
}

/** Plays a scenario to its end, or to the first broken assertion of a router, which counts as a violation. Needs `inOwnTask`. */
export function play(scenario: Scenario, deps: PlayDeps): Outcome {
  const world = new World({ ...deps, seed: scenario.seed, launches: scenario.launches });
  const workload = new Workload(world);
  // It would end a real router.
  const unhandled = (cause: unknown) => world.violate(`a promise was rejected unhandled: ${(cause as Error).stack}`);
  process.on("unhandledRejection", unhandled);
  try {
    const twice = (broadcast: string) => world.violate(`a router took broadcast ${broadcast} for news twice`);
    const violate = (rule: string) => world.violate(rule);
    const body = () => {
      const { interference, runtimes, steps } = scenario;
      if (interference)
        playAttack(
          world,
          interference,
          steps.filter((step) => "move" in step),
        );
      else if (runtimes) enactWithRuntimes(world, scenario);
      else enact(world, workload, scenario);
    };
    tapped(
      twice,
      () => world.skippedMs,
      () => isolated(violate, body),
    );
  } catch (cause) {
    world.violate(cause instanceof Error ? (cause.stack ?? cause.message) : String(cause));
  }
  runPromises();
  process.off("unhandledRejection", unhandled);
  return {
    seed: scenario.seed,
    hosts: hostsOf(scenario),
    violations: world.violations,
    trace: world.trace.digest,
    excused: Object.fromEntries(world.excuses.counts),
    answered: workload.answered,
    refused: workload.refused,
    faults: Object.fromEntries(world.faultCounts),
    eventsByName: Object.fromEntries(world.eventCounts),
  };
}

function enact(world: World, workload: Workload, scenario: Scenario): void {
  const { time } = world;
  assert(scenario.healAt < scenario.settledAt, "there is time to settle");
  const lan = new Lan(world);
  const sites = scenario.features ? world.hosts.map((host) => new Site(world, lan, host)) : [];
  // A host's terms and its place in the underlay may be set at the moment of its launch.
  const faultsFirst = scenario.steps.toSorted(
    (a, b) => Number(b.at === 0 && "fault" in b) - Number(a.at === 0 && "fault" in a),
  );
  for (const step of faultsFirst) time.schedule(step.at, () => takeStep(world, workload, sites, step));
  workload.keepSending(scenario.settledAt);
  const values = new SharedValuesChecker(world);
  values.keepTelling(scenario.healAt + lastValuesMs);
  time.schedule(scenario.healAt, () => {
    world.heal();
    for (const { machine } of sites) machine.refusesRulesUntil = 0;
    keepEndingExcuses(world);
  });
  const samples = new RecordSamples();
  time.afterEach = () => {
    if (scenario.features) runPromises();
    for (const { router } of sites) router?.barrierChecker.afterEvent();
    world.ownership.check();
    if (time.ran % checkEvery !== 0) return;
    checkAlways(world);
    samples.take(world.runningHosts);
  };
  const members = new MembersChecker(world, world.operator);
  const terms = new TermsChecker(world);
  const settleMs = scenario.settledAt - scenario.healAt;
  time.runUntil(scenario.settledAt);
  awaitSeveredConnections(world, settleMs);
  awaitEndOfOutage(world, settleMs);
  world.awaitFences(settleMs);
  members.checkSettled();
  checkSettled(world);
  samples.take(world.runningHosts);
  checkMerges(world, samples);
  terms.checkSettled();
  values.check();
  const withFeatures = (check: typeof checkFeatures) => {
    if (scenario.features && world.violations.every(isAboutBarrier)) check(world, sites);
  };
  withFeatures(checkFeatures);
  withFeatures(checkRestart);
  checkHomes(world, () => withFeatures(checkFeatures));
  withFeatures(checkAbsence);
}

function enactWithRuntimes(world: World, { steps, healAt }: Scenario): void {
  const host = new RuntimeHost(
    world,
    steps.some((step) => "runtime" in step && step.runtime.kind === "reboot"),
  );
  for (const { index, launch } of world.hosts)
    if (!launch.spare) world.time.schedule(100 * index, () => world.launch(world.host(index)));
  for (const step of steps) {
    if ("runtime" in step) world.time.schedule(step.at, () => host.take(step.runtime));
    else if ("fault" in step) world.time.schedule(step.at, () => strike(world, step.fault));
  }
  world.time.runUntil(healAt);
  host.settle();
}

function takeStep(world: World, workload: Workload, sites: readonly Site[], step: Step): void {
  if ("launch" in step) world.launch(world.host(step.launch));
  else if ("work" in step) workload.start(step.work);
  else if ("use" in step) sites[step.use.host]?.use(step.use);
  else if ("fault" in step) {
    world.log(`FAULT ${JSON.stringify(step.fault)}`);
    strike(world, step.fault);
  }
}

/** Spare machines do not count. */
export function hostsOf(scenario: Scenario): number {
  return scenario.launches.filter(({ spare }) => !spare).length;
}
