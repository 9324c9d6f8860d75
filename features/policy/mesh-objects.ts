/**
 * NetworkPolicy without Kubernetes: policies that an admin applied, which are shared values, and the containers and hosts of the
 * directory that are in no cluster. Only a value or a container that changed is read.
 */

import { apiError } from "../../api/error.ts";
import { type PodObject, type PolicyName, type PolicyObject, policyIdOf } from "../../api/policy-types.ts";
import { parseIpv4 } from "../../base/address.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import { isShareable } from "../../gossip/shared-values.ts";
import type { DirectoryChange, DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { wasEverShared } from "../shared-value.ts";
import { refusalOf } from "./kubernetes-objects.ts";
import type { Cluster } from "./objects/cluster.ts";
import { readManifest } from "./objects/manifest.ts";
import { Objects } from "./objects/objects.ts";
import { withOwner } from "./objects/owner-labels.ts";
import { noNamespace } from "./objects/pod.ts";
import { nameIn, namespaceOf } from "./objects/read-objects.ts";
import { clusterPolicySpecs, namespaceLabels, objectsIn, policySpecs, policyValues } from "./objects/shared-values.ts";
import { unselectableLabelWarnings } from "./unselectable-labels.ts";

export interface MeshDeps extends Pick<FeatureContext, "values" | "share" | "event"> {
  readonly directory: Pick<DirectoryView, "all" | "of" | "at">;
  ipam(): { readonly ipv6Prefix: Uint8Array | undefined };
}

/** Lines in the log for the values of one reading. */
const refusalsLoggedMax = 20;
const none = { namespaces: [], pods: [], policies: [] };

/** Other hosts may have containers of the same id: network namespaces are called the same everywhere. */
export function uidOf(host: PeerKey, container: string): string {
  return `${host}/${container}`;
}

export class MeshObjects {
  readonly #objects: Objects;
  readonly #deps: MeshDeps;
  readonly #policies = new Map<string, PolicyObject>();
  /** The namespaces that a user applied. Others exist while they have a container. */
  readonly #applied = new Set<string>();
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
    const values = [...names].filter((name) => policyValues.some((kind) => kind.keyOf(name)));
    if (values.length === 0) return false;
    const { objects: set, refused: unread } = objectsIn(values.map((name) => [name, this.#deps.values.get(name)]));
    const gone = values.filter((name) => this.#deps.values.get(name) === undefined);
    const idsOf = (all: readonly string[], kind: (typeof policyValues)[number]) =>
      all.flatMap((name) => kind.keyOf(name)?.id ?? []);
    const removed = { ...none, policies: idsOf(gone, policySpecs), clusterPolicies: idsOf(gone, clusterPolicySpecs) };
    for (const id of removed.policies) this.#policies.delete(id);
    for (const policy of set.policies) this.#policies.set(policyIdOf(policy.metadata), policy);
    const namespaces = idsOf(values, namespaceLabels);
    for (const name of namespaces) this.#applied.delete(name);
    for (const { name } of set.namespaces) this.#applied.add(name);
    const refused = [...unread, ...this.#objects.change({ set, removed })];
    for (const one of refused.slice(0, refusalsLoggedMax)) this.#deps.event(refusalOf(one));
    if (refused.length > refusalsLoggedMax)
      this.#deps.event(event("warn", "policy-refusals-omitted", { count: refused.length - refusalsLoggedMax }));
    this.#implyNamespaces(namespaces, []);
    this.isUsed = true;
    return true;
  }

  get hasPolicies(): boolean {
    return this.#objects.policies.size > 0;
  }

  /** False if no rule can have changed. */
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
      [...byId.values()].flatMap((interfaces) => podOf(interfaces) ?? []),
      gone,
    );
    this.#implyNamespaces(changed.filter(isContainer).map(namespaceOfPod), added);
    this.isUsed ||= changed.some(({ labelled }) => labelled !== undefined);
    return this.isUsed;
  }

  /** Each address of a host, or of a container whose labels are not known yet, is a pod without a namespace. It costs one element of a map in the kernel. */
  #readUnlabelled(changed: readonly string[]): void {
    const pods = changed.flatMap((address) => {
      const entry = this.#deps.directory.at(address);
      if (entry === undefined || entry.cluster !== undefined || isContainer(entry)) return [];
      const addresses = [address, ...(entry.kind === "host" ? this.#ipv6Of(address) : [])];
      return { uid: address, namespace: noNamespace, name: "", labels: {}, addresses, ports: [] };
    });
    this.#setPods(pods, changed);
  }

  /** A host's record has only its IPv4 addresses. */
  #ipv6Of(text: string): readonly string[] {
    const [{ ipv6Prefix }, address] = [this.#deps.ipam(), parseIpv4(text)];
    return ipv6Prefix && address !== undefined ? [ipOf(ipv6Of(ipv6Prefix, { address, prefixLength: 32 }))] : [];
  }

  /** For all hosts. @throws POLICY_INVALID: then none was applied */
  async apply(
    manifests: readonly unknown[],
  ): Promise<{ readonly applied: readonly PolicyName[]; readonly changed: boolean }> {
    const { policies, values } = sharedValuesOf(manifests);
    const changed = values.some(([name, value]) => !bytesEqual(value, this.#deps.values.get(name) ?? Uint8Array.of()));
    for (const [at, [name, value]] of values.entries())
      await this.#deps.share(name, value).catch((error: WeaveError) => {
        if (at === 0) throw error;
        const text = `applied only the first ${at} of ${values.length} objects, and not ${name}: ${error.message}`;
        throw new WeaveError(error.code, text, { object: name, manifest: at });
      });
    return { applied: policies, changed };
  }

  /** Returns a copy of the policies and namespaces, as `apply` would leave them. It has no pods. @throws POLICY_INVALID */
  preview(manifests: readonly unknown[]): { readonly applied: readonly PolicyName[]; readonly objects: Cluster } {
    const { policies, values } = sharedValuesOf(manifests);
    const objects = new Objects("mesh");
    objects.hosts = this.#objects.hosts;
    objects.setPodRanges(this.#objects.podRanges);
    objects.replace({ ...this.#objects.given(), pods: [] });
    objects.change({ set: objectsIn(values).objects, removed: none });
    return { applied: policies, objects };
  }

  everHad(policy: PolicyName): boolean {
    return wasEverShared(this.#deps.values, valueNameOf(policy));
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
    return [...new Set([...texts, ...unselectableLabelWarnings(rows, this.#objects)])];
  }

  #setPods(pods: readonly PodObject[], removed: readonly string[]): void {
    this.#objects.change({ set: { ...none, pods }, removed: { ...none, pods: removed } });
  }

  /** `added`: new entries of the directory. If they use all these namespaces, the other entries need not be read. */
  #implyNamespaces(changed: readonly string[], added: readonly DirectoryEntry[]): void {
    const implied = [...new Set(changed)].filter((name) => !this.#applied.has(name));
    const usedBy = (entries: readonly DirectoryEntry[]) => new Set(entries.filter(isContainer).map(namespaceOfPod));
    const used = usedBy(usedBy(added).isSupersetOf(new Set(implied)) ? added : this.#deps.directory.all());
    this.#objects.change({
      set: { ...none, namespaces: implied.filter((name) => used.has(name)).map((name) => namespaceOf(name)) },
      removed: { ...none, namespaces: implied.filter((name) => !used.has(name)) },
    });
  }
}

/** Also a container without labels of its own: its host could otherwise hide it from a rule that names the host. */
export function isContainer({ kind, cluster, labelled, isWithheld }: DirectoryEntry): boolean {
  return kind === "container" && cluster === undefined && (labelled !== undefined || !isWithheld);
}

function namespaceOfPod({ asPod, labelled }: DirectoryEntry): string {
  return (asPod ?? labelled)?.namespace ?? "default";
}

/** `entries`: the interfaces of one container or pod. Only addresses that its host owns identify it. */
export function podOf(entries: readonly DirectoryEntry[]): PodObject | undefined {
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

/** The shared values that hold the manifests, and the policies among them. @throws POLICY_INVALID */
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
      : sharedValueOf(valueNameOf(manifest.policy.metadata), manifest.policy.spec),
  );
  const last = new Map(values);
  const lost = values.findIndex(([name, value]) => !bytesEqual(value, last.get(name) ?? value));
  if (lost !== -1) {
    const object = nameIn(manifests[lost]);
    const text = `${object} is given twice with different contents. Rename or remove one`;
    throw apiError("POLICY_INVALID", text, { object, manifest: lost });
  }
  return {
    values,
    policies: read.flatMap((manifest) => (manifest.kind === "Namespace" ? [] : [manifest.policy.metadata])),
  };
}

function valueNameOf(policy: PolicyName): string {
  return (policy.namespace === undefined ? clusterPolicySpecs : policySpecs).nameOf({ id: policyIdOf(policy) });
}

/** @throws POLICY_INVALID: other hosts would refuse it */
function sharedValueOf(name: string, said: object): readonly [name: string, value: Uint8Array] {
  const value = Buffer.from(JSON.stringify(said));
  if (isShareable(name, value)) return [name, value];
  const length = Math.ceil(value.length / 1024);
  throw apiError("POLICY_INVALID", `${name} is too long: it has ${length} KiB, and the limit is 128`, { object: name });
}
