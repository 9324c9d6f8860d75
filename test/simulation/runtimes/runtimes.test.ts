/** Containers' lives under faults. A seed that fails prints the command that plays it again, made small. */
import { expect, test } from "vitest";
import { played } from "../by-hand.ts";
import { expectNoViolation, inBatches, isFull, jobsOf } from "../expect-seeds.ts";
import { keepSteps, shrink } from "../shrink.ts";
import { crashPoints, drawRuntimeScenario, runtimeScenario } from "./draw.ts";
import { networkNames, type RuntimeWork, runtimeNames } from "./work.ts";

test.each(inBatches(jobsOf(isFull ? 1_000 : 6, { runtimes: true })))(
  "the runtimes' containers keep every rule under random faults, from seed $firstSeed",
  { timeout: 3_000_000 },
  async ({ jobs }) => {
    await expectNoViolation(jobs);
  },
);

test.each([
  ["a router launches although the row of an ended container cannot be written", 13],
  ["the rules of an egress port are removed if the port vanished while the router was down", 157],
  ["a container keeps its address if dockerd is killed in the middle of its start", 17],
  ["a sidecar need not start if its target is re-created during the deferred starts", 455],
  ["a request for the networks that a killed dockerd leaves unanswered is an expected failure", 725],
])("%s", async (_, seed) => {
  expect((await played(drawRuntimeScenario(seed))).violations).toEqual([]);
});

/** Only Docker has an egress interface, and CNI's ports are never plugged before their rules. */
const crashes = runtimeNames.flatMap((runtime) =>
  crashPoints
    .filter(({ port, phase }) => (port === "own" ? runtime !== "cni" || phase !== "plugged" : runtime === "docker"))
    .map((point) => ({ runtime, ...point })),
);

test.each(crashes)("$runtime: the router crashes when the $port port is $phase", async ({ runtime, port, phase }) => {
  const subject = { runtime, container: `${runtime}0` };
  const settings = { app: "db", networks: networkNames, hasRoute: runtime !== "cni", hasHealthCheck: false };
  const { violations, eventsByName } = await played(
    runtimeScenario(2, [
      [0, { kind: "crash", port, phase, afterMs: 0, forMs: 500 }],
      [10, { kind: "run", ...subject, ...settings }],
      [3_000, { kind: "restart", ...subject }],
    ]),
  );
  expect([violations, eventsByName[`crash of ${port} port ${phase}`]]).toEqual([[], 1]);
});

const onTwoNetworks = {
  kind: "run",
  runtime: "docker",
  app: "web",
  networks: ["back", "weave"],
  hasHealthCheck: false,
} as const;

test("the egress port waits for the routes if Docker's API falls silent between a container's two networks", async () => {
  // The restart of the other container keeps the API silent. Each round moves that moment further into the start.
  const rounds = [210, 240, 270].flatMap((afterMs, round): [number, RuntimeWork][] => {
    const at = 2_000 + 8_000 * round;
    return [
      [at, { ...onTwoNetworks, container: "docker1", hasRoute: true }],
      [at + afterMs, { kind: "docker-restart" }],
      [at + 6_000, { kind: "remove", runtime: "docker", container: "docker1" }],
    ];
  });
  const { violations } = await played(
    runtimeScenario(2, [[0, { ...onTwoNetworks, container: "docker0", hasRoute: false }], ...rounds]),
  );
  expect(violations).toEqual([]);
});

test("multicast moves to the remaining network if the router sees an interface leave before Docker reports it", async () => {
  const subject = { runtime: "docker", container: "docker0" } as const;
  const { violations, eventsByName } = await played(
    runtimeScenario(2, [
      [0, { ...onTwoNetworks, ...subject, hasRoute: false }],
      [5_000, { kind: "repeat", call: "NetworkDriver.DeleteEndpoint", when: { afterMs: 500 }, isAbandoned: true }],
      [5_010, { kind: "disconnect", ...subject, network: "back" }],
    ]),
  );
  expect([violations, eventsByName["call repeated"]]).toEqual([[], 1]);
});

test.each(["docker", "podman"] as const)(
  "%s: a re-created container keeps both of its addresses, unless the label that the policy selects has changed",
  async (runtime) => {
    const run = { kind: "run", runtime, container: `${runtime}0`, networks: networkNames } as const;
    const settings = { hasRoute: false, hasHealthCheck: false };
    const { violations, eventsByName } = await played(
      runtimeScenario(2, [
        [0, { ...run, ...settings, app: "web", version: "1" }],
        [2_000, { ...run, ...settings, app: "web", version: "2", hasRoute: true }],
        [4_000, { ...run, ...settings, app: "web" }],
        [6_000, { ...run, ...settings, app: "db" }],
      ]),
    );
    expect([violations, eventsByName["address inherited"], eventsByName["address changed"]]).toEqual([[], 4, 2]);
  },
);

test("a running container gets its address again when it is reconnected to a network", async () => {
  const subject = { runtime: "docker", container: "docker0" } as const;
  const rounds = networkNames.flatMap((network, round): [number, RuntimeWork][] => [
    [2_000 + 4_000 * round, { kind: "disconnect", ...subject, network }],
    [3_000 + 4_000 * round, { kind: "connect", ...subject, network }],
  ]);
  const { violations, eventsByName } = await played(
    runtimeScenario(2, [[0, { ...onTwoNetworks, ...subject, hasRoute: false }], ...rounds]),
  );
  expect([violations, eventsByName["docker connect"], eventsByName["address changed"]]).toEqual([[], 2, undefined]);
});

test("a scenario shrinks to the steps that matter, and still plays", async () => {
  const scenario = drawRuntimeScenario(3);
  const kept = shrink(scenario, ({ steps }) => steps.includes(7) && steps.includes(55), 150);
  expect(kept.steps).toEqual([7, 55]);
  expect((await played(keepSteps(scenario, kept))).violations).toEqual([]);
});

test("a seed plays the same way twice, and has each kind of disorder", async () => {
  const [first, second] = [await played(drawRuntimeScenario(3)), await played(drawRuntimeScenario(3))];
  expect(second).toEqual(first);
  expect(Object.keys(first.eventsByName)).toEqual(
    expect.arrayContaining(["call repeated", "call overtaken", "change refused"]),
  );
});
