/** The situation `policy`: policies change while a container that a policy selects has 50,000 open connections. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, type LabHost, readLab } from "../../../weave-cli/lab/state.ts";
import { makeContainer } from "../../../weave-cli/lab/virtual-host.ts";
import { type MeshLab, meshLab } from "../../lab/support/mesh-lab.ts";
import { cpuNanosecondsOf } from "../process-usage.ts";
import type { Reading, Situation } from "./situation.ts";

/** Several processes hold the connections, because each may open only so many files. */
const holders = 10;
const connectionsPerHolder = 5_000;
const firstPort = 8_000;
/** The time after a change that still counts. The router collects garbage 2 s after it. */
const aftermathMs = 3_000;
const traffic = join(import.meta.dirname, "policy-traffic.py");

export const policy: Situation = {
  name: "policy",
  what: "policies change beside 50,000 connections",
  async measure(weave, signal) {
    const steps = { up: async () => {}, down: async () => {} };
    const lab = meshLab(
      { hosts: 1, bare: {} },
      { beforeAll: (up) => Object.assign(steps, { up }), afterAll: (down) => Object.assign(steps, { down }) },
    );
    const ending = new AbortController();
    try {
      await steps.up();
      return await play(lab, weave, AbortSignal.any([signal, ending.signal]));
    } finally {
      ending.abort();
      await steps.down();
    }
  },
};

async function play(lab: MeshLab, weave: string, signal: AbortSignal): Promise<Reading> {
  const host = hostNamed(await readLab(lab.name), "h1");
  await lab.ok("h1", weave, "launch");
  const admit = async (app: string, lastPort: number) => {
    const ingress = [{ from: [{ podSelector: {} }], ports: [{ port: firstPort - 1, endPort: lastPort }] }];
    const manifest = {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { namespace: "default", name: app },
      spec: { podSelector: { matchLabels: { app } }, ingress },
    };
    await lab.ok("h1", "sh", "-c", 'echo "$1" | "$0" apply -f -', weave, JSON.stringify(manifest));
    await sleep(aftermathMs, undefined, { signal });
  };
  await admit("db", firstPort + holders);
  const db = await attach(lab, host, 1, "db");
  const client = await attach(lab, host, 2, "client");
  for (let holder = 0; holder < holders; holder++) {
    const words = [db.netns, client.netns, db.address, String(firstPort + holder), String(connectionsPerHolder)];
    await start(["python3", traffic, "hold", ...words], signal).nextLine();
  }

  const routers = (await processesOf(host, "router")).map(({ pid }) => pid);
  // The router has used far more CPU time than its supervisor.
  const [router] = routers.toSorted((a, b) => cpuNanosecondsOf([b]) - cpuNanosecondsOf([a]));
  const during = async (title: string, change: () => Promise<void>): Promise<Reading> => {
    const words = [traffic, "watch", linkLocalAddress, "db.weave.internal", String(router)];
    const watcher = start(["nsenter", `--net=${client.netns}`, "python3", ...words], signal);
    await watcher.nextLine();
    const before = cpuNanosecondsOf(routers);
    await change();
    const spentMs = (cpuNanosecondsOf(routers) - before) / 1e6;
    watcher.end();
    const worst = JSON.parse(await watcher.nextLine()) as Record<"cpuMs" | "wallMs" | "grownMb", number>;
    return {
      [`${title}: longest wait of a query, ms of the main thread's CPU time`]: worst.cpuMs,
      [`${title}: longest wait of a query, ms`]: worst.wallMs,
      [`${title}: growth of private memory, MB`]: worst.grownMb,
      [`${title}: CPU time, including the queries, ms`]: spentMs,
    };
  };
  return {
    ...(await during("no change", () => sleep(aftermathMs, undefined, { signal }))),
    ...(await during("an unrelated policy", () => admit("nobody", firstPort))),
    ...(await during("a policy that still allows them", () => admit("db", firstPort + holders - 1))),
    ...(await during("a policy that ends them all", () => admit("db", firstPort - 1))),
    "connections that the client still has afterwards": await countEstablished(client.netns),
  };
}

async function countEstablished(netns: string): Promise<number> {
  return Number((await run("sh", ["-c", "ss -Htn state established | wc -l"], { netns })).stdout);
}

async function attach(lab: MeshLab, host: LabHost, number: number, app: string) {
  // The name makes the namespace part of the lab, which removes it.
  await makeContainer(`${host.netns}c${number}`);
  const netns = netnsOfName(`${host.netns}c${number}`);
  const request = { container: netns, names: [app], labels: { app } };
  const { addresses } = await lab.client("h1").call("POST /v1/containers", request);
  return { netns, address: addresses[0]?.split("/")[0] ?? "" };
}

/** Starts a program that runs until its standard input ends, which happens at the latest when `signal` aborts. */
function start([program = "", ...words]: readonly string[], signal: AbortSignal) {
  const child = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const end = () => void child.stdin.destroy();
  signal.addEventListener("abort", end);
  return {
    end,
    async nextLine(): Promise<string> {
      const { done, value } = await lines.next();
      if (done) throw new Error(`${program} ${words.join(" ")} has failed`);
      return value;
    },
  };
}
