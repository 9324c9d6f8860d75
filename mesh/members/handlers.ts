/** The API's handlers for members. */

import { changing } from "../../api/changes.ts";
import { defaultInvitation, neverExpires, usesMax } from "../../api/defaults.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { featureLevel, refuseOutdated } from "../../api/feature-level.ts";
import { hostLabels } from "../../api/host-label.ts";
import type { MembersView, MemberView, NetworksView, NodeRoleView } from "../../api/members.ts";
import type { Handlers } from "../../api/routes.ts";
import type { Cidr } from "../../base/address.ts";
import { parseTarget } from "../../base/dial-target.ts";
import type { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { asHostName } from "./host-name.ts";
import { formatToken, invitationKeys, parseToken, shortId, tokenSecretBytes } from "./invitation.ts";
import type { MembersRequest, MembersStatus, NamedPeer } from "./members-types.ts";
import { newRecoveryPhrase, recoveryKeyOf } from "./recovery-phrase.ts";
import { type GrantedNetwork, isClusterName, levelOfTerms, networksView, noTerms, type Terms } from "./terms.ts";

export interface TokenAddresses {
  /** The addresses for the token, each as `host:port`. */
  readonly addresses: readonly string[];
  /** Further addresses of this host, for which the token has no room. */
  readonly omitted: readonly string[];
  /** True if all addresses are private, so that hosts on the internet probably reach none of them. */
  readonly privateOnly: boolean;
  /** The names of the VPN interfaces that have one of the addresses. */
  readonly vpns: readonly string[];
}

export interface MembersOperations {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly self: PeerKey;
  /** Whether the router runs in a pod of a Kubernetes cluster. */
  readonly isRunByCluster: boolean;
  /** Returns the mesh's address range, or undefined if the mesh is not founded or this host has not joined it. */
  range(): Cidr | undefined;
  status(): MembersStatus;
  request(body: MembersRequest): Promise<{ readonly ok: true; readonly warnings?: readonly string[] }>;
  isReachable(peer: PeerKey): boolean;
  /**
   * Returns the key of the host that the user named. `isEjected` says that the name is that of an ejected host.
   * @throws PEER_UNKNOWN, PEER_AMBIGUOUS
   */
  peerKeyOf(peer: string, isEjected?: boolean): PeerKey;
  /** @throws NETWORK_UNKNOWN */
  network(name: string): GrantedNetwork;
  /** Returns the limit that another host reports having set on its own networks, or null if it has no limit. */
  limitOf(peer: PeerKey): NetworksView;
  nodeRoleOf(peer: PeerKey): NodeRoleView;
  /** Returns the feature level that a host has announced. */
  levelOf(peer: PeerKey): number;
  /** Returns the addresses at which new hosts can reach this host or other members. */
  addresses(): Promise<TokenAddresses>;
  /** Stores addresses that the user gave, and sends them to all members. */
  share(addresses: readonly string[]): void;
  /** @throws CONFIG_INVALID if this host must not dial the target */
  checkTarget(target: string): Promise<void>;
  connect(target: string): Promise<unknown>;
  /** Stores the recovery phrase in a file for the user; undefined deletes it. */
  storePhrase(phrase: string | undefined): void;
  /** Returns the current Unix time in seconds. */
  seconds(): number;
}

type MembersRoute = Extract<keyof Handlers, `${string} /v1/members${string}`>;

const done = { done: true } as const;
const hostInvitation = { uses: defaultInvitation.uses, seconds: 3_600 * defaultInvitation.hours };
/** A cluster's invitation has the most uses and never expires, because a cluster keeps gaining and losing nodes. */
const clusterInvitation = { uses: usesMax, seconds: Infinity };

export function membersHandlers(parts: MembersOperations): Pick<Handlers, MembersRoute> {
  const { crypto, random } = parts;
  const declare = (body: MembersRequest) =>
    changing(
      () => declaredIn(parts.status()),
      async () => {
        await parts.request(body);
        return undefined;
      },
    );
  return {
    "GET /v1/members": () => membersView(parts),
    "POST /v1/members/invitations": async (asked) => {
      const { addresses, connect, networks, ephemeralSeconds, cluster } = asked;
      const replaced = asked.replace ? invitationToReplace(parts, cluster) : undefined;
      const usual = replaced ?? (cluster === undefined ? hostInvitation : clusterInvitation);
      const { uses = usual.uses, seconds = usual.seconds } = asked;
      const wrong = addresses.find((address) => parseTarget(address, 1) === undefined);
      if (wrong !== undefined)
        throw invalidField("addresses", `${wrong} is not a valid address. Use HOST, HOST:PORT or tls://NAME:PORT`);
      if (cluster !== undefined) {
        assertClusterName(cluster);
        assertHasRing(parts);
      }
      const granted = networks.length > 0 ? grantsOf(parts, networks) : undefined;
      // Inherited terms are not checked, so that an outdated host never delays the replacement of a stolen token.
      const need = { what: "the invitation", level: levelOfTerms({ networks: granted, ephemeralSeconds, cluster }) };
      if (!asked.allowOutdated) refuseOutdated([need], membersView(parts).members);
      const terms = {
        networks: granted ?? replaced?.terms.networks,
        ephemeralSeconds: ephemeralSeconds ?? replaced?.terms.ephemeralSeconds,
        cluster,
        unknown: replaced?.terms.unknown,
      };
      if (connect !== undefined) await parts.checkTarget(connect);
      // The old invitation is cancelled only after the checks, so that a mistyped request leaves the token valid.
      if (replaced) await parts.request({ kind: "cancel-invitation", invitation: replaced.invitation });
      const secret = random.bytes(tokenSecretBytes);
      await parts.request({ kind: "invite", secret, uses, seconds, terms });
      if (connect !== undefined) await parts.connect(connect);
      const given = { addresses, omitted: [], privateOnly: false, vpns: [] };
      const found = addresses.length > 0 ? given : await parts.addresses();
      // With `connect`, this host dials the new host, so the token needs no address. Private addresses are then
      // omitted, because they are not in the new host's network.
      const places = connect !== undefined && found.privateOnly ? given : found;
      parts.share(addresses);
      const token = formatToken({
        recoveryKey: parts.status().recoveryKey as PeerKey,
        secret,
        addresses: places.addresses,
        range: cluster === undefined ? undefined : parts.range(),
        cluster,
      });
      return {
        token,
        ...places,
        id: shortId(invitationKeys(crypto, secret).key),
        expires: Math.min(parts.seconds() + seconds, neverExpires),
        ...termsView(terms),
      };
    },
    "DELETE /v1/members/invitations/{id}": async ({ id }) => {
      const found = parts.status().invitations.find(({ invitation }) => shortId(invitation) === id);
      if (!found)
        throw apiError(
          "INVITATION_UNKNOWN",
          `no open invitation has the ID ${id}; run weave invite ls to list invitations`,
          { id },
        );
      return declare({ kind: "cancel-invitation", invitation: found.invitation });
    },
    "POST /v1/members/admit": ({ peer }) => declare({ kind: "admit", ...hostCalled(parts, peer, true) }),
    "POST /v1/members/nodes": async ({ key, name, cluster }) => {
      assertClusterName(cluster);
      // Any node can write this host's key into its own Node object, and so trick a controller that runs here into
      // requesting this host's admission as a node.
      if (key === parts.self && !parts.isRunByCluster)
        throw apiError("NODE_ROLE_REFUSED", "this host has its own router. To make it a node, run weave cluster join");
      await parts.request({ kind: "admit-node", peer: key as PeerKey, name, cluster });
      return done;
    },
    "POST /v1/members/vouch": async ({ token: text, key, name, ejects }) => {
      const token = parseToken(text);
      if (!token || token.recoveryKey !== parts.status().recoveryKey)
        throw invalidField("token", "the token does not belong to this mesh");
      await parts.request({
        kind: "vouch",
        secret: token.secret,
        peer: key as PeerKey,
        name: asHostName(name),
        ejects,
      });
      return done;
    },
    "POST /v1/members/rename": ({ peer, name }) =>
      declare({ kind: "rename", peer: hostToRename(parts, peer, name), name }),
    "POST /v1/members/confine": async ({ peer, networks, allowOutdated }) => {
      const granted = networks === null ? undefined : grantsOf(parts, networks);
      const need = { what: `the confinement of ${peer}`, level: levelOfTerms({ ...noTerms, networks: granted }) };
      if (!allowOutdated) refuseOutdated([need], membersView(parts).members);
      return declare({ kind: "confine", ...hostCalled(parts, peer), networks: granted });
    },
    "POST /v1/members/accept": ({ networks }) =>
      declare({ kind: "accept-networks", networks: networks === null ? undefined : offeredOf(parts, networks) }),
    "POST /v1/members/eject": ({ peer, releaseSeconds, keepToken: keepsToken }) =>
      declare({ kind: "eject", ...hostCalled(parts, peer), releaseSeconds, keepsToken }),
    "POST /v1/members/recover": async ({ phrase, dismiss }) => {
      const recoveryKey = phrase === undefined ? undefined : recoveryKeyOf(crypto, phrase);
      if (!recoveryKey && (phrase !== undefined || parts.status().admission === "invitation"))
        throw apiError(
          "RECOVERY_PHRASE_WRONG",
          "not a valid recovery phrase: check the spelling and order of its 12 words",
        );
      // This host succeeds the dismissed admins, so it must have the address ring. Of a dismissed admin's address
      // records, all hosts keep only those that the successor has.
      if (dismiss.length > 0) assertHasRing(parts);
      const body = { kind: "recover", recoveryKey, dismiss: dismiss.map((peer) => parts.peerKeyOf(peer)) } as const;
      return changing(
        () => declaredIn(parts.status()),
        async () => ({ warnings: (await parts.request(body)).warnings ?? [] }),
      );
    },
    "POST /v1/members/recovery-key": async () => {
      assertHasRing(parts);
      const { phrase, recoveryKey } = newRecoveryPhrase(crypto, random);
      const { warnings = [] } = await parts.request({ kind: "replace-key", recoveryKey });
      parts.storePhrase(phrase);
      return { fingerprint: recoveryKey.key, warnings };
    },
    "PUT /v1/members/recovery-key": async ({ fingerprint }) => {
      if (fingerprint === parts.status().recoveryKey) return { changed: false };
      await parts.request({ kind: "accept-key", recoveryKey: fingerprint as PeerKey });
      parts.storePhrase(undefined);
      return { changed: true };
    },
  };
}

function declaredIn({ hosts, invitations, limit }: MembersStatus): unknown {
  const standings = hosts.map(({ peer, name, state, terms, releaseSeconds }) => [
    peer,
    name,
    state,
    terms,
    releaseSeconds,
  ]);
  return [standings, invitations.map(({ invitation }) => invitation), limit];
}

/**
 * Returns the key of the host to rename. In a repeated request the old name `peer` is gone, so the host that was
 * renamed to `name` is returned. If the host with that name was never renamed, `peer` is mistyped and the error stands.
 */
function hostToRename(parts: MembersOperations, peer: string, name: string): PeerKey {
  try {
    return parts.peerKeyOf(peer);
  } catch (error) {
    const renamed = parts.status().hosts.find((host) => host.name === name && host.wasRenamed);
    if (renamed === undefined || (error as WeaveError).code !== "PEER_UNKNOWN") throw error;
    return renamed.peer;
  }
}

/**
 * Returns the cluster's open invitation with the `seconds` until it expires, or undefined if it has none.
 * @throws API_REQUEST_INVALID if no cluster is named
 */
function invitationToReplace(parts: MembersOperations, cluster: string | undefined) {
  if (cluster === undefined)
    throw invalidField(
      "replace",
      "only a cluster's token can be replaced. Specify the cluster, or remove the invitation",
    );
  const open = parts.status().invitations.find(({ terms }) => terms.cluster === cluster);
  return open && { ...open, seconds: open.expires === neverExpires ? Infinity : open.expires - parts.seconds() };
}

function assertClusterName(cluster: string): void {
  if (!isClusterName(cluster))
    throw invalidField("cluster", `${cluster} is not a valid name. Use 1 to 63 lowercase letters, digits or hyphens`);
}

function assertHasRing(parts: MembersOperations): void {
  if (!parts.range())
    throw apiError(
      "NOT_A_MEMBER",
      "this host is not part of a mesh yet. Run `weave status` to see what it is waiting for",
    );
}

function membersView(parts: MembersOperations): MembersView {
  const { recoveryKey, admission, hosts, invitations, adminHeardMs, limit } = parts.status();
  const label = hostLabels(hosts.filter(({ state }) => state === "admin"));
  const labels = new Map(hosts.map((host) => [host.peer, label(host)]));
  const shown = (peer: PeerKey) => labels.get(peer) ?? peer.slice(0, 12);
  return {
    admission,
    fingerprint: recoveryKey ?? null,
    admin: hosts.some(({ peer, state }) => peer === parts.self && state === "admin"),
    adminHeardMs: adminHeardMs === undefined ? null : Math.round(adminHeardMs),
    members: hosts
      .map(
        ({ peer, id, name, state, by, at, invitation, terms }): MemberView => ({
          key: peer,
          id,
          name,
          state,
          by: by === undefined || by === recoveryKey ? null : shown(by),
          at,
          reachable: peer === parts.self || parts.isReachable(peer),
          invitation: invitation === undefined ? null : shortId(invitation),
          ...termsView(terms),
          limit: peer === parts.self ? networksView(limit) : parts.limitOf(peer),
          nodeRole: parts.nodeRoleOf(peer),
          featureLevel: peer === parts.self ? featureLevel : parts.levelOf(peer),
        }),
      )
      .toSorted((a, b) => states.indexOf(a.state) - states.indexOf(b.state) || (a.name < b.name ? -1 : 1)),
    invitations: invitations.map(({ invitation, issuer, uses, used, expires, terms }) => ({
      id: shortId(invitation),
      by: shown(issuer),
      uses,
      used,
      expires,
      ...termsView(terms),
    })),
  };
}

/**
 * Looks up networks by name, to grant them to a host. The default network is granted as 0.0.0.0/0, because each host
 * picks its own subnet in that network.
 */
function grantsOf(parts: MembersOperations, names: readonly string[]): readonly GrantedNetwork[] {
  return Array.from(new Set(names), (name) => {
    const { number, subnet } = parts.network(name);
    return { name, number, subnet: number === 0 ? { address: 0, prefixLength: 0 } : subnet };
  });
}

/**
 * Looks up networks by name: as an admin granted them to this host, or else as the mesh defines them.
 * @throws NETWORK_UNKNOWN
 */
function offeredOf(parts: MembersOperations, names: readonly string[]): readonly GrantedNetwork[] {
  const granted = parts.status().hosts.find(({ peer }) => peer === parts.self)?.terms.networks ?? [];
  const shown = networksView(granted) ?? [];
  return [...new Set(names)].flatMap(
    (name) => granted[shown.findIndex((network) => network.name === name)] ?? grantsOf(parts, [name]),
  );
}

function termsView({ networks, ephemeralSeconds, cluster }: Terms): Pick<MemberView, Exclude<keyof Terms, "unknown">> {
  return {
    networks: networksView(networks),
    ephemeralSeconds: ephemeralSeconds ?? null,
    cluster: cluster ?? null,
  };
}

const states = ["admin", "member", "removed"];

function hostCalled(parts: MembersOperations, text: string, isEjected = false): NamedPeer {
  const peer = parts.peerKeyOf(text, isEjected);
  return { peer, name: parts.status().hosts.find((host) => host.peer === peer)?.name ?? "" };
}
