/** One host has a low `--conn-limit`, and the others have none. It stays a full member. `test/scale` counts its traffic. */
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { windowsOf } from "../../mesh/connections/random-cycles.ts";
import { alike, runningFor, worldOf } from "./by-hand.ts";
import { Lan } from "./features/lan.ts";
import { Site } from "./features/site.ts";
import type { Host } from "./host.ts";
import { inOwnTask, runPromises } from "./promises.ts";
import type { World } from "./world.ts";

const limited = { connectionLimit: 4 };

function neighboursOf(world: World, host: Host): readonly Host[] {
  const established = host.router?.status().mesh.connections.filter(({ state }) => state === "established") ?? [];
  return world.runningHosts.filter(({ identity }) => established.some(({ peer }) => peer === identity.key));
}

/** Frames pass in both directions between the host and every other, and so does a new shared value. */
function expectFullMember(world: World, host: Host): void {
  const others = world.runningHosts.filter((other) => other !== host);
  const passes = (other: Host) => other.twin.send(host.twin.shortId) && host.twin.send(other.twin.shortId);
  expect(world.runUntil(() => others.filter(passes).length === others.length, 3_000)).toBe(true);
  const nameOf = ({ identity }: Host) => `${identity.key}/news`;
  const value = utf8Encode(JSON.stringify(world.time.now));
  for (const one of world.runningHosts) one.request({ kind: "share", name: nameOf(one), value }, () => undefined);
  world.run(1_000);
  for (const other of others) {
    expect(other.router?.values.get(nameOf(host))).toEqual(value);
    expect(host.router?.values.get(nameOf(other))).toEqual(value);
  }
}

test.each([undefined, "port-restricted"] as const)("it replaces four neighbours that fail at once (NAT: %s)", (nat) => {
  const world = runningFor(15_000, [...alike(8), { ...limited, nat }]);
  const host = world.host(8);
  expect(neighboursOf(world, host)).toHaveLength(4);
  for (const neighbour of neighboursOf(world, host)) neighbour.powerCut(false);
  expect(world.runUntil(() => neighboursOf(world, host).length === 4, 90_000)).toBe(true);
  world.run(15_000);
  expectFullMember(world, host);
});

test("hosts behind NATs keep no path to it, and it reports no failing dials to them", () => {
  const world = runningFor(40_000, [...alike(4), ...alike(2, { nat: "restricted" }), limited]);
  const host = world.host(6);
  expect(host.twin.tableSizes().sessions).toBe(neighboursOf(world, host).length);
  expect(host.router?.status().mesh.connections.filter(({ state }) => state !== "established")).toEqual([]);
  expectFullMember(world, host);
});

test("confined hosts at all its places in the cycles do not keep it from two unconfined neighbours", () => {
  const world = worldOf([...alike(8), limited]);
  const [admin, host] = [world.host(0), world.host(8)];
  const peers = world.hosts.filter((other) => other !== host && other !== admin);
  const nearest = windowsOf(
    host.identity.key,
    peers.map(({ identity }) => identity.key),
    2,
  ).map(([key]) => key);
  const confined = peers.filter(({ identity }) => nearest.includes(identity.key));
  for (const peer of confined) world.operator.confinements.set(peer, defaultNetworkName);
  for (const one of world.hosts) world.launch(one);
  world.run(10_000);
  // The admin is the host's target, which would be an unconfined neighbour in any case.
  admin.powerCut(false);
  world.run(70_000);
  const neighbours = neighboursOf(world, host);
  expect(neighbours).toHaveLength(4);
  expect(neighbours.filter((neighbour) => !confined.includes(neighbour))).toHaveLength(2);
});

test("confined hosts that fill all its connections do not keep it from dialling an unconfined host", () => {
  // Without discovery, only the limited host can restore its connection to h2, and it never closes the others' only path.
  const world = worldOf([
    ...alike(2, { discovery: false }),
    { connectionLimit: 2 },
    ...alike(4, { discovery: false, targets: ["h3"] }),
  ]);
  const [honest, host, confined] = [world.host(1), world.host(2), world.hosts.slice(3)];
  for (const peer of confined) world.operator.confinements.set(peer, defaultNetworkName);
  for (const { index } of confined) world.cut(index, 0);
  world.cut(host.index, honest.index);
  for (const one of world.hosts) world.launch(one);
  world.run(20_000);
  expect(neighboursOf(world, host).map(({ name }) => name)).toEqual(["h1", "h4", "h5", "h6", "h7"]);
  world.repair(host.index, honest.index);
  expect(world.runUntil(() => neighboursOf(world, host).includes(honest), 60_000)).toBe(true);
});

test("hosts behind NATs dial it while only a confined host leads to it", () => {
  const behindNat = { nat: "restricted", targets: ["h2"] } as const;
  const world = worldOf([{ targets: ["h2"] }, {}, ...alike(3, behindNat), { ...limited, targets: ["h2"] }]);
  const [admin, server, host] = [world.host(0), world.host(1), world.host(5)];
  world.operator.confinements.set(server, defaultNetworkName);
  world.cut(host.index, admin.index);
  for (const one of world.hosts.slice(0, -1)) world.launch(one);
  world.run(15_000);
  world.launch(host);
  world.run(30_000);
  expect(neighboursOf(world, host).filter((neighbour) => neighbour !== server)).not.toEqual([]);
});

test("with equal low limits, a target that has no room is dialled again only when it is unreachable", () => {
  const world = runningFor(30_000, alike(8, limited));
  const refusedAt = () =>
    world.hosts.flatMap(({ router }) =>
      (router?.status().mesh.connections ?? []).flatMap(({ state, failedAt }) =>
        state === "not-needed" ? failedAt : [],
      ),
    );
  const before = refusedAt();
  expect(before).not.toEqual([]);
  // The first retry would come after one to three minutes.
  world.run(190_000);
  expect(refusedAt()).toEqual(before);
  world.host(0).powerCut(false);
  expect(world.runUntil(() => refusedAt().length === 0, 90_000)).toBe(true);
});

test("it confirms a policy to an admin that is not its neighbour", () =>
  inOwnTask(() => {
    const world = worldOf([...alike(3), { connectionLimit: 2, targets: ["h2", "h3"] }]);
    const lan = new Lan(world);
    const [site] = world.hosts.map((one) => new Site(world, lan, one));
    const [admin, host] = [world.host(0), world.host(3)];
    world.time.afterEach = runPromises;
    // The join token makes the admin a target too.
    world.cut(host.index, admin.index);
    for (const one of world.hosts) world.launch(one);
    world.run(10_000);
    const stateOfHost = () => {
      let state: string | undefined;
      const request = { except: [], isComplete: false };
      void Promise.resolve(site?.router?.api["GET /v1/enforcement"](request, new AbortController().signal)).then(
        (report) => (state = report?.hosts.find(({ name }) => name === host.name)?.state),
      );
      runPromises();
      return state;
    };
    admin.request({ kind: "share", name: "policy/default/db", value: utf8Encode('{"podSelector":{}}') }, () => {});
    world.run(100);
    expect(stateOfHost()).toBe("pending");
    world.run(5_000);
    expect(stateOfHost()).toBe("enforced");
    expect(neighboursOf(world, host).map(({ name }) => name)).toEqual(["h2", "h3"]);
  }));
