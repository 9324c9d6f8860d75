/**
 * Tests allowlists with the real endpoint table, directory and DNS server, in histories where things happen twice. The
 * kernel is a model that can stall or refuse a write.
 */
import { decode, encode } from "dns-packet";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Revision, Variable } from "../../base/input.ts";
import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import type { TrackedConnection } from "../../host/filter/tracked-connections.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { parseAllowlist } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { HostAllowlists } from "../containers/host-allowlists.ts";
import { a, b, domain, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { MeshNames } from "../dns/mesh-names.ts";
import { MemoryDnsPlatform, noHooks, noPaths } from "../dns/testing/memory-platform.ts";
import { numberOf } from "../networks/network.ts";
import { AllowlistEnforcer } from "./feature.ts";
import { permits } from "./permissions.ts";
import type { AllowlistsPlatform } from "./platform.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

const [first, second] = ["10.32.0.1", "10.32.0.2"];
const sites: Readonly<Record<string, string>> = { "a.example.com": "93.184.216.1", "b.example.com": "93.184.216.2" };
const https = { protocol: "TCP", port: 443 } as const;
const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);

/** Whether the facts for `decide` restrict the sender, and do not permit HTTPS to this address. */
function refuses(allowlists: AllowlistEnforcer, from: string, to: string): boolean {
  return allowlists
    .facts()
    .some(({ sources, permissions }) => sources.includes(from) && !permits(permissions, to, https));
}

function restricted(id: string, address: string, ...entries: string[]): EndpointRow {
  const fromLabels = { allowlist: parseAllowlist(entries) };
  return rowOf(id, address, { description: { id, name: id, runtime: "docker", fromLabels, fromAttach: {} } });
}

function modelKernel() {
  const kernel = {
    state: {} as KernelState,
    writes: 0,
    /** Each write waits for this function, and fails if it throws. */
    beforeWrite: async () => {},
    set: async (owner: string, wanted: KernelState) => {
      if (owner !== "allowlists") return;
      kernel.writes++;
      await kernel.beforeWrite();
      kernel.state = wanted;
    },
    /** The single addresses that the kernel's sets permit to this container. */
    permitted: ({ hostInterface }: EndpointRow) =>
      (kernel.state.tables ?? [])
        .flatMap(({ sets = [] }) => sets.filter(({ name }) => name.startsWith(hostInterface)))
        .flatMap(({ elements = [] }) => elements.map(({ key }) => key)),
  };
  return kernel;
}

async function launch(...adopted: EndpointRow[]) {
  const mesh = new MemoryMesh();
  const host = mesh.launch(a);
  host.table.put(adopted);
  const platform = new MemoryDnsPlatform();
  const zone = { ...sites };
  platform.upstream = async (query) => {
    const { id, questions = [] } = decode(query);
    const answers = questions.map(({ name }) => ({ type: "A" as const, name, ttl: 5, data: zone[name] as string }));
    return encode({ type: "response", id, questions, answers });
  };
  const names: MeshNames = new MeshNames(
    { domain, ttl: 1, listenAt: ["169.254.67.83"] },
    {
      ...host.context,
      directory: host.directory,
      networks: { usedHere: () => [], find: () => undefined, watch() {} },
      paths: noPaths,
      platform,
      queryHooks: {
        ...noHooks,
        screen: () => allowlists.screen,
        awaitAllowlist: (row) => allowlists.rules.awaitFor(row),
      },
    },
  );
  const kernel = modelKernel();
  const forgetConnections = vi.fn(async (_address: string) => {});
  const filterBridgedFrames = vi.fn(async () => {});
  /** The model's connection table. */
  const connections = new Set<TrackedConnection>();
  const endConnections = vi.fn<AllowlistsPlatform["endConnections"]>(async ({ deniedAmong }) => {
    for (const denied of deniedAmong([...connections])) connections.delete(denied);
  });
  const stored = { get: () => undefined, existing: () => [] };
  const lists = new HostAllowlists({ ...host.context, table: host.table, stored, meshLists: new Variable(new Map()) });
  const allowlists: AllowlistEnforcer = new AllowlistEnforcer({
    ...host.context,
    lists,
    stored,
    directory: host.directory,
    networksRead: async () => {},
    kernel: { ...host.context.kernel, set: kernel.set, changes: () => new Revision() },
    platform: {
      forgetConnections,
      endConnections,
      listAddresses: async () => [],
      scanConnections: async (_addresses, visit) => visit([...connections]),
    },
    names,
    domain,
    filterBridgedFrames,
    serviceRange: { address: 0xf743_0000, prefixLength: 16 },
    hadAllowlists: false,
    hasNamesInPolicy: () => false,
    refusedName() {},
  });
  await allowlists.begin();
  names.begin();
  return {
    mesh,
    kernel,
    allowlists,
    zone,
    lists,
    endConnections,
    connect(from: string, to: string) {
      const [client, server] = [
        { address: from, port: 40_000 },
        { address: to, port: 443 },
      ];
      connections.add({ protocol: 6, client, seen: client, server, dialled: server } as TrackedConnection);
    },
    servers: () => Array.from(connections, ({ server }) => server.address),
    edit: (container: string, change: { readonly add?: string[]; readonly remove?: string[] }) =>
      allowlists.handlers["POST /v1/allowlists/edit"](
        { container, add: [], remove: [], ...change },
        undefined as never,
      ),
    /** Lets one minute pass, and runs the periodic tasks. */
    async passMinute() {
      await pass(60_000);
      for (const task of [...allowlists.tasks, ...names.tasks]) await task.run();
    },
    forgetConnections,
    filterBridgedFrames,
    cleared: () => forgetConnections.mock.calls.flat(),
    failures: (kind: RestrictionKind) => host.context.barrier.failures(kind).map(({ reason }) => reason),
    warnings: () => host.controllers.warnings().map(({ text }) => text),
    stop: (row: EndpointRow) => host.table.remove([row.hostInterface]),
    start(row: EndpointRow) {
      host.table.put(row);
      return allowlists.prepare(row);
    },
    /** Resolves with the response's addresses, or with its error code. */
    async resolve(client: string, name: string) {
      const response = await platform.ask(client, encode({ type: "query", id: 1, questions: [{ type: "A", name }] }));
      const { flags = 0, answers = [] } = decode(Buffer.from(response));
      return flags & 15
        ? `error ${flags & 15}`
        : answers.map((answer) => (answer.type === "A" ? answer.data : answer.type)).join();
    },
  };
}

test("connections are cleared for each new user of an address, and not when a request is repeated", async () => {
  const host = await launch();
  const [old, next] = [restricted("old", first, "a.example.com"), restricted("next", first, "a.example.com")];
  await host.start(old);
  await host.start(old);
  expect(host.cleared()).toEqual([first]);
  // The container restarts so quickly that the controller never sees it missing.
  host.stop(old);
  await host.start(old);
  expect(host.cleared()).toHaveLength(2);
  // Docker gives the address away before the router has seen the previous container stop.
  await host.start(next);
  host.stop(old);
  await host.start(next);
  expect(host.cleared()).toEqual([first, first, first]);
});

test("a restart of the router keeps the connections of a running container, but not of its successor", async () => {
  const old = restricted("old", first, "a.example.com");
  const host = await launch(old);
  await host.start(old);
  expect(host.cleared()).toEqual([]);
  host.stop(old);
  await host.start(restricted("next", first, "a.example.com"));
  expect(host.cleared()).toEqual([first]);
});

test("a container is refused while its connections cannot be cleared, and the next attempt clears them", async () => {
  const host = await launch();
  const job = restricted("job", first, "a.example.com");
  host.forgetConnections.mockRejectedValueOnce(new Error("busy"));
  await expect(host.start(job)).rejects.toThrow("busy");
  await host.start(job);
  expect(host.cleared()).toEqual([first, first]);
});

test("the next user of an address inherits no permission", async () => {
  const host = await launch();
  const [old, next] = [restricted("old", first, "*.example.com"), restricted("next", first, "*.example.com")];
  await host.start(old);
  const site = await host.resolve(first, "a.example.com");
  expect([host.kernel.permitted(old), refuses(host.allowlists, first, site)]).toEqual([[site], false]);
  host.stop(old);
  await host.start(next);
  expect([host.kernel.permitted(old), host.kernel.permitted(next)]).toEqual([[], []]);
  expect(refuses(host.allowlists, first, site)).toBe(true);
});

test("a stopped container's allowlist judges its last flows for a minute, or until its address is reused", async () => {
  const host = await launch();
  const isRestricted = (from: string) => [
    refuses(host.allowlists, from, "198.51.100.1"),
    host.allowlists.screen.isUnattributable(from),
  ];
  for (const row of [restricted("one", first, "a.example.com"), restricted("two", second, "a.example.com")]) {
    await host.start(row);
    host.stop(row);
    expect(isRestricted(row.name === "one" ? first : second)).toEqual([true, true]);
  }
  await pass(59_000);
  expect(isRestricted(first)).toEqual([true, true]);
  const free = rowOf("free", first);
  await host.start(free);
  host.stop(free);
  expect([isRestricted(first), isRestricted(second)].flat()).toEqual([false, false, true, true]);
  await pass(2_000);
  expect(isRestricted(second)).toEqual([false, false]);
});

test("a response waits for its own rules only, and a repeated query writes nothing", async () => {
  const host = await launch();
  const [slow, other] = [restricted("slow", first, "*.example.com"), restricted("other", second, "*.example.com")];
  for (const row of [slow, other, rowOf("free", "10.32.0.3")]) await host.start(row);
  await host.resolve(second, "b.example.com");
  const { writes } = host.kernel;
  const write = Promise.withResolvers<void>();
  host.kernel.beforeWrite = () => write.promise;
  const delivered: string[] = [];
  const ask = async (client: string, name: string) => {
    void host.resolve(client, name).then(() => delivered.push(client));
    await pass();
  };
  await ask(first, "a.example.com");
  await ask(first, "a.example.com");
  await ask(second, "b.example.com");
  await ask("10.32.0.3", "a.example.com");
  expect(delivered).toEqual([second, "10.32.0.3"]);
  write.resolve();
  await pass();
  expect(delivered.slice(2)).toEqual([first, first]);
  expect([host.kernel.permitted(slow), host.kernel.writes]).toEqual([[sites["a.example.com"]], writes + 1]);
});

test("a refused write fails the response and the start that need it, and is retried", async () => {
  const host = await launch();
  const job = restricted("job", first, "*.example.com");
  await host.start(job);
  await host.resolve(first, "a.example.com");
  host.kernel.beforeWrite = () => Promise.reject(new Error("no memory"));
  for (const _attempt of [1, 2]) expect(await host.resolve(first, "b.example.com")).toBe("error 2");
  await expect(host.start(restricted("late", second, "a.example.com"))).rejects.toThrow("no memory");
  expect(host.warnings()).toEqual(["cannot update the egress allowlist rules: no memory"]);
  host.kernel.beforeWrite = async () => {};
  await pass(5_000);
  expect([host.kernel.permitted(job), host.warnings()]).toEqual([Object.values(sites), []]);
});

test("the rules follow a name of the mesh when it leaves and returns, without a query", async () => {
  const host = await launch();
  const office = host.mesh.launch(b);
  await office.record.begin();
  const job = restricted("job", first, "db");
  await host.start(job);
  for (const address of ["10.40.0.1", "10.40.0.2", "10.40.0.1"]) {
    const db = rowOf("db", address);
    await office.put(db);
    await pass();
    expect(host.kernel.permitted(job)).toEqual([address]);
    office.table.remove([db.hostInterface]);
    await host.mesh.settled();
    expect(host.kernel.permitted(job)).toEqual([]);
  }
});

test("while bridged frames are not filtered, new containers are refused but running ones still resolve names", async () => {
  const host = await launch();
  expect(host.filterBridgedFrames).not.toHaveBeenCalled();
  await host.start(restricted("job", first, "a.example.com"));
  host.filterBridgedFrames.mockRejectedValue(new Error("no br_netfilter"));
  for (const task of host.allowlists.tasks) await task.run();
  await pass();
  expect(host.warnings()).toEqual([expect.stringContaining("no br_netfilter")]);
  await expect(host.start(restricted("late", second, "a.example.com"))).rejects.toThrow("no br_netfilter");
  expect(await host.resolve(first, "a.example.com")).toBe(sites["a.example.com"]);
});

test("removing a name ends its connections and keeps those of other names, long after their addresses were replaced", async () => {
  const host = await launch();
  await host.start(restricted("job", first, "a.example.com", "b.example.com"));
  for (const name of Object.keys(sites)) {
    host.connect(first, await host.resolve(first, name));
    host.zone[name] = "93.184.216.9";
    await host.resolve(first, name);
  }
  host.connect(second, first);
  for (let minute = 0; minute < 70; minute++) await host.passMinute();
  await host.edit("job", { remove: ["a.example.com"] });
  expect(host.servers()).toEqual([sites["b.example.com"], first]);
});

test("removing a neighbour from a container's own list ends the connection, although the network's list allows it", async () => {
  const host = await launch();
  const network = numberOf("jobs");
  host.lists.addNetwork("docker", { id: "1", network: "jobs", label: "" });
  await host.start(rowOf("db", second, { network }));
  await host.start({ ...restricted("job", first, second), network });
  await pass();
  host.connect(first, second);
  await host.edit("job", { remove: [second] });
  expect(host.servers()).toEqual([]);
});

test("a removal waits for its check, which delays no DNS response and is repeated after a failure", async () => {
  const host = await launch();
  await host.start(restricted("job", first, "a.example.com", "198.51.100.1"));
  await pass();
  host.endConnections.mockClear();
  await host.edit("job", { add: ["b.example.com"] });
  expect(host.endConnections).not.toHaveBeenCalled();

  host.connect(first, "198.51.100.1");
  const check = Promise.withResolvers<void>();
  host.endConnections.mockReturnValueOnce(check.promise);
  const removal = host.edit("job", { remove: ["198.51.100.1"] });
  await pass();
  expect(await host.resolve(first, "b.example.com")).toBe(sites["b.example.com"]);
  check.reject(new Error("busy"));
  await expect(removal).rejects.toThrow("busy");
  expect(host.servers()).toHaveLength(1);
  await pass(1_000);
  expect(host.servers()).toEqual([]);
});

test("a host that cannot end the denied connections does not count as enforcing its allowlists", async () => {
  const host = await launch();
  await host.start(restricted("job", first, "198.51.100.1"));
  host.endConnections.mockRejectedValue(new Error("busy"));
  await expect(host.edit("job", { remove: ["198.51.100.1"] })).rejects.toThrow("busy");
  expect([host.failures("allowlists"), host.failures("policies")]).toEqual([["busy"], []]);
});

test("a running container that gets a list keeps its conntrack entries when it gains an interface", async () => {
  const host = await launch();
  await host.start(rowOf("job", first));
  host.lists.addNetwork("docker", { id: "1", network: "jobs", label: "" });
  await host.start(rowOf("job", second, { interface: "eth1", network: numberOf("jobs") }));
  expect(host.cleared()).toEqual([second]);
});
