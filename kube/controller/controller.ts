/**
 * The controller. It watches the Nodes, holds the Lease, publishes the routers' token, and gets the routers of Nodes
 * admitted to the mesh and ejected from it.
 */

import { setTimeout as sleepFor } from "node:timers/promises";
import { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { systemRandom } from "../../crypto/primitives.ts";
import { follow } from "../collection.ts";
import { Nodes } from "../nodes.ts";
import type { Node } from "../objects.ts";
import { Admissions, type AdmissionsOptions } from "./admissions.ts";
import { K3sAddons } from "./k3s-addons.ts";
import { ControllerLease } from "./lease.ts";
import { MeshConfig } from "./mesh-config.ts";
import { NodeKeeper, type NodeKeeperOptions } from "./node-keeper.ts";
import type { Secret } from "./secret.ts";

export interface ControllerOptions extends AdmissionsOptions, NodeKeeperOptions {
  /** Reads the Secret. Each round calls it, so that a restored Secret needs no restart. @throws KUBE_CONFIG_INVALID */
  readonly secret: () => Secret;
  /** Whether the cluster runs k3s. The controller then adapts k3s's CoreDNS and metrics-server. */
  readonly isK3s?: boolean | undefined;
}

const nodesPath = "/api/v1/nodes";
const reconcileEveryMs: Millis = 1_000;
/**
 * The interval between rounds while the controller waits for nothing and no Node changes. It is long because each round
 * reads all keys that the mesh ever had.
 */
const idleMs: Millis = 10_000;
const addonsEveryMs: Millis = 15_000;
const renewEveryMs: Millis = 2_000;

export class ClusterController {
  readonly #options: ControllerOptions;
  readonly #nodes = new Nodes();
  readonly #lease: ControllerLease;
  readonly #ended = new AbortController();
  #idleUntil: Millis = 0;
  /** The state that was logged last, as JSON. It suppresses repeated log lines. */
  #said = "";

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#lease = new ControllerLease(options.server, options.namespace, options.now);
    this.#nodes.onChange(() => {
      this.#idleUntil = 0;
    });
  }

  /** Runs the controller until `end` is called, then releases the Lease. */
  async run(): Promise<void> {
    const { server, router } = this.#options;
    const { signal } = this.#ended;
    const surroundings = { sleep: this.#sleep, random: systemRandom, failed: this.#failed };
    const keeper = new NodeKeeper(this.#options, {
      ...surroundings,
      signal,
      mayAct: () => this.#lease.term !== undefined,
      explain: (about) => router.call("GET /v1/ipam/explain", { about }),
    });
    await Promise.all([
      keeper.run(),
      this.#adaptAddons(),
      follow(server, { path: nodesPath, keep: (node: Node) => node }, this.#nodes, surroundings, signal),
      this.#govern().finally(() => this.end()),
      this.#keepLease().finally(() => this.end()),
    ]);
    await this.#lease.release().catch(this.#failed);
  }

  end(): void {
    this.#ended.abort();
  }

  async #keepLease(): Promise<void> {
    while (!this.#ended.signal.aborted) {
      await this.#lease.claim().catch(this.#failed);
      await this.#sleep(renewEveryMs);
    }
  }

  async #adaptAddons(): Promise<void> {
    const { server, report, isK3s } = this.#options;
    const addons = new K3sAddons(server, report);
    while (isK3s && !this.#ended.signal.aborted) {
      if (this.#lease.term) await addons.reconcile().catch(this.#failed);
      await this.#sleep(this.#lease.term ? addonsEveryMs : reconcileEveryMs);
    }
  }

  async #govern(): Promise<void> {
    while (!this.#ended.signal.aborted) {
      const { term } = this.#lease;
      if (term && this.#nodes.isKnown) await this.#serve(() => this.#lease.term === term);
      else this.#say(event("info", "waiting", { for: term ? "the list of Nodes" : "the weave-controller Lease" }));
      await this.#sleep(reconcileEveryMs);
    }
  }

  /** Reconciles the mesh's members with the Nodes, until the controller ends or loses the Lease. */
  async #serve(mayAct: () => boolean): Promise<void> {
    const { server, namespace, secret, now, report } = this.#options;
    const config = new MeshConfig(server, namespace);
    const admissions = new Admissions(this.#options, config);
    report(event("info", "lease-taken"));
    for (; !this.#ended.signal.aborted; await this.#sleep(reconcileEveryMs)) {
      if (!mayAct()) return report(event("warn", "lease-lost"));
      if (now() < this.#idleUntil) continue;
      this.#idleUntil = now() + idleMs;
      try {
        const awaited = await admissions.reconcile(await config.publish(secret, this.#nodes.all()), this.#nodes.all());
        this.#say(awaited ? event("info", "waiting", { for: awaited }) : event("info", "all-nodes-admitted"));
        if (awaited) this.#idleUntil = 0;
      } catch (error) {
        // Retry at once, unless the admin is unreachable: it may be off for days, and each attempt lists all Nodes.
        if ((error as WeaveError).code !== "ADMIN_UNREACHABLE") this.#idleUntil = 0;
        this.#say(failureOf(error));
      }
    }
  }

  /** Logs the state when it changes. */
  #say(state: EventOutput): void {
    if (JSON.stringify(state) !== this.#said) this.#options.report(state);
    this.#said = JSON.stringify(state);
  }

  readonly #sleep = (ms: Millis) =>
    sleepFor(ms, undefined, { signal: this.#ended.signal }).catch(() => ignoreError("sleep-ended-by-shutdown"));

  readonly #failed = (error: unknown): void => this.#options.report(failureOf(error));
}

/** Returns the log event for a `WeaveError`, after which the controller retries. Rethrows any other error. */
function failureOf(error: unknown): EventOutput {
  if (!(error instanceof WeaveError)) throw error;
  const { code, message: reason } = error;
  if (code === "API_UNREACHABLE") return event("info", "waiting", { for: "the router on its node to start" });
  return code === "KUBE_CONFIG_INVALID" || code === "ADMIN_FULL"
    ? event("error", "nodes-not-admitted", { reason })
    : event("warn", "request-failed", { code, reason });
}
