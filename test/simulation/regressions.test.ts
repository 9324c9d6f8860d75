/** Short scenarios for faults that random seeds once found. A seed would go stale with each change of the product. */
import { expect, it } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { portNames } from "./features/machine.ts";
import type { Host } from "./host.ts";
import type { LaunchOptions } from "./host-deps.ts";
import { shownOn } from "./operator.ts";
import { inOwnTask } from "./promises.ts";
import { type Outcome, play, type Step } from "./scenario.ts";
import { World } from "./world.ts";

interface Mesh {
  /** For each host, its differences from a public host that dials h1. */
  readonly hosts: readonly Partial<LaunchOptions>[];
  readonly features?: boolean;
  readonly healAt: number;
}

const range = parseCidr("10.32.0.0/16") as Cidr;

function launchesOf(hosts: Mesh["hosts"]): readonly LaunchOptions[] {
  const usual = { range, restartWindowMs: 6_000, discovery: true, connectionLimit: 0 };
  return hosts.map((host, index) => ({ ...usual, targets: index === 0 ? [] : ["h1"], ...host }));
}

function outcomeOf({ hosts, features = false, healAt }: Mesh, steps: readonly Step[]): Promise<Outcome> {
  const launches = launchesOf(hosts);
  const start = launches.flatMap(({ spare }, launch): Step[] => (spare ? [] : [{ at: 100 * launch, launch }]));
  const scenario = { seed: 1, launches, features, steps: [...start, ...steps], healAt, settledAt: healAt + 30_000 };
  return inOwnTask(() => play(scenario, { crypto: standInCrypto }));
}

it("a restored host uses the LAN settings that the mesh returns to it", async () => {
  const outcome = await outcomeOf({ hosts: [{}, {}], features: true, healAt: 12_000 }, [
    { at: 3_000, use: { kind: "create-network", host: 0, network: "red" } },
    { at: 5_000, fault: { kind: "snapshot", host: 1, containers: "gone", afterMs: 4_000, forMs: 1_000 } },
    { at: 6_000, use: { kind: "bridge", host: 1, port: portNames[0] as string, network: "red" } },
  ]);
  expect(outcome).toMatchObject({ violations: [], faults: { snapshot: 1 }, eventsByName: { bridge: 1 } });
});

// By the void tokens that h1 knows, the block is h4's. By those that h4 knows, it is h1's.
it("two hosts do not give each other for ever the addresses whose tokens a seal made void", async () => {
  const address = { address: range.address + 9, prefixLength: range.prefixLength };
  const outcome = await outcomeOf({ hosts: [{}, {}, {}, {}], healAt: 30_000 }, [
    { at: 2_000, work: { kind: "claim", host: 2, container: "c0", address } },
    { at: 4_000, fault: { kind: "partition", groups: [[1], [0, 2, 3]], forMs: 8_000 } },
    { at: 4_500, work: { kind: "eject", host: 2, releaseSeconds: 0 } },
    { at: 9_000, fault: { kind: "one-way", from: 0, to: undefined, forMs: 21_000 } },
    { at: 9_010, work: { kind: "attach", host: 3, container: "c0" } },
    { at: 10_000, work: { kind: "recover", host: 1, dismisses: true } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("a connection is shown that a dial to an ejected host made to its successor", async () => {
  const links = { from: 1, to: 2, oneWay: true };
  const outcome = await outcomeOf({ hosts: [{}, { targets: ["h1", "h3"] }, { discovery: false }], healAt: 20_000 }, [
    { at: 1_000, fault: { kind: "kill", host: 1, forMs: 500 } },
    { at: 3_000, fault: { kind: "remove", host: 2, by: 0, afterMs: 6_000, leaves: false } },
    { at: 8_000, fault: { kind: "delay", links, affliction: { delayMs: 400 }, forMs: 2_000 } },
    { at: 8_300, fault: { kind: "kill", host: 1, forMs: 500 } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("a value that a restored host shares is not displaced by one that it forgot", () => {
  const world = new World({ seed: 1, crypto: standInCrypto, launches: launchesOf([{}, {}]) });
  const [admin, other] = world.hosts as readonly [Host, Host];
  const run = (forMs: number) => world.time.runUntil(world.time.now + forMs);
  const share = (value: number) => {
    admin.request({ kind: "share", name: "common/0", value: Uint8Array.of(value) }, () => undefined);
    run(1_000);
  };
  for (const host of world.hosts) world.launch(host);
  run(5_000);
  const backup = admin.disk.copy();
  for (const value of [1, 2]) share(value);
  for (const host of world.hosts) host.kill();
  admin.disk.restore(backup);
  admin.start();
  share(3);
  other.start();
  run(20_000);
  for (const { router } of world.hosts) expect(router?.values.get("common/0")).toEqual(Uint8Array.of(3));
});

it("a dismissed admin that is fenced gives the addresses of its void token again when the fence lifts", async () => {
  const spare = { spare: true } as const;
  const outcome = await outcomeOf({ hosts: [{}, {}, {}, spare, spare], healAt: 23_000 }, [
    { at: 3_000, fault: { kind: "clone", host: 1, onto: 3, forMs: 13_000 } },
    { at: 9_000, work: { kind: "recover", host: 1, dismisses: true } },
    { at: 10_000, work: { kind: "attach", host: 2, container: "c0" } },
    { at: 12_000, fault: { kind: "clone", host: 0, onto: 4, forMs: 10_000 } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("a container keeps its address although a clone starts while its host checks its store", async () => {
  const outcome = await outcomeOf({ hosts: [{}, {}, { spare: true, targets: ["h2"] }], healAt: 20_000 }, [
    { at: 3_000, work: { kind: "attach", host: 0, container: "c0" } },
    { at: 4_000, fault: { kind: "partition", groups: [[0], [1, 2]], forMs: 5_000 } },
    { at: 5_000, fault: { kind: "lost-sync", host: 0, slowMs: 20, forMs: 500 } },
    { at: 8_000, work: { kind: "attach", host: 0, container: "c0" } },
    { at: 8_000, fault: { kind: "clone", host: 0, onto: 2, forMs: 8_000 } },
    { at: 8_100, work: { kind: "attach", host: 2, container: "n0" } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("a mesh that has lost every copy of its ring can found another", async () => {
  const outcome = await outcomeOf({ hosts: [{}, {}], healAt: 12_000 }, [
    { at: 110, fault: { kind: "snapshot", host: 1, containers: "gone", afterMs: 4_000, forMs: 2_000 } },
    { at: 4_000, fault: { kind: "remove", host: 0, by: 1, afterMs: 4_000, leaves: false } },
  ]);
  expect(outcome).toMatchObject({ violations: [], eventsByName: { "ring-known": 4 } });
});

it("an admin without a ring does not found another while a member is away, and does not wait for a lost admin", () => {
  const world = new World({ seed: 1, crypto: standInCrypto, launches: launchesOf([{}, {}, {}]) });
  const [founder, heir, member] = world.hosts as readonly [Host, Host, Host];
  const run = (forMs: number) => world.time.runUntil(world.time.now + forMs);
  const foundOn = (host: Host) => {
    host.request({ kind: "found" }, () => undefined);
    run(1_000);
    return host.ipam?.range !== undefined;
  };
  for (const host of world.hosts) world.launch(host);
  run(8_000);
  world.operator.start({ kind: "recover", host: heir.index, dismisses: false });
  run(2_000);
  for (const host of world.hosts) host.kill();
  heir.disk.restore(new Map([...heir.disk.copy()].filter(([key]) => !key.startsWith("ipam/"))));
  heir.start();
  run(1_000);
  expect(heir.router?.status().founding).toMatchObject({ isLost: true, missing: [member.name] });
  expect(foundOn(heir)).toBe(false);
  heir.request({ kind: "eject", peer: member.identity.key, name: member.name, releaseSeconds: 0 }, () => undefined);
  run(1_000);
  expect(shownOn(heir, founder.identity.key)?.state).toBe("admin");
  expect(foundOn(heir)).toBe(true);
});
