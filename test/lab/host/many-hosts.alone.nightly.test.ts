/**
 * A full mesh of many real routers with a container each: 50, or as many as WEAVE_TEST_HOSTS says (3 to 101). It grows,
 * and survives a crash and a power cut of its founder. The test prints what each event costs another host. All routers
 * share this machine's cores, so the times are longer than on real hosts. The steps build on each other.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { readSysctl } from "../../../host/devices/sysctl.ts";
import { idleMegabytesPerDay } from "../../bench/router-cost/metered.ts";
import { launcher } from "../support/mesh-lab.ts";
import { founder, ManyHosts, type Usage } from "../support/topologies/many-hosts.ts";

const hosts = Number(process.env["WEAVE_TEST_HOSTS"] ?? 50);
const timeout = 300_000 + 30_000 * hosts;
/** The time after an event in which its consequences are still counted. */
const aftermathMs = 5_000;
/**
 * A path is probed closely for a minute after its last packet (`inUseFor` in datapath/native/liveness/liveness.h). For
 * all pairs of 50 hosts, that takes more than one core. A fault in that minute would leave the packet threads without
 * CPU time, so the steps would measure this machine's overload instead of the fault.
 */
const pathsInUseMs = 60_000;

let mesh: ManyHosts;
/** All hosts except the founder and the last one. */
let bystanders: readonly string[];

beforeAll(async () => {
  // All network namespaces share the kernel's neighbour table, and each host and container has an entry for each other one.
  const needed = 3 * hosts * hosts;
  for (const name of ["gc_thresh2", "gc_thresh3"]) {
    const limit = Number((await readSysctl(`net/ipv4/neigh/default/${name}`)) ?? needed);
    if (limit < needed) throw new Error(`${hosts} hosts need: sysctl -w net.ipv4.neigh.default.${name}=${needed}`);
  }
  mesh = await ManyHosts.found(`t${process.pid}-many`, hosts, launcher);
  bystanders = mesh.names.slice(1, -1);
}, timeout);

afterAll(() => mesh?.[Symbol.asyncDispose](), timeout);

function print(line: string): void {
  process.stdout.write(`${hosts} hosts: ${line}\n`);
}

/** The median, and the maximum in parentheses. */
function spread(values: readonly number[]): string {
  const sorted = values.toSorted((a, b) => a - b);
  return `${sorted[sorted.length >> 1]?.toFixed(0)} (${sorted.at(-1)?.toFixed(0)})`;
}

/** Plays an event, and prints its duration and what it cost the bystanders. */
async function measure(event: string, play: () => Promise<unknown>): Promise<void> {
  const read = await mesh.meter(bystanders);
  const began = performance.now();
  await play();
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  await sleep(aftermathMs);
  const usages = read();
  const of = (figure: keyof Usage, unit: number) => spread(usages.map((usage) => usage[figure] / unit));
  const traffic = `${of("receivedBytes", 1_000)} kB received, ${of("sentBytes", 1_000)} kB sent`;
  const cost = `${of("cpuMs", 1)} ms of CPU time, ${traffic}, ${of("writtenBytes", 1_000)} kB written`;
  print(`${event}: ${seconds} s. Another host in that time and ${aftermathMs / 1_000} s more: ${cost}`);
}

async function expectAllPairsPing(): Promise<void> {
  await mesh.awaitFullMesh(mesh.names, hosts);
  expect(await mesh.unansweredPings(mesh.names, mesh.names)).toEqual([]);
}

test("hosts join with a token, and connect to all others", { timeout }, async () => {
  const began = performance.now();
  await mesh.grow([founder], bystanders);
  await mesh.awaitFullMesh([founder, ...bystanders], hosts - 1);
  print(`${bystanders.length} joins: ${((performance.now() - began) / 1_000).toFixed(0)} s`);
  await sleep(aftermathMs);
  const last = mesh.names.slice(-1);
  await measure("one more join", () => mesh.grow([founder, ...bystanders], last));
});

test("all pairs of containers ping", { timeout }, async () => {
  await expectAllPairsPing();
  await measure("rest after traffic", () => sleep(aftermathMs));
  const megabytes = [];
  for (const host of mesh.names) megabytes.push(await mesh.megabytes(host));
  print(`${spread(megabytes)} MB of private memory for a host`);
});

test("all pairs ping after the founder's router has crashed", { timeout }, async () => {
  await sleep(pathsInUseMs);
  await measure("weave status on the founder", () => mesh.weave(founder, "status"));
  await measure("the founder's router restarts", () =>
    mesh.favouring([founder], async () => {
      await mesh.crashRouter(founder);
      await mesh.awaitFullMesh([founder], hosts);
      await mesh.awaitLinks(founder, hosts);
    }),
  );
  await expectAllPairsPing();
});

test("no router has logged a warning about the mesh so far", () => {
  const warnings = mesh.names.flatMap((host) => mesh.warnings(host));
  print(`warnings: ${JSON.stringify(countsOf(warnings))}`);
  // Each new host reports the admin that it learns of, for the audit trail.
  expect(warnings.filter((name) => name !== "admin-appointed")).toEqual([]);
});

test("the others carry on while the founder has no power, and all pairs ping after its boot", { timeout }, async () => {
  const others = mesh.names.slice(1);
  await sleep(pathsInUseMs);
  await measure("the founder loses its power, until all have noticed", async () => {
    await mesh.cutPower(founder);
    expect(await mesh.unansweredPings(["h2"], mesh.names)).toEqual([`h2 to ${founder}`]);
    await mesh.awaitFullMesh(others, hosts - 1);
  });
  await measure("the founder boots", () =>
    mesh.favouring([founder], async () => {
      await mesh.boot(founder);
      await mesh.awaitFullMesh([founder], hosts);
      await mesh.awaitLinks(founder, hosts);
    }),
  );
  await expectAllPairsPing();
  const warnings = mesh.names.flatMap((host) => mesh.warnings(host));
  print(`warnings: ${JSON.stringify(countsOf(warnings))}`);
  expect(warnings.filter((name) => name.startsWith("gossip-"))).toEqual([]);
});

test("an idle host with --conn-limit 4 pays only for those peers", { timeout }, async () => {
  const host = mesh.names.at(-1) as string;
  // The new limit restarts the host's router.
  await sleep(pathsInUseMs);
  await mesh.favouring([host], () => mesh.weave(host, "set", "--conn-limit=4"));
  const megabytes = await idleMegabytesPerDay(mesh, host);
  print(`an idle host with --conn-limit 4: ${megabytes.toFixed(1)} MB a day`);
  expect(megabytes).toBeLessThan(10);
  expect(await mesh.unansweredPings(mesh.names, [host])).toEqual([]);
});

function countsOf(names: readonly string[]): Record<string, number> {
  return Object.fromEntries(Array.from(Map.groupBy(names, String), ([name, all]) => [name, all.length]));
}
