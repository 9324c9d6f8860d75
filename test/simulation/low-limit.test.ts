/** One host has a low `--conn-limit`, and the others have none. It stays a full member. `test/scale` counts its traffic. */
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { windowsOf } from "../../mesh/connections/random-cycles.ts";
import { alike, runningFor, worldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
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
  world.mend(host.index, honest.index);
  expect(world.runUntil(() => neighboursOf(world, host).includes(honest), 60_000)).toBe(true);
});
