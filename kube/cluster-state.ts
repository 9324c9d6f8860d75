/** The cluster's objects that policies depend on, and the changes that were not yet sent to the router. */
import {
  type ClusterPolicyObject,
  type NamespaceObject,
  type NodeObject,
  objectKinds,
  type PodObject,
  type PolicyChanges,
  type PolicyObject,
  type PolicyObjects,
  policyIdOf,
} from "../api/policy-types.ts";
import { Mirror } from "./mirror.ts";
import { PodQuota, PolicyQuota, type ReportExcess } from "./namespace-quota.ts";
import type { Nodes } from "./nodes.ts";
import { type KeptPolicy, keepNode } from "./policy-objects.ts";
import { type SplitLabels, testedKeysIn, withTestedLabels } from "./surplus-labels.ts";

type Kind = keyof PolicyObjects;

const byKind = <Value>(of: (kind: Kind) => Value) =>
  Object.fromEntries(objectKinds.map((kind) => [kind, of(kind)])) as Record<Kind, Value>;

export class ClusterState {
  readonly namespaces = new Mirror<NamespaceObject & SplitLabels>();
  readonly pods = new Mirror<PodObject & SplitLabels>();
  readonly policies = new Mirror<KeptPolicy>();
  readonly clusterPolicies = new Mirror<ClusterPolicyObject>();
  readonly #nodes: Nodes;
  /**
   * The objects in the form in which the router gets them. `pods`, `policies` and `nodes` are computed in `takeChanges`
   * and not at each event, because every Node changes while a cluster starts.
   */
  readonly #sent = {
    ...this.#watched,
    pods: new Mirror<PodObject & SplitLabels>(),
    policies: new Mirror<PolicyObject>(),
    nodes: new Mirror<NodeObject>(),
  };
  /** The names of the objects that were added, changed or deleted since changes were last taken. */
  readonly #news = byKind(() => new Set<string>());
  /** The names of the policies that have changed on the API server since the last `takeChanges`. */
  readonly #newPolicies = new Set<string>();
  /** The same for pods. */
  readonly #newPods = new Set<string>();
  readonly #podQuota: PodQuota;
  readonly #policyQuota: PolicyQuota;
  /** Whether a Node has changed on the API server since the last `takeChanges`. */
  #areNodesNew = false;
  /** The label keys that the policies tested at the last `takeChanges`. */
  #testedKeys: ReadonlySet<string> = new Set();

  /** `noted` is called at every change. */
  constructor(nodes: Nodes, noted: () => void, report: ReportExcess = () => {}) {
    this.#podQuota = new PodQuota(this.pods, this.#sent.pods, report);
    this.#policyQuota = new PolicyQuota(this.policies, this.#sent.policies, report);
    this.#nodes = nodes;
    const addTo = (news: Set<string>) => (names: readonly string[]) => {
      for (const name of names) news.add(name);
    };
    for (const kind of objectKinds) this.#sent[kind].onChange(addTo(this.#news[kind]));
    this.policies.onChange(addTo(this.#newPolicies));
    this.pods.onChange(addTo(this.#newPods));
    nodes.onChange(() => {
      this.#areNodesNew = true;
    });
    for (const mirror of [nodes, ...Object.values(this.#watched)]) mirror.onChange(noted);
  }

  get #watched() {
    const { namespaces, pods, policies, clusterPolicies } = this;
    return { namespaces, pods, policies, clusterPolicies };
  }

  /**
   * Whether every kind of object has been listed. Until then the policies must not be applied: with a partial view of
   * the cluster they would deny or allow too much.
   */
  get isKnown(): boolean {
    return [this.#nodes, ...Object.values(this.#watched)].every(({ isKnown }) => isKnown);
  }

  get hasNews(): boolean {
    const news = [this.#newPods, this.#newPolicies, ...Object.values(this.#news)];
    return this.isKnown && (this.#areNodesNew || news.some(({ size }) => size > 0));
  }

  /** Returns all objects and clears the pending changes. */
  takeAll(): PolicyObjects {
    this.takeChanges();
    return this.#withoutSurplus(byKind((kind) => this.#sent[kind].all()) as PolicyObjects);
  }

  /** Returns and clears the pending changes. An object that was added and deleted in between is listed as removed. */
  takeChanges(): PolicyChanges {
    const nodes = this.#nodes.all();
    if (this.#areNodesNew) this.#sent.nodes.replace(nodes.map(keepNode));
    this.#podQuota.pass(this.#newPods);
    this.#policyQuota.pass(this.#newPolicies, this.#areNodesNew ? nodes : undefined);
    if (this.#news.policies.size + this.#news.clusterPolicies.size > 0) this.#readTestedKeys();
    const set = byKind((kind) => [...this.#news[kind]].flatMap((name): unknown => this.#sent[kind].get(name) ?? []));
    const removed = byKind((kind) => [...this.#news[kind]].filter((name) => !this.#sent[kind].get(name)));
    for (const news of [this.#newPods, this.#newPolicies, ...Object.values(this.#news)]) news.clear();
    this.#areNodesNew = false;
    return { set: this.#withoutSurplus(set as PolicyObjects), removed };
  }

  /** If a policy tests a new key, the objects with surplus labels are sent again, in the same request as the policy. */
  #readTestedKeys(): void {
    const before = this.#testedKeys;
    this.#testedKeys = new Set(testedKeysIn([this.#sent.policies.all(), this.clusterPolicies.all()]));
    if (this.#testedKeys.isSubsetOf(before)) return;
    for (const kind of ["namespaces", "pods"] as const)
      for (const object of this.#sent[kind].all())
        if (object.surplusLabels !== undefined) this.#news[kind].add(policyIdOf(object));
  }

  #withoutSurplus(objects: PolicyObjects): PolicyObjects {
    return {
      ...objects,
      namespaces: objects.namespaces.map((namespace) => withTestedLabels(namespace, this.#testedKeys)),
      pods: objects.pods.map((pod) => withTestedLabels(pod, this.#testedKeys)),
    };
  }
}
