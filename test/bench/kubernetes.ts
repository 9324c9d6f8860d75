/**
 * `./test/bench/run --kubernetes`: one cluster of three nodes (test/cluster) with many Services, first with Flannel and then with weave.
 * With each network: start pods, make them the Services' endpoints, ask a sample of both, rest, and delete the pods. Each phase has a
 * time limit, and a failure keeps the figures that were taken before it.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../../host/run.ts";
import { type Cluster, cluster as clusterOf, nodes } from "../cluster/cluster.ts";
import { longBuild, root } from "../cluster/images.ts";
import { until } from "../lab/mesh-lab.ts";
import { type Api, openApi } from "./kubernetes-api.ts";
import { restartsIn, watchErrors } from "./kubernetes-errors.ts";
import { createEndpoints, createServices, Pods, removeEndpoints, type Target, unanswered } from "./kubernetes-load.ts";
import { flannel, flanneld, type PodNetwork, weave } from "./kubernetes-networks.ts";
import type { KubernetesReport, NetworkReport } from "./kubernetes-report.ts";
import { machineCpuSeconds, startMeter } from "./kubernetes-usage.ts";
import { debianProgram, pathOf } from "./programs.ts";

export interface KubernetesOptions {
  readonly pods: number;
  readonly services: number;
  /** No pod is created later than this after the first. */
  readonly minutes: number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

interface Ground extends KubernetesOptions {
  readonly cluster: Cluster;
  readonly api: Api;
  readonly serviceAddresses: readonly string[];
}

/** The number of pods, and of Services, that each node tests. */
const sampleSize = 100;
const idleMs = 20_000;
const quietMsMax = 15_000;
const proxyMsMax = 180_000;
const logs = join(root, "build/bench/kubernetes-logs");

/** Limits of the whole machine, which three real nodes would each have for themselves. */
const kernelLimits = {
  "fs/inotify/max_user_instances": 8_192,
  "fs/inotify/max_user_watches": 524_288,
  "kernel/pid_max": 131_072,
  "net/core/netdev_max_backlog": 16_384,
  "net/ipv4/neigh/default/gc_thresh2": 16_384,
  "net/ipv4/neigh/default/gc_thresh3": 32_768,
};

export async function measureKubernetes(options: KubernetesOptions): Promise<KubernetesReport> {
  const { pods, services, minutes, signal } = options;
  const began = performance.now();
  const say = (line: string) =>
    options.say(`${((performance.now() - began) / 1_000).toFixed(0).padStart(4)} s  ${line}`);
  await run("sh", [join(root, "test/cluster/programs.sh")], longBuild);
  pathOf(await debianProgram("crun", "crun", ["--version"]));
  const candidates = [flannel(await flanneld(say)), weave];
  const starts: (() => Promise<void>)[] = [];
  const ends: (() => Promise<void>)[] = [];
  const cluster = clusterOf(
    {
      families: "ipv4",
      // It starts a container with less processor time than runc.
      runtime: "crun",
      kubelet: { maxPods: pods + 10, kubeAPIQPS: 200, kubeAPIBurst: 400 },
      // Each sync starts `nft`, which reads the rules of all Services.
      proxy: { mode: "nftables", nftables: { minSyncPeriod: "10s" } },
    },
    { beforeAll: (step) => starts.push(step), afterAll: (step) => ends.unshift(step) },
  );
  const networks: Record<string, NetworkReport> = {};
  const restoreLimits = raise(kernelLimits);
  try {
    say("starting the cluster");
    for (const step of starts) await step();
    const api = await openApi(cluster);
    say(`creating ${services} Services`);
    const ground = { ...options, say, cluster, api, serviceAddresses: await createServices(api, services, signal) };
    for (const network of candidates) {
      const report: NetworkReport = { phases: {}, errors: [] };
      networks[network.name] = report;
      await measureNetwork(ground, network, report).catch(({ message }: Error) =>
        report.errors.push(`stopped: ${message}`),
      );
      for (const error of report.errors.slice(0, 3)) say(`${network.name}: ${error}`);
      if (signal.aborted || network.uninstall === undefined) break;
      say(`${network.name}: removing it`);
      await Promise.all([removeEndpoints(api), network.uninstall(cluster)]).catch(({ message }: Error) => say(message));
    }
  } finally {
    say(`removing the cluster; its logs stay in ${logs}`);
    await keepLogs(cluster).catch(({ message }: Error) => say(message));
    for (const step of ends) await step().catch(({ message }: Error) => say(message));
    restoreLimits();
  }
  return { pods, services, minutes, networks };
}

async function measureNetwork(ground: Ground, network: PodNetwork, report: NetworkReport): Promise<void> {
  const { cluster, api, signal } = ground;
  const step = (line: string) => {
    signal.throwIfAborted();
    ground.say(`${network.name}: ${line}`);
  };
  const watching = new AbortController();
  // The clients also prove that each node can start pods.
  const [clients, pods] = [new Pods(api, `${network.name}-client`), new Pods(api, network.name)];
  const progress = setInterval(() => ground.say(`${network.name}: ${pods.running.length} pods have started`), 30_000);
  try {
    step("installing");
    await network.install(cluster);
    await cluster.kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=120s");
    const watchingClients = new AbortController();
    await clients.watch(watchingClients.signal);
    await clients.start(nodes.length, () => signal.aborted);
    watchingClients.abort();
    if (clients.failures.length > 0) throw new Error(clients.failures.join("; "));
    const measure = await startMeter(cluster, network);
    const errorsSince = await watchErrors(cluster, network);
    await pods.watch(watching.signal);
    await untilQuiet();
    report.phases.before = await measure(async () => {});

    step(`starting ${ground.pods} pods`);
    const since = performance.now();
    const isOver = () => signal.aborted || performance.now() - since > ground.minutes * 60_000;
    report.phases.start = await measure(() => pods.start(ground.pods, isOver));
    clearInterval(progress);
    report.pods = pods.running.map(({ startMs, runsAt }) => ({ startMs, runsAfterMs: runsAt - since }));
    const addresses = [...clients.running, ...pods.running].map(({ address }) => address);
    const duplicates = addresses.filter((address, at) => addresses.indexOf(address) !== at);
    report.errors.push(...duplicates.map((address) => `two pods have the address ${address}`));

    step(`${pods.running.length} pods run; giving the Services their endpoints`);
    await askSamples(ground, clients, pods, report).catch(({ message }: Error) => report.errors.push(message));
    report.errors.push(...(await restartsIn(cluster, "default")));

    step("at rest");
    report.phases.idle = await measure(() => sleep(idleMs));

    step("deleting the pods");
    report.phases.deletion = await measure(() => pods.remove(signal));
    step("looking for errors");
    const calls = Object.values(report.phases).flatMap((phase) => phase.calls);
    report.errors.push(...calls.filter(({ hasFailed }) => hasFailed).map(({ command }) => `a CNI ${command} failed`));
    report.errors.push(...(await errorsSince()));
  } finally {
    clearInterval(progress);
    watching.abort();
    report.errors.push(...pods.failures);
    // After a failure too: the next network must find no pod.
    if (!signal.aborted) await cluster.kubectl("delete", "pods", "--all", "--timeout=180s");
  }
}

/** Each node's client asks other pods and other Services, once each. */
async function askSamples(ground: Ground, clients: Pods, pods: Pods, report: NetworkReport): Promise<void> {
  const { cluster, api, serviceAddresses } = ground;
  const services = await createEndpoints(api, serviceAddresses, pods.running);
  ground.say("waiting for kube-proxy");
  // Endpoints were written some at a time, so the last one need not be the last that kube-proxy learns.
  const latest = services.slice(-20);
  for (const { name } of clients.running) {
    const isReady = async () => (await unanswered(cluster, name, latest)).length === 0;
    await until(isReady, { what: `${name} to reach the latest Services`, timeoutMs: proxyMsMax, everyMs: 2_000 });
  }
  const tally = { pods: { asked: 0, answered: 0 }, services: { asked: 0, answered: 0 } };
  report.samples = tally;
  for (const [at, { name }] of clients.running.entries())
    for (const [kind, all] of [
      ["pods", pods.running],
      ["services", services],
    ] as const) {
      const sample = sampleOf(all, at);
      const failed = await unanswered(cluster, name, sample);
      tally[kind].asked += sample.length;
      tally[kind].answered += sample.length - failed.length;
      report.errors.push(...failed.map((target) => `${name} got no answer of ${target.name} at ${target.address}`));
    }
}

/** Evenly spread, and for each `offset` other ones. */
function sampleOf(all: readonly Target[], offset: number): readonly Target[] {
  const count = Math.min(sampleSize, all.length);
  return Array.from(
    { length: count },
    (_, at) => all[(Math.floor((at * all.length) / count) + offset) % all.length] as Target,
  );
}

/** Until the work of the step before has ended, or for `quietMsMax`. */
async function untilQuiet(): Promise<void> {
  for (let left = quietMsMax; left > 0; left -= 1_000) {
    const before = machineCpuSeconds();
    await sleep(1_000);
    if (machineCpuSeconds() - before < cpus().length / 4) return;
  }
}

async function keepLogs(cluster: Cluster): Promise<void> {
  const script = 'rm -rf "$2" && mkdir -p "$2" && cd "$1" && cp --parents */*.log "$2"';
  await run("sh", ["-c", script, "sh", cluster.folder(), logs]);
}

/** Returns a function that restores the settings. */
function raise(limits: Readonly<Record<string, number>>): () => void {
  const raised = Object.entries(limits).flatMap(([name, wanted]) => {
    const file = `/proc/sys/${name}`;
    const before = readFileSync(file, "utf8");
    if (Number(before) >= wanted) return [];
    writeFileSync(file, String(wanted));
    return [{ file, before }];
  });
  return () => {
    for (const { file, before } of raised) writeFileSync(file, before);
  };
}
