/**
 * NetworkPolicy without Kubernetes: policies that a user applied on any host, and the labels of containers, each reported by its
 * host. Both are shared values, so every host has them, and keeps them. A value that changed is read, and no other; its cost grows
 * with the containers of its host and not with the mesh.
 */

import { apiError } from "../../api/error.ts";
import {
  type ClusterPolicyObject,
  type LabelChange,
  type Labelled,
  type Labels,
  type NamespaceObject,
  type PodObject,
  type PolicyName,
  type PolicyObject,
  policyIdOf,
  type RefusedObject,
} from "../../api/policy-types.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isShareable } from "../../gossip/shared-values.ts";
import type { AddressOwners } from "../../ipam-crdt/address-owners.ts";
import type { FeatureContext } from "../feature.ts";
import { refusalOf } from "./kubernetes-objects.ts";
import { readManifest } from "./objects/manifest.ts";
import type { Objects } from "./objects/objects.ts";
import { nameIn, namespaceOf, readLabelled } from "./objects/read-objects.ts";
import {
  type Container,
  clusterPolicySpecs,
  hostContainers,
  namespaceLabels,
  objectsIn,
  policySpecs,
  uidOf,
} from "./objects/shared-values.ts";
import { PodNames } from "./pod-names.ts";

export interface MeshDeps extends Pick<FeatureContext, "self" | "values" | "share" | "event"> {
  /** Undefined before the mesh has a ring; the same object until an address has another owner. */
  addressOwners(): Owners;
}

type Owners = Pick<AddressOwners, "isOwner"> | undefined;

/** The containers that a host reports. */
interface HostReport {
  readonly pods: readonly PodObject[];
  /**
   * The pods that count, with the addresses that the host owns. They count also while the host is unreachable for gossip,
   * because its packets may still arrive on a direct path.
   */
  readonly shown: readonly PodObject[];
}

/** Lines in the log for the values of one reading. */
const refusalsLoggedMax = 20;

export class MeshObjects {
  readonly #objects: Objects;
  readonly #deps: MeshDeps;
  /** This host's containers, by id. */
  readonly #own = new Map<string, Container>();
  /** By id, their labels that do not count. */
  readonly #ignored = new Map<string, Labels>();
  /** This host's value as it was last shared, and as it was last read. */
  #shared: string | undefined = "[]";
  #heard: Uint8Array | undefined;
  /** As stored before this launch, until the first `recall`: a copy of this host may withdraw the value before that. */
  #stored: readonly Container[];
  readonly #reports = new Map<PeerKey, HostReport>();
  readonly #policies = new Map<string, PolicyObject>();
  readonly #clusterPolicies = new Map<string, ClusterPolicyObject>();
  readonly #namespaces = new Map<string, NamespaceObject>();
  readonly #pods = new PodNames();
  /** As of the last `review`. */
  #addressOwners: Owners;
  /** A host shared something of policy, if only to withdraw it. */
  #isUsed = false;
  #forgetting: Promise<void> | undefined;

  constructor(objects: Objects, deps: MeshDeps) {
    this.#objects = objects;
    this.#deps = deps;
    this.#stored = hostContainers.read(deps.values.get(this.#ownName))?.containers ?? [];
  }

  get isUsed(): boolean {
    return this.#isUsed;
  }

  /**
   * Recovers the labels that this host published earlier, which the mesh remembers: before this launch, or after the
   * copy to which its disk was restored. Those of `containers` are adopted unless we have newer ones; the rest is
   * withdrawn.
   */
  async recall(containers: Iterable<string>): Promise<void> {
    const value = this.#deps.values.get(this.#ownName);
    const stored = this.#stored;
    this.#stored = [];
    if (value && value === this.#heard && this.#shared !== undefined && stored.length === 0) return;
    this.#heard = value;
    const reported = hostContainers.read(value)?.containers ?? [];
    const text = JSON.stringify(reported);
    if (text === this.#shared && stored.length === 0) return;
    const here = new Set(containers);
    for (const one of [...reported, ...stored])
      if (here.has(one.id) && !this.#own.has(one.id)) this.#own.set(one.id, one);
    this.#shared = text;
    if (stored.some(({ id }) => !here.has(id))) this.read([this.#ownName]);
    await this.#shareOwn();
  }

  /** Reads all values, at the start. */
  readAll(): void {
    this.read(Array.from(this.#deps.values.all(), ([name]) => name));
  }

  /** Reads these values, which changed; false if they are not about policy. */
  read(names: Iterable<string>): boolean {
    const changes = new Changes();
    const refused: RefusedObject[] = [];
    for (const name of names) {
      const [policy, cluster, namespace] = [policySpecs, clusterPolicySpecs, namespaceLabels].map((kind) =>
        kind.keyOf(name),
      );
      const host = hostContainers.keyOf(name)?.host;
      if (!(policy || cluster || namespace || host)) continue;
      this.#isUsed = true;
      const read = objectsIn(name, host === this.#deps.self ? this.#ownValue() : this.#deps.values.get(name));
      refused.push(...read.refused);
      if (policy) {
        changes.policies.add(policy.id);
        setOrDelete(this.#policies, policy.id, read.objects.policies[0]);
      } else if (cluster) {
        changes.clusterPolicies.add(cluster.id);
        setOrDelete(this.#clusterPolicies, cluster.id, read.objects.clusterPolicies?.[0]);
      } else if (namespace) {
        changes.namespaces.add(namespace.id);
        setOrDelete(this.#namespaces, namespace.id, read.objects.namespaces[0]);
      } else if (host) {
        this.#setReport(host, read.objects.pods, this.#deps.addressOwners(), changes);
      }
    }
    if (changes.isEmpty) return false;
    this.#apply(changes, refused);
    return true;
  }

  /** Checks which addresses have new owners. False if nothing changed. */
  review(): boolean {
    const changes = new Changes();
    const owners = this.#deps.addressOwners();
    if (owners === this.#addressOwners) return false;
    this.#addressOwners = owners;
    for (const [host, { pods }] of this.#reports) this.#setReport(host, pods, owners, changes);
    if (changes.isEmpty) return false;
    this.#apply(changes, []);
    return true;
  }

  /** For all hosts; returns the policies. @throws POLICY_INVALID: then none was applied */
  async apply(manifests: readonly unknown[]): Promise<readonly PolicyName[]> {
    const read = manifests.map((manifest, at) => {
      try {
        return readManifest(manifest);
      } catch (error) {
        const object = nameIn(manifest) || `manifest ${at + 1}`;
        throw apiError("POLICY_INVALID", `${object}: ${(error as Error).message}`, { object, manifest: at });
      }
    });
    const values = read.map((one) =>
      one.kind === "Namespace"
        ? sharedValueOf(namespaceLabels.nameOf({ id: one.namespace.name }), one.namespace.labels)
        : sharedValueOf(valueNameOf(one.policy.metadata), one.policy.spec),
    );
    for (const [at, [name, value]] of values.entries())
      await this.#deps.share(name, value).catch((error: WeaveError) => {
        if (at === 0) throw error;
        const text = `applied only the first ${at} of ${values.length} objects, and not ${name}: ${error.message}`;
        throw new WeaveError(error.code, text, { object: name, manifest: at });
      });
    return read.flatMap((one) => (one.kind === "Namespace" ? [] : [one.policy.metadata]));
  }

  /** False when there is none. */
  async withdraw(policy: PolicyName): Promise<boolean> {
    const name = valueNameOf(policy);
    if (this.#deps.values.get(name) === undefined) return false;
    await this.#deps.share(name, undefined);
    return true;
  }

  /**
   * Labels a container that is about to be attached; without `labelled` it keeps its earlier labels. False: it has none.
   * @throws POLICY_INVALID if the labels are not valid, or this host has more than it can share
   */
  async label(id: string, labelled: LabelChange | undefined, addresses: readonly string[]): Promise<boolean> {
    const before = this.#own.get(id);
    const known = labelled === undefined ? before : labelsRead(labelled, before);
    if (known === undefined) return false;
    if (labelled?.ignored) this.#ignored.set(id, labelled.ignored);
    this.#own.set(id, { ...known, id, addresses });
    try {
      await this.#shareOwn();
    } catch (error) {
      if (before === undefined) this.#own.delete(id);
      else this.#own.set(id, before);
      throw error;
    }
    return true;
  }

  /** A user who repeats a label of the image believes that a policy selects the container. */
  warnings(): readonly string[] {
    return [...this.#ignored].flatMap(([id, ignored]) => {
      const own = this.#own.get(id);
      return [...this.#policies.values()].flatMap(({ metadata, spec }) => {
        if (own === undefined || metadata.namespace !== own.namespace) return [];
        // The spec is as another host wrote it.
        const wanted = Object.entries(spec?.podSelector?.matchLabels ?? {});
        const missing = wanted.filter(([key, value]) => own.labels[key] !== value);
        if (missing.length === 0 || missing.some(([key, value]) => ignored[key] !== value)) return [];
        const label = missing[0]?.join("=");
        return `the policy ${policyIdOf(metadata)} does not select ${own.name}, because its image has the label ${label} too. Run weave attach --label ${label} ${own.name}`;
      });
    });
  }

  isLabelled(id: string): boolean {
    return this.#own.has(id);
  }

  async forget(id: string): Promise<void> {
    this.#ignored.delete(id);
    if (!this.#own.delete(id)) return;
    // Containers that leave together cause one new value.
    this.#forgetting ??= Promise.resolve().then(() => {
      this.#forgetting = undefined;
      return this.#shareOwn();
    });
    await this.#forgetting;
  }

  uidOf(id: string): string {
    return uidOf(this.#deps.self, id);
  }

  get #ownName(): string {
    return hostContainers.nameOf({ host: this.#deps.self });
  }

  /** A copy of this host can replace the shared value. Our containers keep their labels here all the same, and so their policies. */
  #ownValue(): Uint8Array | undefined {
    const value = this.#deps.values.get(this.#ownName);
    if (this.#own.size + this.#stored.length === 0) return value;
    if (value !== undefined && Buffer.from(value).toString() === this.#shared) return value;
    const all = [...this.#stored, ...(hostContainers.read(value)?.containers ?? []), ...this.#own.values()];
    return Buffer.from(JSON.stringify([...new Map(all.map((one) => [one.id, one])).values()]));
  }

  async #shareOwn(): Promise<void> {
    const containers = [...this.#own.values()];
    const text = JSON.stringify(containers);
    if (text === this.#shared) return;
    const [name, value] = sharedValueOf(this.#ownName, containers, "the labels of all containers of this host");
    this.#shared = text;
    try {
      await this.#deps.share(name, containers.length === 0 ? undefined : value);
    } catch (error) {
      // Otherwise the same labels would pass for stored at the next attempt.
      this.#shared = undefined;
      throw error;
    }
  }

  #setReport(host: PeerKey, pods: readonly PodObject[], owners: Owners, changes: Changes): void {
    const before = this.#reports.get(host)?.shown ?? [];
    // The value of a removed host may stay for ever. Its containers leave with its addresses.
    const shown = ownedBy(host, pods, owners).filter((pod) => host === this.#deps.self || pod.addresses.length > 0);
    const report = { pods, shown };
    if (pods.length > 0) this.#reports.set(host, report);
    else this.#reports.delete(host);
    if (before.length === report.shown.length && before.every((pod, at) => pod === report.shown[at])) return;
    for (const pod of before) this.#pods.delete(pod);
    for (const pod of report.shown) this.#pods.add(pod);
    const textsBefore = new Set(before.map((pod) => JSON.stringify(pod)));
    const texts = new Set(report.shown.map((pod) => JSON.stringify(pod)));
    for (const pod of [...before, ...report.shown]) {
      const text = JSON.stringify(pod);
      if (textsBefore.has(text) && texts.has(text)) continue;
      const { namespace, name } = pod;
      changes.namespaces.add(namespace);
      changes.pods.add(`${namespace}/${name}`);
    }
  }

  #apply(changes: Changes, refused: readonly RefusedObject[]): void {
    const namespaces = [...changes.namespaces].map((name) => ({
      name,
      // The namespace of a container exists, whether a user applied it or not.
      object: this.#namespaces.get(name) ?? (this.#pods.isInUse(name) ? namespaceOf(name) : undefined),
    }));
    const policies = [...changes.policies].map((id) => ({ id, object: this.#policies.get(id) }));
    const pods = this.#pods.take(changes.pods);
    const unenforced = this.#objects.change({
      set: {
        namespaces: namespaces.flatMap(({ object }) => object ?? []),
        pods: pods.set,
        policies: policies.flatMap(({ object }) => object ?? []),
        clusterPolicies: [...changes.clusterPolicies].flatMap((name) => this.#clusterPolicies.get(name) ?? []),
      },
      removed: {
        namespaces: namespaces.flatMap(({ name, object }) => (object ? [] : [name])),
        pods: pods.removed,
        policies: policies.flatMap(({ id, object }) => (object ? [] : [id])),
        clusterPolicies: [...changes.clusterPolicies].filter((name) => !this.#clusterPolicies.has(name)),
      },
    });
    for (const one of [...refused, ...unenforced].slice(0, refusalsLoggedMax)) this.#deps.event(refusalOf(one));
  }
}

/** The objects that a reading changed: pods and policies as `namespace/name`, the others by name. */
class Changes {
  readonly namespaces = new Set<string>();
  readonly pods = new Set<string>();
  readonly policies = new Set<string>();
  readonly clusterPolicies = new Set<string>();

  get isEmpty(): boolean {
    return this.namespaces.size + this.pods.size + this.policies.size + this.clusterPolicies.size === 0;
  }
}

/** A host labels only addresses that it owns in the ring. Users of other addresses cannot be verified, even here. */
function ownedBy(host: PeerKey, pods: readonly PodObject[], owners: Owners): readonly PodObject[] {
  const isOwn = (address: string) => owners?.isOwner(host, address) === true;
  return pods.map((pod) => (pod.addresses.every(isOwn) ? pod : { ...pod, addresses: pod.addresses.filter(isOwn) }));
}

function setOrDelete<V>(map: Map<string, V>, key: string, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function valueNameOf(policy: PolicyName): string {
  return (policy.namespace === undefined ? clusterPolicySpecs : policySpecs).nameOf({ id: policyIdOf(policy) });
}

/** `what` names the object in the error. @throws POLICY_INVALID: other hosts would refuse it */
function sharedValueOf(name: string, said: object, what = name): readonly [name: string, value: Uint8Array] {
  const value = Buffer.from(JSON.stringify(said));
  if (isShareable(name, value)) return [name, value];
  const length = Math.ceil(value.length / 1024);
  throw apiError("POLICY_INVALID", `${what}: too long, ${length} KiB where 128 are allowed`, { object: name });
}

/** @throws POLICY_INVALID */
function labelsRead(change: LabelChange, before: Labelled | undefined): Labelled {
  const { name, namespace = before?.namespace ?? "default", labels = before?.labels ?? {} } = change;
  try {
    return readLabelled({ name, namespace, labels });
  } catch (error) {
    throw apiError("POLICY_INVALID", `labels of ${name}: ${(error as Error).message}`, { object: name });
  }
}
