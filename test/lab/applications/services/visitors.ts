/** Visitors from the internet, who open a new connection for each request and never retry. */
import { expect } from "vitest";
import type { ContainerLab } from "../../support/container-lab.ts";
import { counting, until } from "../../support/mesh-lab.ts";
import { internet } from "../hosts.ts";
import { installHey } from "./images.ts";

export const siteAt = (port: number) => `http://www.example.com:${port}`;

/** The result of a load, as hey reports it. */
export interface LoadReport {
  /** The number of responses with the status 200. */
  readonly succeeded: number;
  /** hey's lines about other statuses and about errors. */
  readonly failures: readonly string[];
  readonly slowestSeconds: number;
  readonly seconds: number;
}

export interface Load {
  /** Keeps the load up until it has made `more` further requests. */
  continueFor(more: number): Promise<void>;
  /** Ends the load as soon as it has made at least `requestsMin` requests. */
  finish(requestsMin?: number): Promise<LoadReport>;
  /** Ends the load at once, if it still runs. */
  stop(): Promise<void>;
}

const workers = 10;
/** The group id that hey runs with. It tells hey's connections from those that a test makes beside the load. */
const loadGroup = 4_242;
let loadsStarted = 0;

/** Starts hey against a port of the server, and returns when its requests flow. */
export async function startLoad(lab: ContainerLab, port: number, requestsPerSecond: number): Promise<Load> {
  // hey reports only at its end, so the kernel counts its connections. Only a connection's first packet is unconfirmed.
  const firstPackets = `meta skgid ${loadGroup} tcp dport ${port} ct status & confirmed == 0`;
  const made = await counting(lab, internet, `load${++loadsStarted}`, "output priority 0", firstPackets);
  const flags = ["-z", "1h", "-c", `${workers}`, "-q", `${requestsPerSecond / workers}`, "-disable-keepalive"];
  const inGroup = [`--regid=${loadGroup}`, "--clear-groups"];
  const hey = lab.start(internet, "setpriv", ...inGroup, await installHey(), ...flags, siteAt(port));
  const reach = (requests: number) =>
    until(async () => (await made()) >= requests, { what: `${requests} requests`, timeoutMs: 600_000, everyMs: 500 });
  await reach(workers);
  return {
    continueFor: async (more) => {
      await reach((await made()) + more);
    },
    stop: () => hey.stop("SIGINT"),
    async finish(requestsMin = 0) {
      // A worker begins a request only after its last one has ended.
      await reach(requestsMin + workers + 1);
      await hey.stop("SIGINT");
      return reportOf(hey.stdout());
    },
  };
}

function reportOf(output: string): LoadReport {
  const [, outcomes = expect.fail(`hey printed: ${output}`)] = output.split("Status code distribution:");
  const lines = outcomes.split("\n").map((line) => line.trim());
  const success = /^\[200\]\s+(\d+) responses$/m;
  return {
    succeeded: Number(success.exec(lines.join("\n"))?.[1] ?? 0),
    failures: lines.filter((line) => line.startsWith("[") && !success.test(line)),
    slowestSeconds: Number(/Slowest:\s+([\d.]+)/.exec(output)?.[1]),
    seconds: Number(/Total:\s+([\d.]+)/.exec(output)?.[1]),
  };
}

/** A request of `startProbes`. */
export interface Probe {
  /** Milliseconds since 1970. */
  readonly beganMs: number;
  readonly succeeded: boolean;
}

/**
 * Begins five requests per second, even while earlier ones hang, which would stall hey's workers. `ended` lists the
 * requests that have ended.
 */
export function startProbes(lab: ContainerLab, port: number) {
  const request = `curl -fs -o /dev/null --noproxy '*' -m 2.5 ${siteAt(port)}`;
  const script = `while sleep 0.2; do (began=$(date +%s%3N); ${request}; echo "$began $?") & done`;
  const program = lab.start(internet, "sh", "-c", script);
  return {
    ended: (): readonly Probe[] =>
      Array.from(program.stdout().matchAll(/^(\d+) (\d+)\n/gm), ([, began, status]) => ({
        beganMs: Number(began),
        succeeded: status === "0",
      })),
    [Symbol.asyncDispose]: () => program.stop(),
  };
}
