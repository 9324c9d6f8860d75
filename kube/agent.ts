/**
 * The Kubernetes agent. It consists of parts, which are independent reconcile loops. Each part runs after the events
 * that concern it, and polls only while it waits for a deadline. A part that fails is retried with back-off and does
 * not delay the others. While the API server is unreachable, the agent changes nothing.
 */

import { randomInt } from "node:crypto";
import { setTimeout as sleepFor } from "node:timers/promises";
import type { Activity } from "../base/barrier.ts";
import type { WeaveError } from "../base/error.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { seededRandom } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import { type CniDirectories, placePlugins } from "../host/runtimes/cni-files.ts";
import { follow, onAnyChange } from "./collection.ts";
import { NodeDeparture } from "./departure.ts";
import { Dialling } from "./dialling.ts";
import { enrol } from "./enrolment.ts";
import { unwritable } from "./error.ts";
import { NodeNetwork } from "./host-network.ts";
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
  readonly directories: CniDirectories;
  /** The cluster's DNS domain. Undefined if the cluster does not offer its Services to other hosts of the mesh. */
  readonly offeredDomain?: string | undefined;
}

/** The running agent, as its router sees it. */
export interface Agent {
  /** Connections, reachable hosts or members changed. */
  meshChanged(): void;
  /** The router is not ready, or the host's addresses changed. */
  hostChanged(): void;
  /** The work for which the router's barrier waits. The agent's other work needs the API server. */
  readonly activities: readonly Activity[];
}

/** For each reconcile loop of the agent, the minimum time between two runs. */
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
/**
 * The minimum time between two log lines for the same error. During an outage, every watch reports the error at every
 * retry.
 */
const sameFailureEveryMs = 600_000;

/**
 * Starts the agent, and returns after the first attempt to install the CNI plugins. The agent runs until `signal`
 * aborts, and undoes nothing when it ends.
 */
export async function startAgent(options: AgentOptions, signal: AbortSignal): Promise<Agent> {
  const { server, say, directories } = options;
  const nodes = new Nodes();
  const parts: Parts = { ...options, nodes, now: () => performance.now() };
  const departure = new NodeDeparture();
  nodes.onChange(() => departure.update(nodes.get(options.node)));
  const sleep = (ms: Millis) => sleepFor(ms, undefined, { signal }).catch(() => ignoreError("sleep-ended-by-shutdown"));
  const surroundings = { sleep, random: seededRandom(randomInt(2 ** 32)), say, failed: failureLog(parts) };
  /** Starts a reconcile loop. Returns a function that triggers another run of `work`. */
  const start = (name: keyof typeof pausesMs, work: () => Promise<Progress> | Promise<void>) => {
    const trigger = new Trigger();
    const reconcile = async () => ((await work()) === "waiting" ? trigger.fire() : undefined);
    const pause = () => sleep(pausesMs[name]).then(() => trigger.wait(signal));
    void repeat({ name, reconcile, pause }, surroundings, signal);
    return trigger.fire;
  };

  const activities: Activity[] = [];
  let pluginProblem = "";
  async function installPlugins(): Promise<void> {
    try {
      placePlugins(directories);
      if (!options.isSecondary) placeStandardPlugins(directories.binDir);
      pluginProblem = "";
    } catch (cause) {
      const error = unwritable(directories.binDir, cause);
      pluginProblem = error.message;
      throw error;
    }
  }

  async function startPodNetwork(): Promise<() => void> {
    const network = new NodeNetwork(parts, directories, () => pluginProblem);
    await network.prepareFiles();
    const tell = start("condition", async () => {
      const { isNodeDeleted, isUninstalling } = departure;
      // Remove the host's role as a cluster node first. The Node update below completes the chart's uninstall hook, and
      // Helm then deletes this pod.
      if (options.isBesideHost && (isNodeDeleted || isUninstalling))
        await options.router.call("DELETE /v1/cluster/role");
      return isUninstalling ? network.tellRemoved() : network.tell();
    });
    const reconcile = start("network", () => network.reconcile().finally(tell));
    const readServices = start("services", () => network.reconcileServices().finally(reconcile));
    const offer = start("offer", () => offerServices(parts, options.offeredDomain));
    nodes.onChange(tell);
    network.watchFiles(reconcile, signal);
    // A cluster older than Kubernetes 1.33 has no ServiceCIDRs, and gets them when it is upgraded. The API server is
    // upgraded before kubelet, so a new kubelet version is the signal to look for them again.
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
    const policies = new Policies(parts, surroundings);
    activities.push(policies);
    void policies.run(signal);
    return reconcile;
  }

  start("plugins", installPlugins);
  const hostChanged = options.isSecondary ? () => {} : await startPodNetwork();
  const pods = new Pods(parts);
  const meshParts = [start("enrolment", () => enrol(parts))];
  if (!options.isBesideHost) {
    const dialling = new Dialling(parts);
    meshParts.push(start("targets", () => dialling.reconcile()));
  }
  const meshChanged = () => {
    for (const run of meshParts) run();
  };
  nodes.onChange(meshChanged);
  void follow(server, { path: "/api/v1/nodes", keep: (node: Node) => node }, nodes, surroundings, signal);
  void follow(server, pods.collection, onAnyChange(start("pods", () => pods.reconcile())), surroundings, signal);
  return { meshChanged, hostChanged, activities };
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
