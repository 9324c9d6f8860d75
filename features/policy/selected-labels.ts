/**
 * Tracks the label keys by which policies anywhere in the mesh select containers. A re-created container keeps its
 * address only if it agrees with its predecessor on all of these labels (ipam-crdt/README.md#leases).
 */
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { derived, type Input } from "../../base/input.ts";
import { jsonIn } from "../../base/json/values.ts";
import { isLabelKey } from "../../base/labels.ts";
import { type Millis, never } from "../../base/time.ts";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { clusterLabel, hostLabelKey } from "./objects/owner-labels.ts";
import { type PodPeer, type Policy, podPeersOf } from "./objects/policy.ts";

/** Stands for all keys. A node shares it in place of more than `sharedKeysMax` keys. */
const everyKey = "*";
const sharedKeysMax = 256;
const storeKey = "policy/selected-labels";
const Key = v.pipe(
  v.string(),
  v.check((key) => key === everyKey || isLabelKey(key)),
);

/**
 * The keys by which a node's cluster selects containers outside the cluster. Other hosts do not get a cluster's
 * policies. Most clusters select no container by its labels, and their nodes share nothing.
 */
export const clusterSelectedLabels = new SharedValue({
  name: "KEY/selected-labels",
  schema: validItems(Key, sharedKeysMax),
  toJson: (keys) => (keys.length === 0 ? undefined : keys),
});

/** The policies of this host's two policy domains, by id. */
export interface DomainPolicies {
  readonly mesh: Input<ReadonlyMap<string, Policy>>;
  /** Undefined while a node does not know its cluster's policies. The rules of its last run then stay in force. */
  readonly cluster: Input<ReadonlyMap<string, Policy> | undefined>;
}

type Deps = Pick<FeatureContext, "self" | "clock" | "store" | "controllers" | "values" | "watchValues" | "share">;

export class SelectedLabels implements Feature {
  readonly name = "selected labels";
  readonly tasks = [{ everyMs: quarantineMs / 3, run: async () => this.#store() }];
  readonly #deps: Deps;
  readonly #controllers;
  /** The keys that policies select now. */
  readonly #current: Input<ReadonlySet<string>>;
  /**
   * The current and the recently selected keys, with the time at which each stops counting. A key counts for
   * `quarantineMs` after its last policy has gone, because other hosts may still enforce that policy.
   */
  readonly #until: Map<string, Millis>;

  constructor(deps: Deps, policies: DomainPolicies) {
    this.#deps = deps;
    this.#until = new Map(this.#stored().map((key) => [key, never]));
    const shared = clusterSelectedLabels.on(deps);
    const ofMesh = derived({ mesh: policies.mesh }, ({ mesh }) => keysTestedBy([...mesh.values()].flatMap(podPeersOf)));
    const ofCluster = derived(
      { cluster: policies.cluster },
      ({ cluster }) => cluster && keysToShare(cluster),
      isDeepStrictEqual,
    );
    this.#current = derived(
      { ofMesh, ofNodes: shared.entries },
      ({ ofMesh, ofNodes }) => new Set([...ofMesh, ...ofNodes.flatMap(([, keys]) => keys)]),
      isDeepStrictEqual,
    );
    const own = { host: deps.self };
    this.#controllers = [
      deps.controllers.add({
        name: "the list of labels that the cluster's policies select",
        warningKind: "policy",
        enforces: ["policies"],
        inputs: { keys: ofCluster },
        apply: ({ keys }) => keys === undefined || shared.has(own, keys) || shared.set(own, keys),
      }),
      deps.controllers.add({
        name: "the list of labels that policies select",
        warningKind: "policy",
        enforces: ["policies"],
        inputs: { keys: this.#current },
        apply: () => this.#store(),
      }),
    ];
  }

  async begin(): Promise<void> {
    await Promise.all(this.#controllers.map((controller) => controller.start()));
  }

  /** Whether a policy tests this label of containers, with any operator, or did so within the last minute. */
  has(key: string): boolean {
    const counts = (candidate: string) =>
      this.#current.get().has(candidate) || this.#deps.clock.now() < (this.#until.get(candidate) ?? -1);
    return counts(key) || counts(everyKey);
  }

  /** Updates the expiry times, and stores the keys so that a restart of the router forgets none. @throws STORE_FULL */
  #store(): void {
    const now = this.#deps.clock.now();
    const current = this.#current.get();
    for (const [key, until] of this.#until)
      if (until === never) this.#until.set(key, now + quarantineMs);
      else if (until <= now) this.#until.delete(key);
    for (const key of current) this.#until.set(key, never);
    const keys = [...this.#until.keys()].toSorted();
    if (isDeepStrictEqual(keys, this.#stored())) return;
    this.#deps.store.write([{ key: storeKey, value: Buffer.from(JSON.stringify(keys)) }]);
  }

  #stored(): readonly string[] {
    return v.parse(v.fallback(v.array(v.string()), []), jsonIn(this.#deps.store.get(storeKey)));
  }
}

/** Returns the label keys that the peers' pod selectors test, without the owner labels, which no container chooses. */
export function keysTestedBy(peers: readonly PodPeer[]): readonly string[] {
  const keys = new Set(peers.flatMap(({ pods }) => pods.requirements.map(({ key }) => key)));
  return [...keys].filter((key) => key !== hostLabelKey && key !== clusterLabel).toSorted();
}

/** A cluster's policy reads a container's labels only in a peer that also tests `weave.host`. */
function keysToShare(policies: ReadonlyMap<string, Policy>): readonly string[] {
  const selectsContainers = ({ otherDomains, pods }: PodPeer) =>
    otherDomains === "selected" && pods.requirements.some(({ key }) => key === hostLabelKey);
  const keys = keysTestedBy([...policies.values()].flatMap(podPeersOf).filter(selectsContainers));
  return keys.length > sharedKeysMax ? [everyKey] : keys;
}
