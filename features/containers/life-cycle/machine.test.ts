/** The order of effects, and what a failure of each leaves behind. test/simulation/runtimes/ has whole lives, with crashes. */
import { expect, test } from "vitest";
import type { Cidr } from "../../../base/address.ts";
import { never } from "../../../base/time.ts";
import { isClosed } from "../../../host/containers/attachment.ts";
import { ownerBy } from "../owners.ts";
import { a, closedPort, inSandbox, lifeCycleOver, MemoryMesh, rowOf } from "../testing/memory-mesh.ts";
import { rowHandlers } from "./handlers.ts";
import { EndpointMachine, type EndpointOutput } from "./machine.ts";
import type { Attach, LifeCycleRequest, ReportRequest } from "./requests.ts";
import type { EffectHandlers } from "./shell.ts";

const labelled = { namespace: "shop", labels: { app: "db" } };
const [first, second] = [rowOf("db", "10.32.0.1"), rowOf("db", "10.32.0.2", { interface: "second" })];
const attachSecond: Attach = {
  kind: "attach",
  joining: {
    id: "db",
    netns: "/db",
    interface: "second",
    addressRequests: [{ kind: "default" }],
    labelled: { name: "db", ...labelled },
  },
  network: { name: "weave", number: 0, subnet: first.addresses[0] as Cidr },
  namespace: { netns: "/db", identity: "of db" },
};
const container = { id: "db", name: "db", runtime: "podman" } as const;
const reportFirst: ReportRequest = { kind: "report", ports: { [first.hostInterface]: {} }, container };

/** A host with `row`, on which the first effect named `failing` fails. `done` has each effect, with the phase of the last row. */
function hostWith(row = first, failing?: string, handlers: Partial<EffectHandlers> = {}) {
  const { table, files, record } = new MemoryMesh().launch(a);
  table.commit(row);
  const done: string[] = [];
  const results: Partial<EffectHandlers> = {
    ...rowHandlers({ table, record }),
    checkAddresses: () => [],
    allocate: () => second.addresses,
    place: () => ({ addresses: second.addresses, ipv6: [], mac: second.mac }),
    describe: () => ({ description: { ...container, fromLabels: labelled, fromAttach: {} }, aliases: [] }),
    ...handlers,
  };
  const handlerOf = (_: object, name: keyof EffectHandlers) => (args: never) => {
    const isFirst = !done.some((line) => line.startsWith(`${name} `));
    done.push(`${name} ${table.all().at(-1)?.phase}`);
    if (name === failing && isFirst) throw new Error(`${name} failed`);
    return results[name]?.(args, undefined);
  };
  const only = (...names: string[]) => done.filter((line) => names.includes(line.split(" ")[0] ?? ""));
  return { table, files, only, lifeCycle: lifeCycleOver(table, new Proxy({}, { get: handlerOf })) };
}

test("an interface with known labels gets its veth pair after its rules, and the container's rows agree", async () => {
  const { lifeCycle, files, only } = hostWith();
  await lifeCycle.run(attachSecond);
  expect(only("enforce", "plug", "commit", "updateClosedPorts")).toEqual([
    "enforce allocated",
    "plug enforced",
    "commit enforced",
  ]);
  expect(files.read()).toMatchObject([{ labelled }, { labelled, phase: "open" }]);
});

test.each(["place", "admit", "enforce", "publish", "plug", "configure", "commit"])(
  "an attach whose effect %s fails leaves the rows as they were, and releases its address",
  async (failing) => {
    const { lifeCycle, table, files, only } = hostWith(first, failing);
    await expect(lifeCycle.run(attachSecond)).rejects.toThrow(`${failing} failed`);
    expect([table.all(), files.read(), only("release")]).toEqual([[first], [first], ["release open"]]);
    if (only("plug").length > 0) expect(only("unplug")).toEqual(["unplug leaving"]);
  },
);

test.each(["describe", "checkLease", "admit", "enforce", "publish", "configure", "lease", "commit"])(
  "a port stays closed if the effect %s fails, and the next report opens it",
  async (failing) => {
    const { lifeCycle, table, files, only } = hostWith({ ...first, ...closedPort }, failing);
    await expect(lifeCycle.run(reportFirst)).rejects.toThrow(`${failing} failed`);
    expect([...table.all(), ...files.read()].map(isClosed)).toEqual([true, true]);
    await lifeCycle.run(reportFirst);
    expect([files.read(), only("updateClosedPorts")]).toMatchObject([[{ labelled }], ["updateClosedPorts open"]]);
  },
);

test("a running container whose interface is not found stays closed, because it would lack its routes", async () => {
  const { lifeCycle, table } = hostWith({ ...first, ...inSandbox("key"), phase: "plugged", inside: undefined });
  await expect(lifeCycle.run({ ...reportFirst, netns: "/proc/7/ns/net" })).rejects.toThrow("cannot find");
  expect(table.all().map(isClosed)).toEqual([true]);
});

test.each([
  ["configure", second.addresses, []],
  ["commit", first.addresses, ["changePortIdentity open", "release open"]],
])(
  "if %s fails in a repeated attach, the new address is released only when the port cannot use it",
  async (failing, addresses, undone) => {
    const { lifeCycle, table, only } = hostWith({ ...second, addresses: first.addresses }, failing);
    await expect(lifeCycle.run(attachSecond)).rejects.toThrow(`${failing} failed`);
    expect([table.all()[0]?.addresses, only("changePortIdentity", "release").slice(1)]).toEqual([addresses, undone]);
  },
);

test("a late call from Docker does not change an interface that a container has joined", async () => {
  const { lifeCycle, table, only } = hostWith({ ...second, ...inSandbox("key"), inside: undefined });
  const before = table.all();
  const joining = { ...attachSecond.joining, runtime: { kind: "docker", endpoint: "abandoned" } } as const;
  await lifeCycle.run({ ...attachSecond, joining, namespace: undefined });
  expect([table.all(), only("plug")]).toEqual([before, []]);
});

test("a repeated call from podman leaves an open interface with its routes, unless the namespace is another", async () => {
  const inside = { name: "second", netns: "/db", identity: "of db" };
  const { lifeCycle, table, only } = hostWith({ ...second, runtime: { kind: "podman" }, inside });
  const before = table.all();
  const request: Attach = { ...attachSecond, joining: { ...attachSecond.joining, runtime: { kind: "podman" } } };
  await lifeCycle.run(request);
  expect([table.all(), only("plug")]).toEqual([before, []]);
  await lifeCycle.run({ ...request, namespace: { netns: "/db", identity: "of its successor" } });
  expect(only("plug")).toHaveLength(1);
});

test.each([
  ["waits for the routes", {}, ["192.0.2.0/24"], "plugged"],
  ["needs no routes", {}, [], "open"],
  ["is open", { phase: "open" }, ["192.0.2.0/24"], "open"],
  ["is on a separate network", { network: 7 }, ["192.0.2.0/24"], "open"],
  ["belongs to another container", inSandbox("another"), ["192.0.2.0/24"], "open"],
] as const)("an egress port beside an interface that %s", async (_, other, routes, expected) => {
  const description = { ...container, fromLabels: { routes }, fromAttach: {} };
  const { lifeCycle, table } = hostWith({ ...second, ...inSandbox("key"), network: 5, description });
  table.commit({ ...first, ...inSandbox("key"), phase: "plugged", ...other });
  const found = { port: "veth1", mac: "02:42:ac:12:00:02", addresses: ["172.18.0.2"] };
  await lifeCycle.run({ kind: "reportEgress", port: second.hostInterface, found });
  expect(table.get(second.hostInterface)?.egressInterface?.phase).toBe(expected);
});

test("a sweep removes a vanished interface even if the row of a stopped container cannot be written", async () => {
  const stopped = { ...first, ...inSandbox("key"), inside: { name: "eth0", netns: "/db", identity: "of db" } };
  const { lifeCycle, table } = hostWith(stopped, "commit", {
    locatePort: ([port]) => (port === stopped.hostInterface ? "in the host" : "gone"),
  });
  table.commit(second);
  const owners = [stopped, second].map(ownerBy);
  await expect(lifeCycle.run({ kind: "sweep", owners, releasesAddresses: false })).rejects.toThrow("commit failed");
  expect(table.all()).toEqual([stopped]);
});

test("an interface that cannot be removed keeps its row and its address, and the next sweep removes it", async () => {
  const { lifeCycle, table, only } = hostWith(first, "unplug");
  const owner = { container: "db", interface: first.interface };
  await expect(lifeCycle.run({ kind: "detach", owner })).rejects.toThrow("unplug failed");
  expect([table.all(), only("release")]).toEqual([[{ ...first, phase: "leaving" }], []]);
  await lifeCycle.run({ kind: "sweep", owners: [owner], releasesAddresses: false });
  expect(table.all()).toEqual([]);
});

const startedIn = (outputs: readonly EndpointOutput[]) =>
  outputs.flatMap((output) => (output.kind === "effect" ? output : []));

test("the requests of one container wait for each other, and for no other container or inspection", () => {
  const { table } = hostWith();
  const other = rowOf("web", "10.32.0.3");
  table.put([second, other]);
  const machine = new EndpointMachine(table);
  const requests: readonly LifeCycleRequest[] = [
    { kind: "refresh", runtime: "podman", id: "db" },
    ...[first, second, second, other].map(({ hostInterface: port }) => ({ kind: "configure", port }) as const),
  ];
  const started = startedIn(
    requests.flatMap((request, caller) => machine.step(0, { kind: "request", caller, request })),
  );
  expect(started.map(({ caller }) => caller)).toEqual([0, 1, 4]);
  const finish = (operation = 0) =>
    machine.step(0, { kind: "result", operation, settled: { value: { isDone: true } } });
  const [next] = startedIn(finish(started[1]?.operation));
  expect(finish(next?.operation)).toMatchObject([2, 3].map((caller) => ({ kind: "reply", caller })));
});

test("a job is repeated ever more rarely, is a problem after a second, and is forgotten when it succeeds", () => {
  const machine = new EndpointMachine(hostWith().table);
  const request = { kind: "refresh", runtime: "docker", id: "db" } as const;
  let [attempt] = startedIn(machine.step(0, { kind: "request", caller: 1, request }));
  const pauses: number[] = [];
  let now = 0;
  while (now < 200_000) {
    machine.step(now, { kind: "result", operation: attempt?.operation ?? 0, settled: { error: new Error("busy") } });
    expect(machine.status().problems).toEqual(now < 1_000 ? [] : ["busy"]);
    pauses.push(Math.round(machine.wakeAt() - now));
    now = machine.wakeAt();
    [attempt] = startedIn(machine.step(now, { kind: "wake" }));
  }
  expect([pauses[0], pauses.at(-1), pauses]).toEqual([100, 10_000, pauses.toSorted((x, y) => x - y)]);
  machine.step(now, { kind: "result", operation: attempt?.operation ?? 0, settled: { value: { isDone: true } } });
  expect([machine.wakeAt(), machine.status()]).toEqual([never, { operations: 0, retries: 0, problems: [] }]);
});
