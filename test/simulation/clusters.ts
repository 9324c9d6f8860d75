/**
 * Kubernetes clusters that joined the mesh with a token (decision 0127). Their nodes launch without a secret. A model of the
 * controller (kube/controller/admissions.ts) runs on one node of each cluster, and has that node's router vouch for the others.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { invitationKeys, tokenSecretBytes } from "../../mesh/members/invitation.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import type { Host } from "./host.ts";

export interface ClustersDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  /** The running hosts on which the operator gives commands. */
  admins(): readonly Host[];
  command(host: Host, request: RouterRequest): void;
}

/** An open invitation of a cluster. */
interface Token {
  readonly secret: Uint8Array;
  readonly issuer: Host;
}

const nodesMax = 100;

export class Clusters {
  readonly #deps: ClustersDeps;
  /** A new machine in the place of a lost node is a node too. */
  readonly #clusterOf = new Map<Host, string>();
  /** The secrets of all invitations that were ever made, by their keys. */
  readonly #secrets = new Map<PeerKey, Uint8Array>();

  constructor(deps: ClustersDeps) {
    this.#deps = deps;
  }

  addNode(host: Host, cluster: string): void {
    this.#clusterOf.set(host, cluster);
  }

  of(host: Host): string | undefined {
    return this.#clusterOf.get(host);
  }

  /** Undefined: no running admin has an open invitation for the cluster. */
  tokenOf(cluster: string | undefined): Token | undefined {
    for (const admin of cluster === undefined ? [] : this.#deps.admins())
      for (const { invitation, issuer, terms } of admin.router?.machines.members.status().invitations ?? []) {
        const secret = this.#secrets.get(invitation);
        if (secret && issuer === admin.identity.key && terms.cluster === cluster) return { secret, issuer: admin };
      }
    return undefined;
  }

  /** One round of each controller. The operator replaces a token that ended with its admin. */
  review(): void {
    for (const cluster of new Set(this.#clusterOf.values())) {
      const token = this.tokenOf(cluster);
      if (token) this.#admitNodes(cluster, token);
      else this.#invite(cluster);
    }
  }

  /** Has the controller eject a node of its cluster. Returns the admin that will sign it; undefined: the operator must do it. */
  eject(node: Host, peer: PeerKey): Host | undefined {
    const cluster = this.of(node);
    const token = this.tokenOf(cluster);
    const controller = this.#nodesOf(cluster).find((host) => isMemberOn(host, host.identity.key));
    if (!token || !controller || !isMemberOn(token.issuer, peer)) return undefined;
    this.#deps.command(controller, { kind: "vouch", secret: token.secret, peer, name: node.name, ejects: true });
    return token.issuer;
  }

  #admitNodes(cluster: string, { secret, issuer }: Token): void {
    const nodes = this.#nodesOf(cluster);
    const isAdmitted = (node: Host) => isMemberOn(issuer, node.identity.key) && isMemberOn(node, node.identity.key);
    const controller = nodes.find(isAdmitted) ?? nodes[0];
    if (!controller) return;
    // Until its own node is a member, the controller can vouch for no other.
    for (const { identity, name } of isAdmitted(controller) ? nodes : [controller])
      if (!issuer.members.some(({ peer }) => peer === identity.key))
        this.#deps.command(controller, { kind: "vouch", secret, peer: identity.key, name, ejects: false });
  }

  #invite(cluster: string): void {
    const [admin] = this.#deps.admins();
    if (!admin) return;
    const secret = this.#deps.random.bytes(tokenSecretBytes);
    this.#secrets.set(invitationKeys(this.#deps.crypto, secret).key, secret);
    const terms = { ...noTerms, cluster };
    this.#deps.command(admin, { kind: "invite", secret, uses: nodesMax, seconds: Number.POSITIVE_INFINITY, terms });
  }

  #nodesOf(cluster: string | undefined): readonly Host[] {
    return [...this.#clusterOf.keys()].filter((host) => this.of(host) === cluster && host.running && !host.ejected);
  }
}

function isMemberOn({ members }: Host, key: PeerKey): boolean {
  return members.some(({ peer, state }) => peer === key && state === "member");
}
