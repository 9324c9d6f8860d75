/**
 * Sends the objects that policies depend on to this host's router, which enforces them: the whole cluster once, then
 * changes. A single change is sent at once and further ones in batches, so a roll-out of a thousand pods costs a few
 * dozen requests. After a request that failed, everything is sent again.
 */
import type { Activity } from "../base/barrier.ts";
import type { WeaveError } from "../base/error.ts";
import type { Millis } from "../base/time.ts";
import { coalesced } from "../host/serialize.ts";
import { ClusterState } from "./cluster-state.ts";
import { follow, type RetryTiming } from "./collection.ts";
import { Mirror } from "./mirror.ts";
import { keepClusterPolicy, keepNamespace, keepPod, keepPolicy } from "./policy-objects.ts";
import { repeat, Trigger } from "./repeat.ts";
import type { Parts } from "./surroundings.ts";

/** The pause between two requests. It doubles while changes keep arriving. */
const pauseMsFirst: Millis = 20;
const pauseMsMax: Millis = 500;
/** The maximum back-off after a failed request. It is short, because new pods wait until the request succeeds. */
const retryMsMax: Millis = 5_000;
const clusterPolicyDefinition = {
  path: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
  query: { fieldSelector: "metadata.name=clusternetworkpolicies.policy.networking.k8s.io" },
  keep: () => ({ name: "", object: true as const }),
};
/** The URL paths of ClusterNetworkPolicy. Both versions have the same fields; the CRD's release decides which exist. */
const clusterPolicyPaths = ["v1beta1", "v1alpha2"].map(
  (version) => `/apis/policy.networking.k8s.io/${version}/clusternetworkpolicies`,
);

export class Policies implements Activity {
  readonly name = "the cluster's policies and pods";
  /** Why the router did not accept the last request. */
  problem: string | undefined;
  readonly #parts: Pick<Parts, "server" | "router" | "nodes" | "say">;
  readonly #pacing: RetryTiming;
  readonly #cluster: ClusterState;
  readonly #changed = new Trigger();
  /** The last logged error of the API server. It is cleared when the server next sends an update. */
  #serverProblem = "";
  #pauseMs = pauseMsFirst;
  /** Whether the router has received all changes so far. If false, the next request sends all objects again. */
  #isInStep = false;
  /** The request to the router that has not returned yet. */
  #request: Promise<unknown> | undefined;

  constructor(parts: Pick<Parts, "server" | "router" | "nodes" | "say">, pacing: RetryTiming) {
    this.#parts = parts;
    this.#pacing = pacing;
    const noted = () => {
      this.#serverProblem = "";
      this.#changed.fire();
    };
    this.#cluster = new ClusterState(parts.nodes, noted, (excess) => parts.say("warn", "namespace-over-quota", excess));
  }

  /** Runs until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { server, say } = this.#parts;
    const { sleep, random } = this.#pacing;
    const { namespaces, pods, policies, clusterPolicies } = this.#cluster;
    const failed = ({ code, message }: WeaveError) => {
      if (message !== this.#serverProblem) say("warn", "policy-unknown", { code, reason: message });
      this.#serverProblem = message;
    };
    const watching = { sleep, random, failed };
    const policiesPath = "/apis/networking.k8s.io/v1/networkpolicies";
    const part = { name: "policy", reconcile: () => this.#tell(), pause: () => this.#news(signal) };
    const telling = { sleep: (ms: Millis) => sleep(Math.min(ms, retryMsMax)), random, say };
    const defined = new Trigger();
    const definition = new Mirror<true>();
    definition.onChange(() => definition.all().length > 0 && defined.fire());
    // The API server begins to serve a new resource a moment after it reports the resource's CRD. So listing is
    // retried, and pauses only while the CRD is known to be absent.
    const mayAppear = async () =>
      definition.isKnown && definition.all().length === 0 ? defined.wait(signal) : undefined;
    const custom = { paths: clusterPolicyPaths, keep: keepClusterPolicy, mayAppear };
    await Promise.all([
      follow(server, clusterPolicyDefinition, definition, watching, signal),
      follow(server, { path: "/api/v1/namespaces", keep: keepNamespace }, namespaces, watching, signal),
      follow(server, { path: "/api/v1/pods", keep: keepPod }, pods, watching, signal),
      follow(server, { path: policiesPath, keep: keepPolicy }, policies, watching, signal),
      follow(server, custom, clusterPolicies, watching, signal),
      repeat(part, telling, signal),
    ]);
  }

  /** Sends the changes that have arrived from the API server at once, for the router's barrier. */
  pending(): Promise<unknown> | undefined {
    return this.#cluster.hasNews ? this.#tell() : this.#request;
  }

  readonly #tell = coalesced(async () => {
    if (!this.#cluster.isKnown) return;
    const { router } = this.#parts;
    this.#request = this.#isInStep
      ? router.call("PATCH /v1/policy/kubernetes", this.#cluster.takeChanges())
      : router.call("PUT /v1/policy/kubernetes", this.#cluster.takeAll());
    try {
      await this.#request;
      this.#isInStep = true;
      this.problem = undefined;
    } catch (error) {
      this.#isInStep = false;
      this.problem = (error as Error).message;
      // If the barrier made this request, the loop in `run` must wake up to repeat it.
      this.#changed.fire();
      throw error;
    } finally {
      this.#request = undefined;
    }
  });

  /** Waits until there are changes to send, or a failed request to repeat. */
  async #news(signal: AbortSignal): Promise<void> {
    await this.#pacing.sleep(this.#pauseMs);
    this.#pauseMs = this.#cluster.hasNews ? Math.min(2 * this.#pauseMs, pauseMsMax) : pauseMsFirst;
    const isDue = () => this.#cluster.hasNews || (this.#cluster.isKnown && this.problem !== undefined);
    while (!isDue() && !signal.aborted) await this.#changed.wait(signal);
  }
}
