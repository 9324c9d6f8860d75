/**
 * Limits the size of one namespace's objects that the router gets. Every node gets every object, and Kubernetes limits
 * only their number. Without a limit, one namespace could make the request to the router too large, and no node would
 * learn of new policies (features/policy/README.md#limits-for-a-namespace).
 */
import { type PodObject, type PolicyObject, policyIdOf } from "../api/policy-types.ts";
import { abridged } from "../base/lists.ts";
import type { Mirror } from "./mirror.ts";
import { NodeBlocks } from "./node-blocks.ts";
import type { NodeAddresses } from "./nodes.ts";
import type { KeptPolicy } from "./policy-objects.ts";
import type { SplitLabels } from "./surplus-labels.ts";

/** The quota for a namespace's policies, and separately for its pods. */
export const quotaBytes = 4 * 1024 * 1024;
/** The cost of a policy, in addition to that of its spec. */
const policyOverheadBytes = 256;
/** The cost of comparing an `ipBlock` with a node. */
const comparisonBytes = 8;
/** The part of each pod that is free, so that a namespace can have any number of ordinary pods. */
const podFreeBytes = 4_096;
/** The name of the policy that stands in for those beyond the quota. It isolates all pods of its namespace. */
const standInName = "weave-over-quota";

/** Called when a namespace that is over its quota has changed. */
export type ReportExcess = (excess: { readonly namespace: string; readonly reason: string }) => void;

interface Sized {
  /** `namespace/name`. */
  readonly id: string;
  readonly bytes: number;
}

/** Withholds the pods beyond the quota. They do not start, and running ones become unknown addresses to other nodes. */
export class PodQuota {
  readonly #watched: Mirror<PodObject & SplitLabels>;
  readonly #sent: Mirror<PodObject & SplitLabels>;
  readonly #report: ReportExcess;
  /** The pods that exceed the free part, by id. */
  readonly #large = new Map<string, Sized>();

  constructor(watched: Mirror<PodObject & SplitLabels>, sent: Mirror<PodObject & SplitLabels>, report: ReportExcess) {
    this.#watched = watched;
    this.#sent = sent;
    this.#report = report;
  }

  /** Updates the mirror of sent pods after the pods with these ids have changed. */
  pass(changed: ReadonlySet<string>): void {
    const namespaces = new Set<string>();
    for (const id of changed) {
      const pod = this.#watched.get(id);
      const bytes = JSON.stringify(pod ?? {}).length - podFreeBytes;
      if (this.#large.delete(id) || bytes > 0) namespaces.add(namespaceOf(id));
      if (bytes > 0) this.#large.set(id, { id, bytes });
      else this.#sent.set({ name: id, object: pod });
    }
    if (namespaces.size === 0) return;
    for (const [namespace, pods] of Map.groupBy(this.#large.values(), ({ id }) => namespaceOf(id))) {
      if (!namespaces.has(namespace)) continue;
      const excess = excessOf(pods, ({ bytes }) => bytes);
      for (const pod of pods)
        this.#sent.set({ name: pod.id, object: excess.has(pod) ? undefined : this.#watched.get(pod.id) });
      if (excess.size === 0) continue;
      const reason = `its pods' labels and named ports are too large, so ${listed(excess)} cannot start or be selected as peers. Use fewer labels and ports`;
      this.#report({ namespace, reason });
    }
  }
}

/** Adds the nodes' addresses to policies (node-blocks.ts), and replaces those beyond the quota with a stand-in. */
export class PolicyQuota {
  readonly #watched: Mirror<KeptPolicy>;
  readonly #sent: Mirror<PolicyObject>;
  readonly #report: ReportExcess;
  #blocks = new NodeBlocks([]);
  /** The size of each policy with the current nodes' addresses, and the policy itself unless that is too large. */
  #extended = new WeakMap<KeptPolicy, { readonly bytes: number; readonly policy?: PolicyObject }>();

  constructor(watched: Mirror<KeptPolicy>, sent: Mirror<PolicyObject>, report: ReportExcess) {
    this.#watched = watched;
    this.#sent = sent;
    this.#report = report;
  }

  /**
   * Updates the mirror of sent policies after the policies with these ids have changed.
   * @param nodes all nodes, if any of them has changed
   */
  pass(changed: ReadonlySet<string>, nodes: readonly NodeAddresses[] | undefined): void {
    if (changed.size === 0 && nodes === undefined) return;
    if (nodes !== undefined) {
      this.#blocks = new NodeBlocks(nodes);
      this.#extended = new WeakMap();
    }
    const all = Map.groupBy(this.#watched.all(), ({ metadata }) => metadata.namespace);
    for (const id of changed) if (this.#watched.get(id) === undefined) this.#sent.set({ name: id, object: undefined });
    for (const namespace of new Set([...Array.from(changed, namespaceOf), ...(nodes ? all.keys() : [])]))
      this.#passNamespace(namespace, all.get(namespace) ?? []);
  }

  #passNamespace(namespace: string, policies: readonly KeptPolicy[]): void {
    const sized = policies.map((kept) => ({ id: policyIdOf(kept.metadata), bytes: kept.text.length, kept }));
    const excess = excessOf(sized, ({ kept }) => this.#extend(kept).bytes);
    const metadata = { namespace, name: standInName };
    const standInId = policyIdOf(metadata);
    // A user's policy may have the stand-in's name. The stand-in then replaces it too.
    const replaced = sized.filter((one) => excess.has(one) || (excess.size > 0 && one.id === standInId));
    const wanted = new Map<string, PolicyObject | undefined>([[standInId, undefined]]);
    for (const one of sized) {
      if (excess.has(one)) this.#extended.delete(one.kept);
      wanted.set(one.id, this.#extended.get(one.kept)?.policy);
    }
    if (excess.size > 0) {
      const policyTypes = [...new Set(replaced.flatMap(({ kept }) => kept.types))].sort();
      wanted.set(standInId, { metadata, spec: { podSelector: {}, policyTypes } });
      const reason = `its NetworkPolicies are too large, so the rules in ${listed(excess)} allow nothing, and all its pods are isolated. Use fewer or smaller policies`;
      this.#report({ namespace, reason });
    }
    for (const [name, object] of wanted) this.#sent.set({ name, object });
  }

  #extend(kept: KeptPolicy) {
    return this.#extended.getOrInsertComputed(kept, () => {
      const given = { metadata: kept.metadata, spec: JSON.parse(kept.text) };
      const bytes = policyOverheadBytes + comparisonBytes * this.#blocks.comparisonsFor(given);
      if (bytes > quotaBytes) return { bytes };
      const policy = this.#blocks.extend(given);
      return { bytes: bytes + JSON.stringify(policy.spec).length, policy };
    });
  }
}

/**
 * Returns those of a namespace's objects that exceed the quota. The smallest objects get the quota first.
 * @param bytesOf returns an object's whole size, which is at least its `bytes`. It is called only while some quota is left
 */
function excessOf<Item extends Sized>(objects: readonly Item[], bytesOf: (object: Item) => number): ReadonlySet<Item> {
  const excess = new Set<Item>();
  let left = quotaBytes;
  for (const object of objects.toSorted((a, b) => a.bytes - b.bytes || (a.id < b.id ? -1 : 1))) {
    left -= object.bytes > left ? object.bytes : bytesOf(object);
    if (left < 0) excess.add(object);
  }
  return excess;
}

function namespaceOf(id: string): string {
  return id.slice(0, id.indexOf("/"));
}

function listed(objects: ReadonlySet<Sized>): string {
  return abridged(
    Array.from(objects, ({ id }) => id),
    3,
  );
}
