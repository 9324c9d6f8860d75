/**
 * Keeps the cluster's members in the mesh equal to its Nodes, through the router of the controller's own node
 * (decision 0127). If the Secret is the recovery phrase, that router becomes an admin. If the Secret is a token, the
 * router asks the admin that invited the cluster.
 */
import type { WeaveClient } from "../../api/client.ts";
import { intrudersMax } from "../../api/cluster.ts";
import type { MembersView, MemberView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import type { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { foundingCluster } from "../../mesh/members/clusters.ts";
import { asHostName } from "../../mesh/members/host-name.ts";
import type { ApiServer } from "../api-server.ts";
import { listAll } from "../collection.ts";
import { kubeError } from "../error.ts";
import { networkReasons } from "../network-condition.ts";
import { type NodeFacts, nodeFacts, nodeNamesText } from "../nodes.ts";
import { type MeshConfig, otherMesh } from "./mesh-config.ts";
import { intrudersAmong, namedKeys } from "./named-keys.ts";
import { Departures, newcomers } from "./roster.ts";
import { newTokenAdvice, type Secret } from "./secret.ts";

export interface AdmissionsOptions {
  readonly server: ApiServer;
  /** The router of the controller's node. */
  readonly router: Pick<WeaveClient, "call">;
  /** How long a Node must be gone before its router is ejected. */
  readonly reclaimAfterMs: Millis;
  /** A monotonic clock. */
  readonly now: () => Millis;
  readonly report: (event: EventOutput) => void;
}

/** What the controller is waiting for, as a phrase for the log. Undefined if it waits for nothing. */
type Awaited = string | undefined;

/** A snapshot of the cluster and the mesh, on which one run of `reconcile` works. */
interface Round {
  readonly secret: Secret;
  readonly nodes: readonly NodeFacts[];
  readonly status: StatusView;
  readonly view: MembersView;
  /** The controller's own node. */
  readonly self: { readonly key: PeerKey; readonly name: string };
}

/**
 * How long the controller waits for a Node to report an existing address ring before it founds a new mesh. Agents check
 * their Node every 5 s.
 */
const silenceMs: Millis = 30_000;
/**
 * How long the controller waits before it founds a mesh if another router has founded one before. Hosts outside the
 * cluster may still have that mesh's address ring, and they redial a node that was down only every 90 s.
 */
const silenceAfterFounderMs: Millis = 120_000;

/** Admits and ejects the routers of Nodes. The controller creates a new instance each time it acquires the Lease. */
export class Admissions {
  readonly #options: AdmissionsOptions;
  readonly #config: MeshConfig;
  readonly #departures: Departures;
  /** The keys of the intruders (members whose key no Node ever had) that were already logged. */
  readonly #reported = new Set<string>();
  #withoutRingSince: Millis | undefined;

  constructor(options: AdmissionsOptions, config: MeshConfig) {
    this.#options = options;
    this.#config = config;
    this.#departures = new Departures(options.reclaimAfterMs);
  }

  /** @throws KUBE_CONFIG_INVALID; the errors of the router and of `ApiServer` */
  async reconcile(secret: Secret, nodes: readonly NodeFacts[]): Promise<Awaited> {
    const { router } = this.#options;
    const status = await router.call("GET /v1/status");
    const view = await router.call("GET /v1/members");
    const key = status.router.key as PeerKey;
    const node = nodes.find((candidate) => candidate.key === key);
    if (!node) {
      const refusal = nodes.find(({ network }) => network?.reason === networkReasons.rangeRefused)?.network?.message;
      return `the agent on its node to record the router's key in the Node object${refusal ? `: ${refusal}` : ""}`;
    }
    const hasRing = status.ipam.meshId !== null;
    if (view.fingerprint !== secret.recoveryKey && hasRing) throw otherMesh([node]);
    if (view.fingerprint !== secret.recoveryKey) return "the router on its node to restart with the new token";
    // Stop here if the router was ejected, because making it an admin by the recovery phrase (below) would undo that.
    if (view.members.some((member) => member.key === key && member.state === "removed"))
      return "the router on its node to rejoin with a new key";
    if (secret.invitation === undefined && !view.admin) {
      await router.call("POST /v1/members/recover", { phrase: secret.text });
      return "the router on its node to become an admin";
    }
    const round = { secret, nodes, status, view, self: { key, name: asHostName(node.name) } };
    if (!hasRing) return secret.invitation === undefined ? this.#found(round) : this.#join(round);
    this.#withoutRingSince = undefined;
    return this.#govern(round);
  }

  /**
   * Founds a mesh, but only if no other address ring can exist. The founder's key is stored in the ConfigMap first,
   * because the controller may move to another node after a crash.
   */
  async #found({ nodes, self }: Round): Promise<Awaited> {
    const { router, now } = this.#options;
    const { first } = this.#config;
    const holders = nodes.filter(({ key, meshId }) => key !== self.key && (meshId || (key && key === first)));
    if (holders.length > 0) {
      this.#withoutRingSince = undefined;
      return `the records held by a router on ${nodeNamesText(holders)}. Delete any Nodes that no longer exist. If weave was removed from a node, run kubectl annotate node NAME weave/mesh-id- weave/router-key-`;
    }
    this.#withoutRingSince ??= now();
    const hadFounder = (first ?? self.key) !== self.key;
    const waitMs = hadFounder ? silenceAfterFounderMs : silenceMs;
    // A Node without a key may have been created again, and its agent may not have reported its address ring yet.
    const isUncertain = hadFounder || nodes.some(({ key }) => key === undefined);
    if (isUncertain && now() - this.#withoutRingSince < waitMs)
      return `other hosts to report a mesh, for up to ${waitMs / 1_000} s`;
    await this.#config.setFirst(self.key);
    await router.call("POST /v1/found");
    this.#options.report(event("info", "mesh-founded"));
    return "the routers on the other nodes";
  }

  async #join({ secret, nodes, status, self }: Round): Promise<Awaited> {
    if (this.#config.first !== self.key && !nodes.some(({ meshId }) => meshId)) await this.#config.setFirst(self.key);
    await this.#options.router.call("POST /v1/members/vouch", { token: secret.text, ...self });
    const targets = status.targets.map(({ target }) => target).join(", ") || "no address";
    return `a mesh admin to admit the router on its node, which is connecting to ${targets}. ${status.router.excluded ?? "An admin must be running"}`;
  }

  async #govern(round: Round): Promise<Awaited> {
    const { nodes, status, view, self } = round;
    const own = view.members.find(({ key }) => key === self.key);
    const cluster = clusterOf(round, own);
    // Make this admin a dedicated node, whose router the cluster manages. Skip a host that has a router of its own (the
    // node role), because the cluster could then eject it.
    if (view.admin && own?.cluster === null && !own.nodeRole) {
      await this.#options.router.call("POST /v1/members/nodes", { ...self, cluster });
      return "the router on its node to become a node";
    }
    const ours = view.members.filter((member) => member.cluster === cluster);
    const intruders = await this.#findIntruders(round, ours);
    this.#assertOnlyCluster(round, ours);
    for (const intruder of status.ipam.state === "ready" ? intruders : []) await this.#ejectIntruder(round, intruder);
    const formerlyNamed = ours.filter((member) => !intruders.includes(member));
    // Eject only when address allocation is ready. With outdated records, the router could dismiss an admin whose
    // addresses it does not know.
    const departing = status.ipam.state === "ready" ? await this.#eject(round, formerlyNamed) : undefined;
    const admitted = newcomers(nodes, view.members, cluster);
    if (admitted.length > 0) return this.#admit(round, admitted, cluster);
    const others = new Set(view.members.flatMap((member) => (isOutside(member, cluster) ? member.key : [])));
    const misfits = nodes.filter(({ key }) => key !== undefined && others.has(key));
    if (misfits.length === 0) return departing;
    return `new keys for ${nodeNamesText(misfits)}, whose routers are members but not nodes of ${cluster}. If such a machine has its own router, run weave cluster leave and weave cluster join ${cluster} on it. Otherwise, remove it with weave host rm on an admin host, and it will rejoin as a node`;
  }

  /** Requests the admission of each host. A key that is refused does not delay the others. */
  async #admit(
    { secret }: Round,
    hosts: readonly Pick<MemberView, "key" | "name">[],
    cluster: string,
  ): Promise<Awaited> {
    const { router } = this.#options;
    const refused: { name: string; reason: string }[] = [];
    for (const host of hosts) {
      const request =
        secret.invitation === undefined
          ? router.call("POST /v1/members/nodes", { ...host, cluster })
          : router.call("POST /v1/members/vouch", { ...host, token: secret.text });
      await request.catch((error: WeaveError) => {
        if (error.code !== "NODE_KEY_REFUSED") throw error;
        refused.push({ name: host.name, reason: error.message });
      });
    }
    const [first] = refused;
    if (first === undefined) return `the admission of ${nodeNamesText(hosts)}`;
    return `the repair of ${nodeNamesText(refused)}: ${first.reason}`;
  }

  /**
   * Stores the keys that appear on Nodes, before any of these keys is admitted. Reports all intruders (members whose
   * key no Node ever had) to the router, and returns those that are not ejected yet.
   * @throws KUBE_CONFIG_INVALID if a new installation finds intruders: they may be the nodes of another cluster with
   * the same name
   */
  async #findIntruders({ secret: { invitation }, nodes }: Round, members: readonly MemberView[]) {
    // A cluster that uses the recovery phrase has no intruders: there is no token to steal, and only an admin can add
    // nodes.
    if (invitation === undefined) return [];
    const { router, report } = this.#options;
    const named = namedKeys(this.#config.named, { nodes, members, invitation });
    const intruders = intrudersAmong(members, named, invitation);
    // The router lists ejected members last, so they are the first to be cut off by `intrudersMax`.
    const keys = intruders.slice(0, intrudersMax).map(({ key }) => key);
    // A report that fails must not delay the ejection. The next round repeats it.
    await router
      .call("PUT /v1/cluster/intruders", { keys })
      .catch(({ code, message }: WeaveError) => report(event("warn", "request-failed", { code, reason: message })));
    if (this.#config.named === undefined && intruders.length > 0) throw otherCluster(intruders);
    await this.#config.setNamed(named);
    return intruders.filter(({ state }) => state !== "removed");
  }

  /**
   * Logs a member whose key no Node ever had, once, and asks the admin that invited the cluster to eject it. If that
   * admin is unreachable, the next round tries again. That is not an error, because an error would end the round:
   * another admin may still admit nodes, and a token thief must not be able to prevent that.
   */
  async #ejectIntruder({ secret }: Round, { key, name }: MemberView): Promise<void> {
    const { router, report } = this.#options;
    if (!this.#reported.has(key))
      report(
        event("error", "token-stolen", {
          node: name,
          key,
          reason: "no Node has ever referred to this member. Run `weave status` to see how to replace the token",
        }),
      );
    this.#reported.add(key);
    try {
      await router.call("POST /v1/members/vouch", { token: secret.text, key, name, ejects: true });
    } catch (error) {
      if ((error as WeaveError).code !== "ADMIN_UNREACHABLE") throw error;
    }
  }

  /**
   * Throws if another cluster joined earlier with the same token. The two clusters would eject each other's nodes, so
   * the later one must stop.
   * @throws KUBE_CONFIG_INVALID
   */
  #assertOnlyCluster({ secret, nodes }: Round, ours: readonly MemberView[]): void {
    const first = ours.find(({ key, state }) => key === this.#config.first && state !== "removed");
    if (secret.invitation === undefined || !first) return;
    const claimed = new Set<string | undefined>(nodes.map(({ key }) => key));
    const earlier = ours.filter(({ key, at, reachable }) => reachable && at < first.at && !claimed.has(key));
    if (earlier.length > 0) throw otherCluster(earlier);
  }

  async #eject({ secret, nodes, status }: Round, ours: readonly MemberView[]): Promise<Awaited> {
    const { router, server, now } = this.#options;
    // Only the recovery phrase can dismiss an admin.
    const hosts = ours.filter(({ state }) => state !== "admin" || secret.invitation === undefined);
    // A router without connections cannot tell which other routers are running, so assume that all are.
    const isAlone = !status.connections.some(({ state }) => state === "established");
    const mayRun = ({ reachable }: Pick<MemberView, "reachable">) => isAlone || reachable;
    const departed = (known: readonly NodeFacts[]) => this.#departures.update(now(), known, hosts, mayRun);
    if (departed(nodes).length > 0) {
      // List the Nodes again to be sure. The watch may have missed that a Node returned, and ejecting its router would
      // disconnect all its pods.
      const { items } = await listAll(server, { path: "/api/v1/nodes", keep: nodeFacts });
      for (const host of departed(items)) {
        const { key, name, state } = host;
        if (state === "admin") await router.call("POST /v1/members/recover", { phrase: secret.text, dismiss: [key] });
        await (secret.invitation === undefined
          ? router.call("POST /v1/members/eject", { peer: key, releaseSeconds: 0 })
          : router.call("POST /v1/members/vouch", { token: secret.text, key, name, ejects: true }));
        this.#options.report(event("info", "removing-node", { node: name, key }));
        if (mayRun(host)) this.#departures.brake(now());
      }
    }
    return this.#departures.arePending
      ? "the grace period to expire before removing routers that have no Node"
      : undefined;
  }
}

/** The error for a token that two clusters use. `earlier` are running members of the cluster that have no Node here. */
function otherCluster(earlier: readonly MemberView[]): Error {
  return kubeError(
    "KUBE_CONFIG_INVALID",
    `another cluster is using this token: ${nodeNamesText(earlier)} joined as nodes of ${earlier[0]?.cluster} before this cluster did. Uninstall weave here and reinstall it with a token for a different cluster name. If those hosts are former nodes or intruders, remove them with weave host rm`,
  );
}

/**
 * Whether the host is a member of the mesh but no node of the cluster: neither one whose router the cluster runs, nor
 * one with a router of its own (the node role).
 */
function isOutside({ state, cluster: dedicatedTo, nodeRole }: MemberView, cluster: string): boolean {
  return state !== "removed" && dedicatedTo !== cluster && nodeRole?.cluster !== cluster;
}

/** Returns the cluster's name in the mesh. @throws KUBE_CONFIG_INVALID if the token's invitation is no longer valid */
function clusterOf({ secret, view }: Round, own: MemberView | undefined): string {
  if (secret.invitation === undefined) return own?.cluster ?? own?.nodeRole?.cluster ?? foundingCluster;
  const cluster = view.invitations.find(({ id }) => id === secret.invitation)?.cluster;
  if (cluster) return cluster;
  throw kubeError(
    "KUBE_CONFIG_INVALID",
    `the cluster's invitation has expired or was removed, or the admin that created it was demoted. Existing nodes remain members. To add and remove nodes, ${newTokenAdvice.replace("NAME", own?.cluster ?? own?.nodeRole?.cluster ?? "NAME")}`,
  );
}
