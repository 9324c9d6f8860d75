/**
 * The Kubernetes agent. Each part runs after the events that concern it, and repeats only while it waits for a deadline.
 * A part that fails is retried with back-off and does not delay the others. While the API server is unreachable, nothing changes.
 */

import { randomInt } from "node:crypto";
import { setTimeout as sleepFor } from "node:timers/promises";
import type { WeaveError } from "../base/error.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { seededRandom } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import { type CniFolders, placePlugins } from "../host/cni-files.ts";
import { follow, onAnyChange } from "./collection.ts";
import { Dialling } from "./dialling.ts";
import { enrol } from "./enrolment.ts";
import { unwritable } from "./error.ts";
import { HostNetwork } from "./host-network.ts";
import { Nodes } from "./nodes.ts";
import type { Node } from "./objects.ts";
import { Pods } from "./pods.ts";
import { Policies } from "./policies.ts";
import { repeat, Trigger } from "./repeat.ts";
import { offerServices } from "./service-offer.ts";
import { serviceRangesPath } from "./service-ranges.ts";
import { placeStandardPlugins } from "./standard-plugins.ts";
import type { Parts, Progress } from "./surroundings.ts";

export interface AgentOptions extends Omit<Parts, "nodes" | "now"> {
  readonly folders: CniFolders;
  /** The cluster's domain, if it offers its Services. */
  readonly offeredDomain?: string | undefined;
}

/** The router's events. */
export interface Agent {
  /** Connections, reachable hosts or members changed. */
  meshChanged(): void;
  /** The router is not ready, or the host's addresses changed. */
  hostChanged(): void;
}

/** The least time between two runs of a part. */
const pausesMs = {
  plugins: 0,
  network: 2_000,
  condition: 2_000,
  services: 2_000,
  offer: 2_000,
  enrolment: 5_000,
  targets: 5_000,
  pods: 300_000,
};
/** Each watch reports an outage at each attempt. */
const sameFailureEveryMs = 600_000;

/** Returns after the first attempt to install the plugins. Runs until `signal`, and leaves everything as it is then. */
export async function startAgent(options: AgentOptions, signal: AbortSignal): Promise<Agent> {
  const { server, say, folders } = options;
  const nodes = new Nodes();
  const parts: Parts = { ...options, nodes, now: () => performance.now() };
  const sleep = (ms: Millis) => sleepFor(ms, undefined, { signal }).catch(() => ignoreError("sleep-ended-by-shutdown"));
  const surroundings = { sleep, random: seededRandom(randomInt(2 ** 32)), say, failed: failureLog(parts) };
  /** Returns the function that makes the part run again. */
  const start = (name: keyof typeof pausesMs, work: () => Promise<Progress> | Promise<void>) => {
    const trigger = new Trigger();
    const reconcile = async () => ((await work()) === "waiting" ? trigger.fire() : undefined);
    const pause = () => sleep(pausesMs[name]).then(() => trigger.wait(signal));
    void repeat({ name, reconcile, pause }, surroundings, signal);
    return trigger.fire;
  };

  let pluginProblem = "";
  async function installPlugins(): Promise<void> {
    try {
      placePlugins(folders);
      if (!options.isSecondary) placeStandardPlugins(folders.binDir);
      pluginProblem = "";
    } catch (cause) {
      const error = unwritable(folders.binDir, cause);
      pluginProblem = error.message;
      throw error;
    }
  }

  async function startPodNetwork(): Promise<() => void> {
    const network = new HostNetwork(parts, folders, () => pluginProblem);
    await network.prepareFiles();
    const tell = start("condition", () => network.tell());
    const reconcile = start("network", () => network.reconcile().finally(tell));
    const readServices = start("services", () => network.reconcileServices().finally(reconcile));
    const offer = start("offer", () => offerServices(parts, options.offeredDomain));
    nodes.onChange(tell);
    network.watchFiles(reconcile, signal);
    // A cluster before Kubernetes 1.33 gains ServiceCIDRs by an upgrade, which reaches kubelet after the API server.
    const upgraded = new Trigger();
    let version: string | undefined;
    let client: string | undefined;
    nodes.onChange(() => {
      const before = version;
      version = nodes.get(options.node)?.kubeletVersion;
      if (version !== before) upgraded.fire();
      if (nodes.get(options.node)?.serviceClient !== client || version !== before) offer();
      client = nodes.get(options.node)?.serviceClient;
    });
    const servicesChanged = () => {
      readServices();
      offer();
    };
    const services = { paths: [serviceRangesPath], keep: () => {}, mayAppear: () => upgraded.wait(signal) };
    void follow(server, services, onAnyChange(servicesChanged), surroundings, signal);
    void new Policies(parts, surroundings).run(signal);
    return reconcile;
  }

  start("plugins", installPlugins);
  const hostChanged = options.isSecondary ? () => {} : await startPodNetwork();
  const [dialling, pods] = [new Dialling(parts), new Pods(parts)];
  const meshParts = [start("targets", () => dialling.reconcile()), start("enrolment", () => enrol(parts))];
  const meshChanged = () => {
    for (const run of meshParts) run();
  };
  nodes.onChange(meshChanged);
  void follow(server, { path: "/api/v1/nodes", keep: (node: Node) => node }, nodes, surroundings, signal);
  void follow(server, pods.collection, onAnyChange(start("pods", () => pods.reconcile())), surroundings, signal);
  return { meshChanged, hostChanged };
}

function failureLog({ say, now }: Parts): (error: WeaveError) => void {
  const loggedAt = new Map<string, Millis>();
  return ({ code, message }) => {
    for (const [text, at] of loggedAt) if (now() - at >= sameFailureEveryMs) loggedAt.delete(text);
    if (loggedAt.has(message)) return;
    loggedAt.set(message, now());
    say("warn", "cluster-unknown", { code, reason: message });
  };
}
