/**
 * The situation `query`: the CPU time of a DNS query for a public name from a container of Docker 28.
 * h1 runs weave, h2 runs Docker alone, and h3 is the name server of both.
 */
import { mkdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../../../host/run.ts";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { type MeshLab, meshLab, until } from "../../lab/support/mesh-lab.ts";
import { dockerClient, endContainers, startDocker } from "../../lab/support/runtimes/docker-host.ts";
import { makeBusyboxImage, webImage } from "../../lab/support/runtimes/podman-host.ts";
import { cpuNanosecondsOf } from "../process-usage.ts";
import type { Reading, Situation } from "./situation.ts";

/** The hosts take turns, so that a change of the machine's speed affects both alike. */
const turns = 16;
const queriesPerTurn = 250;
/** The number of names that a container resolves again and again. */
const usualNames = 50;
/** The last turns ask for names that the container has never resolved. The router records the addresses of each. */
const turnsWithNewNames = 4;

export const query: Situation = {
  name: "query",
  what: "a container of Docker 28 resolves public names",
  async measure(weave, signal) {
    const steps = { up: async () => {}, down: async () => {} };
    const lab = meshLab(
      { hosts: 3, bare: {} },
      { beforeAll: (up) => Object.assign(steps, { up }), afterAll: (down) => Object.assign(steps, { down }) },
    );
    const directory = join(tmpdir(), `weave-${lab.name}`);
    try {
      await steps.up();
      await mkdir(directory, { recursive: true });
      await makeBusyboxImage(directory);
      const server = hostNamed(await readLab(lab.name), "h3").address;
      await writeFile(join(directory, "resolv.conf"), `nameserver ${server}\n`);
      const flags = ["--keep-in-foreground", "--pid-file=", "--no-resolv", "--no-hosts", "--local-ttl=60"];
      lab.start("h3", "dnsmasq", ...flags, "--address=/example/192.0.2.80");
      return await compare(await Promise.all([withWeave(lab, directory, weave), dockerAlone(lab, directory)]), signal);
    } finally {
      await steps.down();
      await endContainers(directory);
      await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
    }
  },
};

interface Host {
  /** The process id of the container that asks. */
  readonly container: number;
  readonly dockerd: number;
  /** The router, its supervisor and the datapath process, if the host runs weave. */
  readonly weave: readonly number[];
}

async function withWeave(lab: MeshLab, directory: string, weave: string): Promise<Host> {
  const dockerd = await startDockerOn(lab, "h1", directory);
  await lab.ok("h1", weave, "launch");
  const hasNetwork = async () => (await lab.exec("h1", dockerClient, "network", "inspect", "weave")).status === 0;
  await until(hasNetwork, { what: "Docker's network weave", everyMs: 300 });
  const container = await startContainer(lab, "h1", "weave");
  const host = hostNamed(await readLab(lab.name), "h1");
  const processes = [...(await processesOf(host, "router")), ...(await processesOf(host, "datapath"))];
  return { container, dockerd, weave: processes.map(({ pid }) => pid) };
}

async function dockerAlone(lab: MeshLab, directory: string): Promise<Host> {
  const dockerd = await startDockerOn(lab, "h2", directory);
  // Containers on Docker's default bridge do not use Docker's resolver.
  await lab.ok("h2", dockerClient, "network", "create", "own");
  return { container: await startContainer(lab, "h2", "own"), dockerd, weave: [] };
}

/** Returns the process id of dockerd. */
async function startDockerOn(lab: MeshLab, host: string, directory: string): Promise<number> {
  await lab.ok(host, "mount", "--bind", join(directory, "resolv.conf"), "/etc/resolv.conf");
  // The labs turn Go's garbage collector off, but it is part of what a query costs.
  await startDocker(lab, host, directory, { release: 28, wrapper: "env -u GOGC -u GOMEMLIMIT" });
  await lab.ok(host, dockerClient, "load", "--quiet", `--input=${directory}/busybox.tar`);
  return Number(await lab.ok(host, "cat", "/run/docker.pid"));
}

async function startContainer(lab: MeshLab, host: string, network: string): Promise<number> {
  await lab.ok(host, dockerClient, "run", "--detach", "--name=client", `--network=${network}`, webImage);
  return Number(await lab.ok(host, dockerClient, "inspect", "--format={{.State.Pid}}", "client"));
}

async function compare([ours, alone]: readonly [Host, Host], signal: AbortSignal): Promise<Reading> {
  const play = async (count: number, resolveIn: (host: Host, turn: number) => Promise<unknown>) => {
    const spent = { weave: 0, dockerd: 0, alone: 0 };
    for (let turn = 0; turn < count; turn++) {
      signal.throwIfAborted();
      const [weave = 0, dockerd = 0] = await microsecondsDuring([ours.weave, [ours.dockerd]], () =>
        resolveIn(ours, turn),
      );
      const [docker = 0] = await microsecondsDuring([[alone.dockerd]], () => resolveIn(alone, turn));
      const queries = count * queriesPerTurn;
      spent.weave += weave / queries;
      spent.dockerd += dockerd / queries;
      spent.alone += docker / queries;
    }
    return { ...spent, ratio: (spent.weave + spent.dockerd) / spent.alone };
  };
  const resolveUsual = (host: Host) => resolve(host, "usual.example", usualNames);
  // The first turn is not counted, because the router is still busy with the container's start.
  await play(1, resolveUsual);
  const usual = await play(turns, resolveUsual);
  const fresh = await play(turnsWithNewNames, (host, turn) => resolve(host, `new${turn}.example`, queriesPerTurn));
  return {
    "router and datapath process, µs": usual.weave,
    "dockerd beside them, µs": usual.dockerd,
    "Docker alone, µs": usual.alone,
    "weave and dockerd, as a multiple of Docker alone": usual.ratio,
    "the same for names that are new to the container": fresh.ratio,
  };
}

function resolve({ container }: Host, name: string, distinct: number): Promise<unknown> {
  const client = [join(import.meta.dirname, "query-client.py"), name, String(queriesPerTurn), String(distinct)];
  return run("python3", client, { netns: `/proc/${container}/ns/net`, timeoutMs: 120_000 });
}

/** Returns the CPU time that each group of processes has used during `work`. */
async function microsecondsDuring(groups: readonly (readonly number[])[], work: () => Promise<unknown>) {
  const before = groups.map(cpuNanosecondsOf);
  await work();
  return groups.map((pids, at) => (cpuNanosecondsOf(pids) - (before[at] ?? 0)) / 1_000);
}
