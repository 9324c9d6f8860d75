/** Short scenarios about deferred starts, for reboots.test.ts and the mutants. */
import type { Millis } from "../../../base/time.ts";
import type { Scenario } from "../scenario.ts";
import { runtimeScenario, workFromMs } from "./draw.ts";
import { type Command, networkNames, type RuntimeWork, type Settings } from "./work.ts";

type Work = readonly (readonly [afterMs: Millis, RuntimeWork])[];

const plain: Settings = { app: "web", networks: ["weave"], hasRoute: false, hasHealthCheck: false, restart: "always" };
const run = (container: string, settings: Partial<Settings> = {}): Command => {
  return { kind: "run", runtime: "docker", container, ...plain, ...settings };
};
const sidecar = (container: string, sidecarOf: string) =>
  run(container, { sidecarOf, networks: [], restart: "unless-stopped" });
const command = (kind: "start" | "stop" | "exit" | "remove", container: string): Command => {
  return { kind, runtime: "docker", container };
};
const powerCut = { kind: "reboot", routerAfterMs: 100, dockerAfterMs: 1_000 } as const;

/** Five containers that must come back, and one that must not. They run after 3 s. */
const containers: Work = [
  [0, run("docker0", { app: "db" })],
  [500, run("docker1", { restart: "unless-stopped", networks: networkNames })],
  [1_000, run("docker2", { restart: "on-failure", networks: ["back"] })],
  [1_500, run("docker3", { restart: "no" })],
  [2_000, sidecar("side0", "docker0")],
  [2_500, sidecar("side1", "side0")],
];

/** Each number of milliseconds gets a power cut, after which `work` happens at that time. */
function afterEachCut(times: readonly Millis[], work: (afterMs: Millis) => Work): Work {
  return times.flatMap((afterMs, round) => {
    const at = 4_000 + 12_000 * round;
    return [[at, powerCut], ...work(afterMs).map(([ms, step]) => [at + ms, step] as const)];
  });
}

/** Docker's API answers a little more than 2 s after a power cut, and the router's starts take about a second. */
const duringStarts = [1_500, 2_100, 2_200, 2_300, 2_450, 2_600];

const powerCutOfSix: Work = [
  [0, run("docker0", { networks: networkNames })],
  ...[1, 2, 3, 4, 5].map((at) => [500 * at, run(`docker${at}`)] as const),
  [4_000, powerCut],
];

/** Docker's restart of docker0 collides with the router's start of docker5, whose lock then passes to a user's start. */
const startAfterCollision: Work = [
  ...powerCutOfSix,
  [6_300, command("exit", "docker0")],
  [7_300, command("start", "docker5")],
];

/** Adds a copy of h1's disk, which boots on a spare machine before h1's containers start, and runs for 10 s. */
function withCopy(scenario: Scenario, afterMs: Millis): Scenario {
  const copy = { at: workFromMs + afterMs, fault: { kind: "clone", host: 0, onto: 2, forMs: 10_000 } } as const;
  const launches = scenario.launches.concat(
    scenario.launches.slice(0, 1).map((h1) => ({ ...h1, spare: true, targets: ["h2"] })),
  );
  return { ...scenario, launches, steps: [...scenario.steps, copy] };
}

export const rebootStories = (seed: number) => ({
  "a power cut, and a restart of dockerd": runtimeScenario(seed, [
    ...containers,
    [4_000, powerCut],
    [10_000, { kind: "reboot", dockerAfterMs: 100 }],
  ]),
  "power cuts during the deferred starts": runtimeScenario(seed, [
    ...containers,
    ...afterEachCut(duringStarts, (afterMs) => [[afterMs, powerCut]]),
  ]),
  "a router that launches long after dockerd": runtimeScenario(seed, [
    ...containers,
    [4_000, { ...powerCut, routerAfterMs: 20_000 }],
    [26_000, { kind: "events-end" }],
  ]),
  "the option is turned on while the host is down": runtimeScenario(seed, [
    [0, { ...powerCut, deferredStarts: "off" }],
    ...containers.map(([afterMs, step]) => [4_000 + afterMs, step] as const),
    [8_000, { ...powerCut, deferredStarts: "on" }],
    [12_000, { kind: "events-end" }],
  ]),
  "a copy of the disk boots at the same time": withCopy(
    runtimeScenario(seed, [
      ...containers,
      [4_000, { ...powerCut, dockerAfterMs: 5_000 }],
      [60_000, { kind: "events-end" }],
    ]),
    5_000,
  ),
  "router crashes during the deferred starts": runtimeScenario(seed, [
    ...containers,
    ...afterEachCut([0, 5, 20, 100, 200], (afterMs) => [
      [10, { kind: "crash", port: "own", phase: "plugged", afterMs, forMs: 2_500 }],
    ]),
  ]),
  "a boot script that starts the same containers": runtimeScenario(seed, [
    ...containers,
    ...afterEachCut(duringStarts, (afterMs) => ["docker3", "docker1"].map((name) => [afterMs, command("start", name)])),
  ]),
  "a stopped sidecar with a stale error": runtimeScenario(seed, [
    ...containers,
    [3_000, command("stop", "side1")],
    [3_000, command("stop", "side0")],
    [3_500, command("start", "side1")],
    [4_000, command("start", "side0")],
    [5_000, powerCut],
  ]),
  "a user starts and stops a container that waits": runtimeScenario(seed, [
    ...containers,
    ...Array.from({ length: 8 }, (_, at) => [3_000 + 300 * at, run(`docker${4 + at}`)] as const),
    [7_000, powerCut],
    [9_300, command("start", "docker11")],
    [9_300, command("stop", "docker11")],
    [9_300, command("remove", "docker10")],
  ]),
  "a container that exits while others wait": runtimeScenario(seed, [
    ...containers,
    ...afterEachCut([2_300, 2_370, 2_440, 2_510], (afterMs) =>
      ["docker0", "docker1", "docker2"].map((name, at) => [afterMs + 100 * at, command("exit", name)]),
    ),
  ]),
  "a boot script that waits for a start that the router refuses": runtimeScenario(seed, startAfterCollision),
  "a boot script whose start fails after the router's": runtimeScenario(seed, [
    ...startAfterCollision,
    [9_030, { kind: "refusal", after: 0 }],
  ]),
  // The kernel fails the router's first start of docker5, and the script's. The router's second one collides in between.
  "a boot script whose start fails like the router's first": runtimeScenario(seed, [
    ...powerCutOfSix,
    [7_080, { kind: "refusal", after: 0 }],
    [8_068, command("exit", "docker0")],
    [8_618, command("start", "docker5")],
    [10_350, { kind: "refusal", after: 0 }],
  ]),
  // The kernel refuses rules in the router's start of docker5, and a device in the script's, which has waited for the lock.
  "a boot script whose start fails with another error than the router's": runtimeScenario(seed, [
    ...powerCutOfSix,
    [7_060, command("start", "docker5")],
    [7_080, { kind: "refusal", after: 0 }],
    [7_340, { kind: "refusal", after: 3 }],
  ]),
});
