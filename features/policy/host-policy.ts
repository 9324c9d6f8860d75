/**
 * NetworkPolicy on this host. Pods follow their cluster's policies and containers the mesh's, each domain with rules of its own. An
 * endpoint starts when its labels are known and its rules are in force. While the router is down the rules stay in the kernel.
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
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/attachment.ts";
import type { Task } from "../../host/periodic.ts";
import { coalesced } from "../../host/serialize.ts";
import { allowlistOf } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointChange } from "../feature.ts";
import { ClusterDomain } from "./cluster-domain.ts";
import { type PolicyDeps, type PolicyKernel, realKernel } from "./deps.ts";
import { DomainRules } from "./domain-rules.ts";
import { type Judge, judgeOf } from "./judge.ts";
import { MemberAddresses } from "./member-addresses.ts";
import { MeshDomain } from "./mesh-domain.ts";
import type { PodTag } from "./objects/objects.ts";
import type { ObjectsRead } from "./objects/read-objects.ts";
import { judgedAddresses } from "./pod-interface.ts";
import {
  endsMeant,
  nodeStatusView,
  policyAppliedView,
  policyOpeningsView,
  policyStatusView,
  policyVerdictView,
} from "./policy-view.ts";
import type { Responses } from "./resolved-addresses.ts";
import type { Service } from "./verdict.ts";
import { readViewpoints, type Services, type Viewpoints } from "./viewpoint.ts";

export interface PolicyOptions {
  /** The Kubernetes agent will send objects, so pods wait for theirs from the first launch on. */
  readonly isExpected: boolean;
  /** Called after a burst of changes: memory may be collected now. */
  readonly rest: () => void;
}

const retryEveryMs: Millis = 1_000;
/** Well within the time for which the DNS server keeps a superseded address. */
const retainEveryMs: Millis = 60_000;

export class HostPolicy {
  readonly name = "policy";
  readonly warningKind = "policy";
  readonly tasks: readonly Task[] = [
    { everyMs: retryEveryMs, run: () => this.#inBoth((rules) => rules.retry()) },
    { everyMs: retainEveryMs, run: () => this.#followExpiry() },
  ];
  /** For verdicts: the Service ranges that clusters offer, and this node's anonymous client. Subnet routes know them. */
  services = (): Services => ({ offers: [], client: undefined });
  /** Called when new rules are in force. `judge` decides as they do. */
  enforced = (_judge: Judge): void => {};
  readonly #deps: PolicyDeps;
  readonly #kernel: PolicyKernel;
  readonly #cluster: ClusterDomain;
  readonly #mesh: MeshDomain;
  readonly #clusterRules: DomainRules;
  readonly #meshRules: DomainRules;
  readonly #memberAddresses: MemberAddresses;
  readonly #established: ReturnType<PolicyKernel["establishedOf"]>;
  /** By row, the revision of its responses that the rules in force have. */
  readonly #revisions = new WeakMap<Attachment, number>();
  /** This is O(addresses). So under a flood of queries, all responses that wait for one change share the next. */
  readonly #enforceResolved = coalesced(async () => {
    const { resolved, objects } = this.#mesh;
    const rows = this.#mesh.rows();
    const revisions = rows.map((row) => [row, resolved.responses.revisionOf(row)] as const);
    // A failure is retried, and must not keep containers from resolving names.
    if (resolved.read(rows, objects.policies) !== this.#meshRules.resolved) await this.#meshRules.reconcileOrRetry();
    for (const [row, revision] of revisions) this.#revisions.set(row, revision);
  });
  #hasBegun = false;

  constructor({ isExpected, rest }: PolicyOptions, deps: PolicyDeps, kernel = realKernel) {
    this.#deps = deps;
    this.#kernel = kernel;
    this.#mesh = new MeshDomain(deps, () => this.#cluster.hasAgent);
    this.#cluster = new ClusterDomain(deps, isExpected, this.#mesh.objects);
    const { clock, event: report, endpoints } = deps;
    this.#established = kernel.establishedOf({
      clock,
      event: report,
      rows: () => endpoints.all(),
      inForce: () => this.#meshInForce(),
    });
    const listener = {
      enforced: () => this.enforced(this.#judge()),
      rest,
      beforeTracking: () => this.#established.adopt(),
    };
    this.#clusterRules = new DomainRules(this.#cluster, deps, kernel, listener);
    this.#meshRules = new DomainRules(this.#mesh, deps, kernel, listener);
    this.#memberAddresses = new MemberAddresses(deps);
    for (const { objects } of [this.#cluster, this.#mesh]) objects.hosts = () => this.#memberAddresses.all();
  }

  async begin(): Promise<void> {
    const { endpoints, directory, kernel } = this.#deps;
    this.#mesh.readAll();
    this.#cluster.readStored();
    directory.watch((change) => {
      const [inMesh, inCluster] = [this.#mesh.readDirectory(change), this.#cluster.readDirectory(change)];
      if (this.#hasBegun && inMesh) void this.#meshRules.reconcileOrRetry();
      if (this.#hasBegun && inCluster) void this.#clusterRules.reconcileOrRetry();
    });
    // All pods get their labels back before a rule or the record is written, so that a restart interrupts none of them.
    this.#cluster.place();
    this.#hasBegun = true;
    kernel.watch((changed) => this.#inBoth((rules) => rules.restore(changed)));
    endpoints.watch((change) => this.#rowsChanged(change));
    await this.#inBoth((rules) => rules.reconcileOrRetry());
    // The last router may have ended between new rules and their effect on established connections.
    if (this.#mesh.shared.hasPolicies) this.#established.judgeSoon();
  }

  /** Lets rules with `domainNames` match the addresses in the DNS server's responses. Call it before `begin`. */
  follow(responses: Responses): void {
    this.#mesh.resolved.responses = responses;
  }

  get hasDomainNames(): boolean {
    return this.#mesh.resolved.areNeededBy(this.#mesh.objects.policies);
  }

  /** Resolves when rules with `domainNames` have the addresses that this container has got. Undefined: they have them already. */
  enforceResponses(receiver: Attachment): Promise<void> | undefined {
    if (!this.#hasBegun || !this.hasDomainNames) return undefined;
    const revision = this.#mesh.resolved.responses.revisionOf(receiver);
    return revision === (this.#revisions.get(receiver) ?? 0) ? undefined : this.#enforceResolved();
  }

  /** Whether rules with `domainNames` permit this container any address. */
  permitsByName(row: Attachment): boolean {
    return this.#meshRules.resolved?.has(judgedAddresses(row)[0] ?? "") === true;
  }

  /** For other features that need bridged frames to pass the rules of IP. @throws as `filterBridgedFrames` */
  async filterBridgedFrames(): Promise<void> {
    await this.#established.adopt();
    await this.#kernel.filterBridgedFrames();
  }

  /** Hosts shared these values. */
  update(names: Iterable<string>): void {
    const { namespaces } = this.#mesh.objects;
    if (!this.#hasBegun || !this.#mesh.shared.read(names)) return;
    void this.#meshRules.reconcileOrRetry();
    this.#established.judgeSoon();
    if (namespaces !== this.#mesh.objects.namespaces) this.#rereadPeersOfPods();
  }

  /** A node learns the name of its cluster with its admission. */
  membersChanged(): void {
    this.#memberAddresses.membersChanged();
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

  /** Writes all rules again. In force when it returns. @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING */
  rewrite(): Promise<void> {
    return this.#inBoth((rules) => rules.rewrite());
  }

  /** In force when it returns. @throws HOST_COMMAND_FAILED, HOST_REQUIREMENT_MISSING */
  replace(read: ObjectsRead): Promise<PolicyRefusalsView> {
    return this.#takeFromAgent(() => this.#cluster.replace(read));
  }

  /** As `replace`. */
  change(changes: PolicyChanges, refused: ObjectsRead["refused"]): Promise<PolicyRefusalsView> {
    return this.#takeFromAgent(() => this.#cluster.change(changes, refused));
  }

  /** On all hosts; in force on this one when it returns, also for established connections. @throws POLICY_INVALID */
  async apply(manifests: readonly unknown[]): Promise<PolicyAppliedView & { readonly changed: boolean }> {
    const { applied, changed } = await this.#mesh.shared.apply(manifests);
    await this.#meshRules.reconcile();
    await this.#established.judgeNow();
    return { ...policyAppliedView(this.#mesh.objects, applied), changed };
  }

  /** The mesh's policies as `apply` would leave them. Nothing changes. @throws POLICY_INVALID */
  preview(manifests: readonly unknown[]): ReturnType<MeshDomain["shared"]["preview"]> {
    return this.#mesh.shared.preview(manifests);
  }

  /** False: it was withdrawn before. @throws POLICY_UNKNOWN, POLICY_OF_KUBERNETES */
  async withdraw(policy: PolicyName): Promise<boolean> {
    if (await this.#mesh.shared.withdraw(policy)) {
      await this.#meshRules.reconcile();
      await this.#established.judgeNow();
      return true;
    }
    const id = policyIdOf(policy);
    if (this.#cluster.objects.policies.has(id))
      throw apiError("POLICY_OF_KUBERNETES", `${id} is a policy of Kubernetes. Delete it with kubectl`);
    if (this.#mesh.shared.everHad(policy)) return false;
    throw apiError("POLICY_UNKNOWN", `unknown policy ${id}; weave policy ls shows all`, { ...policy });
  }

  /**
   * Only a pod whose uid is known waits for its object: a static pod must start without the API server, and some runtimes pass no uid.
   * @throws POLICY_POD_UNKNOWN
   */
  async admit({ pod }: Attachment, signal?: AbortSignal): Promise<void> {
    if (pod !== undefined) await this.#cluster.awaitObject(pod, signal);
  }

  /** The pod's annotation `weave.route`. Waits as `admit`. @throws POLICY_POD_UNKNOWN */
  async routeOf(pod: PodTag, signal: AbortSignal): Promise<string | undefined> {
    await this.#cluster.awaitObject(pod, signal);
    return this.#cluster.objects.routeOf(pod);
  }

  /**
   * A host that cannot enforce its policies admits no container. An endpoint is a subject in one domain and a peer in the other, so it
   * waits for both. The cluster comes first, because it gives a pod the labels that the mesh's rules select.
   * @throws HOST_COMMAND_FAILED, HOST_REQUIREMENT_MISSING
   */
  async prepare({ hostInterface }: Attachment): Promise<void> {
    if (this.#cluster.hasAgent) await this.#clusterRules.reconcile();
    const isLabelled = this.#deps.endpoints.get(hostInterface)?.labelled !== undefined;
    // A node without containers has no subject in the mesh's domain.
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

  /** The part of `status` that needs no counters. */
  state(): PolicyStateView {
    const problem = this.#clusterRules.problem ?? this.#meshRules.problem;
    if (problem !== undefined) return { state: "failing", problem };
    const isUsed = this.#cluster.isKnown || (this.#mesh.shared.isUsed && !this.#hasOnlyPods);
    return { state: isUsed && !this.#cluster.hasLostObjects ? "in-force" : "unused", problem: null };
  }

  /** As `state`, for `weave status`. The rules are in force as soon as a container has labels, but without a policy they restrict nothing. */
  summary(): PolicyStateView {
    const view = this.state();
    const isEmpty = !this.#cluster.isKnown && !this.#mesh.shared.hasPolicies;
    return view.state === "in-force" && isEmpty ? { ...view, state: "unused" } : view;
  }

  /** Between addresses or pods. @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID */
  verdict(from: string, to: string, service: Service): PolicyVerdictView {
    const { objects, ends, host } = this.#connectionMeant(from, to);
    return this.#withLabelNote({ ...this.state(), ...policyVerdictView(objects, ends, service, host) });
  }

  /** As `verdict`, for all ports. */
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
    return this.#cluster.hasAgent && this.#mesh.rows().length === 0;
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
    const hadAgent = this.#cluster.hasAgent;
    const answer = take();
    if (answer.refused === undefined) return answer;
    try {
      await this.#clusterRules.reconcile();
    } finally {
      // With the first objects of an agent that was not expected, running pods leave the mesh's domain.
      if (!hadAgent) await this.#meshRules.reconcileOrRetry();
    }
    return answer;
  }

  /** Nothing waits for this: the addresses of a removed row are quarantined, or go to a container with the same labels. */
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
    return readViewpoints({ rows, directory: this.#deps.directory, cluster, services: this.services() });
  }

  /** On a node a name means a pod first. A container of the same name is `NAME@HOST`. */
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
    const { client } = this.services();
    if (client !== undefined) return formatIpv4(client.address);
    throw apiError("POLICY_POD_NOT_FOUND", "this host has no anonymous client. Use a node that offers Services", {
      pod: anonymousClient,
    });
  }

  #forgetConnections(addresses: readonly string[]): void {
    Promise.all(addresses.map(this.#kernel.forgetConnections)).catch((error: Error) =>
      this.#deps.event(event("warn", "connections-not-forgotten", { reason: error.message })),
    );
  }
}
