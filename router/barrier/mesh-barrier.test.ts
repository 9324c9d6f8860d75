/** Hosts with real survey machines, controllers and barriers ask each other in virtual time. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import type { RecordVersionView } from "../../api/barrier.ts";
import { Barrier } from "../../base/barrier.ts";
import { Controllers } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision, Variable } from "../../base/input.ts";
import type { EventOutput } from "../../base/machine.ts";
import { seededRandom } from "../../base/random.ts";
import { type RestrictionKind, restrictionKinds } from "../../base/restriction-kinds.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import type { EnforcementDeps } from "../../features/enforcement/deps.ts";
import { enforcementFeature } from "../../features/enforcement/feature.ts";
import { Survey } from "../../gossip/survey/survey.ts";
import type { SurveyInput } from "../../gossip/survey/survey-types.ts";
import { MeshBarrier } from "./mesh-barrier.ts";
import { OwnAnswers } from "./own-answers.ts";

const version = (number: number): RecordVersionView => ({ set: "values", key: "policy", epoch: 0, version: number });

/** A host with one record, whose version reaches the kernel through two controllers. */
class Host {
  readonly key: PeerKey;
  readonly barrier: MeshBarrier;
  readonly received = new Variable(1);
  inKernel = 0;
  /** Whether it takes the other hosts for admins. */
  isTrusting = true;
  readonly controllers: Controllers;
  readonly local: Barrier;
  /** Why the first controller fails. */
  failure: string | undefined;
  /** How long this host takes to handle a message. */
  delayMs: Millis = 5;
  readonly #mesh: Mesh;
  readonly #survey: Survey;

  constructor(mesh: Mesh, seed: number) {
    const { clock } = mesh;
    const identity = deriveIdentity(crypto, seededRandom(seed).bytes(32));
    this.key = identity.key;
    this.#mesh = mesh;
    const deps = { crypto, random: seededRandom(100 + seed), isAdmin: () => true, isConfined: () => false };
    this.#survey = new Survey(deps, identity);
    const barrier = new Barrier(clock);
    const controllers = new Controllers({ clock, event: () => {}, barrier });
    this.controllers = controllers;
    this.local = barrier;
    const plan = new Variable(0);
    const follow = (name: string, input: Variable<number>, use: (value: number) => void) =>
      controllers
        .add({
          name,
          warningKind: "other",
          inputs: { input },
          apply: ({ input }) => clock.sleep(200).then(() => use(input)),
        })
        .start();
    void follow("the rules", plan, (value) => {
      this.inKernel = value;
    });
    void follow("the plan", this.received, (value) => {
      if (this.failure !== undefined) throw new Error(this.failure);
      plan.set(value);
    });
    const present = () => mesh.present;
    const own = new OwnAnswers({
      barrier,
      clock,
      crypto,
      present,
      isTrusted: () => this.isTrusting,
      has: (record) => record.version <= this.received.get(),
    });
    const feed = (input: SurveyInput) => this.feed(input);
    this.barrier = new MeshBarrier({ self: this.key, clock, own, present, roundTripMs: () => 10, feed });
  }

  feed(input: SurveyInput): void {
    const { clock, hosts } = this.#mesh;
    for (const output of this.#survey.step(clock.now(), input)) {
      if (output.kind === "applied-wanted" || output.kind === "applied-received") this.barrier.take(output);
      if (output.kind !== "unicast") continue;
      this.#mesh.messages++;
      const to = hosts.find(({ key }) => key === output.to)!;
      clock.after(to.delayMs, () => to.feed({ kind: "unicast", source: this.key, payload: output.payload }));
    }
  }
}

class Mesh {
  readonly #time = new EventQueue();
  readonly clock: Clock = {
    now: () => this.#time.now,
    after: (ms, run) => {
      let isCancelled = false;
      this.#time.after(ms, () => isCancelled || run());
      return () => {
        isCancelled = true;
      };
    },
    sleep: (ms) => new Promise((resolve) => this.#time.after(ms, resolve)),
  };
  readonly hosts: readonly Host[] = [1, 2, 3, 4, 5].map((seed) => new Host(this, seed));
  readonly present = new Set(this.hosts.map(({ key }) => key));
  messages = 0;

  /** Lets time pass until `work` is done. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    const running = Symbol("running");
    while ((await Promise.race([work, nextTurn(running)])) === running) this.#time.runUntil(this.#time.now + 5);
    return work;
  }

  /** The first host asks. */
  ask(hosts: readonly Host[], records: readonly RecordVersionView[], timeoutMs: Millis, signal?: AbortSignal) {
    const keys = hosts.map(({ key }) => key);
    return this.hosts[0]!.barrier.ask(keys, records, timeoutMs, { signal });
  }
}

async function idleMesh() {
  const mesh = new Mesh();
  await mesh.run(mesh.clock.sleep(1_000));
  return { mesh, host: mesh.hosts[1]! };
}

test("each host is reported as applied, pending, failed or unreachable", async () => {
  const { mesh } = await idleMesh();
  const [self, lacking, failing, silent, away] = mesh.hosts as [Host, Host, Host, Host, Host];
  failing.failure = "the table is locked";
  silent.delayMs = 3_600_000;
  mesh.present.delete(away.key);
  for (const host of [self, failing, silent, away]) host.received.set(2);
  expect(await mesh.run(mesh.ask([self, lacking, failing, silent, away], [version(2)], 5_000))).toEqual([
    { state: "applied", reasons: [] },
    {
      state: "pending",
      reasons: [expect.stringContaining('has not received the record "policy"')],
      cause: "missing-record",
    },
    { state: "failed", reasons: ["cannot update the plan: the table is locked"] },
    { state: "pending", reasons: ["its router has not responded"], cause: "silent" },
    { state: "unreachable", reasons: [] },
  ]);
});

test("an idle host answers with one message, a busy one at once too, and then nothing is sent", async () => {
  const { mesh, host } = await idleMesh();
  expect(await mesh.run(mesh.ask([host], [version(1)], 0))).toMatchObject([{ state: "applied" }]);
  host.received.set(2);
  expect(await mesh.run(mesh.ask([host], [version(2)], 0))).toEqual([
    { state: "pending", reasons: ["it is still updating the plan"] },
  ]);
  await mesh.run(mesh.clock.sleep(5_000));
  expect(mesh.messages).toBe(4);
});

test("under continuous changes a host becomes applied, but only when the version is in its kernel", async () => {
  const { mesh, host } = await idleMesh();
  const change = () => {
    host.received.set(host.received.get() + 1);
    mesh.clock.after(30, change);
  };
  change();
  // The second time shows that the result of an earlier pass does not count for newer records.
  for (let times = 0; times < 2; times++) {
    const wanted = host.received.get();
    const askOnce = async () => (await mesh.run(mesh.ask([host], [version(wanted)], 0)))[0]?.state;
    for (let asked = 1; (await askOnce()) !== "applied"; asked++) expect(asked).toBeLessThan(1_000);
    expect(host.inKernel).toBeGreaterThanOrEqual(wanted);
  }
});

test("after a failure, a host is applied only when the work that its retry causes is done", async () => {
  const { mesh, host } = await idleMesh();
  host.failure = "the table is locked";
  host.received.set(2);
  expect(await mesh.run(mesh.ask([host], [version(2)], 5_000))).toMatchObject([{ state: "failed" }]);
  host.failure = undefined;
  const askOnce = async () => (await mesh.run(mesh.ask([host], [version(2)], 0)))[0]?.state;
  for (let asked = 1; (await askOnce()) !== "applied"; asked++) expect(asked).toBeLessThan(1_000);
  expect(host.inKernel).toBe(2);
});

test("a member that is not an admin gets its answer, but cannot keep a host from pausing", async () => {
  const { mesh, host } = await idleMesh();
  const changes = new Variable(0);
  let runs = 0;
  const spec = { name: "the costly part", warningKind: "other", inputs: { changes }, pauseMs: 3_600_000 } as const;
  await host.controllers.add({ ...spec, apply: () => runs++ }).start();
  host.isTrusting = false;
  // Asking an idle host is free.
  for (let asked = 0; asked < 50; asked++)
    expect(await mesh.run(mesh.ask([host], [version(1)], 0))).toMatchObject([{ state: "applied" }]);
  for (let change = 1; change <= 200; change++) {
    changes.set(change);
    await mesh.run(mesh.ask([host], [version(1)], 0));
  }
  expect(runs).toBeLessThan(35);
  host.received.set(2);
  expect(await mesh.run(mesh.ask([host], [version(2)], 10_000))).toMatchObject([{ state: "applied" }]);
  expect(host.inKernel).toBe(2);
});

test("a long list is checked to its end", async () => {
  const { mesh, host } = await idleMesh();
  const known = Array.from({ length: 256 }, () => version(1));
  expect(await mesh.run(mesh.ask([host], known, 0))).toMatchObject([{ state: "applied" }]);
  expect(await mesh.run(mesh.ask([host], [...known, version(2)], 0))).toMatchObject([{ state: "pending" }]);
});

test("a caller that waits for a record does not delay another, and stops asking when it hangs up", async () => {
  const { mesh, host } = await idleMesh();
  const hungUp = new AbortController();
  const waiting = mesh.ask([host], [version(2)], 50_000, hungUp.signal);
  expect(await mesh.run(mesh.ask([host], [version(1)], 0))).toMatchObject([{ state: "applied" }]);
  hungUp.abort();
  expect(await mesh.run(waiting)).toMatchObject([{ state: "pending" }]);
  expect(mesh.messages).toBeLessThanOrEqual(6);
});

test("the answers of a host that is always late still count", async () => {
  const { mesh, host } = await idleMesh();
  host.delayMs = 3_000;
  expect(await mesh.run(mesh.ask([host], [version(1)], 10_000))).toMatchObject([{ state: "applied" }]);
});

test("a failure counts against the kinds of restriction that its part enforces, and by default against all", async () => {
  const { mesh, host } = await idleMesh();
  const stateOf = async (kind: RestrictionKind) =>
    (await mesh.run(mesh.hosts[0]!.barrier.ask([host.key], [version(1)], 5_000, { kind })))[0]?.state;
  host.local.track({ name: "the ports", problem: "in use", enforces: ["ports"], pending: () => undefined });
  expect([await stateOf("ports"), await stateOf("policies")]).toEqual(["failed", "applied"]);
  host.local.track({ name: "a new part", problem: "broken", pending: () => undefined });
  expect(await stateOf("policies")).toBe("failed");
});

test.each([
  { isComplete: true, isTrusting: true, number: 1, ends: true },
  { isComplete: false, isTrusting: true, number: 1, ends: false },
  { isComplete: true, isTrusting: false, number: 1, ends: false },
  { isComplete: true, isTrusting: true, number: 2, ends: false },
])("a pause ends only for an admin's complete change that has arrived: %o", async (row) => {
  const { mesh, host } = await idleMesh();
  const endPause = vi.fn();
  host.local.track({ name: "the check", problem: undefined, pending: () => undefined, endPause });
  host.isTrusting = row.isTrusting;
  await mesh.run(mesh.hosts[0]!.barrier.ask([host.key], [version(row.number)], 0, { isComplete: row.isComplete }));
  expect(endPause).toHaveBeenCalledTimes(row.ends ? 1 : 0);
});

test("a host's earlier confirmation counts while it is busy, but not if it has failed since", async () => {
  const { mesh, host } = await idleMesh();
  const { enforcement } = monitorOf(mesh);
  await mesh.run(mesh.clock.sleep(3_000));
  const behind = async () =>
    (await mesh.run(enforcement.ask({}, 300))).hosts.flatMap(({ name, cause }) => (cause ? `${name} ${cause}` : []));
  host.local.track({ name: "slow work", problem: undefined, pending: () => mesh.clock.sleep(10_000) });
  expect(await behind()).toEqual([]);
  host.local.track({ name: "the table", problem: "locked", pending: () => undefined });
  expect(await behind()).toEqual(["h1 failure"]);
  expect(enforcement.isEnforcedBy(host.key, "policies")).toBe(false);
});

test("an admin asks until all reachable hosts have confirmed, and again only after a change or a return", async () => {
  const { mesh, host } = await idleMesh();
  const { self, events, policies, present, enforcement } = monitorOf(mesh);
  const behind = () => enforcement.report().hosts.flatMap(({ name, cause }) => (cause ? `${name} ${cause}` : []));
  const messagesIn = async (ms: Millis) => {
    const before = mesh.messages;
    await mesh.run(mesh.clock.sleep(ms));
    return mesh.messages - before;
  };
  expect([await messagesIn(3_000), await messagesIn(60_000), behind()]).toEqual([8, 0, []]);

  policies.set([version(2)]);
  expect(enforcement.isEnforcedBy(self, "policies")).toBe(false);
  for (const other of mesh.hosts) if (other !== host) other.received.set(2);
  await messagesIn(70_000);
  expect([behind(), events]).toEqual([["h1 missing-record"], ["not-enforced"]]);

  mesh.present.delete(host.key);
  present.advance();
  await messagesIn(3_000);
  expect([await messagesIn(60_000), behind()]).toEqual([0, ["h1 offline"]]);
  host.received.set(2);
  mesh.present.add(host.key);
  present.advance();
  expect([await messagesIn(3_000), behind()]).toEqual([2, []]);
});

test("the metrics do not keep a failure that has ended, whichever question found it", async () => {
  const { mesh, host } = await idleMesh();
  const { enforcement } = monitorOf(mesh);
  await mesh.run(mesh.clock.sleep(3_000));
  const table = { name: "the table", problem: "locked" as string | undefined, pending: () => undefined };
  host.local.track(table);
  expect(await mesh.run(enforcement.ask({}, 0))).toMatchObject({ enforced: false });
  table.problem = undefined;
  await enforcement.metrics?.();
  await mesh.run(mesh.clock.sleep(31_000));
  expect(enforcement.report().enforced).toBe(true);
});

/** Starts the enforcement report on the first host, as the admin of a mesh with one policy. */
function monitorOf(mesh: Mesh) {
  const { key: self, barrier, local } = mesh.hosts[0]!;
  const [policies, present] = [new Variable([version(1)]), new Revision()];
  const events: string[] = [];
  const hosts = mesh.hosts.map(({ key }, at) => ({ peer: key, id: `${at}`, name: `h${at}`, state: "member" }));
  const enforcement = enforcementFeature({
    self,
    clock: mesh.clock,
    barrier: local,
    ask: barrier.ask.bind(barrier),
    restrictions: { ...Object.fromEntries(restrictionKinds.map((kind) => [kind, new Variable([])])), policies },
    revisions: { members: new Revision(), present },
    present: () => mesh.present,
    members: () => ({ hosts }),
    isAdmin: (host: PeerKey) => host === self,
    store: { get: () => undefined },
    event: ({ name }: EventOutput) => events.push(name),
  } as unknown as EnforcementDeps);
  void enforcement.begin?.();
  return { self, events, policies, present, enforcement };
}
