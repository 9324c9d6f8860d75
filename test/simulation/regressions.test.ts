/** Short scenarios for faults that random seeds once found, or seldom draw. A seed would go stale with each change of the product. */
import { expect, it } from "vitest";
import { alike, attaches, played, range, runningFor, scenarioOf, tinyRange } from "./by-hand.ts";
import { portNames } from "./features/machine.ts";
import type { Host } from "./host.ts";
import { shownOn } from "./operator.ts";
import type { Outcome, Step } from "./scenario.ts";

const outcomeOf = (...described: Parameters<typeof scenarioOf>) => played(scenarioOf(...described));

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
  const world = runningFor(5_000, alike(2));
  const [admin, other] = world.hosts as readonly [Host, Host];
  const share = (value: number) => {
    admin.request({ kind: "share", name: "common/0", value: Uint8Array.of(value) }, () => undefined);
    world.run(1_000);
  };
  const backup = admin.disk.copy();
  for (const value of [1, 2]) share(value);
  for (const host of world.hosts) host.kill();
  admin.disk.restore(backup);
  admin.start();
  share(3);
  other.start();
  world.run(20_000);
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

it("a mesh founds another ring if only an ejected host has the old one", async () => {
  const outcome = await outcomeOf({ hosts: [{}, {}, {}], healAt: 12_000 }, [
    { at: 110, fault: { kind: "snapshot", host: 1, containers: "gone", afterMs: 4_000, forMs: 2_000 } },
    { at: 2_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
    { at: 4_000, fault: { kind: "remove", host: 0, by: 1, afterMs: 4_000, leaves: false } },
  ]);
  expect(outcome).toMatchObject({ violations: [], eventsByName: { "ring-known": 6 } });
});

it("an admin without a ring does not found another while a member is away, and does not wait for a lost admin", () => {
  const world = runningFor(8_000, alike(3));
  const [founder, heir, member] = world.hosts as readonly [Host, Host, Host];
  const foundOn = (host: Host) => {
    host.request({ kind: "found" }, () => undefined);
    world.run(1_000);
    return host.ipam?.range !== undefined;
  };
  world.operator.start({ kind: "recover", host: heir.index, dismisses: false });
  world.run(2_000);
  for (const host of world.hosts) host.kill();
  heir.disk.restore(new Map([...heir.disk.copy()].filter(([key]) => !key.startsWith("ipam/"))));
  heir.start();
  world.run(1_000);
  expect(heir.router?.status().founding).toMatchObject({ isLost: true, missing: [member.name] });
  expect(foundOn(heir)).toBe(false);
  heir.request({ kind: "eject", peer: member.identity.key, name: member.name, releaseSeconds: 0 }, () => undefined);
  world.run(1_000);
  expect(shownOn(heir, founder.identity.key)?.state).toBe("admin");
  expect(foundOn(heir)).toBe(true);
});

/** Two hosts with 15 usable addresses each, of which h2 uses one, and a spare machine. */
function inTinyRange(steps: readonly Step[]): Promise<Outcome> {
  const host = { range: tinyRange, restartWindowMs: 3_000, targets: ["h1", "h2"] };
  const hosts = [host, host, { ...host, spare: true } as const];
  return outcomeOf({ hosts, healAt: 30_000 }, [...attaches(1_000, 1, 1), ...steps]);
}

// h1 receives the same with and without the clone, and must assign addresses without it. So no protocol can do better.
it("a host that is cloned while it checks its store owns what the clone gave away, until it is connected again", async () => {
  const outcome = await inTinyRange([
    { at: 5_000, fault: { kind: "partition", groups: [[0], [1, 2]], forMs: 20_000 } },
    { at: 5_000, fault: { kind: "kill", host: 0, forMs: 1_000 } },
    { at: 7_000, fault: { kind: "clone", host: 0, onto: 2, forMs: 7_000 } },
    ...attaches(12_000, 1, 16),
  ]);
  expect(outcome).toMatchObject({ violations: [], answered: 17 });
  expect(outcome.eventsByName).toMatchObject({ "space-donated": 2, "store-unconfirmed": 1, "own-space-lost": 1 });
});

it("a host that is restored while it checks its store quarantines its own addresses, and no others", async () => {
  const restored: readonly Step[] = [
    { at: 5_000, fault: { kind: "snapshot", host: 0, containers: "gone", afterMs: 3_000, forMs: 1_000 } },
    ...attaches(6_000, 0, 1),
    { at: 7_000, fault: { kind: "kill", host: 0, forMs: 999 } },
  ];
  expect(await inTinyRange([...restored, ...attaches(20_000, 0, 2)])).toMatchObject({ violations: [], refused: 0 });
  expect(await inTinyRange([...restored, ...attaches(20_000, 0, 15)])).toMatchObject({ violations: [], refused: 1 });
});

it("a restored host gives no address again while the host that has it is out of reach", async () => {
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 36_000 }, [
    ...attaches(1_000, 0, 1),
    { at: 3_000, fault: { kind: "snapshot", host: 0, containers: "found", afterMs: 4_000, forMs: 500 } },
    ...attaches(4_000, 1, 1),
    { at: 6_000, fault: { kind: "partition", groups: [[1], [0, 2]], forMs: 30_000 } },
    { at: 9_000, launch: 2 },
    ...attaches(25_000, 2, 1),
  ]);
  expect(outcome).toMatchObject({ violations: [], answered: 3 });
  expect(Object.keys(outcome.excused)).toEqual(["restore: two owners"]);
});

/** Five hosts, each with a container. All rules apply, without an excuse. */
async function ofFiveHosts(steps: readonly Step[]): Promise<Outcome> {
  const containers = [0, 1, 2, 3, 4].flatMap((host) => attaches(5_000, host, 1));
  const outcome = await outcomeOf({ hosts: alike(5), healAt: 60_000 }, [...containers, ...steps]);
  expect([outcome.violations, outcome.excused]).toEqual([[], {}]);
  return outcome;
}

it("a host that was ejected while it was down gives no address to a container that asks at its launch", async () => {
  const outcome = await ofFiveHosts([
    { at: 9_000, fault: { kind: "partition", groups: [[0, 1, 2, 3], [4]], forMs: 2_000 } },
    { at: 9_999, work: { kind: "eject", host: 4, releaseSeconds: 86_400 } },
    { at: 10_000, fault: { kind: "kill", host: 4, forMs: 10_000 } },
    { at: 20_001, work: { kind: "attach", host: 4, container: "c1" } },
  ]);
  expect(outcome).toMatchObject({ answered: 5, refused: 1 });
});

it("the addresses of three lost hosts return to the two that are left", async () => {
  const steps = [2, 3, 4].flatMap((host): Step[] => [
    { at: 10_000, fault: { kind: "kill", host, forMs: 50_000 } },
    { at: 9_999, work: { kind: "eject", host, releaseSeconds: 0 } },
  ]);
  expect((await ofFiveHosts(steps)).eventsByName["space-taken-over"]).toBe(3);
});

it("only one of two separated admins takes the addresses of an ejected host", async () => {
  const outcome = await ofFiveHosts([
    { at: 8_000, work: { kind: "recover", host: 1, dismisses: false } },
    { at: 10_000, work: { kind: "eject", host: 4, releaseSeconds: 35 } },
    { at: 12_000, fault: { kind: "partition", groups: [[0], [1, 2, 3]], forMs: 48_000 } },
  ]);
  expect(outcome.eventsByName["space-taken-over"]).toBe(1);
});

/** h3 gives h4 a block, and is ejected. h2 is restored from before the transfer, and replaces the admin while h4 is away. */
function afterForgottenTransfer(h4Away: Step): Promise<Outcome> {
  return outcomeOf({ hosts: alike(4), healAt: 40_000 }, [
    ...attaches(2_000, 2, 1),
    // A restart stores the delayed writes, so that the backup shows which addresses h3 has got.
    { at: 2_600, fault: { kind: "kill", host: 1, forMs: 100 } },
    { at: 3_000, fault: { kind: "snapshot", host: 1, containers: "hidden", afterMs: 17_000, forMs: 1_000 } },
    // While h1 is down, only h3 can give addresses to h4.
    { at: 4_000, fault: { kind: "kill", host: 0, forMs: 12_000 } },
    ...attaches(12_000, 3, 1),
    { at: 18_000, work: { kind: "eject", host: 2, releaseSeconds: 0 } },
    h4Away,
    { at: 19_000, work: { kind: "recover", host: 1, dismisses: true } },
    { at: 19_500, fault: { kind: "remove", host: 0, by: 1, afterMs: 3_000, leaves: false } },
  ]);
}

it("a restored admin does not take a block that an ejected host gave to a member that is out of reach", async () => {
  const groups = [[0, 1], [2], [3]];
  const outcome = await afterForgottenTransfer({ at: 18_500, fault: { kind: "partition", groups, forMs: 21_500 } });
  expect([outcome.violations, outcome.excused]).toEqual([[], {}]);
  expect(outcome).toMatchObject({ answered: 2, faults: { snapshot: 1 }, eventsByName: { "space-taken-over": 2 } });
  expect(outcome.eventsByName).not.toHaveProperty("own-space-lost");
});

it("a restored admin takes the addresses of ejected hosts once the member that it waits for is removed too", async () => {
  const fault = { kind: "remove", host: 3, by: 1, afterMs: 0, leaves: false, isAbandoned: true } as const;
  const outcome = await afterForgottenTransfer({ at: 18_500, fault });
  expect(outcome).toMatchObject({ violations: [], eventsByName: { "space-taken-over": 2 } });
});

it("a network lists a new host by its signed name, which is not the name of the host that it replaces", async () => {
  const scenario = scenarioOf({ hosts: [{}, {}, { targets: ["h2"] }], features: true, healAt: 20_000 }, [
    { at: 3_000, work: { kind: "recover", host: 1, dismisses: false } },
    // h1 ejects h3 while h2 is down. Then h2 admits the new h3 while h1 is down, so for h2 the name is taken.
    { at: 6_000, fault: { kind: "kill", host: 1, forMs: 3_000 } },
    { at: 7_000, work: { kind: "eject", host: 2, releaseSeconds: 0 } },
    { at: 7_500, fault: { kind: "remove", host: 2, by: 0, afterMs: 3_500, leaves: false } },
    { at: 8_000, fault: { kind: "kill", host: 0, forMs: 8_000 } },
    { at: 18_000, use: { kind: "create-network", host: 2, network: "red" } },
    { at: 19_000, use: { kind: "start-container", host: 2, container: "f1", network: "red", name: "db", app: "back" } },
  ]);
  const admissions: string[] = [];
  const outcome = await played(scenario, (line) => {
    if (line.includes("h2 info host-admitted")) admissions.push(line);
  });
  expect(admissions).toContainEqual(expect.stringContaining("h3-2"));
  expect(outcome).toMatchObject({ violations: [], eventsByName: { "start-container": 1 } });
});

it("homes with changed ports reach each other by the TCP fallback of a server that has no UDP", async () => {
  const outcome = await outcomeOf({ hosts: [{}, ...alike(2, { nat: "port-restricted" })], healAt: 5_000 }, [
    { at: 0, fault: { kind: "udp-blocked", host: 0 } },
    { at: 0, fault: { kind: "new-ports", host: 1 } },
  ]);
  expect([outcome.violations, outcome.excused]).toEqual([[], { "homes: no public host has UDP": 1 }]);
});

it("a host whose ejection is taken back gets its paths again", async () => {
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 12_000 }, [
    { at: 6_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
    { at: 9_000, work: { kind: "undo-eject", host: 2 } },
  ]);
  expect(outcome).toMatchObject({ violations: [], eventsByName: { removed: 1 } });
});

it("a member sends malformed messages before any host has shared a value", async () => {
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 2_000 }, [
    { at: 1_400, fault: { kind: "hostile", host: 2, victim: 0, attack: "nonsense" } },
  ]);
  expect(outcome).toMatchObject({ violations: [], faults: { hostile: 1 } });
});

it("a node of a cluster resolves the names of other hosts, and starts no named container itself", async () => {
  const start = { kind: "start-container", container: "f1", network: "weave", name: "db", app: "back" } as const;
  const outcome = await outcomeOf({ hosts: alike(3), features: true, healAt: 12_000 }, [
    { at: 0, fault: { kind: "cluster", host: 2, cluster: "east" } },
    ...[1, 2].map((host): Step => ({ at: 11_000, use: { ...start, host } })),
  ]);
  expect(outcome).toMatchObject({ violations: [], eventsByName: { "start-container": 1 } });
});

it("a host is not refused an address of a subnet that its owner has just given to a third host", async () => {
  const subnet = { address: range.address + 0xc000, prefixLength: 24 };
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 10_000 }, [
    // h1 gives h2 a block with the whole subnet. It has just broadcast another record, so the record of the transfer waits for a moment.
    ...attaches(5_000, 1, 1),
    ...attaches(5_014, 0, 1),
    { at: 5_015, work: { kind: "attach", host: 2, container: "c0", subnet } },
  ]);
  expect(outcome).toMatchObject({ violations: [], answered: 3, refused: 0 });
});

it("two hosts of one home keep their TCP connection when one of them loses UDP", async () => {
  const outcome = await outcomeOf({ hosts: [{}, ...alike(2, { nat: "cone" })], healAt: 30_000 }, [
    { at: 0, fault: { kind: "shared-home", host: 1, housemate: 2 } },
    // Without the server they connect by datagrams, and so learn each other's private address.
    { at: 6_000, fault: { kind: "partition", groups: [[0], [1, 2]], forMs: 22_000 } },
    { at: 29_000, fault: { kind: "udp-blocked", host: 2 } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("an admin that is dismissed during an outage of days and its successor agree again on who took an ejected host's addresses", async () => {
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 22_000 }, [
    ...attaches(2_000, 2, 1),
    { at: 4_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
    { at: 6_000, fault: { kind: "outage", hosts: [1], isOff: false, hours: 720 } },
    { at: 7_000, work: { kind: "recover", host: 1, dismisses: true } },
  ]);
  expect([outcome.violations, Object.keys(outcome.excused)]).toEqual([[], ["takeover: two owners"]]);
});

it("a restored host that loses its power before it has claimed a container's address may assign that address again", async () => {
  const outcome = await outcomeOf({ hosts: alike(2), healAt: 14_000 }, [
    { at: 3_000, fault: { kind: "snapshot", host: 0, containers: "found", afterMs: 3_000, forMs: 1_000 } },
    // h2 never learns of the container, and h1 claims nothing while it waits for h2's answer.
    { at: 3_500, fault: { kind: "kill", host: 1, forMs: 10_000 } },
    ...attaches(4_000, 0, 1),
    { at: 8_000, fault: { kind: "torn-write", host: 0, slowMs: 20, forMs: 1_000 } },
    ...attaches(25_000, 0, 1, "n"),
  ]);
  expect(outcome).toMatchObject({ violations: [], answered: 2, excused: { "forgotten: holder or quarantine": 1 } });
});

it("homes whose NATs keep weave's port go on without a server that has no UDP", async () => {
  const outcome = await outcomeOf({ hosts: [{}, ...alike(2, { nat: "port-restricted" })], healAt: 5_000 }, [
    { at: 0, fault: { kind: "udp-blocked", host: 0 } },
  ]);
  expect([outcome.violations, outcome.excused]).toEqual([[], {}]);
  expect(outcome.eventsByName).toMatchObject({ "homes-rebooted": 1 });
});

it("an admin takes back the ejection of a node only when it has received the admission, which names the cluster", async () => {
  const scenario = scenarioOf({ hosts: alike(3), healAt: 20_000 }, [
    { at: 0, fault: { kind: "cluster", host: 2, cluster: "east" } },
    { at: 3_000, work: { kind: "recover", host: 1, dismisses: false } },
    { at: 4_000, fault: { kind: "partition", groups: [[0, 2], [1]], forMs: 16_000 } },
    { at: 4_500, fault: { kind: "kill", host: 1, forMs: 5_000 } },
    { at: 5_000, launch: 2 },
    // h1 has admitted h3. While h1 is down, the operator gives the commands on h2.
    { at: 10_000, fault: { kind: "kill", host: 0, forMs: 9_000 } },
    { at: 11_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
    { at: 12_500, work: { kind: "undo-eject", host: 2 } },
  ]);
  const replies = new Set<string>();
  const outcome = await played(scenario, (line) => replies.add(/COMMAND on h2: admit h3: (\w+)/.exec(line)?.[1] ?? ""));
  expect([outcome.violations, outcome.excused]).toEqual([[], {}]);
  expect([...replies].filter(Boolean)).toEqual(["ADMISSION_UNKNOWN", "done"]);
});

it("a dial that a router has given up makes no connection when the clog ends", async () => {
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 12_000 }, [
    { at: 0, fault: { kind: "clog", links: { from: 1, to: 2, oneWay: true }, forMs: 6_000 } },
    { at: 8_000, fault: { kind: "new-address", host: 1 } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("an ejected host keeps the confinement that the operator had not yet ended", async () => {
  const outcome = await outcomeOf({ hosts: alike(3), healAt: 10_000 }, [
    ...attaches(2_000, 2, 1),
    { at: 3_000, fault: { kind: "confine", host: 2, network: "dmz", forMs: 3_500 } },
    { at: 7_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("a new host joins although every other host has more targets than its connection limit", async () => {
  const targets = ["h1", "h2", "h3", "h4", "h5", "h6", "h7"];
  const hosts = targets.map((own) => ({ connectionLimit: 4, targets: targets.filter((target) => target !== own) }));
  const outcome = await outcomeOf({ hosts: [...hosts, { connectionLimit: 4 }], healAt: 10_000 }, [
    { at: 8_000, launch: 7 },
  ]);
  expect(outcome.violations).toEqual([]);
});

it("the end of an ejected host's quarantine does not affect the machine that has replaced it", async () => {
  const outcome = await outcomeOf({ hosts: [{}, {}, {}], healAt: 30_000 }, [
    { at: 5_000, work: { kind: "eject", host: 2, releaseSeconds: 86_400 } },
    { at: 6_000, fault: { kind: "remove", host: 2, by: 0, afterMs: 12_000, leaves: true } },
    { at: 12_000, fault: { kind: "outage", hosts: [1], isOff: true, hours: 40 } },
  ]);
  expect(outcome).toMatchObject({ violations: [], faults: { remove: 1, outage: 1 } });
});
