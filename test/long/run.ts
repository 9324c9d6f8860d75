/** Plays a plan on a mesh that is up, and records samples and outcomes. A failed event does not end the run. */
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Mesh } from "./mesh.ts";
import { adminPlace, hostCount, type PlannedEvent, steadyPlace } from "./plan.ts";
import type { Outcome, RunRecord } from "./records.ts";

export interface Run {
  readonly mesh: Mesh;
  readonly plan: readonly PlannedEvent[];
  readonly durationMs: number;
  /** The folder for the hosts' logs. */
  readonly out: string;
  readonly record: (record: RunRecord) => void;
  readonly say: (text: string) => void;
}

const sampleEveryMs = 20_000;
const containerEveryMs = 20_000;

export async function playPlan({ mesh, plan, durationMs, out, record, say }: Run): Promise<void> {
  const startMs = performance.now();
  const now = () => Math.round(performance.now() - startMs);
  const lost = { all: 0, untouched: 0 };
  let containers = 0;

  async function sample(): Promise<void> {
    const [atMs, pings] = [now(), mesh.pings.take()];
    for (const count of Object.values(pings)) lost.all += count.lost;
    lost.untouched += pings.untouched?.lost ?? 0;
    const hosts = await Promise.all(mesh.hosts.map((host) => host.usage(mesh.formerHosts)));
    record({ type: "sample", atMs, loadAverage: loadavg()[0] ?? 0, pings, hosts });
  }

  async function attempt(kind: Outcome["kind"], place: number, action: () => Promise<void>): Promise<boolean> {
    const [atMs, host] = [now(), mesh.at(place).name];
    const failure = await action().then(() => null, String);
    record({ type: "event", atMs, kind, host, tookMs: now() - atMs, failure });
    if (failure === null) return true;
    const directory = join(out, `logs-${Math.round(atMs / 1_000)}s`);
    say(`FAILED: ${kind} on ${host}: ${failure}\nThe hosts' logs are in ${directory}`);
    saveLogs(directory);
    return false;
  }

  function saveLogs(directory: string): void {
    for (const host of mesh.hosts) {
      try {
        host.saveLogs(directory);
      } catch {
        say(`${host.name} has no logs`);
      }
    }
  }

  async function runContainersUntil(atMs: number): Promise<void> {
    while (now() < atMs) {
      const place = containers++ % hostCount;
      await attempt("container", place, () => mesh.workload.runContainers(mesh.at(place)));
      await attempt("allowlist", place, () => mesh.replicas.editAllowlist(mesh.at(place)));
      if (place === adminPlace) await attempt("mesh file", place, () => mesh.workload.changeMeshFile());
      await sleep(Math.max(0, Math.min(containerEveryMs, atMs - now())));
    }
  }

  await sample();
  const sampling = setInterval(() => void sample(), sampleEveryMs);
  for (const [index, { atMs, kind, place }] of plan.entries()) {
    await runContainersUntil(atMs);
    const losses = `${lost.all} pings lost so far, ${lost.untouched} of them between untouched hosts`;
    say(`event ${index + 1} of ${plan.length}: ${kind} of ${mesh.at(place).name} (${losses})`);
    if (await attempt(kind, place, () => mesh.play(kind, place))) say("the mesh has recovered");
    else await mesh.repair(place).catch((error: unknown) => say(`the repair failed too: ${String(error)}`));
  }
  await runContainersUntil(durationMs);
  await attempt("last check", steadyPlace, async () => {
    await mesh.recovered();
    await mesh.workload.checkWeb();
    mesh.checkRequests("since the last event");
  });
  clearInterval(sampling);
  await sample();
  saveLogs(join(out, "logs"));
}
