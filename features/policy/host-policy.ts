/**
 * NetworkPolicy on this host. Pods follow their cluster's policies, and other containers follow the mesh's policies.
 * Each of these two policy domains has its own nftables rules. A container gets its network only when its labels are
 * known and its rules are in force. While the router is down, the rules stay in the kernel.
 */

import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import type { PolicyChangeView } from "../../api/plan.ts";
import type {
  NamedEndsView,
  PolicyAppliedView,
  PolicyRefusalsView,
  PolicyStateView,
  PolicyStatusView,
} from "../../api/policy.ts";
import { anonymousClient, type PolicyChanges, type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import { cidrContains, formatIpv4, parseIpv4 } from "../../base/address.ts";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import { derived, type Input } from "../../base/input.ts";
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { everyMsWhile, type Task } from "../../host/system/periodic.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { ineffectivePodLabelError } from "../containers/weave-labels.ts";
import { ResolvedRules } from "../dns/resolved-rules.ts";
import { rowsOf } from "../feature.ts";
import { AddressHandovers } from "./address-handovers.ts";
import { ClusterDomain } from "./cluster-domain.ts";
import { ConnectionCheck } from "./connection-check.ts";
import type { DecisionPolicySource } from "./decision.ts";
import type { PolicyDeps } from "./deps.ts";
import { DomainRules } from "./domain-rules.ts";
import { createEvaluator, type Evaluator, snapshotOf } from "./evaluator.ts";
import { HostApprovals } from "./host-approvals.ts";
import { PolicyMemberAddresses } from "./member-addresses.ts";
import { MeshDomain } from "./mesh-domain.ts";
import { sharedValuesOf } from "./mesh-objects.ts";
import type { Objects, PodTag } from "./objects/objects.ts";
import { hostLabelKey } from "./objects/owner-labels.ts";
import { podPeersOf } from "./objects/policy.ts";
import { type ObjectsRead, readObjects } from "./objects/read-objects.ts";
import { policyAddresses } from "./pod-interface.ts";
import { endsMeant, namedEndView, nodeStatusView, policyAppliedView, policyStatusView } from "./policy-view.ts";
import { protectionFinder } from "./protection.ts";
import { retainEveryMs } from "./resolved-addresses.ts";
import { type DomainPolicies, keysTestedBy } from "./selected-labels.ts";
import { hostsOfPods } from "./selections.ts";
import { refuseServiceRange } from "./service-range.ts";
import { unlabelledEnd } from "./unlabelled-end.ts";
import { podAt } from "./verdict.ts";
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

/** How often br_netfilter is checked. The kernel does not announce that another program has unloaded it. */
const checkBridgesEveryMs: Millis = 1_000;

export class HostPolicy {
  readonly name = "policy";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[];
  /** Keeps the rules with `domainNames` in step with the DNS responses. */
  readonly resolvedRules: ResolvedRules;
  readonly policies: DomainPolicies;
  /** The label keys that the mesh's policies test. Only an admin can add one. */
  readonly testedKeys: Input<ReadonlySet<string>>;
  readonly #deps: PolicyDeps;
  readonly #cluster: ClusterDomain;
  readonly #mesh: MeshDomain;
  readonly #clusterRules: DomainRules;
  readonly #meshRules: DomainRules;
  readonly #memberAddresses: PolicyMemberAddresses;
  readonly #approvals: HostApprovals;
  readonly #established: ReturnType<PolicyDeps["platform"]["trackEstablished"]>;
  readonly #connectionCheck: ConnectionCheck;
  readonly #forgetting = new BackgroundJobs("the connections of removed containers");

  constructor({ isExpected, rest }: PolicyOptions, deps: PolicyDeps) {
    this.#deps = deps;
    this.#memberAddresses = new PolicyMemberAddresses(deps);
    this.#approvals = new HostApprovals(deps);
    this.#mesh = new MeshDomain(deps, this.#memberAddresses, () => this.#cluster.hasAgent);
    this.#cluster = new ClusterDomain(deps, isExpected, this.#mesh.objects);
    this.policies = {
      mesh: derived({ objects: this.#mesh.revision }, () => this.#mesh.objects.policies),
      cluster: derived({ objects: this.#cluster.revision }, () =>
        this.#cluster.hasAgent && !this.#cluster.isKnown ? undefined : this.#cluster.objects.policies,
      ),
    };
    this.testedKeys = derived(
      { policies: this.policies.mesh },
      ({ policies }) => new Set(keysTestedBy([...policies.values()].flatMap(podPeersOf))),
      isDeepStrictEqual,
    );
    this.#established = deps.platform.trackEstablished({
      clock: deps.clock,
      event: deps.event,
      rows: () => deps.endpoints.all(),
      isServiceAddress: (address) => this.#isServiceAddress(address),
      reversed: () => this.#scheduleFullCheck(),
    });
    this.#connectionCheck = new ConnectionCheck({
      ...deps,
      hasSubjects: () => this.#meshRules.isFiltering,
      endForbidden: () => this.#endForbidden(),
    });
    const listener = {
      enforced: () => deps.enforced(),
      rest,
      beforeTracking: () => this.#established.adopt(),
    };
    const { pods, containers } = this.#placements();
    this.#clusterRules = new DomainRules(this.#cluster, pods, deps, listener);
    this.#meshRules = new DomainRules(this.#mesh, containers, deps, listener);
    this.resolvedRules = this.#createResolvedRules();
    this.tasks = [
      ...[this.#clusterRules, this.#meshRules].map((rules) => ({
        everyMs: everyMsWhile(checkBridgesEveryMs, rules.needsBridgedFrames),
        run: () => rules.checkBridges(),
      })),
      { everyMs: retainEveryMs, run: () => this.#mesh.resolved.retainConnected(this.#mesh.rows()) },
    ];
    deps.barrier.track(this.#forgetting);
  }

  async begin(): Promise<void> {
    const { endpoints, directory, kernel, revisions, watchValues } = this.#deps;
    this.#readApprovals();
    this.#approvals.names.watch(() => this.#readApprovals());
    // The objects are updated incrementally. Each domain advances its revision, which its controller follows.
    this.#mesh.readAll();
    this.#cluster.readStored();
    watchValues((names) => this.#readValues(names));
    this.#deps.levels.closures.watch(() => {
      if (this.#mesh.readClosures()) this.#connectionCheck.schedule();
    });
    revisions.members.watch(() => this.#cluster.readName());
    const handovers = new AddressHandovers(this.#deps.clock, (key) => this.testedKeys.get().has(key));
    directory.watch((change) => {
      if (this.#meshRules.isFiltering && handovers.read(change)) this.#scheduleFullCheck();
      this.#mesh.readDirectory(change);
      this.#cluster.readDirectory(change);
    });
    // Restore the labels of all pods before any rule or this host's record is written, so that a restart of the router
    // does not interrupt the pods' traffic.
    this.#cluster.place();
    kernel.watch((changed) => this.#inBoth((rules) => rules.restore(changed)));
    endpoints.watch(({ removed }) => this.#forgetConnections(removed));
    await this.#inBoth((rules) => rules.controller.start());
    await Promise.all([this.resolvedRules.controller.start(), this.#connectionCheck.controller.start()]);
    // Check the established connections, because the previous router may have exited after writing new rules but before
    // it applied them to these connections.
    if (this.#mesh.shared.hasPolicies) this.#connectionCheck.schedule();
  }

  get hasDomainNames(): boolean {
    return this.#mesh.resolved.areNeededBy(this.#mesh.objects.policies);
  }

  /** Whether the container has resolved any address that a rule with `domainNames` can match. */
  permitsByName(row: Attachment): boolean {
    return this.#meshRules.resolved?.has(policyAddresses(row)[0] ?? "") === true;
  }

  /**
   * Makes bridged frames pass the host's IP filter rules (br_netfilter), for other features that need this.
   * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
   */
  async filterBridgedFrames(): Promise<void> {
    await this.#established.adopt();
    await this.#deps.platform.filterBridgedFrames();
  }

  warnings(): readonly string[] {
    const domains = this.#hasOnlyPods ? [this.#cluster] : [this.#cluster, this.#mesh];
    return [
      ...this.#mesh.warnings(this.#meshRules.compiled),
      ...this.#cluster.warnings(),
      ...this.#meshRules.warnings(),
      ...this.#clusterRules.warnings(),
      ...this.#approvals.warnings(domains.flatMap(({ objects }) => [...objects.policies.values()])),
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
    await this.#clusterRules.controller.applied();
    this.#cluster.forget();
  }

  /**
   * Shares the manifests with all hosts. Resolves when they are in force on this host, even for established
   * connections.
   * @param approveHosts whether to approve the hosts that the policies trust for the first time
   * @param removed the policies to remove in the same change. Those that do not exist are skipped
   * @throws POLICY_INVALID
   */
  async apply(
    manifests: readonly unknown[],
    approveHosts = true,
    removed: readonly PolicyName[] = [],
  ): Promise<PolicyAppliedView & { readonly changed: boolean }> {
    const { objects } = this.preview(manifests);
    // The approvals come first, so that no connection is denied in between.
    await this.#approvals.bindNames(this.#mesh.objects.policies, objects.policies, approveHosts);
    const { applied, changed: isWritten } = await this.#mesh.shared.apply(manifests);
    const withdrawn = await Promise.all(removed.map((policy) => this.#mesh.shared.withdraw(policy)));
    const changed = isWritten || withdrawn.includes(true);
    await this.#meshRules.controller.applied();
    await this.#connectionCheck.run();
    const policies = applied.flatMap((name) => this.#mesh.objects.policies.get(policyIdOf(name)) ?? []);
    const warnings = this.#approvals.warnings(policies);
    return { ...policyAppliedView(this.#mesh.objects, applied), ...(warnings.length > 0 && { warnings }), changed };
  }

  /** @throws HOSTS_OUTDATED if a member is too old to enforce one of the manifests; POLICY_INVALID */
  refuseOutdated(manifests: readonly unknown[]): void {
    this.#deps.levels.refuseOutdated(sharedValuesOf(manifests).needs);
  }

  /** Returns the mesh's policies as they would be after `apply`, without changing anything. @throws POLICY_INVALID */
  preview(manifests: readonly unknown[]): ReturnType<MeshDomain["shared"]["preview"]> {
    const previewed = this.#mesh.shared.preview(manifests);
    refuseServiceRange(previewed.applied, previewed.objects.policies, this.#deps.serviceRange);
    const implied = new Set(this.#impliedBy(previewed.objects).map(({ name }) => name));
    previewed.objects.setApprovedNames(this.#approvals.names.get()?.union(implied));
    return previewed;
  }

  /** Lists the stored objects that applying `manifests` and removing `removed` would change. @throws POLICY_INVALID */
  changes(manifests: readonly unknown[], removed: readonly PolicyName[]): readonly PolicyChangeView[] {
    this.preview(manifests);
    return this.#mesh.shared.changes(manifests, removed);
  }

  /**
   * Removes a policy from all hosts. Returns false if it was removed already.
   * @throws POLICY_UNKNOWN, POLICY_OF_KUBERNETES
   */
  async withdraw(policy: PolicyName): Promise<boolean> {
    if (await this.#mesh.shared.withdraw(policy)) {
      await this.#meshRules.controller.applied();
      await this.#connectionCheck.run();
      return true;
    }
    const id = policyIdOf(policy);
    if (this.#cluster.objects.policies.has(id))
      throw apiError("POLICY_OF_KUBERNETES", `${id} is a Kubernetes policy. Delete it with kubectl`);
    if (this.#mesh.shared.hasRecord(policy)) return false;
    throw apiError("POLICY_UNKNOWN", `unknown policy ${id}; run weave policy ls to list policies`, { ...policy });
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
    if (this.#cluster.hasAgent) await this.#clusterRules.controller.applied();
    const isLabelled = this.#deps.endpoints.get(hostInterface)?.labelled !== undefined;
    // On a node that runs only pods, the mesh's policies select nothing, so the pod need not wait for their rules.
    const hasSubjects = !this.#hasOnlyPods || this.#meshRules.isFiltering;
    if (
      (hasSubjects && (isLabelled || this.#mesh.shared.hasPolicies)) ||
      this.#meshRules.controller.problem !== undefined
    )
      await this.#meshRules.controller.applied();
  }

  /** @param named the id or name of the policy whose matching containers are listed */
  async status(named?: string): Promise<PolicyStatusView> {
    const { hasAgent, objects } = this.#cluster;
    const [meshCounts, clusterCounts] = await Promise.all([this.#meshRules.counts(), this.#clusterRules.counts()]);
    const { hostOf, offlineHosts } = hostsOfPods(this.#deps, this.#mesh.objects);
    const ofMesh = policyStatusView(this.#mesh.objects, this.state(), meshCounts, hostOf, named);
    const clusters = new Set(this.#deps.members().hosts.flatMap(({ peer }) => this.#deps.clusterOf(peer) ?? []));
    const otherClusters = [...clusters].filter((name) => !hasAgent || name !== objects.cluster).sort();
    return {
      ...(hasAgent
        ? nodeStatusView(policyStatusView(objects, this.state(), clusterCounts, hostOf, named), ofMesh)
        : ofMesh),
      ...(offlineHosts.length > 0 && { offlineHosts }),
      ...(otherClusters.length > 0 && { otherClusters }),
    };
  }

  /**
   * Returns whether the policies are in force, unused or failing. Unlike `status`, it does not read the kernel's
   * counters.
   */
  state(): PolicyStateView {
    const problem = this.#clusterRules.controller.problem ?? this.#meshRules.controller.problem;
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
    const unreadable = this.#deps.levels.closures.get().find(({ isClosedHere }) => isClosedHere);
    if (unreadable !== undefined && view.state !== "failing")
      return { state: "failing", problem: `this version of weave cannot read ${unreadable.name}` };
    const isEmpty = !this.#cluster.isKnown && !this.#mesh.shared.hasPolicies;
    return view.state === "in-force" && isEmpty ? { ...view, state: "unused" } : view;
  }

  /**
   * Finds the two ends that a user has named. A name means a pod or container first, and then a host. On a Kubernetes
   * node a container that has a pod's name is written as `NAME@HOST`.
   * @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID
   */
  ends(from: string, to: string): NamedEndsView {
    const naming = this.#cluster.hasAgent ? this.#cluster : this.#mesh;
    const source = unlabelledEnd(this.#deps, naming.objects, from);
    const target = unlabelledEnd(this.#deps, naming.objects, to);
    const destination = target?.address ?? to;
    const start = from === anonymousClient ? this.#anonymousClient() : (source?.address ?? from);
    const ends = endsMeant(naming.objects, source?.isHost ? destination : start, destination, naming.source);
    const domains = { kubernetes: this.#cluster, mesh: this.#mesh };
    const { objects, host } = this.#viewpoints(this.#deps.endpoints.all())(ends, (domain) => domains[domain].objects);
    const viewOf = (end: "from" | "to") => namedEndView(objects, ends[end], host.egressAddresses);
    const hostNames = [ends.from, ends.to].flatMap(({ text }) => podAt(objects, text)?.labels[hostLabelKey] ?? []);
    const policies = Object.values(domains).flatMap((domain) => [...domain.objects.policies.values()]);
    const warnings = this.#approvals.warnings(policies, [from, to, ...hostNames]);
    return {
      ...(warnings.length > 0 && { warnings }),
      from: source?.isHost ? { address: null, name: from } : { ...viewOf("from"), ...(source && { name: from }) },
      to: { ...viewOf("to"), ...(target && { name: to }) },
    };
  }

  /** Returns the current objects of both policy domains, for decisions. */
  domains(): DecisionPolicySource {
    return { mesh: this.#mesh.objects, cluster: this.#cluster.isKnown ? this.#cluster.objects : undefined };
  }

  /** Returns a function that tells how the current policies protect the container with an address, on any host. */
  protections(): ReturnType<typeof protectionFinder> {
    const snapshots = { kubernetes: snapshotOf(this.#cluster.objects), mesh: snapshotOf(this.#mesh.objects) };
    return protectionFinder(snapshots, this.#viewpoints(this.#deps.endpoints.all()));
  }

  close(): void {
    this.#clusterRules.cancelTimers();
    this.#meshRules.cancelTimers();
    this.#established.close();
  }

  get #hasOnlyPods(): boolean {
    return this.#cluster.hasAgent && !this.#deps.hasNodeRole(this.#deps.self) && this.#mesh.rows().length === 0;
  }

  #isServiceAddress(text: string): boolean {
    return cidrContains(this.#deps.serviceRange, parseIpv4(text) ?? -1);
  }

  /** Returns, for each policy domain, an input that changes when its interfaces or the host's role do. */
  #placements() {
    const rows = rowsOf(this.#deps.endpoints);
    const role = derived(
      { members: this.#deps.revisions.members, objects: this.#cluster.revision },
      () => [this.#cluster.hasAgent, this.#cluster.alwaysFiltersBridge],
      areSameItems,
    );
    // Without policies, only the labels of containers need to be placed.
    const relevant = derived(
      { rows, objects: this.#mesh.revision },
      ({ rows }) => (this.#mesh.shared.hasPolicies ? rows : rows.filter(({ labelled }) => labelled)),
      areSameItems,
    );
    return {
      pods: derived({ rows, role }, (values) => this.#cluster.hasAgent && values),
      containers: derived({ relevant, role }, (values) => values),
    };
  }

  #createResolvedRules(): ResolvedRules {
    const { resolvedNames, namesRevision } = this.#deps.responses;
    const { resolved, objects, revision } = this.#mesh;
    const inputs = { rows: rowsOf(this.#deps.endpoints), objects: revision };
    return new ResolvedRules(this.#deps, {
      name: "the addresses of domain names used in policies",
      rows: derived(inputs, () => (this.hasDomainNames ? this.#mesh.rows() : []), areSameItems),
      sources: { resolved: resolvedNames.revision, names: namesRevision, objects: revision },
      // The sum grows with either revision. It is 0 while no rule can match any address for the container.
      versionOf: (row) => (this.hasDomainNames && resolvedNames.of(row).revision + resolved.meshRevision) || undefined,
      apply: async () => {
        // Most responses have no name that a policy lists, and need no compilation.
        if (!this.hasDomainNames || resolved.read(this.#mesh.rows(), objects.policies) === this.#meshRules.resolved)
          return;
        revision.advance();
        // A failure must not keep containers from resolving names.
        await this.#meshRules.attempted();
      },
    });
  }

  async #inBoth(run: (rules: DomainRules) => Promise<void>): Promise<void> {
    await Promise.all([run(this.#clusterRules), run(this.#meshRules)]);
  }

  #impliedBy({ policies }: Objects) {
    return this.#approvals.impliedBy(this.#mesh.objects.policies, policies);
  }

  #readApprovals(): void {
    for (const { objects, revision } of [this.#mesh, this.#cluster]) {
      if (!objects.setApprovedNames(this.#approvals.names.get())) continue;
      revision.advance();
      this.#connectionCheck.schedule();
    }
  }

  #readValues(names: Iterable<string>): void {
    const { namespaces } = this.#mesh.objects;
    if (!this.#mesh.readValues(names)) return;
    this.#connectionCheck.schedule();
    if (namespaces !== this.#mesh.objects.namespaces) this.#cluster.readOthers();
  }

  async #takeFromAgent(take: () => PolicyRefusalsView): Promise<PolicyRefusalsView> {
    this.#deps.assertTakesPods();
    const hadAgent = this.#cluster.hasAgent;
    const answer = take();
    if (answer.refused === undefined) return answer;
    try {
      await this.#clusterRules.controller.applied();
    } finally {
      // When an unexpected Kubernetes agent sends its first objects, running pods move from the mesh's policy domain to
      // the cluster's, so the mesh's rules change too.
      if (!hadAgent) await this.#meshRules.attempted();
    }
    return answer;
  }

  #scheduleFullCheck(): void {
    this.#mesh.staleSubjects.invalidate();
    this.#connectionCheck.schedule();
  }

  #endForbidden(): Promise<void> {
    return this.#mesh.staleSubjects.take(
      () => this.#meshRules.controller.applied(),
      (stale) => {
        const { closed = [], restricted = [] } = this.#meshRules.compiled ?? {};
        return this.#established.endForbidden(stale, new Set([...closed, ...restricted]), this.#evaluatorForCheck());
      },
    );
  }

  /**
   * Returns a judge that denies only what both the present rules and the latest rules deny. A check takes a while, and
   * must not reset the connection of a client that has started meanwhile. Stricter rules get a check of their own.
   */
  #evaluatorForCheck(): Evaluator {
    const first = this.#evaluate();
    const latest = new WeakMap([[this.#meshRules.snapshot, first]]);
    return (from, to, service) => {
      const decision = first(from, to, service);
      if (decision.verdict !== "denied") return decision;
      return latest.getOrInsertComputed(this.#meshRules.snapshot, () => this.#evaluate())(from, to, service);
    };
  }

  #evaluate(): Evaluator {
    const rows = this.#deps.endpoints.all();
    return createEvaluator({ kubernetes: this.#clusterRules.snapshot, mesh: this.#meshRules.snapshot }, () =>
      this.#viewpoints(rows),
    );
  }

  #viewpoints(rows: readonly EndpointRow[]): Viewpoints {
    const cluster = this.#cluster.hasAgent ? this.#cluster.objects : undefined;
    const { directory, services, platform } = this.#deps;
    return readViewpoints({ rows, directory, cluster, services: services(), network: platform.readHostNetwork() });
  }

  #anonymousClient(): string {
    const { client } = this.#deps.services();
    if (client !== undefined) return formatIpv4(client.address);
    throw apiError("POLICY_POD_NOT_FOUND", "this host has no anonymous client. Use a node that offers Services", {
      pod: anonymousClient,
    });
  }

  /** A failure is not retried, because another container may have the address by then. */
  #forgetConnections(removed: readonly EndpointRow[]): void {
    if (removed.length === 0 || !(this.#clusterRules.isFiltering || this.#meshRules.isFiltering)) return;
    const { platform, event: report } = this.#deps;
    const done = Promise.all(removed.flatMap(policyAddresses).map((address) => platform.forgetConnections(address)));
    this.#forgetting.add(
      done.catch((error: Error) => report(event("warn", "connections-not-forgotten", { reason: error.message }))),
    );
  }
}
