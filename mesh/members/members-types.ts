/** Inputs and outputs of the membership machine. */

import type { HostId, PeerKey } from "../../base/host-id.ts";
import type { EventOutput, PersistOutput, Wake } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Identity } from "../../crypto/identity.ts";
import type { Token } from "./invitation.ts";
import type { OpenInvitation } from "./membership.ts";
import type { Terms } from "./terms.ts";

export interface MembersOptions {
  readonly identity: Identity;
  /** The name that this host asks for at its first admission. */
  readonly name: string;
  /** Founds a mesh with this recovery key, unless this host is in a mesh already. */
  readonly found?: Identity | undefined;
  /** Joins the mesh of the token, unless this host is a member of a mesh already. */
  readonly join?: Token | undefined;
  /** The recovery key that follows from the password. The host admits itself with it, and leaves a mesh with another key. */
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
  /** Asks an admin to sign that this ephemeral host has left. The reply waits for that record, so the caller needs a timeout. */
  | { readonly kind: "depart" }
  /** Raises this host's own limit by these networks; undefined: ends it. */
  | { readonly kind: "accept-networks"; readonly networks: Terms["networks"] }
  /** Replaces the recovery key on this host, which becomes the only admin. */
  | { readonly kind: "replace-key"; readonly recoveryKey: Identity }
  /** Changes to the recovery key that another host made. The reply takes up to 28 s. */
  | { readonly kind: "accept-key"; readonly recoveryKey: PeerKey };

/** Asks an admin to admit or eject a node of a cluster. `secret`: of the cluster's token. */
export interface Vouch extends NamedPeer {
  readonly kind: "vouch";
  readonly secret: Uint8Array;
  readonly ejects: boolean;
}

export type AdminRequest =
  /** `secret`: 16 random bytes. */
  | {
      readonly kind: "invite";
      readonly secret: Uint8Array;
      readonly uses: number;
      /** Infinity: it never expires. */
      readonly seconds: number;
      readonly terms?: Terms;
    }
  | { readonly kind: "cancel-invitation"; readonly invitation: PeerKey }
  /** Its addresses are reclaimed after `releaseSeconds`. Without `keepsToken` its invitation is cancelled. */
  | ({ readonly kind: "eject"; readonly releaseSeconds: number; readonly keepsToken?: boolean } & NamedPeer)
  /**
   * Takes back an ejection by this host, on the terms that the host had. `isNewKey`: the caller knows that no admin has admitted the key
   * before, and admits it without an invitation and without terms. The API cannot know that.
   */
  | ({ readonly kind: "admit"; readonly isNewKey?: boolean } & NamedPeer)
  /** Admits a new key as a node of the cluster, or makes this admin one. */
  | ({ readonly kind: "admit-node"; readonly cluster: string } & NamedPeer)
  /** Gives a member another name. */
  | ({ readonly kind: "rename" } & NamedPeer)
  /** Replaces the networks that a member may use; undefined: all. */
  | ({ readonly kind: "confine"; readonly networks: Terms["networks"] } & NamedPeer)
  /** Makes this host an admin, and dismisses others. All hosts keep the state that this host knows. Without a key: by the password. */
  | { readonly kind: "recover"; readonly recoveryKey: Identity | undefined; readonly dismiss: readonly PeerKey[] };

export type MembersReply =
  | { readonly ok: true; readonly done: true }
  | { readonly ok: false; readonly code: string; readonly message: string };

export const done: MembersReply = { ok: true, done: true };

export function refused(code: string, message: string): MembersReply {
  return { ok: false, code, message };
}

export type MembersInput =
  | Wake
  /** A payload of the channel `members`. */
  | { readonly kind: "merge"; readonly payload: Uint8Array }
  /** The credentials that a peer presented in a handshake. */
  | ({ readonly kind: "credentials"; readonly credentials: Uint8Array } & NamedPeer)
  /** A member asks this host to admit or eject another one. */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  /** Reachable or stale peers, this host included. */
  | { readonly kind: "peers"; readonly present: ReadonlySet<PeerKey> }
  /** A prepared admin has begun or ended its wait (prepared-wait.ts). */
  | { readonly kind: "waiting-changed" }
  /** A command needs an admin. A host with the password becomes one. */
  | { readonly kind: "admin-needed" }
  /** Milliseconds since 1970, by this host's clock. */
  | { readonly kind: "unix-time"; readonly unixMs: number }
  | { readonly kind: "request"; readonly request: number; readonly body: MembersRequest };

export type MembersOutput =
  | { readonly kind: "publish"; readonly payload: Uint8Array }
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  | { readonly kind: "reply"; readonly request: number; readonly reply: MembersReply }
  /** This host succeeds the authors of policies, and must sign them again before `members-changed` removes them. */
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
  /** Time since an admin was reachable; undefined: none was since the launch. */
  readonly adminHeardMs: Millis | undefined;
  /** A neighbour had another recovery key within the last minute. In the router's status: and its records still differ. */
  readonly otherKeySeen: boolean;
  /** This host's token has no secret, so an admin must learn its key in another way. */
  readonly joinsByKey?: boolean;
  /** The most networks that this host uses, whatever admins grant (network-limit.ts); undefined: all. */
  readonly limit?: Terms["networks"];
  readonly hosts: readonly HostStatus[];
  readonly invitations: readonly InvitationStatus[];
}

export interface HostStatus extends NamedPeer {
  readonly id: HostId;
  readonly state: "admin" | "member" | "ejected";
  /** The admin that admitted or ejected it; undefined for an admin. */
  readonly by: PeerKey | undefined;
  /** Seconds since 1970. */
  readonly at: number;
  /** The invitation with which the host joined. */
  readonly invitation: PeerKey | undefined;
  readonly terms: Terms;
  /** The admin that signed the newest networks of a confined host. */
  readonly termsBy?: PeerKey | undefined;
  readonly wasRenamed?: boolean;
  /** For an ejected host: how long its addresses are quarantined. */
  readonly releaseSeconds?: number | undefined;
}

export type InvitationStatus = Omit<OpenInvitation, "key"> & { readonly invitation: PeerKey };
