/**
 * Runs the agent on a machine that has a router of its own (decision 0187). The pod then starts no router, and uses the
 * API socket of the host's router. The agent runs only while the host has the node role, and restarts whenever the
 * router restarts.
 */
import type { WeaveError } from "../base/error.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import { type Agent, type AgentOptions, startAgent } from "./agent.ts";
import { networkConditionOf, networkReasons } from "./network-condition.ts";
import { meshAddresses, meshIdAnnotation, routerKeyAnnotation, serviceClientAnnotation } from "./nodes.ts";
import { whyNoPackets } from "./readiness.ts";

export const checkEveryMs: Millis = 2_000;

/**
 * The agent rereads the host's addresses after this many checks, because no event tells this process of a new address,
 * for example after `weave expose`.
 */
const checksPerRefresh = 15;

/**
 * The mesh and the cluster that this agent belongs to, according to the routers' join token. Both fields are undefined
 * while the cluster's Secret is missing.
 */
export interface OwnCluster {
  /** The public recovery key of the cluster's mesh. */
  readonly fingerprint: PeerKey | undefined;
  readonly cluster: string | undefined;
}

export class AgentBesideHost {
  readonly #options: AgentOptions;
  readonly #ownCluster: () => OwnCluster;
  #checks = 0;
  #running: { readonly session: string; readonly agent: Agent; readonly ending: AbortController } | undefined;
  /** The router's reason for refusing this agent, as last written to the Node's condition. */
  #toldRefusal: string | undefined;
  #loggedProblem = "";

  constructor(options: AgentOptions, ownCluster: () => OwnCluster) {
    this.#options = options;
    this.#ownCluster = ownCluster;
  }

  /** Answers kubelet's readiness probe. Returns the problem, or "" if the node accepts pods and forwards packets. */
  async ready(): Promise<string> {
    return this.#running ? whyNoPackets(this.#options.router, this.#running.agent) : "the agent is not running";
  }

  /**
   * Asks the router whether this agent may run, and starts or stops the agent accordingly. Call it every
   * `checkEveryMs`. A failure is logged, and the next call tries again.
   */
  async check(): Promise<void> {
    try {
      const { refusal, session } = await this.#options.router.call("POST /v1/cluster/agent", this.#ownCluster());
      await (refusal === null ? this.#work(session) : this.#refuse(refusal));
      if (++this.#checks % checksPerRefresh === 0) this.#running?.agent.hostChanged();
      this.#loggedProblem = "";
    } catch (error) {
      // While the router is down a running agent goes on, and reports the node's network as down after half a minute.
      const { code, message } = error as WeaveError;
      this.#running?.agent.hostChanged();
      if (message !== this.#loggedProblem) this.#options.say("warn", "request-failed", { code, reason: message });
      this.#loggedProblem = message;
    }
  }

  stop(): void {
    this.#running?.ending.abort();
    this.#running = undefined;
  }

  async #work(session: string): Promise<void> {
    if (this.#running?.session === session) return;
    this.stop();
    this.#toldRefusal = undefined;
    const { router, say } = this.#options;
    const recoveryKey = ((await router.call("GET /v1/members")).fingerprint ?? undefined) as PeerKey | undefined;
    const membership = { recoveryKey: () => recoveryKey, invitedRange: undefined, hasNewToken: () => false };
    const ending = new AbortController();
    const agent = await startAgent({ ...this.#options, membership, isBesideHost: true }, ending.signal);
    this.#running = { session, agent, ending };
    say("info", "agent-started");
  }

  /**
   * Stops the agent, and writes the router's refusal to the Node's condition. Also removes the host's key and addresses
   * from the Node, because they no longer belong to the cluster.
   */
  async #refuse(refusal: string): Promise<void> {
    const { server, node, say } = this.#options;
    this.stop();
    if (refusal === this.#toldRefusal) return;
    const names = [routerKeyAnnotation, meshIdAnnotation, meshAddresses, serviceClientAnnotation];
    await server.call("PATCH", `/api/v1/nodes/${node}/status`, {
      metadata: { annotations: Object.fromEntries(names.map((name) => [name, null])) },
      status: { conditions: [networkConditionOf("True", networkReasons.noNodeRole, refusal)] },
    });
    this.#toldRefusal = refusal;
    say("warn", "waiting-for-node-role", { reason: refusal });
  }
}
