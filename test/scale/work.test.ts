/**
 * Budgets for the work that a join and a restart cause in a full mesh. Each count is the mean of all hosts, including the
 * one that joins or restarts. Counts do not depend on the machine, unlike the CPU time that they stand for.
 * Any change of the router shifts its random timers, so the budgets are above the highest counts of three seeds.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { LinkGraph } from "../../mesh/routes/link-graph.ts";
import { MeasuredMesh } from "./events.ts";
import { defaultConnectionLimit } from "./large-mesh.ts";

const hosts = 16;
/** Long enough for anti-entropy to confirm the new state. The counts include the keepalives of this time. */
const windowMs = 15_000;

let measured: MeasuredMesh;
beforeAll(() => {
  measured = new MeasuredMesh({ hosts, connectionLimit: defaultConnectionLimit, seed: 1 });
  measured.measure("boot");
});

/** Counts the calls of a method until the result is disposed of. */
function countCalls<Owner>(owner: Owner, method: keyof Owner) {
  const original = owner[method] as (...args: unknown[]) => unknown;
  const counter = { calls: 0, [Symbol.dispose]: () => void Object.assign(owner as object, { [method]: original }) };
  owner[method] = function (this: unknown, ...args: unknown[]) {
    counter.calls++;
    return original.apply(this, args);
  } as Owner[keyof Owner];
  return counter;
}

/** Plays an event, after which the hosts must agree and must not have logged a warning. */
function workOf(play: () => void, { mesh } = measured) {
  using signed = countCalls(standInCrypto, "sign");
  using verified = countCalls(standInCrypto, "verify");
  using messages = countCalls(mesh.network, "write");
  using graphUpdates = countCalls(LinkGraph.prototype, "set");
  // Each computation of the routes takes one snapshot.
  using routeComputations = countCalls(LinkGraph.prototype, "snapshot");
  mesh.network.sent.clear();
  play();
  mesh.run(windowMs);
  expect(mesh.allHold(mesh.converged())).toBe(true);
  // A new host reports the admin that it learns of, for the audit trail.
  expect(mesh.warnings.splice(0).filter((name) => name !== "admin-appointed")).toEqual([]);
  const mean = (total: number) => total / mesh.running.length;
  return {
    signed: mean(signed.calls),
    verified: mean(verified.calls),
    messages: mean(messages.calls),
    bytes: mean([...mesh.network.sent.values()].reduce((sum, bytes) => sum + bytes, 0)),
    pingBytes: mean(mesh.network.sent.get("heartbeat") ?? 0),
    graphUpdates: mean(graphUpdates.calls),
    routeComputations: mean(routeComputations.calls),
  };
}

type Work = ReturnType<typeof workOf>;

function expectWithin(work: Work, budgets: Work): void {
  for (const name of Object.keys(budgets) as (keyof Work)[])
    expect.soft(work[name], name).toBeLessThanOrEqual(budgets[name]);
}

test("a join stays within its budgets", () => {
  const work = workOf(() => measured.mesh.host(hosts).start());
  expectWithin(work, {
    signed: 7,
    verified: 33,
    messages: 88,
    bytes: 17_500,
    pingBytes: 250,
    graphUpdates: 25,
    routeComputations: 10,
  });
});

test("a restart stays within its budgets, even if all hosts send to the missing router", () => {
  const { mesh } = measured;
  const founder = mesh.host(0);
  const work = workOf(() => {
    founder.kill();
    mesh.run(500);
    for (const host of mesh.running) host.feed({ kind: "check", hosts: [founder.identity.key] });
    mesh.run(2_000);
    founder.start();
  });
  expectWithin(work, {
    signed: 9,
    verified: 30,
    messages: 100,
    bytes: 16_000,
    pingBytes: 400,
    graphUpdates: 15,
    routeComputations: 13,
  });
});

describe("in a full mesh of 32", { timeout: 60_000 }, () => {
  let large: MeasuredMesh;
  beforeAll(() => {
    large = new MeasuredMesh({ hosts: 32, connectionLimit: defaultConnectionLimit, seed: 1 });
    large.measure("boot");
  }, 60_000);

  test("three hosts that join a second apart share the others' patches", () => {
    const work = workOf(() => {
      for (const index of [32, 33, 34]) {
        large.mesh.host(index).start();
        large.mesh.run(1_000);
      }
    }, large);
    expect(work.verified).toBeLessThanOrEqual(90);
    expect(work.messages).toBeLessThanOrEqual(190);
  });

  test("a late answer starts no roll call", () => {
    const { mesh } = large;
    const isLate = (index: number) => index === 1;
    const work = workOf(() => {
      mesh.cut(isLate, true);
      mesh.host(0).feed({ kind: "check", hosts: [mesh.host(1).identity.key] });
      mesh.run(4_000);
      mesh.cut(isLate, false);
    }, large);
    expect(work.pingBytes).toBeLessThanOrEqual(1_500);
  });

  test("all hosts drop a dead one within 20 s of its first use", () => {
    const { mesh } = large;
    const dead = mesh.host(1);
    mesh.cut((index) => index === 1, true);
    dead.kill();
    mesh.host(0).feed({ kind: "check", hosts: [dead.identity.key] });
    expect(mesh.until(() => mesh.converged(), 20_000)).toBe(true);
  });
});
