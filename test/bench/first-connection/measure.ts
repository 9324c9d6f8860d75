/**
 * `--first-connection`: the time from Docker's request `start` until the container has its first TCP connection, to a container on the mesh
 * and to the internet. h1 runs this tree and h2 another version, each as a mesh of its own with Docker 28. h3 is the internet.
 */
import { mkdir, rm, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../../../host/run.ts";
import { atMost } from "../../../host/serialize.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { type MeshLab, meshLab, until } from "../../lab/support/mesh-lab.ts";
import { dockerClient, endContainers, startDocker } from "../../lab/support/runtimes/docker-host.ts";
import { busyboxImage, makeBusyboxImage, webImage } from "../../lab/support/runtimes/podman-host.ts";
import { say } from "../progress.ts";
import { medianIntervalOf, summaryOf } from "../statistics.ts";

const targets = ["mesh", "internet"] as const;
type Reading = Readonly<Record<(typeof targets)[number], number>>;

export interface Result {
  /** The number of further containers on each host. */
  readonly beside: number;
  /** In milliseconds, for each round. */
  readonly now: readonly Reading[];
  readonly before: readonly Reading[];
}

/** It selects every container, so that each start waits for rules. */
const policy = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace: "default", name: "web" },
  spec: { podSelector: {}, ingress: [{ ports: [{ port: 80 }] }] },
};
/** The first starts compile the router's code. */
const warmUpRounds = 3;
/** For the clean-up after the previous container. */
const pauseMs = 400;

/** `programBefore`: the other version's `weave`. `crowds`: ascending numbers of further containers. */
export async function measureFirstConnection(
  programBefore: string,
  crowds: readonly number[],
  rounds: number,
  signal: AbortSignal,
): Promise<readonly Result[]> {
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
    await writeFile(join(directory, "policy.json"), JSON.stringify(policy));
    await run("gcc", [
      "-O2",
      "-Wall",
      "-Werror",
      "-static",
      "-o",
      join(directory, "connect"),
      join(import.meta.dirname, "connect.c"),
    ]);
    lab.start("h3", "busybox", "httpd", "-f");
    const hosts = await Promise.all([
      hostWith(lab, "h1", "weave", directory),
      hostWith(lab, "h2", programBefore, directory),
    ]);
    const results: Result[] = [];
    for (const beside of crowds) {
      say(`measuring beside ${beside} containers`);
      await Promise.all(hosts.map((host) => host.fillUpTo(beside, signal)));
      const readings: Reading[][] = [[], []];
      for (let round = 0; round < warmUpRounds + rounds && !signal.aborted; round++)
        for (const at of round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const))
          readings[at]?.push(await hosts[at].measure());
      const [now = [], before = []] = readings.map((all) => all.slice(warmUpRounds));
      results.push({ beside, now, before });
    }
    return results;
  } finally {
    await steps.down();
    await endContainers(directory);
    await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  }
}

async function hostWith(lab: MeshLab, name: string, program: string, directory: string) {
  await startDocker(lab, name, directory, { release: 28 });
  await lab.ok(name, dockerClient, "load", "--quiet", `--input=${directory}/busybox.tar`);
  await lab.ok(name, program, "launch");
  await lab.ok(name, program, "apply", "-f", join(directory, "policy.json"));
  const hasNetwork = async () => (await lab.exec(name, dockerClient, "network", "inspect", "weave")).status === 0;
  await until(hasNetwork, { what: `Docker's network weave on ${name}`, everyMs: 300 });
  const docker = dockerAt(join(directory, name, "run/docker.sock"));
  const create = async (settings: object) => {
    const HostConfig = { NetworkMode: "weave", Binds: [`${directory}/connect:/connect`] };
    const created = await docker("POST", "/containers/create", { Labels: { app: "web" }, HostConfig, ...settings });
    return `/containers/${JSON.parse(created).Id}`;
  };
  const server = await create({ Image: webImage });
  await docker("POST", `${server}/start`);
  const mesh: string = JSON.parse(await docker("GET", `${server}/json`)).NetworkSettings.Networks.weave.IPAddress;
  const internet = hostNamed(await readLab(lab.name), "h3").address;
  let crowd = 0;
  return {
    async fillUpTo(count: number, signal: AbortSignal): Promise<void> {
      const limited = atMost(2);
      const start = async () => signal.aborted || docker("POST", `${await create({ Image: webImage })}/start`);
      await Promise.all(Array.from({ length: count - crowd }, () => limited(start)));
      crowd = count;
    },
    async measure(): Promise<Reading> {
      const container = await create({
        Image: busyboxImage,
        Entrypoint: ["/connect"],
        Cmd: [mesh, internet],
        Tty: true,
      });
      await sleep(pauseMs);
      const startedAtMs = Date.now();
      await docker("POST", `${container}/start`);
      await docker("POST", `${container}/wait`);
      const printed = await docker("GET", `${container}/logs?stdout=1`);
      await docker("DELETE", container);
      const msTo = (address: string) => {
        const line = printed.split("\n").find((candidate) => candidate.startsWith(`${address} `));
        if (line === undefined) throw new Error(`a container of ${name} did not reach ${address}: ${printed}`);
        return Number(line.split(" ")[1]) - startedAtMs;
      };
      return { mesh: msTo(mesh), internet: msTo(internet) };
    },
  };
}

/** Docker's API, because the start of its client would be a large part of the time. */
function dockerAt(socketPath: string) {
  return (method: string, path: string, body?: object) =>
    new Promise<string>((resolve, reject) => {
      const headers = { "content-type": "application/json" };
      request({ socketPath, method, path, headers }, (response) => {
        const isDone = (response.statusCode ?? 500) < 300;
        text(response).then((answer) => (isDone ? resolve(answer) : reject(new Error(`${path}: ${answer}`))), reject);
      })
        .on("error", reject)
        .end(body && JSON.stringify(body));
    });
}

/** A table in Markdown, with medians. */
export function firstConnectionText(results: readonly Result[]): string {
  const median = (values: readonly number[], digits: number) => summaryOf(values)?.median.toFixed(digits) ?? "-";
  const lines = results.flatMap(({ beside, now, before }) =>
    targets.map((target) => {
      const [ours = [], theirs = []] = [now, before].map((readings) => readings.map((reading) => reading[target]));
      const ratios = ours.map((ms, round) => ms / (theirs[round] ?? Number.NaN));
      const interval =
        medianIntervalOf(ratios)
          ?.map((ratio) => ratio.toFixed(2))
          .join(" to ") ?? "-";
      return `| ${beside} | ${target} | ${median(ours, 0)} | ${median(theirs, 0)} | ${median(ratios, 2)} | ${interval} |`;
    }),
  );
  return [
    "| other containers | to the | now, ms | before, ms | ratio | 95 % interval |",
    "|---|---|---|---|---|---|",
    ...lines,
  ].join("\n");
}
