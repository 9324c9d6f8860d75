/**
 * The policy domain of this host's pods. Its objects come from the Kubernetes agent, and from the store while the agent
 * is silent.
 */

import { apiError } from "../../api/error.ts";
import type { PolicyRefusalsView } from "../../api/policy.ts";
import type { PolicyChanges } from "../../api/policy-types.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision } from "../../base/input.ts";
import { abridged } from "../../base/lists.ts";
import { type Millis, never } from "../../base/time.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import type { DirectoryChange } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { ineffectivePodLabelError } from "../containers/weave-labels.ts";
import type { Compiled } from "./compiler/compile.ts";
import type { PolicyDeps } from "./deps.ts";
import { type Guarded, groupGuard } from "./group-guard.ts";
import { KubernetesObjects } from "./kubernetes-objects.ts";
import { PolicyMemberAddresses } from "./member-addresses.ts";
import { Objects, type PodTag } from "./objects/objects.ts";
import type { ObjectsRead } from "./objects/read-objects.ts";
import { OtherDomains } from "./other-domains.ts";
import { addressesByTag, isAmong, policyAddresses } from "./pod-interface.ts";
import { PodLabels } from "./pod-labels.ts";
import { type PolicyDomain, policyDomainOf } from "./policy-domain.ts";

/** How long a pod's CNI ADD waits for the pod's labels. After that the ADD fails, and kubelet tries again. */
const podTimeoutMs: Millis = 10_000;

const objectsUnknown =
  "the cluster's policies are unknown, so pods keep the rules from the router's last run, and other policy domains treat the pods as unknown addresses. Check that the router can reach the API server: kubectl -n weave logs ds/weave";

export class ClusterDomain implements PolicyDomain {
  readonly source = "kubernetes";
  readonly objects: Objects;
  readonly revision = new Revision();
  /**
   * Whether the Kubernetes agent has sent the cluster's objects, to this router or to a previous one that stored them.
   */
  isKnown = false;
  readonly #deps: PolicyDeps;
  readonly #isDedicated: boolean;
  readonly #fromAgent: KubernetesObjects;
  readonly #others: OtherDomains;
  /** The checks of the pods that wait for their objects. */
  readonly #waiting = new Set<() => void>();
  readonly #podLabels: PodLabels;
  #cancelLabelRetry = () => {};
  #labelWarnings: readonly string[] = [];

  /**
   * @param isDedicated whether the cluster runs this router, so that a Kubernetes agent is certain to send objects
   * @param mesh the objects of the mesh's policy domain, which include the labels of containers' namespaces
   */
  constructor(deps: PolicyDeps, isDedicated: boolean, mesh: Objects) {
    this.#deps = deps;
    this.#isDedicated = isDedicated;
    this.#podLabels = new PodLabels(deps.record);
    const isOwnNode = (host: PeerKey) => deps.hasNodeRole(host) && deps.clusterOf(host) === deps.clusterOf(deps.self);
    const hosts = new PolicyMemberAddresses(deps, isOwnNode);
    this.objects = new Objects(this.source, () => hosts.all());
    this.#fromAgent = new KubernetesObjects(this.objects, deps.store, (told) => deps.event(told));
    this.#others = new OtherDomains(this.objects, deps.directory, mesh);
  }

  /** Whether a Kubernetes agent is going to send objects. If so, a new pod waits until its Pod object has arrived. */
  get #isExpected(): boolean {
    return this.#isDedicated || this.#deps.hasNodeRole(this.#deps.self);
  }

  get hasAgent(): boolean {
    return this.#isExpected || this.isKnown;
  }

  /**
   * Whether the previous router's rules stay in the kernel until the cluster's objects are known. On a node without
   * pods they do not: they would protect nothing, and would apply to a container that gets a former pod's address.
   */
  get keepsEarlierRules(): boolean {
    return !this.isKnown && (!this.#isExpected || this.#rows().length > 0);
  }

  /**
   * Whether br_netfilter is needed even without policies. Kubernetes Services need it from the start: otherwise the
   * node would be ready while its pods fail.
   */
  get alwaysFiltersBridge(): boolean {
    return this.#isExpected;
  }

  /**
   * Loads the objects that the previous router has stored. A node without pods, as after a reboot, skips them, because
   * they protect nothing and may be days old. New pods then wait for the Kubernetes agent.
   */
  readStored(): void {
    this.objects.setCluster(this.#deps.clusterOf(this.#deps.self));
    this.isKnown = (!this.#isExpected || this.#rows().length > 0) && this.#fromAgent.readStored();
    this.readOthers();
  }

  /**
   * Reads the pods and containers of other policy domains again. Call it when the cluster's name or the mesh's
   * namespaces change.
   */
  readOthers(): void {
    if (this.hasAgent) this.#others.readAll();
    this.revision.advance();
  }

  /** Reads the name of this node's cluster, which the node learns when it is admitted or its node role is approved. */
  readName(): void {
    if (this.objects.setCluster(this.#deps.clusterOf(this.#deps.self))) this.readOthers();
  }

  readDirectory(change: DirectoryChange): void {
    if (this.hasAgent && this.#others.read(change)) this.revision.advance();
  }

  replace(read: ObjectsRead): PolicyRefusalsView {
    return this.#took(this.#fromAgent.replace(read));
  }

  /** Discards the cluster's objects on this host. Call this method after the domain's rules have left the kernel. */
  forget(): void {
    this.#fromAgent.forget();
    this.isKnown = false;
    this.revision.advance();
  }

  /** Applies incremental changes from the agent. An empty request changes nothing, and its result has no `refused`. */
  change(changes: PolicyChanges, refused: ObjectsRead["refused"]): PolicyRefusalsView {
    const answer = this.#fromAgent.change(changes, refused);
    return answer.refused === undefined ? answer : this.#took(answer);
  }

  /**
   * Matches this host's interfaces to their pods, and publishes the pods' labels to the mesh. A static pod, or a pod
   * whose runtime passes no uid, is matched by its address.
   */
  place(): void {
    const { objects } = this;
    const tagged = this.#rows().map((row) => ({ row, tag: row.pod ?? objects.podWith(policyAddresses(row)) }));
    objects.place(addressesByTag(tagged.map(({ row, tag }) => [tag, policyAddresses(row)])));
    // Publish labels only if the mesh has another policy domain that could use them. They enlarge this host's gossiped
    // record, which every host must store.
    const isWanted = objects.cluster !== undefined && this.#others.hasMet;
    const podOf = (tag: PodTag | undefined) => (isWanted && tag !== undefined ? objects.podHere(tag) : undefined);
    const pods = new Map(tagged.map(({ row, tag }) => [row.hostInterface, podOf(tag)]));
    const { clock } = this.#deps;
    const now = clock.now();
    const { warnings, retryAt } = this.#podLabels.publish(now, pods, objects);
    this.#labelWarnings = warnings;
    this.#cancelLabelRetry();
    if (retryAt !== never) this.#cancelLabelRetry = clock.after(retryAt - now, () => this.revision.advance());
  }

  guarded({ closed }: Compiled): Guarded {
    return { isMesh: false, closed: this.#rows().filter((row) => isAmong(row, closed)), restricted: [] };
  }

  guards(guarded: Guarded): readonly TableSpec[] {
    return [groupGuard(guarded)];
  }

  /**
   * Whether pods run here whose policies are unknown. Static pods do not count, as they normally start before the
   * agent.
   */
  get hasLostObjects(): boolean {
    return !this.isKnown && this.#rows().some(({ pod }) => pod !== undefined);
  }

  warnings(): readonly string[] {
    return this.hasLostObjects
      ? [objectsUnknown]
      : [...this.#labelWarnings, ...this.#ineffectiveLabelWarnings(), ...this.#unidentifiedWarnings()];
  }

  #unidentifiedWarnings(): readonly string[] {
    const { unidentified, policies } = this.objects;
    if (unidentified.length === 0 || policies.size === 0) return [];
    const addresses = new Set(unidentified);
    const rows = this.#rows().filter((row) => isAmong(row, addresses));
    const names = abridged(
      rows.map((row) => row.name ?? row.containerId),
      3,
    );
    return [
      `all connections to and from ${names} are denied, because their policies are unknown. These pods are still running, but either Kubernetes has deleted them, or their namespace is over its quota. Stop the pods, or use fewer labels and ports`,
    ];
  }

  /**
   * Warns of ineffective labels that could not be rejected: those that were added to a running pod, and those of a
   * static pod, which starts before its object is known.
   */
  #ineffectiveLabelWarnings(): ReadonlySet<string> {
    const warnings = this.#rows().flatMap((row) => {
      const tag = row.pod ?? this.objects.podWith(policyAddresses(row));
      const pod = tag === undefined ? undefined : this.objects.objectOf(tag);
      const error = pod && ineffectivePodLabelError(pod);
      return pod && error ? `pod ${pod.namespace}/${pod.name}: ${error.message}` : [];
    });
    return new Set(warnings);
  }

  /** Waits until it is known which policies select the pod. @throws POLICY_POD_UNKNOWN */
  async awaitObject(pod: PodTag, signal: AbortSignal | undefined): Promise<void> {
    if (!this.hasAgent || this.objects.has(pod)) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = () => {
      if (this.objects.has(pod) || signal?.aborted) resolve();
    };
    const cancel = this.#deps.clock.after(podTimeoutMs, resolve);
    this.#waiting.add(check);
    signal?.addEventListener("abort", check);
    check();
    await promise;
    cancel();
    this.#waiting.delete(check);
    signal?.removeEventListener("abort", check);
    if (this.objects.has(pod)) return;
    throw apiError(
      "POLICY_POD_UNKNOWN",
      `this pod's labels did not arrive within ${podTimeoutMs / 1_000} s, so its policies are unknown. Check that the router can reach the API server: kubectl -n weave logs ds/weave`,
      { pod },
    );
  }

  #took(answer: PolicyRefusalsView): PolicyRefusalsView {
    if (!this.hasAgent) this.#others.readAll();
    this.isKnown = true;
    this.revision.advance();
    for (const check of this.#waiting) check();
    return answer;
  }

  #rows(): readonly EndpointRow[] {
    return this.#deps.endpoints.all().filter((row) => policyDomainOf(row, this.hasAgent) === this.source);
  }
}
