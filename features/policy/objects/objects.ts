/**
 * The objects of one policy domain: namespaces, pods and policies as they were received, combined with the router's own
 * knowledge of this host's pods. Policies apply to a local pod's addresses before other hosts know them, and for as
 * long as the pod's interface exists, even if its object has been deleted.
 */

import type {
  ClusterPolicyObject,
  Labels,
  NamespaceObject,
  NodeObject,
  PodObject,
  PolicyChanges,
  PolicyObject,
  PolicyObjects,
  RefusedObject,
} from "../../../api/policy-types.ts";
import type { ReportInvalid } from "../../../base/json/read.ts";
import { isSameJson } from "../../../base/json/values.ts";
import { areSameItems } from "../../../base/lists.ts";
import { recordTag } from "../../../host/containers/attachment.ts";
import type { Closure } from "../../requirement.ts";
import { closurePolicy } from "./closure.ts";
import type { Cluster } from "./cluster.ts";
import { blockContains, linkLocalBlock, type NumberedIp, parseBlock, readIp } from "./ip.ts";
import { withOwner } from "./owner-labels.ts";
import type { Pod } from "./pod.ts";
import { PodGroups } from "./pod-groups.ts";
import type { Policy } from "./policy.ts";
import { readPolicy } from "./read.ts";
import { type MemberWithAddresses, readClusterPolicy } from "./read-cluster-policy.ts";
import { type ApprovedNames, trustedNamesOf, withApprovals } from "./trusted-names.ts";

/**
 * The key that links an interface to its pod. In Kubernetes it is the `recordTag` of the pod's uid, which is stored in
 * the interface's endpoint row. Two pods of a large cluster may have the same tag. Without Kubernetes it is the whole
 * uid.
 */
export type PodTag = string;

/**
 * Where pods come from. The API server of Kubernetes keeps pods' names unique and chooses their uids. In a mesh each
 * host chooses the names and ids of its containers, so only the uid, which begins with the host's key, identifies a
 * pod.
 */
export type PodSource = "kubernetes" | "mesh";

/** The most invalid parts that are reported for one policy. Its author can write tens of thousands. */
const reasonsMax = 10;

export class Objects implements Cluster {
  namespaces: ReadonlyMap<string, Labels> = new Map();
  /** All pods, keyed by uid. */
  readonly pods = new Map<string, Pod>();
  readonly podGroups = new PodGroups();
  here: ReadonlySet<Pod> = new Set();
  unidentified: readonly string[] = [];
  policies: ReadonlyMap<string, Policy> = new Map();
  podRanges: readonly string[] = [];
  egressAddresses: readonly string[] = [];
  resolved: Cluster["resolved"];
  /** The name of the cluster that these objects belong to, as an admin has signed it. */
  cluster: string | undefined;
  /**
   * Returns the mesh's members with their addresses, and must return the same array until they change. Call
   * `followHosts` whenever they may have changed.
   */
  readonly hosts: () => readonly MemberWithAddresses[];
  /** The result of `hosts` at the last call of `followHosts`. */
  #followedHosts: readonly MemberWithAddresses[] | undefined;
  #approved: ApprovedNames;
  readonly #source: PodSource;
  readonly #podObjects = new Map<string, PodObject>();
  readonly #policyObjects = new Map<string, PolicyObject>();
  readonly #clusterPolicyObjects = new Map<string, ClusterPolicyObject>();
  readonly #nodes = new Map<string, NodeObject>();
  /** The uids of the pods whose objects exist, keyed by `namespace/name` in Kubernetes and by uid in a mesh. */
  readonly #uids = new Map<string, string>();
  readonly #sharing = new Map<PodTag, readonly string[]>();
  #here: ReadonlyMap<PodTag, readonly string[]> = new Map();

  constructor(source: PodSource, hosts: () => readonly MemberWithAddresses[]) {
    this.hosts = hosts;
    this.#source = source;
  }

  get appliesToHost(): boolean {
    return this.#source === "mesh";
  }

  /** Returns all objects in the form in which they were received. */
  given(): PolicyObjects {
    return {
      namespaces: [...this.namespaces].map(([name, labels]) => ({ name, labels })),
      pods: [...this.#podObjects.values()],
      policies: [...this.#policyObjects.values()],
      clusterPolicies: [...this.#clusterPolicyObjects.values()],
      nodes: [...this.#nodes.values()],
    };
  }

  /** Replaces all objects. Returns the policies that cannot be enforced as they were written. */
  replace(objects: PolicyObjects): readonly RefusedObject[] {
    const { namespaces, pods, policies, clusterPolicies = [], nodes = [] } = objects;
    const others = <T>(known: ReadonlyMap<string, unknown>, wanted: readonly T[], keyOf: (object: T) => string) => [
      ...new Set(known.keys()).difference(new Set(wanted.map(keyOf))),
    ];
    const removed = {
      namespaces: others(this.namespaces, namespaces, ({ name }) => name),
      pods: others(this.#uids, pods, (pod) => this.#keyOf(pod)),
      policies: others(this.#policyObjects, policies, ({ metadata }) => idOf(metadata)),
      clusterPolicies: others(this.#clusterPolicyObjects, clusterPolicies, ({ metadata }) => metadata.name),
      nodes: others(this.#nodes, nodes, ({ name }) => name),
    };
    return this.change({ set: objects, removed });
  }

  /**
   * Applies changes, and returns the refused objects. If a policy cannot be read at all, its previous version stays in
   * force. The items of `removed.pods` are `namespace/name` in Kubernetes, and uids in a mesh.
   */
  change({ set, removed }: PolicyChanges): readonly RefusedObject[] {
    const gone = new Set(removed.namespaces);
    // Replace the map of namespaces only if something has changed, because a new map makes the compiler check all pods
    // again.
    const isNew = ({ name, labels }: NamespaceObject) => !isSameJson(this.namespaces.get(name), labels);
    if (gone.size > 0 || set.namespaces.some(isNew))
      this.namespaces = new Map([
        ...[...this.namespaces].filter(([name]) => !gone.has(name)),
        ...set.namespaces.map(({ name, labels }) => [name, labels] as const),
      ]);
    for (const id of removed.pods) this.#removePod(id);
    for (const pod of set.pods) this.#setPod(pod);
    this.#findUnidentified();
    for (const name of removed.nodes ?? []) this.#nodes.delete(name);
    for (const node of set.nodes ?? []) this.#nodes.set(node.name, node);
    if ([set.nodes, removed.nodes].some(hasItems)) this.#rereadClusterPolicies();
    return this.#changePolicies({ set, removed });
  }

  /** Sets the cluster's name, which pods get as the label `weave.cluster`. Returns false if the name is unchanged. */
  setCluster(name: string | undefined): boolean {
    if (name === this.cluster) return false;
    this.cluster = name;
    for (const tag of Array.from(this.#sharing.keys())) this.#refresh(tag);
    return true;
  }

  /**
   * Sets an endpoint of another policy domain, or removes it if `object` is undefined. The endpoint gets no `PodTag`,
   * so it can never be matched to an interface of this host.
   */
  setOther(uid: string, object: (PodObject & { readonly namespaceLabels: Labels }) | undefined): void {
    const key = `other ${uid}`;
    const before = this.pods.get(key);
    if (before !== undefined) this.podGroups.remove(before);
    this.pods.delete(key);
    if (object === undefined) return;
    const { namespace, labels, ports, namespaceLabels } = object;
    const addresses = object.addresses.flatMap((text) => readIp(text) ?? []);
    const pod = {
      id: idOf(object),
      namespace,
      labels,
      ports,
      addresses,
      peerAddresses: addresses,
      isHere: false,
      otherDomain: { namespaceLabels },
    };
    this.podGroups.add(pod);
    this.pods.set(key, pod);
  }

  /** Replaces the policies that stand in for records which some hosts cannot read. */
  setClosures(closures: readonly Closure[]): void {
    const kept = [...this.policies.values()].filter(({ closure }) => closure === undefined);
    this.policies = new Map([...kept, ...closures.map(closurePolicy)].map((policy) => [policy.id, policy]));
  }

  /** Sets the CIDRs from which pods get their addresses. */
  setPodRanges(ranges: readonly string[]): void {
    if (areSameItems(ranges, this.podRanges)) return;
    this.podRanges = ranges;
    this.#rereadClusterPolicies();
  }

  /** Sets the host names to which rules may give access. Returns false if no policy has changed. */
  setApprovedNames(approved: ApprovedNames): boolean {
    const before = this.#approved;
    if (approved === before) return false;
    this.#approved = approved;
    const hasChanged = (name: string) => (before?.has(name) ?? true) !== (approved?.has(name) ?? true);
    const ids = [...this.policies].flatMap(([id, policy]) => (trustedNamesOf(policy).some(hasChanged) ? id : []));
    const none = { namespaces: [], pods: [], policies: [] };
    const policies = ids.flatMap((id) => this.#policyObjects.get(id) ?? []);
    const clusterPolicies = ids.flatMap((id) => this.#clusterPolicyObjects.get(id) ?? []);
    this.#changePolicies({ set: { ...none, policies, clusterPolicies }, removed: none });
    return ids.length > 0;
  }

  /** Whether any rule denies whole hosts, and so depends on the members' addresses. */
  get deniesHosts(): boolean {
    return [...this.#clusterPolicyObjects.keys()].some((name) => this.policies.get(name)?.deniesHosts);
  }

  /**
   * Updates the rules that deny whole hosts. A policy whose addresses are unchanged keeps its object, so it is not
   * compiled again.
   */
  followHosts(): void {
    if (!this.deniesHosts || this.hosts() === this.#followedHosts) return;
    this.#followedHosts = this.hosts();
    for (const [name, object] of this.#clusterPolicyObjects) {
      const before = this.policies.get(name);
      if (!before?.deniesHosts) continue;
      // Ignore the policy's errors, which were already reported when the policy arrived.
      const after = readClusterPolicy(object, this.#podNetwork(), () => {});
      if (!areSameItems(peersIn(before), peersIn(after))) this.policies = new Map(this.policies).set(name, after);
    }
  }

  #rereadClusterPolicies(): void {
    if (this.#clusterPolicyObjects.size === 0) return;
    const policies = new Map(this.policies);
    const network = this.#podNetwork();
    // Ignore the policies' errors, which were already reported when the policies arrived.
    const tolerate = () => {};
    for (const [name, object] of this.#clusterPolicyObjects)
      policies.set(name, readClusterPolicy(object, network, tolerate));
    this.policies = policies;
  }

  #podNetwork() {
    const nodes = [...this.#nodes.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    const ranges = this.podRanges.flatMap((text) => parseBlock(text) ?? []);
    return { nodes, ranges, hosts: () => this.hosts(), approved: this.#approved, seesDns: this.#source === "mesh" };
  }

  #changePolicies({ set, removed }: PolicyChanges): readonly RefusedObject[] {
    if (![set.policies, removed.policies, set.clusterPolicies, removed.clusterPolicies].some(hasItems)) return [];
    const policies = new Map(this.policies);
    // A closure may have taken the policy's id already.
    const remove = (id: string) => policies.get(id)?.closure ?? policies.delete(id);
    for (const id of removed.policies) if (this.#policyObjects.delete(id)) remove(id);
    for (const id of removed.clusterPolicies ?? []) if (this.#clusterPolicyObjects.delete(id)) remove(id);
    const refused: RefusedObject[] = [];
    const isTaken = (kind: RefusedObject["kind"], name: string, read: (tolerate: ReportInvalid) => Policy) => {
      const reasons: string[] = [];
      const refuse = ({ message }: Error) => reasons.push(message);
      try {
        policies.set(name, read(refuse));
        return true;
      } catch (error) {
        refuse(error as Error);
        return false;
      } finally {
        const omitted = reasons.splice(reasonsMax);
        if (omitted.length > 0) reasons.push(`${omitted.length} more parts of this object are invalid`);
        for (const reason of reasons) refused.push({ kind, name, reason });
      }
    };
    for (const object of set.policies) {
      const id = idOf(object.metadata);
      if (isTaken("policies", id, (tolerate) => withApprovals(readPolicy(object, tolerate), this.#approved)))
        this.#policyObjects.set(id, object);
    }
    for (const object of set.clusterPolicies ?? []) {
      const { name } = object.metadata;
      if (isTaken("clusterPolicies", name, (tolerate) => readClusterPolicy(object, this.#podNetwork(), tolerate)))
        this.#clusterPolicyObjects.set(name, object);
    }
    this.policies = policies;
    return refused;
  }

  /** The objects as they are in force: an invalid policy is replaced by its previous version, or left out. */
  inForce(objects: PolicyObjects): PolicyObjects {
    const { policies, clusterPolicies = [] } = objects;
    return {
      ...objects,
      policies: policies.flatMap(({ metadata }) => this.#policyObjects.get(idOf(metadata)) ?? []),
      clusterPolicies: clusterPolicies.flatMap(({ metadata }) => this.#clusterPolicyObjects.get(metadata.name) ?? []),
    };
  }

  /**
   * Whether it is known which policies select the pod. That needs the pod's object. If any ClusterNetworkPolicy exists,
   * it also needs the pod's namespace, because these policies select by a namespace's labels.
   */
  has(pod: PodTag): boolean {
    const hasNamespace = (uid: string) => this.namespaces.has(this.#podObjects.get(uid)?.namespace ?? "");
    const uids = this.#sharing.get(pod);
    return uids !== undefined && (this.#clusterPolicyObjects.size === 0 || uids.every(hasNamespace));
  }

  /** The pod's object as it was reported, with its annotations and without the labels that weave sets. */
  objectOf(pod: PodTag): PodObject | undefined {
    return this.#podObjects.get(this.#sharing.get(pod)?.at(-1) ?? "");
  }

  /** The pod of this host that has the tag. */
  podHere(tag: PodTag): Pod | undefined {
    return this.#sharing
      .get(tag)
      ?.map((uid) => this.pods.get(uid))
      .find((pod) => pod?.isHere);
  }

  /** Returns the tag of the pod whose object lists one of these addresses, or undefined if there is none. */
  podWith(addresses: readonly string[]): PodTag | undefined {
    for (const object of this.#podObjects.values())
      if (object.addresses.some((text) => addresses.includes(text))) return this.#tagOf(object.uid);
    return undefined;
  }

  /**
   * Sets the pods that are on this host, with the addresses of their interfaces.
   * @param egressAddresses the addresses of these pods on Docker's egress interface
   */
  place(here: ReadonlyMap<PodTag, readonly string[]>, egressAddresses: readonly string[] = []): void {
    if (!areSameItems(egressAddresses, this.egressAddresses)) this.egressAddresses = egressAddresses;
    const before = this.#here;
    this.#here = here;
    for (const tag of before.keys()) if (!here.has(tag)) this.#refresh(tag);
    for (const [tag, addresses] of here) {
      const previous = before.get(tag);
      if (addresses !== previous && (previous === undefined || !areSameItems(addresses, previous))) this.#refresh(tag);
    }
    this.#findUnidentified();
  }

  #findUnidentified(): void {
    if (this.#source === "mesh") return;
    const unidentified = [...this.#here].flatMap(([tag, addresses]) => (this.#sharing.has(tag) ? [] : addresses));
    if (!areSameItems(unidentified, this.unidentified)) this.unidentified = unidentified;
  }

  #keyOf(pod: PodObject): string {
    return this.#source === "mesh" ? pod.uid : idOf(pod);
  }

  #tagOf(uid: string): PodTag {
    return this.#source === "mesh" ? uid : recordTag(uid);
  }

  #setPod(object: PodObject): void {
    const id = this.#keyOf(object);
    const { uid } = object;
    // A previous pod with the same name but another uid is a different pod, so remove it first.
    if (this.#uids.get(id) !== uid) this.#removePod(id);
    else if (isSameJson(this.#podObjects.get(uid), object)) return;
    this.#uids.set(id, uid);
    this.#podObjects.set(uid, object);
    const tag = this.#tagOf(uid);
    const sharing = this.#sharing.get(tag) ?? [];
    if (!sharing.includes(uid)) this.#sharing.set(tag, [...sharing, uid]);
    this.#refresh(tag);
  }

  #removePod(id: string): void {
    const uid = this.#uids.get(id);
    this.#uids.delete(id);
    if (uid !== undefined) this.#refresh(this.#tagOf(uid));
  }

  /** Rebuilds the pods of a tag from their objects and this host's interfaces. A pod with neither is removed. */
  #refresh(tag: PodTag): void {
    const objects = (this.#sharing.get(tag) ?? []).flatMap((uid) => this.#podObjects.get(uid) ?? []);
    const addresses = this.#here.get(tag);
    const owner = addresses && ownerOf(addresses, objects);
    const left = objects.filter((object) => object === owner || this.#uids.get(this.#keyOf(object)) === object.uid);
    for (const object of objects) {
      const pod = left.includes(object) ? this.#podOf(object, object === owner ? addresses : undefined) : undefined;
      const before = this.pods.get(object.uid);
      if (before !== undefined) this.podGroups.remove(before);
      if (pod !== undefined) this.podGroups.add(pod);
      if (before?.isHere === true || pod?.isHere === true) this.#changeHere(before, pod);
      if (pod !== undefined) this.pods.set(object.uid, pod);
      else for (const map of [this.pods, this.#podObjects]) map.delete(object.uid);
    }
    const uids = left.map(({ uid }) => uid);
    if (uids.length > 0) this.#sharing.set(tag, uids);
    else this.#sharing.delete(tag);
  }

  /**
   * Builds a pod from its object. `here` has the addresses of its interfaces if the pod is on this host, else
   * undefined.
   */
  #podOf(object: PodObject, here: readonly string[] | undefined): Pod {
    const { namespace, ports, unprovenAddresses = [], ownNetworks, resolvers } = object;
    const labels = this.#source === "mesh" ? object.labels : withOwner(object.labels, { cluster: this.cluster });
    const texts = new Set(here ?? [...object.addresses, ...unprovenAddresses]);
    const addresses = [...texts].flatMap((text) => readIp(text) ?? []);
    // In a mesh, `object.addresses` has only the addresses that the pod's host owns (mesh-objects.ts), so only these
    // identify the pod as a peer.
    const owned = new Set(object.addresses);
    const isProven = (ip: NumberedIp) =>
      !blockContains(linkLocalBlock, ip) && (this.#source !== "mesh" || owned.has(ip.text));
    const peerAddresses = addresses.every(isProven) ? addresses : addresses.filter(isProven);
    const isHere = here !== undefined;
    return { id: idOf(object), namespace, labels, ports, addresses, peerAddresses, isHere, ownNetworks, resolvers };
  }

  #changeHere(before: Pod | undefined, after: Pod | undefined): void {
    const here = new Set(this.here);
    if (before !== undefined) here.delete(before);
    if (after?.isHere === true) here.add(after);
    this.here = here;
  }
}

/**
 * Chooses the pod that an interface belongs to, among the pods with the interface's tag. It prefers a pod that has the
 * interface's address, and then a pod that has no address yet.
 */
function ownerOf(addresses: readonly string[], objects: readonly PodObject[]): PodObject | undefined {
  return (
    objects.find((object) => object.addresses.some((text) => addresses.includes(text))) ??
    objects.find((object) => object.addresses.length === 0) ??
    objects[0]
  );
}

/** Lists each peer of a policy as a string with its rule's id, so that two versions of the policy can be compared. */
function peersIn({ ingress = [], egress = [] }: Policy): readonly string[] {
  return [...ingress, ...egress].flatMap(({ id, peers = [] }) => peers.map(({ text }) => `${id} ${text}`));
}

function idOf({ namespace, name }: { readonly namespace: string; readonly name: string }): string {
  return `${namespace}/${name}`;
}

function hasItems(list: readonly unknown[] = []): boolean {
  return list.length > 0;
}
