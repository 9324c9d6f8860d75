/**
 * NetworkPolicy on this host. Pods follow their cluster's policies, and other containers follow the mesh's policies.
 * Each of these two policy domains has its own nftables rules. A container gets its network only when its labels are
 * known and its rules are in force. While the router is down, the rules stay in the kernel.
 */

import { apiError } from "../../api/error.ts";
import type {
  PolicyAppliedView,
  PolicyOpeningsView,
  PolicyRefusalsView,
  PolicyStateView,
  PolicyStatusView,
  PolicyVerdictView,
} from "../../api/policy.ts";
import { anonymousClient, type PolicyChanges, type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import { formatIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Task } from "../../host/system/periodic.ts";
import { allowlistOf } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { ineffectivePodLabelError } from "../containers/weave-labels.ts";
import type { EndpointChange } from "../feature.ts";
import { ClusterDomain } from "./cluster-domain.ts";
import type { PolicyDeps } from "./deps.ts";
import { DomainRules } from "./domain-rules.ts";
import { type Judge, judgeOf } from "./judge.ts";
import { MemberAddresses } from "./member-addresses.ts";
import { MeshDomain } from "./mesh-domain.ts";
import type { PodTag } from "./objects/objects.ts";
import { type ObjectsRead, readObjects } from "./objects/read-objects.ts";
import { judgedAddresses } from "./pod-interface.ts";
import {
  endsMeant,
  nodeStatusView,
  policyAppliedView,
  policyOpeningsView,
  policyStatusView,
  policyVerdictView,
} from "./policy-view.ts";
import type { Service } from "./verdict.ts";
import { readViewpoints, type Viewpoints } from "./viewpoint.ts";

export interface PolicyOptions {
  /**
   * Whether a Kubernetes agent is going to send objects. If so, a new pod gets its network only after its Pod object
   * has arrived, even at the router's first launch.
   */
  readonly isExpected: boolean;
  /** Called after a burst of changes, as a good time for garbage collection. */
  readonly rest: () => void;
}

const retryEveryMs: Millis = 1_000;
/**
 * How often the router postpones the expiry of addresses from DNS responses to which containers are still connected.
 * This is well within the time for which the DNS server keeps an address that a later response has superseded.
 */
const retainEveryMs: Millis = 60_000;

export class HostPolicy {
  readonly name = "policy";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[] = [
    { everyMs: retryEveryMs, run: () => this.#inBoth((rules) => rules.retry()) },
    { everyMs: retainEveryMs, run: () => this.#followExpiry() },
  ];
  readonly #deps: PolicyDeps;
  readonly #cluster: ClusterDomain;
  readonly #mesh: MeshDomain;
  readonly #clusterRules: DomainRules;
  readonly #meshRules: DomainRules;
  readonly #memberAddresses: MemberAddresses;
  readonly #addressesForCluster: MemberAddresses;
  readonly #established: ReturnType<PolicyDeps["platform"]["establishedOf"]>;
  /** For each container interface, the revision of its resolved DNS addresses that the rules in force include. */
  readonly #revisions = new WeakMap<Attachment, number>();
  /**
   * Updates the rules with `domainNames` for new DNS responses, which is O(addresses). Calls are coalesced, so that
   * under a flood of queries all responses that arrive during one update share the next update.
   */
  readonly #enforceResolved = coalesced(async () => {
    const { resolved, objects } = this.#mesh;
    const rows = this.#mesh.rows();
    const revisions = rows.map((row) => [row, this.#deps.responses.resolvedNames.of(row).revision] as const);
    // A failure is retried, and must not keep containers from resolving names.
    if (resolved.read(rows, objects.policies) !== this.#meshRules.resolved) await this.#meshRules.reconcileOrRetry();
    for (const [row, revision] of revisions) this.#revisions.set(row, revision);
  });
  #hasBegun = false;

  constructor({ isExpected, rest }: PolicyOptions, deps: PolicyDeps) {
    this.#deps = deps;
    this.#mesh = new MeshDomain(deps, () => this.#cluster.hasAgent);
    this.#cluster = new ClusterDomain(deps, isExpected, this.#mesh.objects);
    const { clock, event: report, endpoints } = deps;
    this.#established = deps.platform.establishedOf({
      clock,
      event: report,
      rows: () => endpoints.all(),
      inForce: () => this.#meshInForce(),
    });
    const listener = {
      enforced: () => deps.enforced(this.#judge()),
      rest,
      beforeTracking: () => this.#established.adopt(),
    };
    this.#clusterRules = new DomainRules(this.#cluster, deps, listener);
    this.#meshRules = new DomainRules(this.#mesh, deps, listener);
    this.#memberAddresses = new MemberAddresses(deps);
    const isOwnNode = (host: PeerKey) => deps.hasNodeRole(host) && deps.clusterOf(host) === deps.clusterOf(deps.self);
    this.#addressesForCluster = new MemberAddresses(deps, isOwnNode);
    this.#mesh.objects.hosts = () => this.#memberAddresses.all();
    this.#cluster.objects.hosts = () => this.#addressesForCluster.all();
  }

  async begin(): Promise<void> {
    const { endpoints, directory, kernel } = this.#deps;
    this.#mesh.readAll();
    this.#cluster.readStored();
    directory.watch((change) => {
      const inMesh = this.#mesh.readDirectory(change);
      const inCluster = this.#cluster.readDirectory(change);
      if (this.#hasBegun && inMesh) void this.#meshRules.reconcileOrRetry();
      if (this.#hasBegun && inCluster) void this.#clusterRules.reconcileOrRetry();
    });
    // Restore the labels of all pods before any rule or this host's record is written, so that a restart of the router
    // does not interrupt the pods' traffic.
    this.#cluster.place();
    this.#hasBegun = true;
    kernel.watch((changed) => this.#inBoth((rules) => rules.restore(changed)));
    endpoints.watch((change) => this.#rowsChanged(change));
    await this.#inBoth((rules) => rules.reconcileOrRetry());
    // Check the established connections, because the previous router may have exited after writing new rules but before
    // it applied them to these connections.
    if (this.#mesh.shared.hasPolicies) this.#established.judgeSoon();
  }

  get hasDomainNames(): boolean {
    return this.#mesh.resolved.areNeededBy(this.#mesh.objects.policies);
  }

  /**
   * Resolves when the rules with `domainNames` include all addresses that this container has received in DNS responses.
   * Returns undefined if they do already.
   */
  enforceResponses(receiver: Attachment): Promise<void> | undefined {
    if (!this.#hasBegun || !this.hasDomainNames) return undefined;
    const revision = this.#deps.responses.resolvedNames.of(receiver).revision;
    return revision === (this.#revisions.get(receiver) ?? 0) ? undefined : this.#enforceResolved();
  }

  /** Whether the container has resolved any address that a rule with `domainNames` can match. */
  permitsByName(row: Attachment): boolean {
    return this.#meshRules.resolved?.has(judgedAddresses(row)[0] ?? "") === true;
  }

  /**
   * Makes bridged frames pass the host's IP filter rules (br_netfilter), for other features that need this.
   * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
   */
  async filterBridgedFrames(): Promise<void> {
    await this.#established.adopt();
    await this.#deps.platform.filterBridgedFrames();
  }

  /** Reads the shared values with these names, which have changed, and updates the rules if they concern policies. */
  update(names: Iterable<string>): void {
    const { namespaces } = this.#mesh.objects;
    if (!this.#hasBegun || !this.#mesh.shared.read(names)) return;
    void this.#meshRules.reconcileOrRetry();
    this.#established.judgeSoon();
    if (namespaces !== this.#mesh.objects.namespaces) this.#rereadPeersOfPods();
  }

  /**
   * Updates the rules after a change of the mesh's members. This includes the name of this node's cluster, which the
   * node learns when it is admitted or when its node role is approved.
   */
  membersChanged(): void {
    this.#memberAddresses.membersChanged();
    this.#addressesForCluster.membersChanged();
    this.ownersChanged();
    if (this.#hasBegun && this.#cluster.objects.setCluster(this.#deps.clusterOf(this.#deps.self)))
      this.#rereadPeersOfPods();
  }

  ownersChanged(): void {
    if (!this.#hasBegun) return;
    if (this.#cluster.objects.deniesHosts) void this.#clusterRules.reconcileOrRetry();
    if (this.#mesh.objects.deniesHosts) void this.#meshRules.reconcileOrRetry();
  }

  warnings(): readonly string[] {
    const domains = this.#hasOnlyPods ? [this.#cluster] : [this.#cluster, this.#mesh];
    const { problem } = this.#established;
    return [
      ...this.#mesh.warnings(this.#meshRules.compiled),
      ...this.#cluster.warnings(),
      ...this.#meshRules.warnings(),
      ...(problem === undefined ? [] : [`established connections that policies forbid may continue: ${problem}`]),
      ...this.#clusterRules.warnings(),
      ...domains.flatMap(({ objects }) => this.#memberAddresses.unknownHostWarnings(objects.policies.values())),
    ];
  }

  /**
   * Writes all rules again, and resolves when they are in force.
   * @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING
   */
  rewrite(): Promise<void> {
    return this.#inBoth((rules) => rules.rewrite());
  }

  /**
   * Replaces all objects of the cluster with those from the Kubernetes agent, and resolves when the rules are in force.
   * @throws HOST_COMMAND_FAILED, HOST_REQUIREMENT_MISSING
   */
  replace(read: ObjectsRead): Promise<PolicyRefusalsView> {
    return this.#takeFromAgent(() => this.#cluster.replace(read));
  }

  /**
   * Applies incremental changes from the Kubernetes agent, and resolves when the rules are in force.
   * @throws HOST_COMMAND_FAILED, HOST_REQUIREMENT_MISSING
   */
  change(changes: PolicyChanges, refused: ObjectsRead["refused"]): Promise<PolicyRefusalsView> {
    return this.#takeFromAgent(() => this.#cluster.change(changes, refused));
  }

  /**
   * Removes the cluster's objects and rules after the host's node role has ended.
   * @throws HOST_COMMAND_FAILED, HOST_REQUIREMENT_MISSING
   */
  async forgetCluster(): Promise<void> {
    this.#cluster.replace(readObjects({ namespaces: [], pods: [], policies: [] }));
    await this.#clusterRules.reconcile();
    this.#cluster.forget();
  }

  /**
   * Shares the manifests with all hosts. Resolves when they are in force on this host, even for established
   * connections.
   * @throws POLICY_INVALID
   */
  async apply(manifests: readonly unknown[]): Promise<PolicyAppliedView & { readonly changed: boolean }> {
    const { applied, changed } = await this.#mesh.shared.apply(manifests);
    await this.#meshRules.reconcile();
    await this.#established.judgeNow();
    return { ...policyAppliedView(this.#mesh.objects, applied), changed };
  }

  /** Returns the mesh's policies as they would be after `apply`, without changing anything. @throws POLICY_INVALID */
  preview(manifests: readonly unknown[]): ReturnType<MeshDomain["shared"]["preview"]> {
    return this.#mesh.shared.preview(manifests);
  }

  /**
   * Removes a policy from all hosts. Returns false if it was removed already.
   * @throws POLICY_UNKNOWN, POLICY_OF_KUBERNETES
   */
  async withdraw(policy: PolicyName): Promise<boolean> {
    if (await this.#mesh.shared.withdraw(policy)) {
      await this.#meshRules.reconcile();
      await this.#established.judgeNow();
      return true;
    }
    const id = policyIdOf(policy);
    if (this.#cluster.objects.policies.has(id))
      throw apiError("POLICY_OF_KUBERNETES", `${id} is a policy of Kubernetes. Delete it with kubectl`);
    if (this.#mesh.shared.hasRecord(policy)) return false;
    throw apiError("POLICY_UNKNOWN", `unknown policy ${id}; weave policy ls shows all`, { ...policy });
  }

  /**
   * Waits until a new pod's Kubernetes object has arrived. A pod without a known uid does not wait, because a static
   * pod must start without the API server, and some runtimes pass no uid.
   * @throws POLICY_POD_UNKNOWN, API_REQUEST_INVALID if one of the pod's labels or annotations would have no effect
   */
  async admit({ pod }: Attachment, signal?: AbortSignal): Promise<void> {
    if (pod === undefined) return;
    await this.#cluster.awaitObject(pod, signal);
    const object = this.#cluster.objects.objectOf(pod);
    const error = object && ineffectivePodLabelError(object);
    if (error !== undefined) throw error;
  }

  /** Returns the pod's annotation `weave.route`, after waiting for the pod's object. @throws POLICY_POD_UNKNOWN */
  async routeOf(pod: PodTag, signal: AbortSignal): Promise<string | undefined> {
    await this.#cluster.awaitObject(pod, signal);
    return this.#cluster.objects.objectOf(pod)?.route;
  }

  /**
   * Resolves when the rules for a new container are in force, so a host that cannot enforce its policies admits no
   * container. The container is a subject in one policy domain and a peer in the other, so both domains are updated.
   * The cluster's domain comes first, because it gives a pod the labels that the mesh's rules select.
   * @throws HOST_COMMAND_FAILED, HOST_REQUIREMENT_MISSING
   */
  async prepare({ hostInterface }: Attachment): Promise<void> {
    if (this.#cluster.hasAgent) await this.#clusterRules.reconcile();
    const isLabelled = this.#deps.endpoints.get(hostInterface)?.labelled !== undefined;
    // On a node that runs only pods, the mesh's policies select nothing, so the pod need not wait for their rules.
    const hasSubjects = !this.#hasOnlyPods || this.#meshRules.isFiltering;
    if ((hasSubjects && (isLabelled || this.#mesh.shared.hasPolicies)) || this.#meshRules.problem !== undefined)
      await this.#meshRules.reconcile();
  }

  async status(): Promise<PolicyStatusView> {
    const { hasAgent, objects } = this.#cluster;
    const [meshCounts, clusterCounts] = await Promise.all([this.#meshRules.counts(), this.#clusterRules.counts()]);
    const ofMesh = policyStatusView(this.#mesh.objects, this.state(), meshCounts);
    const clusters = new Set(this.#deps.members().hosts.flatMap(({ peer }) => this.#deps.clusterOf(peer) ?? []));
    const otherClusters = [...clusters].filter((name) => !hasAgent || name !== objects.cluster).sort();
    return {
      ...(hasAgent ? nodeStatusView(policyStatusView(objects, this.state(), clusterCounts), ofMesh) : ofMesh),
      ...(otherClusters.length > 0 && { otherClusters }),
    };
  }

  /**
   * Returns whether the policies are in force, unused or failing. Unlike `status`, it does not read the kernel's
   * counters.
   */
  state(): PolicyStateView {
    const problem = this.#clusterRules.problem ?? this.#meshRules.problem;
    if (problem !== undefined) return { state: "failing", problem };
    const isUsed = this.#cluster.isKnown || (this.#mesh.shared.isUsed && !this.#hasOnlyPods);
    return { state: isUsed && !this.#cluster.hasLostObjects ? "in-force" : "unused", problem: null };
  }

  /**
   * Returns the policies' state for `weave status`. Unlike `state`, it reports "unused" while no policy exists. `state`
   * reports "in-force" as soon as any container has labels, although nothing is restricted without a policy.
   */
  summary(): PolicyStateView {
    const view = this.state();
    const isEmpty = !this.#cluster.isKnown && !this.#mesh.shared.hasPolicies;
    return view.state === "in-force" && isEmpty ? { ...view, state: "unused" } : view;
  }

  /**
   * Explains whether policies allow a connection. `from` and `to` are addresses, or names of pods or containers.
   * @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID
   */
  verdict(from: string, to: string, service: Service): PolicyVerdictView {
    const { objects, ends, host } = this.#connectionMeant(from, to);
    return this.#withLabelNote({ ...this.state(), ...policyVerdictView(objects, ends, service, host) });
  }

  /**
   * Lists all ports on which policies allow connections between two addresses, pods or containers.
   * @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID
   */
  openings(from: string, to: string): PolicyOpeningsView {
    const { objects, ends, host } = this.#connectionMeant(from, to);
    return this.#withLabelNote({ ...this.state(), ...policyOpeningsView(objects, ends, host) });
  }

  close(): void {
    this.#clusterRules.cancelTimers();
    this.#meshRules.cancelTimers();
    this.#established.close();
  }

  get #hasOnlyPods(): boolean {
    return this.#cluster.hasAgent && !this.#deps.hasNodeRole(this.#deps.self) && this.#mesh.rows().length === 0;
  }

  #withLabelNote<View extends Pick<PolicyVerdictView, "from">>(view: View): View {
    const sender = this.#deps.endpoints.all().find((row) => judgedAddresses(row).includes(view.from.address));
    return allowlistOf(sender) === undefined ? view : { ...view, from: { ...view.from, hasEgressLabel: true } };
  }

  async #followExpiry(): Promise<void> {
    if (!this.hasDomainNames) return;
    await this.#mesh.resolved.retainConnected(this.#mesh.rows());
    await this.#enforceResolved();
  }

  async #inBoth(run: (rules: DomainRules) => Promise<void>): Promise<void> {
    await Promise.all([run(this.#clusterRules), run(this.#meshRules)]);
  }

  #rereadPeersOfPods(): void {
    this.#cluster.readOthers();
    void this.#clusterRules.reconcileOrRetry();
  }

  async #takeFromAgent(take: () => PolicyRefusalsView): Promise<PolicyRefusalsView> {
    this.#deps.assertTakesPods();
    const hadAgent = this.#cluster.hasAgent;
    const answer = take();
    if (answer.refused === undefined) return answer;
    try {
      await this.#clusterRules.reconcile();
    } finally {
      // When an unexpected Kubernetes agent sends its first objects, running pods move from the mesh's policy domain to
      // the cluster's, so the mesh's rules change too.
      if (!hadAgent) await this.#meshRules.reconcileOrRetry();
    }
    return answer;
  }

  /**
   * Updates the rules in the background after containers have changed. Nothing needs to wait for that, because a
   * removed container's addresses are in quarantine, or go to a container with the same labels.
   */
  #rowsChanged({ put, removed }: EndpointChange<EndpointRow>): void {
    if (this.#clusterRules.isFiltering || this.#meshRules.isFiltering)
      this.#forgetConnections(removed.flatMap(judgedAddresses));
    if (this.#cluster.hasAgent) void this.#clusterRules.reconcileOrRetry();
    if (this.#mesh.shared.hasPolicies || [...put, ...removed].some(({ labelled }) => labelled))
      void this.#meshRules.reconcileOrRetry();
  }

  async #meshInForce() {
    await this.#meshRules.reconcile();
    const { closed = [], restricted = [] } = this.#meshRules.compiled ?? {};
    return { subjects: new Set([...closed, ...restricted]), judge: this.#judge() };
  }

  #judge(): Judge {
    const rows = this.#deps.endpoints.all();
    return judgeOf({ kubernetes: this.#clusterRules.snapshot, mesh: this.#meshRules.snapshot }, () =>
      this.#viewpoints(rows),
    );
  }

  #viewpoints(rows: readonly EndpointRow[]): Viewpoints {
    const cluster = this.#cluster.hasAgent ? this.#cluster.objects : undefined;
    const { directory, services, platform } = this.#deps;
    return readViewpoints({ rows, directory, cluster, services: services(), network: platform.readHostNetwork() });
  }

  /**
   * Resolves the two ends that a user has named. On a Kubernetes node a plain name means a pod first, and a container
   * of the same name is written as `NAME@HOST`.
   */
  #connectionMeant(from: string, to: string) {
    const naming = this.#cluster.hasAgent ? this.#cluster : this.#mesh;
    const ends = endsMeant(
      naming.objects,
      from === anonymousClient ? this.#anonymousClient() : from,
      to,
      naming.source,
    );
    const domains = { kubernetes: this.#cluster, mesh: this.#mesh };
    const viewpoints = this.#viewpoints(this.#deps.endpoints.all());
    const { source, objects, host } = viewpoints(ends, (domain) => domains[domain].objects);
    return { objects, ends: { ...ends, source }, host };
  }

  #anonymousClient(): string {
    const { client } = this.#deps.services();
    if (client !== undefined) return formatIpv4(client.address);
    throw apiError("POLICY_POD_NOT_FOUND", "this host has no anonymous client. Use a node that offers Services", {
      pod: anonymousClient,
    });
  }

  #forgetConnections(addresses: readonly string[]): void {
    Promise.all(addresses.map(this.#deps.platform.forgetConnections)).catch((error: Error) =>
      this.#deps.event(event("warn", "connections-not-forgotten", { reason: error.message })),
    );
  }
}
