/**
 * NetworkPolicy without Kubernetes: policies that an admin applied, which are shared values, and the containers and hosts of the
 * directory. Only a value or a container that changed is read.
 */

import { apiError } from "../../api/error.ts";
import {
  type ClusterPolicyObject,
  type NamespaceObject,
  type PodObject,
  type PolicyName,
  type PolicyObject,
  policyIdOf,
  type RefusedObject,
} from "../../api/policy-types.ts";
import { parseIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { isLabelValue } from "../../base/labels.ts";
import { isShareable } from "../../gossip/shared-values.ts";
import type { DirectoryChange, DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { refusalOf } from "./kubernetes-objects.ts";
import { readManifest } from "./objects/manifest.ts";
import type { Objects } from "./objects/objects.ts";
import { noNamespace } from "./objects/pod.ts";
import { nameIn, namespaceOf } from "./objects/read-objects.ts";
import { clusterPolicySpecs, namespaceLabels, objectsIn, policySpecs } from "./objects/shared-values.ts";
import { PodNames } from "./pod-names.ts";

export interface MeshDeps extends Pick<FeatureContext, "values" | "share" | "event"> {
  readonly directory: Pick<DirectoryView, "all" | "of" | "at">;
  ipam(): { readonly ipv6Prefix: Uint8Array | undefined };
}

/** The label with the name that an admin signed for the container's host. The reader sets it, so no member can forge it. */
const hostLabel = "weave.host";
/** Lines in the log for the values of one reading. */
const refusalsLoggedMax = 20;

/** Other hosts may have containers of the same id: network namespaces are called the same everywhere. */
export function uidOf(host: PeerKey, container: string): string {
  return `${host}/${container}`;
}

export class MeshObjects {
  readonly #objects: Objects;
  readonly #deps: MeshDeps;
  readonly #policies = new Map<string, PolicyObject>();
  readonly #clusterPolicies = new Map<string, ClusterPolicyObject>();
  readonly #namespaces = new Map<string, NamespaceObject>();
  readonly #pods = new PodNames();
  /** A host has labelled a container, or shared something of policy, if only to withdraw it. */
  isUsed = false;

  constructor(objects: Objects, deps: MeshDeps) {
    this.#objects = objects;
    this.#deps = deps;
  }

  /** Reads all values and containers, at the start. */
  readAll(): void {
    this.read(Array.from(this.#deps.values.all(), ([name]) => name));
    for (const [host, added] of Map.groupBy(this.#deps.directory.all(), (entry) => entry.host))
      this.readContainers({ host, added, removed: [] });
  }

  /** Reads these values, which changed; false if they are not about policy. */
  read(names: Iterable<string>): boolean {
    const changes = new Changes();
    const refused: RefusedObject[] = [];
    for (const name of names) {
      const [policy, cluster, namespace] = [policySpecs, clusterPolicySpecs, namespaceLabels].map((kind) =>
        kind.keyOf(name),
      );
      if (!(policy || cluster || namespace)) continue;
      const read = objectsIn(name, this.#deps.values.get(name));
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
      }
    }
    return this.#apply(changes, refused);
  }

  /** Containers without labels matter only to the Deny rules of these. */
  get hasClusterPolicies(): boolean {
    return this.#clusterPolicies.size > 0;
  }

  /** False if no rule can have changed. */
  readContainers({ host, added, removed }: DirectoryChange): boolean {
    this.#readUnlabelled([...added, ...removed].flatMap(({ addresses }) => addresses));
    const ids = new Set([...added, ...removed].filter(isPod).map(({ id }) => id));
    if (ids.size === 0) return this.hasClusterPolicies;
    const entries = this.#deps.directory.of(host).filter((entry) => isPod(entry) && ids.has(entry.id));
    const byId = Map.groupBy(entries, ({ id }) => id);
    const changes = new Changes();
    for (const id of ids)
      for (const { namespace, name } of this.#pods.replace(uidOf(host, id), podOf(byId.get(id) ?? []))) {
        changes.namespaces.add(namespace);
        changes.pods.add(`${namespace}/${name}`);
      }
    return this.#apply(changes, []) || this.hasClusterPolicies;
  }

  /** Each address of a host, or of a container without labels, is a pod without a namespace. It costs one element of a map in the kernel. */
  #readUnlabelled(changed: readonly string[]): void {
    const pods = changed.flatMap((address) => {
      const entry = this.#deps.directory.at(address);
      if (entry === undefined || isPod(entry)) return [];
      const addresses = [address, ...(entry.kind === "host" ? this.#ipv6Of(address) : [])];
      return { uid: address, namespace: noNamespace, name: "", labels: {}, addresses, ports: [] };
    });
    const none = { namespaces: [], policies: [] };
    this.#objects.change({ set: { ...none, pods }, removed: { ...none, pods: changed } });
  }

  /** A host's record has only its IPv4 addresses. */
  #ipv6Of(text: string): readonly string[] {
    const [{ ipv6Prefix }, address] = [this.#deps.ipam(), parseIpv4(text)];
    return ipv6Prefix && address !== undefined ? [ipOf(ipv6Of(ipv6Prefix, { address, prefixLength: 32 }))] : [];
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

  /** A user who repeats a label of the image believes that a policy selects the container. */
  warnings(rows: readonly EndpointRow[]): readonly string[] {
    const texts = rows.flatMap(({ name, labelled, description }) => {
      const ignored = description?.fromLabels.ignored;
      if (labelled === undefined || ignored === undefined) return [];
      return [...this.#policies.values()].flatMap(({ metadata, spec }) => {
        if (metadata.namespace !== labelled.namespace) return [];
        // The spec is as another host wrote it.
        const wanted = Object.entries(spec?.podSelector?.matchLabels ?? {});
        const missing = wanted.filter(([key, value]) => labelled.labels[key] !== value);
        if (missing.length === 0 || missing.some(([key, value]) => ignored[key] !== value)) return [];
        const label = missing[0]?.join("=");
        return `the policy ${policyIdOf(metadata)} does not select ${name}, because its image has the label ${label} too. Run weave attach --label ${label} ${name}`;
      });
    });
    return [...new Set(texts)];
  }

  /** False if there are no changes. */
  #apply(changes: Changes, refused: readonly RefusedObject[]): boolean {
    if (changes.isEmpty) return false;
    this.isUsed = true;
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
    return true;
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

function isPod({ kind, labelled }: DirectoryEntry): boolean {
  return kind === "container" && labelled !== undefined;
}

/** `entries`: the interfaces of one container. Only addresses that its host owns identify it. */
function podOf(entries: readonly DirectoryEntry[]): PodObject | undefined {
  const [first] = entries;
  if (first?.labelled === undefined) return undefined;
  const { host, hostName, id, name, labelled } = first;
  const { [hostLabel]: _claimed, ...own } = labelled.labels;
  const labels = hostName !== "" && isLabelValue(hostName) ? { ...own, [hostLabel]: hostName } : own;
  const addresses = [...new Set(entries.flatMap((entry) => entry.addresses))];
  return { uid: uidOf(host, id), namespace: labelled.namespace, name: name || id, labels, addresses, ports: [] };
}

function setOrDelete<V>(map: Map<string, V>, key: string, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function valueNameOf(policy: PolicyName): string {
  return (policy.namespace === undefined ? clusterPolicySpecs : policySpecs).nameOf({ id: policyIdOf(policy) });
}

/** @throws POLICY_INVALID: other hosts would refuse it */
function sharedValueOf(name: string, said: object): readonly [name: string, value: Uint8Array] {
  const value = Buffer.from(JSON.stringify(said));
  if (isShareable(name, value)) return [name, value];
  const length = Math.ceil(value.length / 1024);
  throw apiError("POLICY_INVALID", `${name}: too long, ${length} KiB where 128 are allowed`, { object: name });
}
