/** The actions of an admin, and of a user with the recovery phrase. Each checks its request and signs statements. */

import { neverExpires } from "../../api/defaults.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import { contentBytesMax, versionMax } from "../../gossip/signed-record.ts";
import { clusterNameRefusal, mayBecomeNode, nodeKeyRefusal } from "./clusters.ts";
import type { AdmissionRequest } from "./credentials.ts";
import { adminForNotices, decidingAdmin } from "./deciding-admin.ts";
import { hasForgettableTerms, isForgettable } from "./floor.ts";
import { nextFloor } from "./forgetting.ts";
import { isHostName } from "./host-name.ts";
import { invitationKeys, isInvited } from "./invitation.ts";
import { isJoinTimeOf, isRecent } from "./join-time.ts";
import type { MemberRecords } from "./member-records.ts";
import {
  type AdminRequest,
  changeDone,
  changeRefused,
  doneWith,
  type MembersReply,
  type NamedPeer,
} from "./members-types.ts";
import type { Membership, OpenInvitation } from "./membership.ts";
import { isNoticeOf, type Notice } from "./notice.ts";
import {
  adminsMax,
  admissionOf,
  admissionsMax,
  appointmentOf,
  changedInvitations,
  changesMax,
  deferredRelease,
  encodeStatement,
  endsWithUse,
  type HostStatement,
  type Invitation,
  type InvitationsChange,
  type InvitationsStatement,
  invitationsMax,
  isDeferred,
  type MemberStatement,
  statementKey,
  statementsMax,
} from "./statement.ts";
import {
  absenceWarnings,
  formerMembersOf,
  lossWarnings,
  releaseSeconds,
  type Succession,
  successionOf,
  withinLimits,
} from "./succession.ts";
import { fitsRecord, isSameNetwork, noTerms, strictestOf, type Terms } from "./terms.ts";

/** A snapshot of this host's state, on which one `Admin` action works. */
export interface AdminContext {
  readonly crypto: Crypto;
  readonly mesh: MemberRecords;
  readonly identity: Identity;
  readonly name: string;
  /** The recovery key pair, if it is derived from this host's password. */
  readonly password: Identity | undefined;
  readonly present: ReadonlySet<PeerKey>;
  /** The admins whose routers answer now, sorted by key. They include this host if it is an admin. */
  readonly reachableAdmins: readonly PeerKey[];
  /**
   * False during the pause after this admin has started or met another admin, whose records it may still lack
   * (deciding-admin.ts).
   */
  readonly isPauseOver: boolean;
  /** The current Unix time, in seconds. */
  readonly seconds: number;
  /** Signs the statements, and adds all of them or none. */
  write(signer: Identity, statements: readonly MemberStatement[]): void;
}

export class Admin {
  readonly #context: AdminContext;
  readonly #membership: Membership;
  readonly #self: PeerKey;

  constructor(context: AdminContext) {
    this.#context = context;
    this.#membership = context.mesh.membership;
    this.#self = context.identity.key;
  }

  answer(request: AdminRequest): MembersReply {
    if (request.kind === "recover")
      return this.#recover(request.recoveryKey ?? this.#context.password, request.dismiss);
    if (this.#mayAppointItself && !this.#hasPlace) return noPlace;
    if (!this.#membership.isAdmin(this.#self) && !this.#mayAppointItself) return this.#refusalOfOrdinaryHost(request);
    switch (request.kind) {
      case "invite":
        return this.#invite(request);
      case "cancel-invitation":
        return this.#cancel(request.invitation);
      case "eject":
        return this.#eject(request);
      case "admit":
        return this.#admit(request);
      case "admit-node":
        return this.#admitNode(request);
      case "rename":
        return this.#rename(request);
      case "confine":
        return this.#confine(request);
    }
  }

  #refusalOfOrdinaryHost(request: AdminRequest): MembersReply {
    const names = this.#membership.admins().map(({ value }) => this.#membership.nameOf(value.peer));
    const text = `this host is not an admin: run the command on ${names.join(" or ") || "an admin"}`;
    const hasAdmin = this.#membership.presentAdmins(this.#context.present).length > 0;
    // An ejected host reaches no admin either, but it must not get the advice below to become an admin.
    if (hasAdmin || !this.#membership.isMember(this.#self)) return changeRefused("NOT_AN_ADMIN", text);
    // To eject a lost admin, the user only needs to dismiss it first, because the dismissal makes this host an admin.
    if (request.kind === "eject" && this.#membership.isAdmin(request.peer)) return mustBeDismissed(request);
    return changeRefused(
      "NOT_AN_ADMIN",
      `${text}. No admin is currently reachable. To make this host an admin, run weave admin add, which requires the recovery phrase`,
    );
  }

  /**
   * Makes this host an admin with the password's key, if it may. Call it only when the host has something to sign,
   * because a mesh can have only `adminsMax` admins in its life.
   */
  appointByPassword(): void {
    const { password } = this.#context;
    if (password && this.#mayAppointItself && this.#hasPlace) this.#context.write(password, [this.#ownAppointment()]);
  }

  /** Makes this host the first admin of a mesh that has no records yet. */
  found(recoveryKey: Identity): void {
    this.#context.write(recoveryKey, [this.#ownAppointment()]);
  }

  /**
   * Writes the first records under a new recovery key, which make this host the only admin.
   * All hosts keep the membership state that they have in `before`; the reply warns of those that do not fit.
   */
  replaceRecoveryKey(recoveryKey: Identity, before: Membership): MembersReply {
    const { present, seconds } = this.#context;
    const others = before.appointments().flatMap(({ value }) => (value.peer === this.#self ? [] : value));
    // The other admins get dismissals, which record that they were admins. Hosts accept the address records that an
    // admin signed only if its key is or was an admin's.
    const dismissals = others.map(({ peer }) => appointmentOf(peer, before.nameOf(peer), true, seconds));
    this.#context.write(recoveryKey, [...dismissals, this.#ownAppointment(before)]);
    const dismissed = new Set(others.map(({ peer }) => peer));
    const succession = { self: this.#self, dismissed, present, seconds };
    // This host needs a statement about itself only if it is a cluster's node: an appointment cannot name the cluster.
    const isNeeded = ({ peer, terms }: HostStatement) => peer !== this.#self || terms.cluster !== undefined;
    const statements = [...formerMembersOf(before, seconds), ...successionOf(before, succession)].filter(isNeeded);
    const omitted = this.#inherit(before, statements, succession);
    // If the mesh has had `adminsMax` admins, this host's appointment displaces one dismissal.
    const displaced = dismissals.filter(({ peer }) => !this.#membership.wasAdmin(peer));
    return doneWith([
      ...this.#revivalWarnings(before),
      ...lossWarnings(omitted, this.#membership),
      ...absenceWarnings(this.#membership, succession),
      ...displaced.map(displacedAdminWarning),
    ]);
  }

  /** Signs as many of a succession's statements as the limits allow, and returns the others. */
  #inherit(before: Membership, statements: readonly HostStatement[], succession: Succession): readonly HostStatement[] {
    const { records } = this.#context.mesh.records.usage(this.#self);
    const isAbout = (peer: PeerKey) =>
      this.#membership.statementsAbout(peer).some(({ statement }) => statement.author === this.#self);
    const { kept, omitted } = withinLimits(before, statements, succession, { records, isAbout });
    this.#sign(kept);
    return omitted;
  }

  /**
   * Admits a host that proves that it has a token. A host that has left must also present its notice of return, a
   * signed and numbered request (notice.ts).
   */
  admitInvited(request: AdmissionRequest): void {
    const { crypto, mesh, seconds } = this.#context;
    const invitation = this.#membership.invitation(request.invitation);
    if (!invitation || !this.#decidesAbout(invitation) || invitation.expires <= seconds || this.#isFull()) return;
    if (this.#membership.standingOf(request.peer).state !== "unknown") return;
    if (!isInvited(crypto, mesh.recoveryKey, request.peer, request)) return;
    if (this.#membership.shortIds.isTaken(request.peer)) return;
    if (!this.#isFresh(request, invitation)) return;
    const { notice } = request;
    // A host that has left needs a new notice. Members have seen the token's signature, and could otherwise replay it
    // to admit the host while it is powered off.
    if (notice ? !this.#isNew(request.peer, notice) : this.#membership.hasLeft(request.peer)) return;
    const { cluster } = invitation.terms;
    if (cluster !== undefined && !mayBecomeNode(this.#membership, request.peer, cluster)) return;
    // The admission and the end of the invitation are one write. After a crash between two writes, the invitation would
    // admit a second host.
    const used = endsWithUse(invitation) ? [this.#invitationsWith(without(invitation.key))] : [];
    const host = { peer: request.peer, name: this.#membership.freeNameFor(request.peer, request.name, cluster) };
    const admission = this.#membership.hasLeft(host.peer)
      ? this.#returnOf(host, invitation)
      : { ...admissionOf(host, seconds), terms: invitation.terms };
    this.#sign([{ ...admission, invitation: invitation.key, sequence: notice?.sequence ?? 0 }, ...used]);
  }

  #isFresh({ peer, time }: AdmissionRequest, invitation: Invitation): boolean {
    const { crypto, mesh, seconds } = this.#context;
    const challenge = mesh.joinChallenge(invitation, peer);
    if (!challenge) return true;
    return (
      time !== undefined && isRecent(time, seconds, challenge) && isJoinTimeOf(crypto, peer, mesh.recoveryKey, time)
    );
  }

  #decidesAbout(invitation: OpenInvitation): boolean {
    const { reachableAdmins, isPauseOver } = this.#context;
    return decidingAdmin(invitation, reachableAdmins) === this.#self && (invitation.uses === 1 || isPauseOver);
  }

  /**
   * Returns the admission of a host that comes back. The host keeps its earlier terms of membership, such as the
   * networks that it may use. A different token can only narrow them.
   */
  #returnOf(host: NamedPeer, invitation: Invitation): HostStatement {
    const before = this.#statementOf(host);
    const terms = before.invitation === invitation.key ? before.terms : strictestOf([before.terms, invitation.terms]);
    return renamed({ ...before, terms }, this.#membership.freeNameFor(host.peer, before.name));
  }

  /**
   * Signs that an ephemeral member has left, or that it stays, as its notice (a signed request, see notice.ts) asks. A
   * statement that it stays voids an earlier notice of leaving that no admin has answered.
   */
  honourNotice(peer: PeerKey, notice: Notice): void {
    const { state, terms } = this.#membership.standingOf(peer);
    if (!this.#membership.isAdmin(this.#self) || state !== "member" || terms.ephemeralSeconds === undefined) return;
    if (!this.#isNew(peer, notice) || this.#isFull()) return;
    const statement = { ...this.#statementOf({ peer, name: "" }), sequence: notice.sequence };
    if (notice.leaves) this.#sign([{ ...statement, left: true, releaseSeconds: this.#releaseSecondsOf(peer) }]);
    else if (this.#mayRenew(statement)) this.#sign([statement]);
  }

  /**
   * Whether this admin may sign that the host stays. Another admin may have honoured the host's notice of leaving and
   * admitted another host in its place. A token for one host must not end up with two members that way.
   */
  #mayRenew({ peer, invitation }: HostStatement): boolean {
    const open = this.#membership.invitations().find(({ key }) => key === invitation);
    // Without this check, an admin that was restored from a backup would readmit a host that departed long ago.
    if (!open || open.expires <= this.#context.seconds) return false;
    return open.uses > 1 || adminForNotices(this.#membership, peer) === this.#self;
  }

  /** Whether the host signed the notice, and no admin has honoured this notice or a later one. */
  #isNew(peer: PeerKey, notice: Notice): boolean {
    const { crypto, mesh, seconds } = this.#context;
    if (notice.sequence <= this.#membership.sequenceOf(peer)) return false;
    // Each record makes all members write to their disks, so a host may return at most once a second by our clock. A
    // host that is ignored here repeats its notice.
    const own = this.#membership.statementsAbout(peer).find(({ statement }) => statement.author === this.#self);
    const isTooSoon = own !== undefined && own.statement.value.sequence > 0 && own.statement.value.at === seconds;
    return (notice.leaves || !isTooSoon) && isNoticeOf(crypto, peer, mesh.recoveryKey, notice);
  }

  /**
   * Returns the `releaseSeconds` (the quarantine of the addresses) for ending an ephemeral host's membership. Only the
   * admin that admitted the host reclaims its addresses, so any other admin gets `deferredRelease`. Otherwise both
   * sides of a partition could reclaim them.
   */
  #releaseSecondsOf(peer: PeerKey): number {
    return this.#membership.admitterOf(peer) === this.#self ? releaseSeconds : deferredRelease;
  }

  /**
   * Signs again the ejections and departures that another admin signed in this admin's absence, and whose addresses it
   * left for this admin to reclaim. Cost: O(hosts).
   */
  acceptDeferred(): void {
    const statements = [...this.#membership.hosts()].flatMap((peer) => {
      const ending = this.#membership.ejectionOf(peer);
      if (!ending || !isDeferred(ending.value)) return [];
      if ((this.#membership.admitterOf(peer) ?? ending.author) !== this.#self) return [];
      const { ejected, left, keepsToken } = ending.value;
      return { ...this.#statementOf(ending.value), ejected, left, keepsToken, releaseSeconds };
    });
    if (statements.length > 0) this.#sign(statements);
  }

  /**
   * Ejects a Kubernetes node at the request of a host that has the token of the node's cluster. That token cannot eject
   * a host outside the cluster, or an admin.
   */
  ejectNode(request: AdmissionRequest): void {
    const { crypto, mesh, seconds } = this.#context;
    const invitation = this.#membership.invitations().find(({ key }) => key === request.invitation);
    if (invitation?.issuer !== this.#self || invitation.expires <= seconds) return;
    const { state, terms } = this.#membership.standingOf(request.peer);
    if (state !== "member" || terms.cluster === undefined || terms.cluster !== invitation.terms.cluster) return;
    // The addresses need no quarantine: a node that returns gets a new key.
    if (isInvited(crypto, mesh.recoveryKey, request.peer, request)) this.#sign([this.#ejectionOf(request, 0, true)]);
  }

  /** Ejects ephemeral hosts that have been absent for too long. Their invitations stay valid. */
  ejectGone(peers: readonly PeerKey[]): void {
    const nameOf = (peer: PeerKey) => this.#membership.nameOf(peer);
    this.#sign(peers.map((peer) => this.#ejectionOf({ peer, name: nameOf(peer) }, this.#releaseSecondsOf(peer), true)));
  }

  /** Makes the mesh forget the ephemeral hosts that departed long ago, except for those that the ring still needs. */
  forgetDeparted(neededByRing: ReadonlySet<PeerKey>): void {
    const floor = nextFloor(this.#context.mesh, this.#self, neededByRing, this.#context.seconds);
    if (floor) this.#sign([floor]);
  }

  #invite({
    secret,
    uses,
    seconds,
    terms = noTerms,
  }: Extract<AdminRequest, { readonly kind: "invite" }>): MembersReply {
    if (this.#isFull()) return full;
    if (!fitsRecord(terms)) return tooManyNetworks;
    const taken =
      terms.cluster !== undefined && clusterNameRefusal(this.#membership, terms.cluster, this.#context.seconds);
    if (taken) return taken;
    const { key } = invitationKeys(this.#context.crypto, secret);
    const expires = Math.min(this.#context.seconds + seconds, neverExpires);
    const statement = this.#invitationsWith((open) => [...open, { key, uses, expires, terms }]);
    // Open invitations may fill only half of the record, so that room remains for cancellations.
    if (
      statement.open.length > invitationsMax ||
      encodeStatement({ ...statement, cancelled: [] }).length > contentBytesMax / 2
    )
      return changeRefused(
        "ADMIN_FULL",
        `${statement.open.length - 1} invitations are already open; remove some with weave invite rm ID`,
      );
    this.#sign([statement]);
    return changeDone;
  }

  #cancel(key: PeerKey): MembersReply {
    const invitation = this.#membership.invitations().find((open) => open.key === key);
    if (!invitation) return changeRefused("INVITATION_UNKNOWN", "no such open invitation");
    const statement = this.#invitationsWith(without(key), invitation.issuer === this.#self ? [] : [invitation]);
    if (statement.cancelled.length > invitationsMax)
      return changeRefused(
        "ADMIN_FULL",
        "this admin cannot remove any more invitations; run the command on the admin that created the invitation",
      );
    this.#sign([statement]);
    return changeDone;
  }

  /** Ends those of the invitations that this admin has issued. */
  withdrawOwn(invitations: readonly OpenInvitation[]): void {
    const own = new Set(invitations.flatMap(({ issuer, key }) => (issuer === this.#self ? key : [])));
    if (own.size > 0) this.#sign([this.#invitationsWith((open) => open.filter(({ key }) => !own.has(key)))]);
  }

  #admitNode({ peer, name, cluster }: Extract<AdminRequest, { readonly kind: "admit-node" }>): MembersReply {
    if (peer !== this.#self && !mayBecomeNode(this.#membership, peer, cluster))
      return nodeKeyRefusal(this.#membership, { peer, name }, cluster) ?? changeDone;
    if (this.#membership.shortIds.isTaken(peer))
      return changeRefused(
        "API_REQUEST_INVALID",
        `cannot admit ${name}: another host has the same short ID. Give the node a new key`,
      );
    if (this.#isFull()) return full;
    const before = this.#statementOf({ peer, name: this.#membership.freeNameFor(peer, name, cluster) });
    this.#sign([{ ...before, terms: { ...before.terms, cluster } }]);
    return changeDone;
  }

  #admit({ peer, name, isNewKey = false }: Extract<AdminRequest, { readonly kind: "admit" }>): MembersReply {
    const host = { peer, name };
    if (this.#membership.isMember(host.peer)) return changeDone;
    // A host whose terms of membership are unknown is refused, because its token may have confined it to some networks.
    // In a mesh with a password, no host has terms.
    const mayHaveTerms = !isNewKey && this.#context.password === undefined;
    if (mayHaveTerms && !this.#membership.knowsTermsOf(peer)) return admissionUnknown(host);
    if (this.#isFull() && this.#membership.standingOf(host.peer).state === "unknown") return full;
    // Another member may have taken the name of a returning host, which then gets a free name.
    const statement = this.#statementOf(host);
    if (!this.#hasRoomFor([statement])) return full;
    const isKnown = this.#membership.wasMember(host.peer);
    this.#sign([isKnown ? renamed(statement, this.#membership.freeNameFor(host.peer, statement.name)) : statement]);
    const ejection = this.#membership.standingOf(host.peer).proof.at(-1);
    if (!ejection || this.#membership.isMember(host.peer)) return changeDone;
    const admin = this.#membership.nameOf(ejection.author);
    return changeRefused(
      "REMOVED_BY_ANOTHER",
      `admin ${admin} also removed ${host.name}; run the command on that admin too`,
    );
  }

  #rename({ peer, name }: NamedPeer): MembersReply {
    const naming = this.#membership.namingOf(peer);
    if (!this.#membership.isMember(peer))
      return changeRefused("PEER_UNKNOWN", `cannot rename ${naming.name || "this host"}: it is not a member`);
    if (!isHostName(name))
      return changeRefused(
        "API_REQUEST_INVALID",
        `${JSON.stringify(name)} is not a valid name. Use 1 to 63 letters, digits, hyphens, underscores or dots, starting and ending with a letter or digit`,
      );
    if (this.#membership.freeNameFor(peer, name) !== name)
      return changeRefused("HOST_NAME_TAKEN", `another host is already named ${name}. Rename or remove it first`);
    if (naming.name === name) return changeDone;
    // The rename copies this admin's existing statement about the host. That statement may be an ejection, which has no
    // effect while the host is an admin. The rename must not turn it into an admission.
    const own = this.#membership.statementsAbout(peer).find(({ statement }) => statement.author === this.#self);
    if (!own && this.#isFull()) return full;
    const before = own?.statement.value ?? this.#statementOf({ peer, name });
    const basis = before.ejected || before.left ? undefined : this.#membership.basisFor(peer, this.#self);
    this.#sign([renamed({ ...before, ...naming, basis }, name)]);
    return changeDone;
  }

  #confine({ peer, name, networks }: Extract<AdminRequest, { readonly kind: "confine" }>): MembersReply {
    if (!this.#membership.isMember(peer))
      return changeRefused("PEER_UNKNOWN", `cannot confine ${name}: it is not a member`);
    if (this.#membership.isAdmin(peer))
      return networks === undefined
        ? changeDone
        : changeRefused(
            "HOST_IS_ADMIN",
            `cannot confine ${name}: it is an admin. Run weave admin rotate on another host first, or weave admin rm ${name} if ${name} never had the recovery phrase`,
          );
    // A repeated request must not raise the revision of the terms. The higher revision wins when a partition heals, so
    // the repetition would override another admin's change.
    if (areSameNetworks(this.#membership.originOf(peer).terms.networks, networks)) return changeDone;
    const statements = this.#membership.statementsAbout(peer);
    if (this.#isFull() && !statements.some(({ statement }) => statement.author === this.#self)) return full;
    const before = this.#statementOf({ peer, name });
    const terms = { ...before.terms, networks };
    if (!fitsRecord(terms)) return tooManyNetworks;
    const basis = this.#membership.basisFor(peer, this.#self);
    this.#sign([{ ...before, terms, basis, revision: Math.min(before.revision + 1, changesMax) }]);
    // Check that the new terms took effect. Another admin's terms still apply only if the revision could not rise,
    // because it is at its maximum. The thief of an admin's key may have set it so.
    if (this.#membership.originOf(peer).terms.networks?.length === networks?.length) return changeDone;
    return changeRefused("ADMIN_FULL", `another admin still confines ${name}: run the command on the other admins too`);
  }

  #eject(host: Extract<AdminRequest, { readonly kind: "eject" }>): MembersReply {
    // Ejecting a cluster's node never cancels the invitation, because the cluster's other nodes depend on it.
    const keepsToken = host.keepsToken === true || this.#membership.standingOf(host.peer).terms.cluster !== undefined;
    if (host.peer === this.#self)
      return changeRefused("HOST_IS_SELF", "an admin cannot remove itself; run the command on another admin");
    if (this.#membership.isAdmin(host.peer)) return mustBeDismissed(host);
    const ejection = this.#ejectionOf(host, host.releaseSeconds, keepsToken);
    if (!this.#hasRoomFor([ejection])) return noRoomToEject;
    let cancelled = changeDone;
    // Cancel the invitation before the ejection: after a crash in between, the host must not rejoin under a new key.
    for (const { statement } of keepsToken ? [] : this.#membership.statementsAbout(host.peer)) {
      const reply = statement.value.invitation ? this.#cancel(statement.value.invitation) : changeDone;
      if (!reply.ok && reply.code === "ADMIN_FULL") cancelled = reply;
    }
    const own = this.#membership.statementsAbout(host.peer).find(({ statement }) => statement.author === this.#self)
      ?.statement.value;
    // A repeated ejection must not extend the quarantine of the host's addresses.
    if (
      !own?.ejected ||
      own.releaseSeconds > host.releaseSeconds ||
      own.keepsToken !== keepsToken ||
      isForgettable(own)
    )
      this.#sign([hasForgettableTerms(ejection) ? { ...ejection, pinned: true } : ejection]);
    return cancelled.ok
      ? changeDone
      : changeRefused(cancelled.code, `${host.name} was removed, but its token is still valid: ${cancelled.message}`);
  }

  /** Returns a new admission of the host, which repeats the name and the terms that the host had. */
  #statementOf(host: NamedPeer): HostStatement {
    const naming = this.#membership.wasMember(host.peer) && this.#membership.namingOf(host.peer);
    return { ...admissionOf(host, this.#context.seconds), ...this.#membership.originOf(host.peer), ...naming };
  }

  #ejectionOf(host: NamedPeer, afterSeconds: number, keepsToken: boolean): HostStatement {
    const termsUnknown = !this.#membership.knowsTermsOf(host.peer);
    return { ...this.#statementOf(host), ejected: true, releaseSeconds: afterSeconds, keepsToken, termsUnknown };
  }

  #recover(recoveryKey: Identity | undefined, dismiss: readonly PeerKey[]): MembersReply {
    const { mesh, present, seconds } = this.#context;
    if (recoveryKey?.key !== mesh.recoveryKey)
      return changeRefused("RECOVERY_PHRASE_WRONG", "this recovery phrase was replaced, or belongs to another mesh");
    if (!this.#hasVersionsLeft) return versionsUsedUp;
    if (this.#membership.wasAdmin(this.#self) && this.#membership.standingOf(this.#self).state === "removed")
      return changeRefused(
        "NOT_AN_ADMIN",
        "this admin was removed, so its key may have been stolen; run weave reset and rejoin the mesh first",
      );
    if (dismiss.includes(this.#self))
      return changeRefused("HOST_IS_SELF", "a host cannot demote itself; run the command on another host");
    if (!this.#hasPlace) return noPlace;
    const stranger = dismiss.find((peer) => !this.#membership.wasAdmin(peer));
    if (stranger)
      return changeRefused("NOT_AN_ADMIN", `cannot demote ${this.#membership.nameOf(stranger)}: it is not an admin`);
    const warnings = this.#revivalWarnings(this.#membership);
    this.#context.write(recoveryKey, [this.#ownAppointment()]);
    const dismissed = new Set(dismiss.filter((peer) => this.#membership.isAdmin(peer)));
    if (dismissed.size === 0) return doneWith(warnings);
    const succession = { self: this.#self, dismissed, present, seconds };
    const omitted = this.#inherit(this.#membership, successionOf(this.#membership, succession), succession);
    const cancelled = this.#membership.cancelledOfOthers(dismissed);
    if (cancelled.length > 0) this.#sign([this.#invitationsWith((open) => open, cancelled)]);
    const dismissals = [...dismissed].map((peer) => appointmentOf(peer, this.#membership.nameOf(peer), true, seconds));
    // This host's appointment is signed last, so that it is the newest record. If two admins dismiss each other on two
    // sides of a partition, the one that acted later then remains an admin.
    this.#context.write(recoveryKey, [...dismissals, this.#ownAppointment()]);
    return doneWith([
      ...warnings,
      ...lossWarnings(omitted, this.#membership),
      ...absenceWarnings(this.#membership, succession),
    ]);
  }

  /** Warns a dismissed admin of its void shared values and address tokens, to which `since` does not apply. */
  #revivalWarnings(before: Membership): readonly string[] {
    if (!before.dismissals().has(this.#self)) return [];
    return [
      "this host was an admin before. Policies, approvals and address takeovers that were discarded when it was demoted can take effect again. Check the output of weave export and weave status ipam",
    ];
  }

  get #mayAppointItself(): boolean {
    const isMember = this.#membership.standingOf(this.#self).state === "member";
    return this.#context.password !== undefined && isMember && this.#hasVersionsLeft;
  }

  /** False if a thief of this dismissed admin's key has signed a version that leaves too little room above it. */
  get #hasVersionsLeft(): boolean {
    return this.#context.mesh.nextSince() <= versionMax / 2;
  }

  /** Whether this host can be appointed. Beyond `adminsMax`, a new appointment would displace the oldest. */
  get #hasPlace(): boolean {
    return this.#membership.wasAdmin(this.#self) || this.#membership.appointments().length < adminsMax;
  }

  #isFull(): boolean {
    return this.#context.mesh.records.usage(this.#self).records >= admissionsMax;
  }

  #ownAppointment(known = this.#membership): MemberStatement {
    const { mesh, seconds } = this.#context;
    const wanted = known.nameOf(this.#self) || this.#context.name;
    const name = known.isMember(this.#self) ? wanted : known.freeNameFor(this.#self, wanted);
    const since = mesh.nextSince();
    return { ...appointmentOf(this.#self, name, false, seconds), ...(since > 0 && { since }) };
  }

  #invitationsWith(change: InvitationsChange, cancelled: readonly Invitation[] = []): InvitationsStatement {
    const moment = { seconds: this.#context.seconds, isListed: (key: PeerKey) => this.#membership.isListed(key) };
    return changedInvitations(this.#membership.invitationsOf(this.#self), moment, change, cancelled);
  }

  /** Whether this admin can sign the statements without displacing its oldest ones, which may be admissions. */
  #hasRoomFor(statements: readonly MemberStatement[]): boolean {
    const { records } = this.#context.mesh;
    const added = statements.filter(
      (statement) => statement.kind === "host" && records.at(statementKey(this.#self, statement)).length === 0,
    );
    // The last record stays free for this admin's invitations.
    return added.length === 0 || records.usage(this.#self).records + added.length < statementsMax;
  }

  #sign(statements: readonly MemberStatement[]): void {
    // Only automatic ejections and departures get this far without room. Their hosts stay listed, and
    // `weave host rm` then reports the limit.
    if (!this.#hasRoomFor(statements)) return;
    this.appointByPassword();
    this.#context.write(this.#context.identity, statements);
  }
}

const noPlace = changeRefused(
  "ADMIN_FULL",
  `the mesh has reached its lifetime limit of ${adminsMax} admins; run the command on an existing admin`,
);
const versionsUsedUp = changeRefused(
  "NOT_AN_ADMIN",
  "this host's key has signed a record with an impossible date, so the key may have been stolen; run weave reset and rejoin the mesh first",
);
const tooManyNetworks = changeRefused(
  "API_REQUEST_INVALID",
  "too many networks to fit in a host's record; specify fewer, or allow all networks",
);
const full = changeRefused(
  "ADMIN_FULL",
  `this admin has reached its limit of ${admissionsMax} admitted hosts; make another host an admin with weave admin add`,
);
const noRoomToEject = changeRefused(
  "ADMIN_FULL",
  `this admin has reached its limit of ${statementsMax} records; run the command on another admin, or add one with weave admin add`,
);

function displacedAdminWarning({ name }: NamedPeer): string {
  return `the mesh has reached its lifetime limit of ${adminsMax} admins, so it no longer records that ${name} was an admin. Address ranges that ${name} assigned may no longer have an owner; check weave status ipam`;
}

function renamed(statement: HostStatement, name: string): HostStatement {
  if (name === statement.name) return statement;
  return { ...statement, name, renames: Math.min(statement.renames + 1, changesMax) };
}

function areSameNetworks(first: Terms["networks"], second: Terms["networks"]): boolean {
  if (first === undefined || second === undefined) return first === second;
  return (
    first.length === second.length &&
    first.every((network) => second.some((candidate) => isSameNetwork(network, candidate)))
  );
}

function without(key: PeerKey): InvitationsChange {
  return (open) => open.filter((invitation) => invitation.key !== key);
}

function mustBeDismissed({ name }: NamedPeer): MembersReply {
  return changeRefused("HOST_IS_ADMIN", `${name} is an admin; demote it first with weave admin rm HOST`);
}

function admissionUnknown({ name }: NamedPeer): MembersReply {
  const host = name || "the host";
  return changeRefused(
    "ADMISSION_UNKNOWN",
    `cannot readmit ${host}: this admin has not received the host's admission record, so it does not know which networks the host may use. Try again when this admin is connected to the other hosts. If that does not help, run weave reset on ${host} and join with a new token`,
  );
}
