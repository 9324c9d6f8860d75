/** Inputs and outputs of the membership machine. */

import type { HostId, PeerKey } from "../../base/host-id.ts";
import type { EventOutput, PersistOutput, Wake } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Identity } from "../../crypto/identity.ts";
import type { InvitationToken } from "./invitation.ts";
import type { OpenInvitation } from "./membership.ts";
import type { Terms } from "./terms.ts";

export interface MembersOptions {
  readonly identity: Identity;
  /** The name that this host asks for at its first admission. */
  readonly name: string;
  /** Founds a mesh with this recovery key, unless this host is in a mesh already. */
  readonly found?: Identity | undefined;
  /** Joins the mesh of the token, unless this host is a member of a mesh already. */
  readonly join?: InvitationToken | undefined;
  /** The recovery key derived from the password. The host admits itself with it, and leaves a mesh with another key. */
  readonly password?: Identity | undefined;
  /** The time of the launch, in milliseconds since 1970. It dates the records of a new mesh. */
  readonly unixMs?: number;
}

export interface NamedPeer {
  readonly peer: PeerKey;
  readonly name: string;
}

export type MembersRequest =
  | AdminRequest
  | Vouch
  /**
   * Asks an admin to sign that this ephemeral host has left. The reply waits for that record, so the caller needs a
   * timeout.
   */
  | { readonly kind: "depart" }
  /** Adds these networks to this host's own limit on its networks. Undefined removes the limit. */
  | { readonly kind: "accept-networks"; readonly networks: Terms["networks"] }
  /** Replaces the recovery key on this host, which becomes the only admin. */
  | { readonly kind: "replace-key"; readonly recoveryKey: Identity }
  /** Changes to the recovery key that another host made. The reply takes up to 28 s. */
  | { readonly kind: "accept-key"; readonly recoveryKey: PeerKey };

/** Asks an admin to admit or eject a node of a cluster. `secret` is the secret of the cluster's token. */
export interface Vouch extends NamedPeer {
  readonly kind: "vouch";
  readonly secret: Uint8Array;
  readonly ejects: boolean;
}

export type AdminRequest =
  /** Creates an invitation. `secret` is the token's secret, 16 random bytes. */
  | {
      readonly kind: "invite";
      readonly secret: Uint8Array;
      readonly uses: number;
      /** How long the invitation is valid. With Infinity it never expires. */
      readonly seconds: number;
      readonly terms?: Terms;
    }
  | { readonly kind: "cancel-invitation"; readonly invitation: PeerKey }
  /** Ejects a host. Its addresses are reclaimed after `releaseSeconds`. Its invitation ends unless `keepsToken`. */
  | ({ readonly kind: "eject"; readonly releaseSeconds: number; readonly keepsToken?: boolean } & NamedPeer)
  /**
   * Undoes an ejection by this admin, on the terms that the host had. With `isNewKey` the caller asserts that no admin
   * has admitted the key before, and the key is admitted without an invitation or terms. Requests from the API never
   * set it, because the API cannot know whether a key is new.
   */
  | ({ readonly kind: "admit"; readonly isNewKey?: boolean } & NamedPeer)
  /** Admits a new key as a node of the cluster. If the key is this admin's own, the admin becomes a node. */
  | ({ readonly kind: "admit-node"; readonly cluster: string } & NamedPeer)
  /** Gives a member another name. */
  | ({ readonly kind: "rename" } & NamedPeer)
  /** Replaces the networks that a member may use. Undefined allows all networks. */
  | ({ readonly kind: "confine"; readonly networks: Terms["networks"] } & NamedPeer)
  /**
   * Makes this host an admin, and dismisses the admins in `dismiss`. Every other host stays a member, or stays ejected,
   * as this host knows it. If `recoveryKey` is undefined, the key that is derived from the password is used.
   */
  | { readonly kind: "recover"; readonly recoveryKey: Identity | undefined; readonly dismiss: readonly PeerKey[] };

export type MembersReply =
  /** `warnings` tell the user what the request has lost, although it succeeded. */
  | { readonly ok: true; readonly done: true; readonly warnings?: readonly string[] }
  | { readonly ok: false; readonly code: string; readonly message: string };

export const changeDone: MembersReply = { ok: true, done: true };

export function doneWith(warnings: readonly string[]): MembersReply {
  return warnings.length === 0 ? changeDone : { ok: true, done: true, warnings };
}

export function changeRefused(code: string, message: string): MembersReply {
  return { ok: false, code, message };
}

export type MembersInput =
  | Wake
  /** Membership records that arrived on the gossip channel `members`. */
  | { readonly kind: "merge"; readonly payload: Uint8Array }
  /** The credentials that a peer presented in a handshake. */
  | ({ readonly kind: "credentials"; readonly credentials: Uint8Array } & NamedPeer)
  /** A member asks this host, as an admin, to admit or eject another host. */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  /** The peers that are now reachable or stale, including this host. */
  | { readonly kind: "peers"; readonly present: ReadonlySet<PeerKey> }
  /** A prepared admin has begun or ended its wait (prepared-wait.ts). */
  | { readonly kind: "waiting-changed" }
  /** A command needs an admin, so a host with the password appoints itself. */
  | { readonly kind: "admin-needed" }
  /** Milliseconds since 1970, by this host's clock. */
  | { readonly kind: "unix-time"; readonly unixMs: number }
  | { readonly kind: "request"; readonly request: number; readonly body: MembersRequest };

export type MembersOutput =
  | { readonly kind: "publish"; readonly payload: Uint8Array }
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  | { readonly kind: "reply"; readonly request: number; readonly reply: MembersReply }
  /**
   * This host succeeds dismissed admins. It must sign their policies again with its own key, before `members-changed`
   * drops those policies.
   */
  | { readonly kind: "sign-again" }
  /** Hosts joined, left, or changed their rights. */
  | { readonly kind: "members-changed" }
  | PersistOutput
  | EventOutput;

export interface MembersStatus {
  /** The public half of the recovery key; undefined only before the first step. */
  readonly recoveryKey: PeerKey | undefined;
  /** How new hosts join. */
  readonly admission: "invitation" | "password" | "open";
  /** The time since an admin was last reachable. Undefined if no admin has been reachable since the launch. */
  readonly adminHeardMs: Millis | undefined;
  /**
   * Whether a neighbour had a different recovery key within the last minute.
   * The router's status also requires that the neighbour's records still differ from ours.
   */
  readonly otherKeySeen: boolean;
  /** True if this host's token has no secret, so that an admin must learn the host's key in another way. */
  readonly joinsByKey?: boolean;
  /** This host's own limit on its networks, whatever admins grant (network-limit.ts). Undefined if it has no limit. */
  readonly limit?: Terms["networks"];
  readonly hosts: readonly HostStatus[];
  readonly invitations: readonly InvitationStatus[];
}

export interface HostStatus extends NamedPeer {
  readonly id: HostId;
  readonly state: "admin" | "member" | "removed";
  /** The admin that admitted or ejected the host. Undefined if the host is an admin itself. */
  readonly by: PeerKey | undefined;
  /** When the record that decides the host's state was signed, as Unix time in seconds. */
  readonly at: number;
  /** The invitation with which the host joined. */
  readonly invitation: PeerKey | undefined;
  readonly terms: Terms;
  /** For a confined host: the admin that signed the newest list of the networks that the host may use. */
  readonly termsBy?: PeerKey | undefined;
  readonly wasRenamed?: boolean;
  /** For an ejected host: how long its addresses are quarantined. */
  readonly releaseSeconds?: number | undefined;
}

export type InvitationStatus = Omit<OpenInvitation, "key"> & { readonly invitation: PeerKey };
