/**
 * Manages this host's *node role*, in which a host of the mesh is also a Kubernetes node (node-roles.ts):
 * `weave cluster join`, `approve` and `leave`. Other features call `hasNodeRole`. This feature keeps pods off a host
 * whose role has not begun or has ended, because none of the cluster's policies would protect them.
 */
import { apiError } from "../../api/error.ts";
import type { NodeRoleView } from "../../api/members.ts";
import type { Handlers } from "../../api/routes.ts";
import { toHex } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import { nodeRoleOf, requestIdBytes, roleApprovals, roleRequests } from "./node-roles.ts";

type Context = Pick<
  FeatureContext,
  | "self"
  | "values"
  | "share"
  | "watchValues"
  | "revisions"
  | "controllers"
  | "clock"
  | "random"
  | "event"
  | "members"
  | "settings"
  | "isAdmin"
  | "clusterOf"
  | "hasNodeRole"
  | "peerKeyOf"
>;

export interface NodeRoleDeps extends Context {
  readonly endpoints: Pick<EndpointsView<EndpointRow>, "all">;
  /**
   * Whether the router runs in a cluster's pod. The host is then a dedicated node, which does not need the node role.
   */
  readonly isDedicated: boolean;
  /** Whether this is the mesh's recovery key, or was until `weave admin rotate` replaced it. */
  isKeyOfMesh(recoveryKey: PeerKey): boolean;
  disconnect(pod: EndpointRow): Promise<void>;
  /** Removes from this host the cluster's policies, and the Services that the cluster offers to the mesh. */
  forgetCluster(): Promise<void>;
  /** Opens or closes the host's firewall for the kubelet and the NodePorts, according to the current `hasNodeRole`. */
  applyGuard(): Promise<void>;
}

/**
 * A warning appears when the cluster's agent has been silent for this long. A reboot, or an update of the agent's pod,
 * takes less.
 */
const agentSilenceMs: Millis = 180_000;

export class NodeRole implements Feature {
  readonly name = "Cluster";
  readonly warningKind = "members";
  readonly handlers: Partial<Handlers> = {
    "PUT /v1/cluster/role": ({ cluster }) => this.#request(cluster),
    "DELETE /v1/cluster/role": () => this.#end(),
    "PUT /v1/cluster/approvals/{host}": ({ host, cluster }) => this.#approve(this.#deps.peerKeyOf(host), cluster),
    "DELETE /v1/cluster/approvals/{host}": ({ host }) => this.#setApproval(this.#deps.peerKeyOf(host), undefined),
    "POST /v1/cluster/agent": ({ fingerprint, cluster }) =>
      this.#answerAgent(fingerprint as PeerKey | undefined, cluster),
  };
  readonly #deps: NodeRoleDeps;
  readonly #requests: ReturnType<typeof roleRequests.on>;
  readonly #approvals: ReturnType<typeof roleApprovals.on>;
  readonly #controller: Controller;
  /** Whether the host had the role when it was last applied. */
  #hadRole = false;
  /** A random id that changes whenever the role has been applied, so that the cluster's agent can notice the change. */
  #session = "";
  #agentHeardAt: Millis = 0;

  constructor(deps: NodeRoleDeps) {
    this.#deps = deps;
    this.#requests = roleRequests.on(deps);
    this.#approvals = roleApprovals.on(deps);
    // Read the role itself, which costs O(1), so that the controller runs only when the role begins or ends.
    const hasRole = {
      get: () => (this.#role() === null ? undefined : deps.hasNodeRole(deps.self)),
      watch: (changed: () => void) => deps.revisions.members.watch(changed),
    };
    this.#controller = deps.controllers.add({
      name: "this host's node role",
      warningKind: "members",
      inputs: { hasRole },
      // A host that never requested the role keeps its pods.
      apply: ({ hasRole }) => (hasRole === undefined ? undefined : this.#apply(hasRole)),
    });
  }

  begin(): Promise<void> {
    return this.#controller.start();
  }

  /**
   * Refuses to attach a pod unless this host accepts pods. The endpoint table already has the pod's row, so if the role
   * ends after this check, the pod is disconnected with the others.
   * @throws NODE_ROLE_REFUSED
   */
  async prepare({ isPod }: Attachment & Pick<EndpointRow, "isPod">): Promise<void> {
    if (isPod) this.assertTakesPods();
  }

  /**
   * Throws if this host has requested the node role but does not have it now. A host that never requested the role
   * accepts pods, and the mesh's policies apply to them (features/policy/README.md#policy-domains).
   * @throws NODE_ROLE_REFUSED
   */
  assertTakesPods(): void {
    const refusal = this.#role() === null ? undefined : this.#whyNoRole();
    if (refusal !== undefined) throw apiError("NODE_ROLE_REFUSED", refusal);
  }

  statusLine(): string | undefined {
    const role = this.#role();
    if (role === null || role.state === "ended") return undefined;
    return this.#whyNoRole() ?? `this host is a node of ${role.cluster}`;
  }

  warnings(): readonly string[] {
    const { self, clock, hasNodeRole, clusterOf } = this.#deps;
    const isSilent = clock.now() - this.#agentHeardAt >= agentSilenceMs;
    if (!hasNodeRole(self) || !this.#controller.isApplied() || !isSilent) return [];
    return [
      `this host is a node of cluster ${clusterOf(self)}, but the Kubernetes agent is not running here, so new pods cannot start and policies are not being updated. Check the node with kubectl -n weave get pods -o wide. If Kubernetes was removed from this host, run weave cluster leave`,
    ];
  }

  #role(): NodeRoleView {
    return nodeRoleOf(this.#deps.values, this.#deps.self);
  }

  /**
   * Explains why this host lacks the node role, and which command grants it. Returns undefined if the host has the
   * role.
   * @param wanted the cluster to name in that command, if the caller knows it
   */
  #whyNoRole(wanted?: string): string | undefined {
    const { self, hasNodeRole, members } = this.#deps;
    if (hasNodeRole(self)) return undefined;
    const role = this.#role();
    const name = members().hosts.find(({ peer }) => peer === self)?.name ?? "HOST";
    if (role === null || role.state === "ended")
      return `${name} is a mesh host without the node role. To make it a node, run this command on it: weave cluster join ${wanted ?? role?.cluster ?? "CLUSTER"}`;
    if (role.state === "requested")
      return `${name} is waiting for approval to become a node. On an admin host, run: weave cluster approve ${name} ${role.cluster}`;
    return `${name} cannot be a node of ${role.cluster}, because an admin has confined or removed it. See weave host ls`;
  }

  /**
   * Requests the node role for this host (`weave cluster join`). A host that is an admin also approves its own request.
   * @throws CLUSTER_UNKNOWN, NODE_ROLE_REFUSED
   */
  async #request(cluster: string): Promise<{ readonly changed: boolean; readonly isApproved: boolean }> {
    const { self, random, isAdmin, hasNodeRole } = this.#deps;
    this.#assertMayBeNode(self);
    const role = this.#role();
    const isAsked = role !== null && role.state !== "ended";
    if (isAsked && role.cluster !== cluster)
      throw refused(`this host has already joined cluster ${role.cluster}. Run weave cluster leave first`);
    if (!isAsked) {
      this.#assertKnown(cluster);
      await this.#requests.set({ host: self }, { cluster, id: toHex(random.bytes(requestIdBytes)), hasEnded: false });
    }
    const approval = isAdmin(self) ? await this.#approve(self, cluster) : undefined;
    await this.#controller.applied();
    return { changed: !isAsked || approval?.changed === true, isApproved: hasNodeRole(self) };
  }

  /** Ends this host's node role (`weave cluster leave`). Resolves when all pods are disconnected. */
  async #end(): Promise<{ readonly changed: boolean }> {
    if (this.#deps.isDedicated)
      throw refused("this host's router is managed by the cluster. To remove the node, run kubectl delete node");
    const own = { host: this.#deps.self };
    const request = this.#requests.get(own);
    const changed = request !== undefined && !request.hasEnded;
    if (changed) await this.#requests.set(own, { ...request, hasEnded: true });
    await this.#controller.applied();
    return { changed };
  }

  /** @throws NOT_AN_ADMIN, NODE_ROLE_REFUSED */
  async #approve(host: PeerKey, cluster: string): Promise<{ readonly changed: boolean }> {
    const request = this.#requests.get({ host });
    if (request && !request.hasEnded && request.cluster !== cluster)
      throw refused(`the host has asked to join cluster ${request.cluster}, not ${cluster}`);
    if (request === undefined || request.hasEnded)
      throw refused(
        `the host has not asked to join cluster ${cluster}. First run this command as root on that host: weave cluster join ${cluster}`,
      );
    this.#assertMayBeNode(host);
    return this.#setApproval(host, { cluster, id: request.id });
  }

  async #setApproval(host: PeerKey, approval: { cluster: string; id: string } | undefined) {
    const changed = await this.#approvals.change({ host }, approval);
    await this.#controller.applied();
    return { changed };
  }

  /** @throws NODE_ROLE_REFUSED */
  #assertMayBeNode(host: PeerKey): void {
    const { self, isDedicated, members, settings } = this.#deps;
    const { admission, hosts } = members();
    const member = hosts.find(({ peer, state }) => peer === host && state !== "removed");
    if (admission !== "invitation")
      throw refused(
        "a cluster requires a mesh that uses invitations. To switch from a password to invitations, run weave admin rotate",
      );
    if (settings().isRouted)
      throw refused(
        "a node needs a mesh address, and hosts in a routed mesh do not have one. Use a machine that is not in the mesh yet",
      );
    if (member === undefined) throw refused("the host is not a member of a mesh. See weave status");
    if (member.terms.cluster !== undefined || (host === self && isDedicated))
      throw refused(`${member.name} is already a node: its router is managed by a cluster`);
    if (member.terms.networks !== undefined)
      throw refused(`${member.name} is confined. On an admin host, run weave host unconfine ${member.name}`);
  }

  /** @throws CLUSTER_UNKNOWN */
  #assertKnown(cluster: string): void {
    const { members, clusterOf } = this.#deps;
    const { hosts, invitations } = members();
    const named = [...invitations.map(({ terms }) => terms.cluster), ...hosts.map(({ peer }) => clusterOf(peer))];
    const known = [...new Set(named)].filter((name) => name !== undefined).toSorted();
    if (known.includes(cluster)) return;
    const advice =
      known.length > 0 ? `Use ${known.join(" or ")}` : `On an admin host, run weave invite --cluster ${cluster}`;
    throw apiError("CLUSTER_UNKNOWN", `the mesh has no cluster ${cluster}. ${advice}`, { cluster });
  }

  /**
   * Tells the cluster's agent whether it may work on this host. The arguments identify the agent's cluster, and are
   * undefined if the agent does not know them.
   */
  async #answerAgent(recoveryKey: PeerKey | undefined, cluster: string | undefined) {
    await this.#controller.applied();
    const refusal = this.#whyOtherCluster(recoveryKey, cluster) ?? this.#whyNoRole(cluster) ?? null;
    if (refusal === null) this.#agentHeardAt = this.#deps.clock.now();
    return { refusal, session: this.#session };
  }

  /**
   * Returns the reason for refusing an agent of another mesh or cluster, or undefined if the agent matches. Other hosts
   * assume that all pods of this host belong to the cluster that the node role names.
   */
  #whyOtherCluster(recoveryKey: PeerKey | undefined, cluster: string | undefined): string | undefined {
    if (recoveryKey !== undefined && !this.#deps.isKeyOfMesh(recoveryKey))
      return "this machine and the cluster belong to different meshes. Install weave with a token from weave invite --cluster NAME, or run weave reset on this machine";
    const role = this.#role();
    if (role === null || role.state === "ended" || cluster === undefined || cluster === role.cluster) return undefined;
    return `this host has joined cluster ${role.cluster}, but its kubelet belongs to cluster ${cluster}. On this host, run \`weave cluster leave\` and then \`weave cluster join ${cluster}\``;
  }

  async #apply(hasRole: boolean): Promise<void> {
    const { clock, random } = this.#deps;
    const cluster = this.#role()?.cluster ?? "";
    await allOf([this.#deps.applyGuard(), ...(hasRole ? [] : [this.#removePods()])]);
    this.#session = toHex(random.bytes(requestIdBytes));
    this.#agentHeardAt = clock.now();
    if (hasRole || this.#hadRole)
      this.#deps.event(event("info", hasRole ? "node-role-in-force" : "node-role-ended", { cluster }));
    this.#hadRole = hasRole;
  }

  /**
   * Disconnects all pods. The cluster's policies are removed last, so that they protect each pod while it is connected.
   */
  async #removePods(): Promise<void> {
    const pods = this.#deps.endpoints.all().filter(({ isPod }) => isPod);
    await allOf(pods.map((pod) => this.#deps.disconnect(pod)));
    await this.#deps.forgetCluster();
  }
}

/**
 * Like `Promise.all`, but waits until all jobs have finished, even if one of them fails.
 * @throws the first failure
 */
async function allOf(jobs: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(jobs);
  await Promise.all(jobs);
}

function refused(reason: string): Error {
  return apiError("NODE_ROLE_REFUSED", reason);
}
