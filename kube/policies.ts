/**
 * Sends the objects that policies depend on to this host's router, which enforces them: the whole cluster once, then
 * changes. A single change is sent at once and further ones in batches, so a roll-out of a thousand pods costs a few
 * dozen requests. If the router's state is uncertain, everything is sent again.
 */
import type { PolicyRevisionView } from "../api/policy.ts";
import type { WeaveError } from "../base/error.ts";
import type { Millis } from "../base/time.ts";
import { ClusterState } from "./cluster-state.ts";
import { follow, type Pacing } from "./collection.ts";
import { keepClusterPolicy, keepNamespace, keepPod, keepPolicy } from "./policy-objects.ts";
import { repeat } from "./repeat.ts";
import type { Parts } from "./surroundings.ts";

/** The pause between two requests. It doubles while changes keep arriving. */
const pauseMsFirst: Millis = 20;
const pauseMsMax: Millis = 500;
/** A router that restarted from an older copy is found out by then, though nothing changes. */
const checkEveryMs: Millis = 5_000;
/** Lines in the log for one request. */
const refusalsSaidMax = 20;
/** Both versions have the same fields. A cluster serves one or both, depending on the release of its CRD. */
const clusterPolicyPaths = ["v1beta1", "v1alpha2"].map(
  (version) => `/apis/policy.networking.k8s.io/${version}/clusternetworkpolicies`,
);

export class Policies {
  readonly #parts: Pick<Parts, "server" | "router" | "nodes" | "say">;
  readonly #pacing: Pacing;
  readonly #cluster: ClusterState;
  #wake = () => {};
  /** The API server's last logged error; empty after it has sent an update. */
  #trouble = "";
  #pauseMs = pauseMsFirst;
  /** The router's revision according to its last answer; undefined: unknown. */
  #revision: string | undefined;

  constructor(parts: Pick<Parts, "server" | "router" | "nodes" | "say">, pacing: Pacing) {
    this.#parts = parts;
    this.#pacing = pacing;
    this.#cluster = new ClusterState(parts.nodes, () => {
      this.#trouble = "";
      this.#wake();
    });
  }

  /** Runs until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { server, say } = this.#parts;
    const { sleep, random } = this.#pacing;
    const { namespaces, pods, policies, clusterPolicies } = this.#cluster;
    const failed = ({ code, message }: WeaveError) => {
      if (message !== this.#trouble) say("warn", "policy-unknown", { code, reason: message });
      this.#trouble = message;
    };
    const watching = { sleep, random, failed };
    const policiesPath = "/apis/networking.k8s.io/v1/networkpolicies";
    const part = { name: "policy", look: () => this.#tell(), pause: () => this.#news() };
    // New pods wait for a router that was away, and it is on this host: to ask it costs little.
    const telling = { sleep: (ms: Millis) => sleep(Math.min(ms, checkEveryMs)), random, say };
    await Promise.all([
      follow(server, { path: "/api/v1/namespaces", keep: keepNamespace }, namespaces, watching, signal),
      follow(server, { path: "/api/v1/pods", keep: keepPod }, pods, watching, signal),
      follow(server, { path: policiesPath, keep: keepPolicy }, policies, watching, signal),
      follow(server, { paths: clusterPolicyPaths, keep: keepClusterPolicy }, clusterPolicies, watching, signal),
      repeat(part, telling, signal),
    ]);
  }

  async #tell(): Promise<void> {
    if (!this.#cluster.isKnown) return;
    const { router, say } = this.#parts;
    const revision = this.#revision;
    // Unknown until the router answers: a request that fails may have been carried out.
    this.#revision = undefined;
    const changed = revision === undefined ? undefined : await this.#tellChanges(revision);
    const answer = changed ?? (await router.call("PUT /v1/policy/kubernetes", this.#cluster.takeAll()));
    this.#revision = answer.revision;
    for (const { kind, name, reason } of answer.refused?.slice(0, refusalsSaidMax) ?? [])
      say("warn", "policy-object-refused", { kind, name, reason });
  }

  /** Returns undefined if the router is not at `revision`. */
  async #tellChanges(revision: string): Promise<PolicyRevisionView | undefined> {
    try {
      return await this.#parts.router.call("PATCH /v1/policy/kubernetes", { revision, ...this.#cluster.takeChanges() });
    } catch (error) {
      if ((error as WeaveError).code === "POLICY_OUTDATED") return undefined;
      throw error;
    }
  }

  /** Waits until there are changes to send, or the router's revision is due for a check. */
  async #news(): Promise<void> {
    const { sleep } = this.#pacing;
    await sleep(this.#pauseMs);
    if (this.#cluster.hasNews) {
      this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMsMax);
      return;
    }
    this.#pauseMs = pauseMsFirst;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await Promise.race([promise, sleep(checkEveryMs)]);
  }
}
