/**
 * The objects for NetworkPolicy without Kubernetes. These are the policies that an admin has applied, which are
 * gossiped as shared values, and the directory's containers and hosts that belong to no cluster. Updates are
 * incremental: only the values and containers that have changed are read.
 */

import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import { firstLevel, type PendingRecord } from "../../api/feature-level.ts";
import type { PolicyChangeView } from "../../api/plan.ts";
import { type PodObject, type PolicyName, type PolicyObject, policyIdOf } from "../../api/policy-types.ts";
import { parseIpv4 } from "../../base/address.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { jsonIn } from "../../base/json/values.ts";
import { event } from "../../base/machine.ts";
import { isShareableValue } from "../../gossip/shared-values.ts";
import type { DirectoryChange, DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { type Closure, requirementIn, unwrapContent, withRequirement } from "../requirement.ts";
import { hasRecordOf } from "../shared-value.ts";
import { refusedObjectEvent } from "./kubernetes-objects.ts";
import { levelOfSpec } from "./objects/levels.ts";
import { readManifest } from "./objects/manifest.ts";
import { Objects } from "./objects/objects.ts";
import { withOwner } from "./objects/owner-labels.ts";
import { noNamespace } from "./objects/pod.ts";
import { buildNamespaceObject, nameIn } from "./objects/read-objects.ts";
import {
  clusterPolicySpecs,
  firstErrorIn,
  namespaceLabels,
  objectsIn,
  policySpecs,
  policyValues,
  scopeOf,
} from "./objects/shared-values.ts";
import { unselectableLabelWarnings } from "./unselectable-labels.ts";

export interface MeshObjectsDeps extends Pick<FeatureContext, "values" | "share" | "event"> {
  readonly directory: Pick<DirectoryView, "all" | "of" | "at">;
  ipam(): { readonly ipv6Prefix: Uint8Array | undefined };
}

/** The maximum number of refused objects that are logged individually for one batch of changed values. */
const refusalsLoggedMax = 20;
const none = { namespaces: [], pods: [], policies: [] };

/**
 * Returns a container's mesh-wide unique id. It includes the host, because other hosts may have the same container id:
 * network namespaces have the same names everywhere.
 */
export function uidOf(host: PeerKey, container: string): string {
  return `${host}/${container}`;
}

export class MeshObjects {
  readonly #objects: Objects;
  readonly #deps: MeshObjectsDeps;
  readonly #policies = new Map<string, PolicyObject>();
  /** The namespaces that a user has applied explicitly. Any other namespace exists only while it has a container. */
  readonly #applied = new Set<string>();
  #closures: readonly Closure[] = [];
  /** Whether any host has labelled a container or shared a policy object, even if only to withdraw the object. */
  isUsed = false;

  constructor(objects: Objects, deps: MeshObjectsDeps) {
    this.#objects = objects;
    this.#deps = deps;
  }

  /** Reads all shared values and all containers. Call this method when the router starts. */
  readAll(): void {
    this.read(Array.from(this.#deps.values.all(), ([name]) => name));
    for (const [host, added] of Map.groupBy(this.#deps.directory.all(), (entry) => entry.host))
      this.readContainers({ host, added, removed: [] });
  }

  /** Reads the changed shared values with these names. Returns false if none of them concerns policies. */
  read(names: Iterable<string>): boolean {
    const values = [...names].filter((name) => policyValues.some((kind) => kind.keyOf(name)));
    if (values.length === 0) return false;
    const stored = values.map((name) => [name, this.#deps.values.get(name)] as const);
    const refused = stored.flatMap(([name, value]) => {
      const fault = value && firstErrorIn(name, value);
      return fault === undefined ? [] : { name, reason: fault.reason };
    });
    // An object with an error counts as absent, and so does its previous version. A closure takes its place.
    const isReadable = ([name, value]: (typeof stored)[number]) => value !== undefined && !firstErrorIn(name, value);
    const { objects: set } = objectsIn(stored.filter(isReadable));
    const gone = stored.filter((value) => !isReadable(value)).map(([name]) => name);
    const idsOf = (all: readonly string[], kind: (typeof policyValues)[number]) =>
      all.flatMap((name) => kind.keyOf(name)?.id ?? []);
    const removed = { ...none, policies: idsOf(gone, policySpecs), clusterPolicies: idsOf(gone, clusterPolicySpecs) };
    for (const id of removed.policies) this.#policies.delete(id);
    for (const policy of set.policies) this.#policies.set(policyIdOf(policy.metadata), policy);
    const namespaces = idsOf(values, namespaceLabels);
    for (const name of namespaces) this.#applied.delete(name);
    for (const { name } of set.namespaces) this.#applied.add(name);
    this.#objects.change({ set, removed });
    for (const object of refused.slice(0, refusalsLoggedMax))
      this.#deps.event(refusedObjectEvent({ kind: "policies", ...object }));
    if (refused.length > refusalsLoggedMax)
      this.#deps.event(event("warn", "policy-refusals-omitted", { count: refused.length - refusalsLoggedMax }));
    this.#implyNamespaces(namespaces, []);
    this.isUsed = true;
    return true;
  }

  /** Sets the scopes that hosts block, because they cannot read a record. */
  setClosures(closures: readonly Closure[]): void {
    this.#closures = closures;
    this.#objects.setClosures(closures);
    this.isUsed ||= closures.length > 0;
  }

  get hasPolicies(): boolean {
    return this.#objects.policies.size > 0;
  }

  /** Applies a change of the container directory. Returns false if the change cannot affect any rule. */
  readContainers({ host, added, removed }: DirectoryChange): boolean {
    const changed = [...added, ...removed].filter(({ cluster }) => cluster === undefined);
    if (changed.length === 0) return false;
    this.#readUnlabelled(changed.flatMap(({ addresses }) => addresses));
    const ids = new Set(changed.filter(isContainer).map(({ id }) => id));
    if (ids.size === 0) return [...this.#objects.policies.values()].some(({ tier }) => tier !== "NetworkPolicy");
    const entries = this.#deps.directory.of(host).filter((entry) => isContainer(entry) && ids.has(entry.id));
    const byId = Map.groupBy(entries, ({ id }) => id);
    const gone = [...ids].flatMap((id) => (byId.has(id) ? [] : uidOf(host, id)));
    this.#setPods(
      [...byId.values()].flatMap((interfaces) => buildPodObject(interfaces) ?? []),
      gone,
    );
    this.#implyNamespaces(changed.filter(isContainer).map(namespaceOfPod), added);
    this.isUsed ||= changed.some(({ labelled }) => labelled !== undefined);
    return this.isUsed;
  }

  /**
   * Represents each address of a host, or of a container whose labels are not known yet, as a pod without a namespace.
   * Each of these pods costs one element of a map in the kernel.
   */
  #readUnlabelled(changed: readonly string[]): void {
    const pods = changed.flatMap((address) => {
      const entry = this.#deps.directory.at(address);
      if (entry === undefined || entry.cluster !== undefined || isContainer(entry)) return [];
      const addresses = [address, ...(entry.kind === "host" ? this.#ipv6Of(address) : [])];
      return { uid: address, namespace: noNamespace, name: "", labels: {}, addresses, ports: [] };
    });
    this.#setPods(pods, changed);
  }

  /**
   * Derives a host's IPv6 address in the mesh from its IPv4 address, because a host's record lists only IPv4 addresses.
   */
  #ipv6Of(text: string): readonly string[] {
    const { ipv6Prefix } = this.#deps.ipam();
    const address = parseIpv4(text);
    return ipv6Prefix && address !== undefined ? [ipOf(ipv6Of(ipv6Prefix, { address, prefixLength: 32 }))] : [];
  }

  /** Shares the manifests' objects with all hosts. @throws POLICY_INVALID, in which case no object has been applied */
  async apply(
    manifests: readonly unknown[],
  ): Promise<{ readonly applied: readonly PolicyName[]; readonly changed: boolean }> {
    const { policies, values } = sharedValuesOf(manifests);
    const changed = values.some(([name, value]) => !bytesEqual(value, this.#deps.values.get(name) ?? Uint8Array.of()));
    for (const [at, [name, value]] of values.entries())
      await this.#deps.share(name, value).catch((error: WeaveError) => {
        if (at === 0) throw error;
        const text = `applied only the first ${at} of ${values.length} objects; cannot apply ${name}: ${error.message}`;
        throw new WeaveError(error.code, text, { object: name, manifest: at });
      });
    return { applied: policies, changed };
  }

  /**
   * Returns a copy of the policies and namespaces, as `apply` would leave them. It has no pods.
   * @throws POLICY_INVALID
   */
  preview(manifests: readonly unknown[]): {
    readonly applied: readonly PolicyName[];
    /** The names of the manifests' namespaces. */
    readonly namespaces: readonly string[];
    readonly objects: Objects;
  } {
    const { policies, values } = sharedValuesOf(manifests);
    const objects = new Objects("mesh", this.#objects.hosts);
    objects.setPodRanges(this.#objects.podRanges);
    objects.replace({ ...this.#objects.given(), pods: [] });
    objects.change({ set: objectsIn(values).objects, removed: none });
    objects.setClosures(this.#closures.filter((closure) => !values.some(([name]) => name === closure.name)));
    return {
      applied: policies,
      namespaces: values.flatMap(([name]) => namespaceLabels.keyOf(name)?.id ?? []),
      objects,
    };
  }

  /** Lists the stored objects that `apply` and `withdraw` would change. @throws POLICY_INVALID */
  changes(manifests: readonly unknown[], removed: readonly PolicyName[]): readonly PolicyChangeView[] {
    const wanted = new Map<string, Uint8Array | undefined>(sharedValuesOf(manifests).values);
    for (const policy of removed) wanted.set(this.#storedNameOf(policy), undefined);
    const contentIn = (value: Uint8Array | undefined) =>
      value === undefined ? null : (unwrapContent(jsonIn(value)) ?? jsonIn(value) ?? "unreadable");
    return [...wanted]
      .map(([id, value]) => ({ id, before: contentIn(this.#deps.values.get(id)), after: contentIn(value) }))
      .filter(({ before, after }) => !isDeepStrictEqual(before, after));
  }

  #storedNameOf(policy: PolicyName): string {
    return this.#objects.policies.get(policyIdOf(policy))?.closure?.name ?? valueNameOf(policy);
  }

  hasRecord(policy: PolicyName): boolean {
    return hasRecordOf(this.#deps.values, valueNameOf(policy));
  }

  /**
   * Removes a policy from all hosts, or the record for which a closure with this id stands in. Returns false if neither
   * exists.
   */
  async withdraw(policy: PolicyName): Promise<boolean> {
    const name = this.#storedNameOf(policy);
    if (this.#deps.values.get(name) === undefined) return false;
    await this.#deps.share(name, undefined);
    return true;
  }

  /**
   * Warns of containers that a policy does not select although the user probably expects it. That happens if the user
   * gives a container a label that its image has too, because policies ignore all labels of the image.
   */
  warnings(rows: readonly EndpointRow[]): readonly string[] {
    const texts = rows.flatMap(({ name, labelled, description }) => {
      const ignored = description?.fromLabels.ignored;
      if (labelled === undefined || ignored === undefined) return [];
      return [...this.#policies.values()].flatMap(({ metadata, spec }) => {
        if (metadata.namespace !== labelled.namespace) return [];
        // The spec is unvalidated, as another host wrote it, so any of its fields may be missing.
        const wanted = Object.entries(spec?.podSelector?.matchLabels ?? {});
        const missing = wanted.filter(([key, value]) => labelled.labels[key] !== value);
        if (missing.length === 0 || missing.some(([key, value]) => ignored[key] !== value)) return [];
        const label = missing[0]?.join("=");
        return `policy ${policyIdOf(metadata)} does not select ${name}, because the label ${label} is also set by its image. Run weave attach --label ${label} ${name}`;
      });
    });
    return [...new Set([...texts, ...unselectableLabelWarnings(rows, this.#objects)])];
  }

  #setPods(pods: readonly PodObject[], removed: readonly string[]): void {
    this.#objects.change({ set: { ...none, pods }, removed: { ...none, pods: removed } });
  }

  /**
   * Creates or removes the namespaces in `changed` that no user has applied, depending on whether a container uses
   * them.
   * @param added the new directory entries. If they use all these namespaces, the whole directory need not be read
   */
  #implyNamespaces(changed: readonly string[], added: readonly DirectoryEntry[]): void {
    const implied = [...new Set(changed)].filter((name) => !this.#applied.has(name));
    const usedBy = (entries: readonly DirectoryEntry[]) => new Set(entries.filter(isContainer).map(namespaceOfPod));
    const used = usedBy(usedBy(added).isSupersetOf(new Set(implied)) ? added : this.#deps.directory.all());
    this.#objects.change({
      set: { ...none, namespaces: implied.filter((name) => used.has(name)).map((name) => buildNamespaceObject(name)) },
      removed: { ...none, namespaces: implied.filter((name) => !used.has(name)) },
    });
  }
}

/**
 * Whether policies treat a directory entry as a container of the mesh. A container that is listed without labels counts
 * too. Otherwise its host could omit the labels to hide the container from a rule that selects by `weave.host`.
 */
export function isContainer({ kind, cluster, labelled, isWithheld }: DirectoryEntry): boolean {
  return kind === "container" && cluster === undefined && (labelled !== undefined || !isWithheld);
}

function namespaceOfPod({ asPod, labelled }: DirectoryEntry): string {
  return (asPod ?? labelled)?.namespace ?? "default";
}

/**
 * Builds the pod object for a container or pod from the directory entries of its interfaces. Only the addresses that
 * its host owns identify it as a peer. The other addresses become `unprovenAddresses`.
 */
export function buildPodObject(entries: readonly DirectoryEntry[]): PodObject | undefined {
  const [first] = entries;
  if (first === undefined) return undefined;
  const { host, id, name, labelled, asPod } = first;
  const addresses = [...new Set(entries.flatMap((entry) => entry.addresses))];
  return {
    uid: uidOf(host, id),
    namespace: namespaceOfPod(first),
    name: (asPod ? name?.replace(`${asPod.namespace}/`, "") : name) || id,
    labels: withOwner((asPod ?? labelled)?.labels ?? {}, first),
    addresses,
    ports: asPod?.ports ?? [],
    unprovenAddresses: entries.flatMap(({ outside, floating = [] }) => [...outside, ...floating]),
    ownNetworks: entries.find(({ ownNetworks }) => ownNetworks)?.ownNetworks ?? [],
    resolvers: entries.flatMap(({ resolvers = [] }) => resolvers),
  };
}

/**
 * Validates manifests. Returns the shared values that store them, the feature level that each needs, and the names
 * of the policies.
 * @throws POLICY_INVALID
 */
export function sharedValuesOf(manifests: readonly unknown[]) {
  const read = manifests.map((manifest, at) => {
    try {
      return readManifest(manifest);
    } catch (error) {
      const object = nameIn(manifest) || `manifest ${at + 1}`;
      const field = error instanceof WeaveError ? String(error.facts["key"] ?? "") : "";
      throw apiError("POLICY_INVALID", `${object}: ${(error as Error).message}`, { object, manifest: at, field });
    }
  });
  const values = read.map((manifest) =>
    manifest.kind === "Namespace"
      ? sharedValueOf(namespaceLabels.nameOf({ id: manifest.namespace.name }), manifest.namespace.labels)
      : policyValueOf(valueNameOf(manifest.policy.metadata), manifest.policy.spec),
  );
  const last = new Map(values);
  const lost = values.findIndex(([name, value]) => !bytesEqual(value, last.get(name) ?? value));
  if (lost !== -1) {
    const object = nameIn(manifests[lost]);
    const text = `${object} is defined twice with different contents. Rename or remove one of the definitions`;
    throw apiError("POLICY_INVALID", text, { object, manifest: lost });
  }
  return {
    values,
    needs: values.map(
      ([what, value]): PendingRecord => ({ what, level: requirementIn(jsonIn(value))?.level ?? firstLevel }),
    ),
    policies: read.flatMap((manifest) => (manifest.kind === "Namespace" ? [] : [manifest.policy.metadata])),
  };
}

function valueNameOf(policy: PolicyName): string {
  return (policy.namespace === undefined ? clusterPolicySpecs : policySpecs).nameOf({ id: policyIdOf(policy) });
}

function policyValueOf(name: string, spec: object): ReturnType<typeof sharedValueOf> {
  return sharedValueOf(name, withRequirement(spec, { level: levelOfSpec(spec), scope: scopeOf(name) }));
}

/**
 * Serializes an object as a shared value.
 * @throws POLICY_INVALID if the value is so large that other hosts would refuse it
 */
function sharedValueOf(name: string, said: object): readonly [name: string, value: Uint8Array] {
  const value = Buffer.from(JSON.stringify(said));
  if (isShareableValue(name, value)) return [name, value];
  const length = Math.ceil(value.length / 1024);
  throw apiError("POLICY_INVALID", `${name} is too large: it is ${length} KiB, but the limit is 128 KiB`, {
    object: name,
  });
}
