/**
 * Tests the recording of flows with the real endpoint table and directory, in histories where things happen twice. The
 * kernel's counters and the disk are models.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { decisionsOf } from "../containers/testing/memory-decisions.ts";
import { a, b, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { denied, type Model } from "../decision/model.ts";
import { SharedState } from "../decision/snapshot.ts";
import { HostFlows } from "./feature.ts";
import type { CountedFlow } from "./flow-counters.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] }));
afterEach(() => void vi.useRealTimers());

const [client, server] = ["10.32.0.1", "10.32.0.2"];
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** @param disk pass the previous router's to model a restart */
async function launch(disk = { text: undefined as string | undefined, isFull: false }, refusesRules = false) {
  const mesh = new MemoryMesh();
  const host = mesh.launch(a);
  const countFlows = vi.fn(async () =>
    kernel.isCounting
      ? { flows: kernel.counter ? [kernel.counter] : [], missed: 0, lost: 0, excessive: [] }
      : undefined,
  );
  const kernel = { refusesRules, isCounting: false, counter: undefined as CountedFlow | undefined };
  const set = async (_owner: string, { tables = [] }: KernelState) => {
    const hasRules = tables.some(({ chains }) => chains.length > 0);
    if (hasRules && kernel.refusesRules) throw new Error("no memory");
    kernel.isCounting = hasRules;
    if (!hasRules) kernel.counter = undefined;
  };
  const rules = { deny: false };
  const isClosed = new SharedState<boolean>("closed");
  const model: Model = {
    check: (snapshot, hop) => (snapshot.get(isClosed) ? denied("isolated", hop.host, "") : undefined),
  };
  const flows = new HostFlows(
    {
      ...host.context,
      mac: "02:00:00:00:00:0a" as typeof host.context.mac,
      kernel: { ...host.context.kernel, set },
      survey: { send() {}, watch() {} },
      settings: () => ({ range: parseCidr("10.32.0.0/12") as Cidr }) as ReturnType<typeof host.context.settings>,
      directory: host.directory,
      decisions: decisionsOf(host, [{ model, readings: [isClosed.from(() => rules.deny)] }]),
      hosts: () => [],
      testedKeys: { get: () => new Set<string>() },
      routes: () => [],
      resolvedNames: () => [],
      servicesAt: () => [],
      lists: { all: () => [] },
      domain: "weave.internal",
      isMeshName: () => false,
      gatewayProbePort: 1,
      file: "flows",
      platform: {
        countFlows,
        countAttachedPackets: () => 0,
        areBridgedFramesFiltered: async () => true,
        ownAddresses: () => [],
        searchDomainsIn: () => [],
        unixMs: () => Date.now(),
        readRecordFile: async () => disk.text,
        removeRecordFile: async () => {},
        async writeRecordFile(_path, text) {
          if (disk.isFull) throw new Error("no space");
          disk.text = text;
        },
      },
    },
    true,
  );
  host.table.put(rowOf("db", server));
  await host.record.begin();
  await flows.begin();
  return {
    mesh,
    directory: host.directory,
    countFlows,
    flows,
    kernel,
    rules,
    disk,
    /** Runs a container at the address `client`, which sends packets to `db` and stops. All have one counter. */
    async run(name: string, packets: number, afterPackets = async () => {}) {
      const row = rowOf(name, client);
      host.table.put(row);
      await pass(200);
      const total = (kernel.counter?.packets ?? 0) + packets;
      const key = { client, server, protocol: 6, port: 5432, kind: "opening", family: "inet" } as const;
      kernel.counter = { ...key, packets: total, bytes: 60 * total, lastAt: performance.now() };
      await pass(200);
      await afterPackets();
      host.table.remove([row.hostInterface]);
      await pass(200);
    },
    async lastHour() {
      // Let the cached reading expire.
      await pass(1_100);
      return (await flows.busiest(10)).flows.map(
        ({ from, packetsOut, verdict }) => `${from.name} ${packetsOut} ${verdict}`,
      );
    },
    lastWeek: async () =>
      (await flows.week("self")).hosts.flatMap((own) => own.flows.map(({ from }) => String(from.name))).sort(),
    async runTasks(afterMs: number) {
      await pass(afterMs);
      for (const task of flows.tasks) await task.run();
    },
  };
}

test("each user of an address gets its own packets, although the kernel has one counter for them", async () => {
  const host = await launch();
  await host.run("old", 5);
  await host.run("next", 3);
  await host.run("old", 2);
  expect(await host.lastHour()).toEqual(["old 7 allowed", "next 3 allowed"]);
  expect(await host.lastWeek()).toEqual(["next", "old"]);
});

test("a period selects flows by their last packet, with a minute's tolerance", async () => {
  const host = await launch();
  const since = async (sinceMs: number) => {
    const { flows } = await host.flows.busiest(10, { sinceMs });
    const { hosts } = await host.flows.week("self", { sinceMs });
    return [flows, hosts.flatMap((own) => own.flows)].map((list) => list.map(({ from }) => String(from.name)).sort());
  };
  await host.run("old", 5);
  await host.runTasks(150_000);
  await host.run("next", 3);
  expect(await since(60_000)).toEqual([["next"], ["next"]]);
  expect(await since(120_000)).toEqual([
    ["next", "old"],
    ["next", "old"],
  ]);
});

test("a container that leaves another host causes no reading, and keeps its packets and their verdict", async () => {
  const host = await launch();
  const office = host.mesh.launch(b);
  const key = { client: "10.40.0.1", server, protocol: 6, port: 5432, kind: "opening", family: "inet" } as const;
  for (const [name, packets] of [
    ["old", 5],
    ["next", 8],
  ] as const) {
    const row = rowOf(name, key.client);
    await Promise.all([office.put(row), pass(200)]);
    host.kernel.counter = { ...key, packets, bytes: 60 * packets, lastAt: performance.now() };
    await pass(200);
    host.countFlows.mockClear();
    office.table.remove([row.hostInterface]);
    await pass(200);
    expect([host.directory.of(b), host.countFlows.mock.calls]).toEqual([[], []]);
  }
  expect(await host.lastHour()).toEqual(["old 5 allowed", "next 3 allowed"]);
});

test("a repeated request counts no packet twice", async () => {
  const host = await launch();
  await host.run("web", 5);
  for (const _request of [1, 2])
    expect([await host.lastHour(), await host.lastWeek()]).toEqual([["web 5 allowed"], ["web"]]);
});

test("packets keep the verdict of the rules that were in force, when a policy is applied, removed and applied again", async () => {
  const host = await launch();
  for (const [verdict, packets] of [
    ["denied", 4],
    ["allowed", 2],
    ["denied", 1],
  ] as const) {
    host.rules.deny = verdict === "denied";
    host.flows.noteChange();
    await host.run("web", packets);
  }
  expect(await host.lastHour()).toEqual(["web 5 denied", "web 2 allowed"]);
});

test("packets keep their verdict when the rules change before the counters are read", async () => {
  const host = await launch();
  host.rules.deny = true;
  await host.run("web", 4, async () => {
    host.rules.deny = false;
    host.flows.noteChange();
  });
  expect(await host.lastHour()).toEqual(["web 4 denied"]);
});

test("counting begins once the kernel accepts the rules, and resumes after each flush", async () => {
  const host = await launch(undefined, true);
  await expect(host.lastHour()).rejects.toThrow("this host is not counting flows: no memory");
  host.kernel.refusesRules = false;
  for (const name of ["first", "second"]) {
    host.kernel.isCounting = false;
    await host.runTasks(60_000);
    expect(host.kernel.isCounting).toBe(true);
    await host.run(name, name.length);
  }
  expect(await host.lastWeek()).toEqual(["first", "second"]);
});

test("a failed write of the record is a warning until a later write succeeds, and restarts add no copies", async () => {
  const host = await launch({ text: undefined, isFull: true });
  await host.run("web", 5);
  await host.runTasks(600_000);
  expect(host.flows.warnings()).toEqual([expect.stringContaining("no space")]);
  host.disk.isFull = false;
  await host.runTasks(3_600_000);
  expect(host.flows.warnings()).toEqual([]);
  for (const _restart of [1, 2]) {
    const restarted = await launch(host.disk);
    expect(await restarted.lastWeek()).toEqual(["web"]);
    await restarted.run("web", 1);
    await restarted.flows.end();
  }
});

test("a connection that failed just before a trace is not taken for the trace's probe", async () => {
  const host = await launch();
  const probes = [{ from: client, to: server, protocol: "tcp", port: 5432, delivered: false }] as const;
  await host.run("web", 2, async () => {
    await host.flows.handlers["POST /v1/flows/probes"]({ probes }, undefined as never);
  });
  await pass(1_100);
  expect((await host.flows.busiest(10)).flows).toMatchObject([{ port: 5432, packetsOut: 2 }]);
});

test("a request for the denials shows a connection that failed just after the last reading", async () => {
  const host = await launch();
  host.rules.deny = true;
  host.flows.noteChange();
  await host.run("job", 1, async () => {
    host.kernel.counter = undefined;
    await host.flows.busiest(10);
    const key = { client, server, protocol: 6, port: 81, kind: "opening", family: "inet" } as const;
    host.kernel.counter = { ...key, packets: 1, bytes: 60, lastAt: performance.now() };
    const { flows } = await host.flows.busiest(10, { denied: true });
    expect(flows.map(({ port }) => port)).toContain(81);
  });
});
