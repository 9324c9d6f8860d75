/** The situation `churn`: h1 has 12 containers and runs short Docker jobs, and h2 only hears of them. */
import { mkdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../../host/netns.ts";
import { inviteHosts, processesOf, tokenFile } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, type LabHost, readLab } from "../../../weave-cli/lab/state.ts";
import { underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { makeContainer } from "../../../weave-cli/lab/virtual-host.ts";
import { type MeshLab, meshLab, until } from "../../lab/support/mesh-lab.ts";
import { dockerClient, endContainers, startDocker } from "../../lab/support/runtimes/docker-host.ts";
import { busyboxImage, makeBusyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { cpuNanosecondsOf, interfaceBytesOf, writtenBytesOf } from "../process-usage.ts";
import { summaryOf } from "../statistics.ts";
import type { Reading, Situation } from "./situation.ts";

const residents = 12;
const jobs = 10;
const jobEveryMs = 6_000;
const nameRounds = 11;

export const churn: Situation = {
  name: "churn",
  what: "another host runs ten Docker jobs per minute",
  async measure(weave, signal) {
    const steps = { up: async () => {}, down: async () => {} };
    const lab = meshLab(
      { hosts: 2, bare: {} },
      { beforeAll: (up) => Object.assign(steps, { up }), afterAll: (down) => Object.assign(steps, { down }) },
    );
    const directory = join(tmpdir(), `weave-${lab.name}`);
    try {
      await steps.up();
      const state = await readLab(lab.name);
      const [runner, bystander] = [hostNamed(state, "h1"), hostNamed(state, "h2")];
      await startRunner(lab, runner, directory, weave);
      await inviteHosts(state, runner);
      await startBystander(lab, weave);
      // This comes first, so that the traffic of the join has ended before the jobs are counted.
      const delays = await measureNames(lab, runner, bystander);
      return { ...(await measureJobs(lab, bystander, signal)), ...delays };
    } finally {
      await steps.down();
      await endContainers(directory);
      await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
    }
  },
};

async function startRunner(lab: MeshLab, runner: LabHost, directory: string, weave: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  await Promise.all([makeBusyboxImage(directory), startDocker(lab, "h1", directory, { release: 28 })]);
  await lab.ok("h1", dockerClient, "load", "--quiet", `--input=${directory}/busybox.tar`);
  await lab.ok("h1", weave, "launch");
  const hasNetwork = async () => (await lab.exec("h1", dockerClient, "network", "inspect", "weave")).status === 0;
  await until(hasNetwork, { what: "Docker's network weave", everyMs: 300 });
  for (let number = 1; number <= residents; number++) {
    const container = await makeNamespace(runner, number);
    await lab.client("h1").call("POST /v1/containers", { container, names: [`web${number}`], labels: { app: "web" } });
  }
}

async function startBystander(lab: MeshLab, weave: string): Promise<void> {
  // On a real host /run is in memory. In a lab it may be on the disk, where its writes would count.
  await lab.ok("h2", "sh", "-c", "mkdir -p /run/weave/values && mount -t tmpfs tmpfs /run/weave/values");
  await lab.ok("h2", "sh", "-c", `"$0" join "$(cat ${tokenFile(lab.name)})"`, weave);
  await lab.ok("h2", weave, "status", "--ready", "--wait=60s");
}

/** Returns the file of a new network namespace. Its name makes it part of the lab, which removes it. */
async function makeNamespace(host: LabHost, number: number): Promise<string> {
  await makeContainer(`${host.netns}c${number}`);
  return netnsOfName(`${host.netns}c${number}`);
}

async function measureNames(lab: MeshLab, runner: LabHost, bystander: LabHost): Promise<Reading> {
  const [client, probe] = [await makeNamespace(bystander, 1), await makeNamespace(runner, residents + 1)];
  await lab.client("h2").call("POST /v1/containers", { container: client });
  const program = [process.execPath, join(import.meta.dirname, "name-delay.ts")];
  const words = [join(runner.directory, "run/weave.sock"), probe, String(nameRounds)];
  const printed = await lab.ok("h2", "nsenter", `--net=${client}`, ...program, ...words);
  const { added, removed } = JSON.parse(printed) as Record<"added" | "removed", number[]>;
  return {
    "from an attach until the name resolves here, ms": summaryOf(added)?.median ?? Number.NaN,
    "from a detach until it no longer does, ms": summaryOf(removed)?.median ?? Number.NaN,
  };
}

async function measureJobs(lab: MeshLab, bystander: LabHost, signal: AbortSignal): Promise<Reading> {
  const processes = [...(await processesOf(bystander, "router")), ...(await processesOf(bystander, "datapath"))];
  const pids = processes.map(({ pid }) => pid);
  const read = async () => {
    // The barrier stores the delayed writes. A version without a barrier delays none.
    await lab
      .client("h2")
      .call("GET /v1/settled")
      .catch(() => {});
    const { received, sent } = interfaceBytesOf(pids[0] as number, underlayInterface);
    return { traffic: received + sent, written: writtenBytesOf(pids), cpu: cpuNanosecondsOf(pids) };
  };
  const run = [dockerClient, "run", "--rm", "--network=weave", "--label=app=job", busyboxImage, "sleep", "1"];
  const before = await read();
  for (let job = 0; job < jobs; job++)
    await Promise.all([lab.ok("h1", ...run), sleep(jobEveryMs, undefined, { signal })]);
  const after = await read();
  return {
    "traffic for a job, kB": (after.traffic - before.traffic) / jobs / 1e3,
    "written for a job, kB": (after.written - before.written) / jobs / 1e3,
    "CPU time for a job, ms": (after.cpu - before.cpu) / jobs / 1e6,
  };
}
