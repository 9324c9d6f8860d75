/** A virtual machine moves at random between simulated hosts, which act on their plans. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { IpamReply, IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import { closedWorld } from "../../ipam-crdt/testing/closed-world.ts";
import type { World } from "../../ipam-crdt/testing/world.ts";
import { type MachinePod, type MachinePort, planMachines } from "./machine-plan.ts";
import { machineOwner } from "./owners.ts";

const machine = "shop/1";
const owner = machineOwner(machine);
const hosts = [0, 1, 2];
/** Has two addresses. */
const subnet = parseCidr("10.9.0.128/30");

function ask(world: World, host: number, request: IpamRequest): IpamReply | undefined {
  let reply: IpamReply | undefined;
  world.request(world.node(host), request, (given) => {
    reply = given;
  });
  world.runFor(10_000);
  return reply;
}

function started(seed: number): { readonly world: World; readonly address: Cidr } {
  const { world } = closedWorld(hosts.length, 1, seed);
  const reply = ask(world, 1, { kind: "allocate", owner, subnet });
  world.note(world.node(1), owner.container, reply as IpamReply);
  return { world, address: (reply as { addresses: readonly Cidr[] }).addresses[0] as Cidr };
}

const holdersIn = (world: World) =>
  hosts.filter((host) =>
    world
      .node(host)
      .ipam?.status()
      .allocations.some((one) => one.owner.container === owner.container),
  );

test("an address in use moves only to the host that it was offered to, and only for the same holder", () => {
  const { world, address } = started(1);
  const claim = (host: number, move: "expect" | "take" | undefined, by = owner) =>
    ask(world, host, { kind: "claim", owner: by, address, ...(move && { move }) });
  const refused = { ok: false, code: "IPAM_ADDRESS_IN_USE" };
  expect(claim(2, "take")).toMatchObject(refused);
  ask(world, 1, { kind: "offer", offers: [{ owner, to: world.keyOf(2) }] });
  expect(claim(0, "take")).toMatchObject(refused);
  expect(claim(2, undefined)).toMatchObject(refused);
  for (const move of ["expect", "take"] as const)
    expect(claim(2, move, machineOwner("other/1"))).toMatchObject(refused);
  expect(claim(2, "expect")).toEqual({ ok: true, addresses: [] });
  expect(holdersIn(world)).toEqual([1]);
  expect(claim(2, "take")).toEqual({ ok: true, addresses: [address] });
  expect(holdersIn(world)).toEqual([2]);
});

const podOn = (tag: string, of: string): MachinePod => ({ machine: of, tag, host: undefined, addresses: [] });

test.each([
  { change: "drops its owner", pods: [] },
  { change: "joins another machine", pods: [podOn("left", "shop/2"), podOn("other", "shop/2")] },
])("the address does not become free while a pod that $change still has it", ({ pods }) => {
  const { world, address } = started(1);
  const act = (host: number, ports: readonly MachinePort[]) => {
    const plan = planMachines(pods, ports, world.node(host).ipam?.status().allocations ?? []);
    for (const claim of plan.claims) ask(world, host, { kind: "claim", ...claim });
    for (const one of plan.releases) ask(world, host, { kind: "release", owner: one, address: undefined });
  };
  const strangersClaim = () =>
    ask(world, 0, { kind: "claim", owner: { container: "stranger", interface: "eth0" }, address });
  const port = { name: "port", pod: "left", address, isTarget: false, hasArrived: false };
  act(2, [port]);
  expect(holdersIn(world)).toEqual([1]);
  act(1, []);
  for (const _ of ["claims", "keeps"]) act(2, [port]);
  expect(strangersClaim()).toMatchObject({ ok: false, code: "IPAM_ADDRESS_IN_USE" });
  pods.length = 0;
  act(2, []);
  expect(strangersClaim()).toMatchObject({ ok: true });
});

const host = fc.constantFrom(...hosts);
const step = fc.record({
  /** Applies if the migration is in the right state. */
  change: fc.constantFrom("begin", "arrive", "end", "none"),
  fault: fc.constantFrom("none", "none", "crash", "crash-at-write", "isolate", "heal"),
  host,
  faulty: host,
  seconds: fc.constantFrom(0, 1, 1, 3, 3, 70),
});

test("the address is the machine's through moves, failures and crashes, follows its guest, and is free in the end", () => {
  const property = fc.property(
    fc.integer({ min: 1, max: 1_000 }),
    fc.array(step, { minLength: 6, maxLength: 14 }),
    (seed, steps) => {
      const { world, address } = started(seed);
      world.loss = 0.1;
      /** The source first. */
      let pods: (MachinePod & { readonly at: number; port: MachinePort })[] = [];
      let made = 0;
      const add = (at: number) => {
        const tag = String(made++);
        const port = { name: tag, pod: tag, address, isTarget: pods.length > 0, hasArrived: false };
        pods.push({ machine, tag, host: world.keyOf(at), addresses: [], at, port });
      };
      const act = (at: number) => {
        const node = world.node(at);
        const here = pods.filter((pod) => pod.at === at);
        const plan = planMachines(
          pods,
          here.map(({ port }) => port),
          node.ipam?.status().allocations ?? [],
        );
        world.request(node, { kind: "offer", offers: plan.offers });
        for (const claim of plan.claims) world.request(node, { kind: "claim", ...claim });
        for (const one of plan.releases) world.request(node, { kind: "release", owner: one, address: undefined });
        for (const pod of here)
          if (plan.migrated.includes(pod.tag)) pod.port = { ...pod.port, isTarget: false, hasArrived: false };
      };
      const run = (seconds: number) => {
        for (let left = seconds; left > 0; left--) {
          for (const at of hosts) act(at);
          world.runFor(1_000);
          expect(holdersIn(world).length).toBeLessThanOrEqual(1);
        }
      };
      const heal = () => {
        world.partition([0, 0, 0]);
        for (const node of world.nodes) node.failAfter = undefined;
        for (const node of world.nodes) if (!node.ipam) world.start(node);
      };
      add(1);
      let guest = pods[0];
      for (const { change, fault, host, faulty, seconds } of steps) {
        const target = pods[1];
        if (change === "begin" && target === undefined && host !== guest?.at) add(host);
        if (change === "arrive" && target !== undefined && guest !== target) {
          target.port = { ...target.port, hasArrived: true };
          guest = target;
        }
        if (change === "end") pods = pods.filter((pod) => pod === guest);
        if (fault === "crash") world.crash(world.node(faulty));
        if (fault === "crash-at-write") world.node(faulty).failAfter = { persists: 0, durable: seconds > 0 };
        if (fault === "isolate") world.partition(hosts.map((at) => Number(at === faulty)));
        if (fault === "heal") heal();
        run(seconds);
        // The second one gets the machine's address if it is free, and the world reports that.
        for (const container of ["first", "second"]) world.allocate(world.node(host), container, subnet);
      }
      heal();
      world.loss = 0;
      run(20);
      expect(world.violations).toEqual([]);
      expect(holdersIn(world)).toEqual([guest?.at]);
      pods = [];
      run(2);
      expect(holdersIn(world)).toEqual([]);
    },
  );
  // The source ends while the target's router is down, for longer than a released address rests.
  const lateTarget = [
    { change: "begin", fault: "crash", host: 2, faulty: 2, seconds: 1 },
    { change: "arrive", fault: "none", host: 1, faulty: 0, seconds: 1 },
    { change: "end", fault: "none", host: 1, faulty: 0, seconds: 70 },
  ] as const;
  fc.assert(property, { numRuns: 15, examples: [[1, [...lateTarget]]] });
});
