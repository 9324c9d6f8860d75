/**
 * The cluster's objects that policies depend on, and the changes that were not yet sent to the router. Most updates
 * from the API server do not affect these objects, and are dropped here.
 */
import type {
  ClusterPolicyObject,
  NamespaceObject,
  NodeObject,
  PodObject,
  PolicyChanges,
  PolicyObject,
  PolicyObjects,
} from "../api/policy-types.ts";
import type { Listener } from "./collection.ts";
import { NodeBlocks } from "./node-blocks.ts";
import type { Nodes } from "./nodes.ts";
import { keepNode, type Named } from "./policy-objects.ts";

export class ClusterState {
  readonly namespaces: Kind<NamespaceObject>;
  readonly pods: Kind<PodObject>;
  readonly policies: NodeBlocks;
  readonly clusterPolicies: Kind<ClusterPolicyObject>;
  readonly #nodes: Nodes;
  /** Filled from `#nodes` when changes are taken. */
  readonly #nodeObjects = new Kind<NodeObject>(() => {});
  readonly #policies: Kind<PolicyObject>;
  /** Nodes, their addresses or their labels changed since changes were last taken. */
  #areNodesNew = false;

  /** `noted` is called at every change. */
  constructor(nodes: Nodes, noted: () => void) {
    this.namespaces = new Kind(noted);
    this.pods = new Kind(noted);
    this.#policies = new Kind(noted);
    this.clusterPolicies = new Kind(noted);
    this.#nodes = nodes;
    this.policies = new NodeBlocks(this.#policies, () => nodes.all());
    nodes.onChange(() => {
      // Later for all together: while a cluster starts each node reports its addresses.
      this.#areNodesNew = true;
      noted();
    });
  }

  /**
   * Every kind was listed once. Before that the policies must not be applied: half of a cluster forbids too much or
   * allows too much.
   */
  get isKnown(): boolean {
    return this.#nodes.isKnown && this.#watched.every(({ isListed }) => isListed);
  }

  get hasNews(): boolean {
    return this.isKnown && (this.#areNodesNew || this.#watched.some(({ hasNews }) => hasNews));
  }

  get #watched(): readonly Pick<Kind<unknown>, "isListed" | "hasNews">[] {
    return [this.namespaces, this.pods, this.#policies, this.clusterPolicies];
  }

  /** Returns all objects and clears the pending changes. */
  takeAll(): PolicyObjects {
    this.takeChanges();
    return {
      namespaces: this.namespaces.all(),
      pods: this.pods.all(),
      policies: this.#policies.all(),
      clusterPolicies: this.clusterPolicies.all(),
      nodes: this.#nodeObjects.all(),
    };
  }

  /** Returns and clears the pending changes. An object that was added and deleted in between is listed as removed. */
  takeChanges(): PolicyChanges {
    if (this.#areNodesNew) {
      this.policies.renew();
      this.#nodeObjects.replace(this.#nodes.all().map(keepNode));
    }
    this.#areNodesNew = false;
    const namespaces = this.namespaces.takeChanges();
    const pods = this.pods.takeChanges();
    const policies = this.#policies.takeChanges();
    const clusterPolicies = this.clusterPolicies.takeChanges();
    const nodes = this.#nodeObjects.takeChanges();
    return {
      set: {
        namespaces: namespaces.set,
        pods: pods.set,
        policies: policies.set,
        clusterPolicies: clusterPolicies.set,
        nodes: nodes.set,
      },
      removed: {
        namespaces: namespaces.removed,
        pods: pods.removed,
        policies: policies.removed,
        clusterPolicies: clusterPolicies.removed,
        nodes: nodes.removed,
      },
    };
  }
}

/** All objects of a kind. */
class Kind<T> implements Listener<Named<T>> {
  readonly #noted: () => void;
  readonly #byName = new Map<string, T>();
  /** Names of the objects that were added, changed or deleted since the last update of the router. */
  readonly #news = new Set<string>();
  isListed = false;

  constructor(noted: () => void) {
    this.#noted = noted;
  }

  get hasNews(): boolean {
    return this.#news.size > 0;
  }

  replace(listed: readonly Named<T>[]): void {
    const names = new Set(listed.map(({ name }) => name));
    for (const name of this.#byName.keys()) if (!names.has(name)) this.remove({ name });
    for (const one of listed) this.set(one);
    if (this.isListed) return;
    this.isListed = true;
    this.#noted();
  }

  set({ name, object }: Named<T>): void {
    // Comparing JSON is enough, because the API server always writes the same object the same way.
    if (JSON.stringify(object) === JSON.stringify(this.#byName.get(name))) return;
    if (object === undefined) this.#byName.delete(name);
    else this.#byName.set(name, object);
    this.#news.add(name);
    this.#noted();
  }

  remove({ name }: Pick<Named<T>, "name">): void {
    this.set({ name, object: undefined });
  }

  all(): readonly T[] {
    return [...this.#byName.values()];
  }

  takeChanges(): { readonly set: readonly T[]; readonly removed: readonly string[] } {
    const names = [...this.#news];
    this.#news.clear();
    return {
      set: names.flatMap((name) => this.#byName.get(name) ?? []),
      removed: names.filter((name) => !this.#byName.has(name)),
    };
  }
}
