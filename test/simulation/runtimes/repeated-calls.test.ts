/**
 * Every call that a runtime makes for a container may reach the router twice: at once, after a crash, or between any
 * two later calls. No command may fail because of it, and the rules of `rules.ts` must hold throughout.
 * features/docker/answer.test.ts has the calls for pools and networks.
 */
import { expect, test } from "vitest";
import { played } from "../by-hand.ts";
import { runtimeScenario } from "./draw.ts";
import type { Command, Repeat, RuntimeName, RuntimeWork } from "./work.ts";

const releases = [
  { release: "Docker 28", seed: 2 },
  { release: "an older Docker", seed: 1 },
];
const settings = { app: "db", networks: ["weave"], hasRoute: true, hasHealthCheck: false };
const inOrder: readonly Repeat["when"][] = ["at once", "after a crash"];
/** A container's life has six calls, so these copies reach into the life of its successor. */
const late = Array.from({ length: 8 }, (_, at) => ({ afterCalls: at + 1 }));

/**
 * Plays one round for each repeat. In a round, a container with a chosen MAC is replaced by one without, which is then
 * restarted and removed. Returns the number of commands that failed, and the addresses of Docker's interfaces.
 */
async function playRounds(seed: number, runtime: RuntimeName, repeats: readonly Repeat[], address?: string) {
  const subject = { runtime, container: `${runtime}0` };
  const run = { kind: "run", ...subject, ...settings, hasRoute: runtime !== "cni", address } as const;
  const round: readonly Command[] = [
    { ...run, hasMac: true },
    run,
    { kind: "restart", ...subject },
    { kind: "remove", ...subject },
  ];
  const work = repeats.flatMap((repeat, number) =>
    [repeat, ...round].map((step, at): [number, RuntimeWork] => [15_000 * number + 1_000 * at, step]),
  );
  const lines: string[] = [];
  const { violations, eventsByName } = await played(runtimeScenario(seed, work), (line) => lines.push(line));
  expect([violations, eventsByName["call repeated"]]).toEqual([[], repeats.length]);
  const addresses = lines.flatMap((line) => /CreateEndpoint .*"weave-id".*?"Address":"([\d.]+)/.exec(line)?.[1] ?? []);
  return {
    failures: lines.flatMap((line) => new RegExp(`${subject.container} failed: (.*)`).exec(line)?.[1] ?? []),
    // The last address belongs to the container that the simulator starts at the end of each scenario.
    addresses: new Set(addresses.slice(0, -1)),
  };
}

const dockerCalls = [
  "IpamDriver.RequestAddress",
  "NetworkDriver.CreateEndpoint",
  "NetworkDriver.Join",
  "NetworkDriver.Leave",
  "NetworkDriver.DeleteEndpoint",
  "IpamDriver.ReleaseAddress",
];

test.each(dockerCalls.flatMap((call) => releases.map((release) => ({ call, ...release }))))(
  "$release: a repeated $call fails no command, and the container keeps its address",
  async ({ call, seed }) => {
    const repeats = [...late, ...inOrder].map((when): Repeat => ({ kind: "repeat", call, when }));
    // One release asks for a fixed address, and the other relies on the container's lease.
    const { failures, addresses } = await playRounds(seed, "docker", repeats, seed === 2 ? "10.32.0.77" : undefined);
    expect([failures, addresses.size]).toEqual([[], 1]);
  },
);

test.each(dockerCalls.slice(0, 3))("a %s that arrives after Docker gave up fails no later start", async (call) => {
  const repeats = late.map((when): Repeat => ({ kind: "repeat", call, when, isAbandoned: true }));
  const { failures } = await playRounds(2, "docker", repeats, "10.32.0.77");
  expect(failures).toEqual(repeats.map(() => "the runtime gave up"));
});

// These runtimes wait for the plugin's process, so a copy cannot overtake their next call.
test.each([
  ["podman", "setup"],
  ["podman", "teardown"],
  ["cni", "ADD"],
  ["cni", "DEL"],
] as const)("%s: a repeated %s fails no command", async (runtime, call) => {
  const repeats = [...inOrder, { afterCalls: 1 }].map((when): Repeat => ({ kind: "repeat", call, when }));
  expect((await playRounds(2, runtime, repeats)).failures).toEqual([]);
});

// While dockerd starts, the first Join times out waiting for the labels, and Docker uses its response, which has no
// routes. The copy is still waiting when the API comes up. It must not open the port, as nobody reads its response.
test.each(releases)("$release: a repeated Join that could learn the labels opens no port", async ({ seed }) => {
  const { violations, eventsByName } = await played(
    runtimeScenario(seed, [
      [0, { kind: "run", runtime: "docker", container: "docker0", ...settings }],
      [2_000, { kind: "repeat", call: "NetworkDriver.Join", when: { afterMs: 1_000 } }],
      [2_010, { kind: "docker-restart" }],
    ]),
  );
  expect([violations, eventsByName["call repeated"]]).toEqual([[], 1]);
});
