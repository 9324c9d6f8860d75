/**
 * Keeps the cluster's members equal to its Nodes, through the router of the controller's own node (decision 0127). With the
 * recovery phrase that router becomes an admin. With a token it asks the admin that invited the cluster.
 */
import type { WeaveClient } from "../../api/client.ts";
import type { MembersView, MemberView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { foundingCluster } from "../../mesh/members/clusters.ts";
import { asHostName } from "../../mesh/members/host-name.ts";
import type { ApiServer } from "../api-server.ts";
import { listAll } from "../collection.ts";
import { kubeError } from "../error.ts";
import { networkReasons } from "../network-condition.ts";
import { factsOf, type NodeFacts, namesOf } from "../nodes.ts";
import { type MeshConfig, otherMesh } from "./mesh-config.ts";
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

/** The thing for which the controller waits; undefined: nothing. */
type Awaited = string | undefined;

/** The cluster and the mesh at one moment. */
interface Round {
  readonly secret: Secret;
  readonly nodes: readonly NodeFacts[];
  readonly status: StatusView;
  readonly view: MembersView;
  /** The controller's own node. */
  readonly self: { readonly key: PeerKey; readonly name: string };
}

/** Before founding, wait this long for a sign of an earlier ring. Agents check their Node every 5 s. */
const silenceMs: Millis = 30_000;
/** Hosts outside the cluster may have the ring of an earlier founder. They dial a node that was down only every 90 s. */
const silenceAfterFounderMs: Millis = 120_000;

/** One object serves one term of the Lease. */
export class Admissions {
  readonly #options: AdmissionsOptions;
  readonly #config: MeshConfig;
  readonly #departures: Departures;
  #withoutRingSince: Millis | undefined;

  constructor(options: AdmissionsOptions, config: MeshConfig) {
    this.#options = options;
    this.#config = config;
    this.#departures = new Departures(options.reclaimAfterMs);
  }

  /** @throws KUBE_CONFIG_INVALID; the errors of the router and of `ApiServer` */
  async reconcile(secret: Secret, nodes: readonly NodeFacts[]): Promise<Awaited> {
    const { router } = this.#options;
    const [status, view] = [await router.call("GET /v1/status"), await router.call("GET /v1/members")];
    const key = status.router.key as PeerKey;
    const node = nodes.find((one) => one.key === key);
    if (!node) {
      const refusal = nodes.find(({ network }) => network?.reason === networkReasons.rangeRefused)?.network?.message;
      return `the agent of its node to write the router's key on the Node${refusal ? `: ${refusal}` : ""}`;
    }
    const hasRing = status.ipam.meshId !== null;
    if (view.fingerprint !== secret.recoveryKey && hasRing) throw otherMesh([node]);
    if (view.fingerprint !== secret.recoveryKey) return "the router of its node to restart with the new token";
    // The recovery phrase would undo the ejection.
    if (view.members.some((one) => one.key === key && one.state === "ejected"))
      return "the router of its node to return with a new key";
    if (secret.invitation === undefined && !view.admin) {
      await router.call("POST /v1/members/recover", { phrase: secret.text });
      return "the router of its node to become an admin";
    }
    const round = { secret, nodes, status, view, self: { key, name: asHostName(node.name) } };
    if (!hasRing) return secret.invitation === undefined ? this.#found(round) : this.#join(round);
    this.#withoutRingSince = undefined;
    return this.#govern(round);
  }

  /** Founds only if no other ring can exist. The key is stored first, because the controller may move after a crash. */
  async #found({ nodes, self }: Round): Promise<Awaited> {
    const { router, now } = this.#options;
    const { first } = this.#config;
    const holders = nodes.filter(({ key, meshId }) => key !== self.key && (meshId || (key && key === first)));
    if (holders.length > 0) {
      this.#withoutRingSince = undefined;
      return `the records of a router on ${namesOf(holders)}. Delete Nodes that are gone for good. If weave was removed from a node: kubectl annotate node NAME weave/mesh-id- weave/router-key-`;
    }
    this.#withoutRingSince ??= now();
    const hadFounder = (first ?? self.key) !== self.key;
    const waitMs = hadFounder ? silenceAfterFounderMs : silenceMs;
    // A Node that was created again reports its ring late.
    const isDoubtful = hadFounder || nodes.some(({ key }) => key === undefined);
    if (isDoubtful && now() - this.#withoutRingSince < waitMs)
      return `other hosts to report a mesh, for up to ${waitMs / 1_000} s`;
    await this.#config.setFirst(self.key);
    await router.call("POST /v1/found");
    this.#options.report(event("info", "mesh-founded"));
    return "the routers of the other nodes";
  }

  async #join({ secret, nodes, status, self }: Round): Promise<Awaited> {
    if (this.#config.first !== self.key && !nodes.some(({ meshId }) => meshId)) await this.#config.setFirst(self.key);
    await this.#options.router.call("POST /v1/members/vouch", { token: secret.text, ...self });
    const targets = status.targets.map(({ target }) => target).join(", ") || "no address";
    return `an admin of the mesh to admit the router of its node, which dials ${targets}. ${status.router.excluded ?? "An admin must be running"}`;
  }

  async #govern(round: Round): Promise<Awaited> {
    const { nodes, status, view, self } = round;
    const own = view.members.find(({ key }) => key === self.key);
    const cluster = clusterOf(round, own);
    if (view.admin && own?.cluster === null) {
      await this.#options.router.call("POST /v1/members/nodes", { ...self, cluster });
      return "the router of its node to become a node";
    }
    const ours = view.members.filter((one) => one.cluster === cluster);
    this.#assertOnlyCluster(round, ours);
    // A router with outdated records would dismiss an admin whose addresses it does not know.
    const departing = status.ipam.state === "ready" ? await this.#eject(round, ours) : undefined;
    const admitted = newcomers(nodes, view.members, cluster);
    for (const host of admitted)
      await (round.secret.invitation === undefined
        ? this.#options.router.call("POST /v1/members/nodes", { ...host, cluster })
        : this.#options.router.call("POST /v1/members/vouch", { ...host, token: round.secret.text }));
    if (admitted.length > 0) return `the admission of ${namesOf(admitted)}`;
    const others = new Set(
      view.members.flatMap((one) => (one.cluster === cluster || one.state === "ejected" ? [] : one.key)),
    );
    const misfits = nodes.filter(({ key }) => key !== undefined && others.has(key));
    if (misfits.length === 0) return departing;
    return `new keys of ${namesOf(misfits)}, whose routers are members but not nodes of ${cluster}. Eject them with weave host rm on an admin host; they then return as nodes`;
  }

  /** Two clusters with one token would eject each other's nodes, so the later one does nothing. */
  #assertOnlyCluster({ secret, nodes }: Round, ours: readonly MemberView[]): void {
    const first = ours.find(({ key, state }) => key === this.#config.first && state !== "ejected");
    if (secret.invitation === undefined || !first) return;
    const claimed = new Set<string | undefined>(nodes.map(({ key }) => key));
    const earlier = ours.filter(({ key, at, reachable }) => reachable && at < first.at && !claimed.has(key));
    if (earlier.length > 0)
      throw kubeError(
        "KUBE_CONFIG_INVALID",
        `another cluster uses this token: ${namesOf(earlier)} joined as nodes of ${first.cluster} before this cluster did. Remove weave here, and install it with a token for another name. If they are former nodes, eject them with weave host rm`,
      );
  }

  async #eject({ secret, nodes, status }: Round, ours: readonly MemberView[]): Promise<Awaited> {
    const { router, server, now } = this.#options;
    // Only the recovery phrase can dismiss an admin.
    const hosts = ours.filter(({ state }) => state !== "admin" || secret.invitation === undefined);
    // Without a connection the router cannot see which others run.
    const isAlone = !status.connections.some(({ state }) => state === "established");
    const mayRun = ({ reachable }: Pick<MemberView, "reachable">) => isAlone || reachable;
    const departed = (known: readonly NodeFacts[]) => this.#departures.update(now(), known, hosts, mayRun);
    if (departed(nodes).length > 0) {
      // The watch may have missed that a Node returned, and an ejection disconnects all its pods.
      const { items } = await listAll(server, { path: "/api/v1/nodes", keep: factsOf });
      for (const host of departed(items)) {
        const { key, name, state } = host;
        if (state === "admin") await router.call("POST /v1/members/recover", { phrase: secret.text, dismiss: [key] });
        await (secret.invitation === undefined
          ? router.call("POST /v1/members/eject", { peer: key, releaseSeconds: 0 })
          : router.call("POST /v1/members/vouch", { token: secret.text, key, name, ejects: true }));
        this.#options.report(event("info", "ejecting", { node: name, key }));
        if (mayRun(host)) this.#departures.brake(now());
      }
    }
    return this.#departures.arePending ? "the time to eject routers that no Node names" : undefined;
  }
}

/** The cluster's name. @throws KUBE_CONFIG_INVALID */
function clusterOf({ secret, view }: Round, own: MemberView | undefined): string {
  if (secret.invitation === undefined) return own?.cluster ?? foundingCluster;
  const cluster = view.invitations.find(({ id }) => id === secret.invitation)?.cluster;
  if (cluster) return cluster;
  throw kubeError(
    "KUBE_CONFIG_INVALID",
    `the cluster's invitation has expired or was cancelled, or its admin was dismissed. The nodes stay members. To add and remove nodes, ${newTokenAdvice.replace("NAME", own?.cluster ?? "NAME")}`,
  );
}
