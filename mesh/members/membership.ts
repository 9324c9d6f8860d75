/**
 * The members of a mesh, computed as a pure function of its records, so hosts with the same records agree.
 * The result depends on no clock, no vote and no order of arrival.
 *
 * A host is a member if it is an admin, or if an admin or the recovery key admitted it and no admin ejects it. The
 * recovery key alone appoints and dismisses admins. Statements of a dismissed admin are deleted. An ephemeral host that
 * has left is unknown again.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { maxOf } from "../../base/lists.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { SignedRecord } from "../../gossip/record-set.ts";
import { type FloorStatement, hasForgettableTerms, isForgettable, voids } from "./floor.ts";
import { freeName } from "./host-name.ts";
import { ShortIds } from "./short-ids.ts";
import {
  type AdminStatement,
  clusterKeysMax,
  endsWithUse,
  firstValidVersion,
  type HostStatement,
  type Invitation,
  type InvitationsStatement,
  type MemberStatement,
} from "./statement.ts";
import { enforceable, noTerms, strictestOf, type Terms } from "./terms.ts";

export type MemberRecord = SignedRecord<MemberStatement>;
type HostRecord = SignedRecord<HostStatement>;
type AdminRecord = SignedRecord<AdminStatement>;

/** Whether a host may take part, and which admin decided that. */
export interface Standing {
  readonly state: "admin" | "member" | "removed" | "unknown";
  /** The records that prove the state to another host. In the state `unknown` there are some only if the host left. */
  readonly proof: readonly MemberRecord[];
  /** The terms of the host's membership, as this host enforces them. Of these, only `cluster` applies to an admin. */
  readonly terms: Terms;
}

export interface OpenInvitation extends Invitation {
  readonly issuer: PeerKey;
  /**
   * The number of hosts that joined with the invitation. Hosts that have left do not count, nor do those that were
   * ejected with `keepsToken`. It can exceed `uses` after a partition.
   */
  readonly used: number;
}

const unknown: Standing = { state: "unknown", proof: [], terms: noTerms };

export class Membership {
  readonly shortIds: ShortIds;
  readonly #recoveryKey: PeerKey;
  /** The appointment or dismissal of each current or former admin, by the admin's key. */
  readonly #appointments = new Map<PeerKey, AdminRecord>();
  /** The statements about each host, by the host's key. There is at most one from each author. */
  readonly #statements = new Map<PeerKey, readonly HostRecord[]>();
  /** Each admin's list of open and cancelled invitations, by the admin's key. */
  readonly #invitations = new Map<PeerKey, InvitationsStatement>();
  /** The statements about hosts that joined with each invitation, by the invitation's key. */
  readonly #uses = new Map<PeerKey, Set<HostRecord>>();
  /** The floors of all admins, by record id. */
  readonly #floors = new Map<string, SignedRecord<FloorStatement>>();
  /** This field and the next three are caches, which `#index` invalidates. */
  readonly #standings = new Map<PeerKey, Standing>();
  #admins: readonly AdminRecord[] | undefined;
  #dismissals: ReadonlyMap<PeerKey, string> | undefined;
  #open: readonly OpenInvitation[] | undefined;

  constructor(crypto: Crypto, recoveryKey: PeerKey) {
    this.shortIds = new ShortIds(crypto, this);
    this.#recoveryKey = recoveryKey;
  }

  /** Applies a change of the record set to the indexes. */
  update(added: Iterable<MemberRecord>, removed: Iterable<MemberRecord> = []): void {
    for (const record of removed) this.#index(record, false);
    for (const record of added) this.#index(record, true);
  }

  #index(record: MemberRecord, isAdded: boolean): void {
    const { author, value } = record;
    this.#open = undefined;
    if (value.kind === "floor") {
      put(this.#floors, record.id, isAdded && (record as SignedRecord<FloorStatement>));
      this.#standings.clear();
    } else if (value.kind === "invitations") put(this.#invitations, author, isAdded && value);
    else if (value.kind === "admin") {
      put(this.#appointments, value.peer, isAdded && (record as AdminRecord));
      this.shortIds.update(value.peer, this.wasMember(value.peer));
      this.#admins = undefined;
      this.#dismissals = undefined;
      this.#standings.clear();
    } else {
      const statements = (this.#statements.get(value.peer) ?? []).filter((statement) => statement.author !== author);
      if (isAdded) statements.push(record as HostRecord);
      put(this.#statements, value.peer, statements.length > 0 && statements);
      this.shortIds.update(value.peer, this.wasMember(value.peer));
      this.#standings.delete(value.peer);
      if (!value.invitation) return;
      const uses = this.#uses.get(value.invitation) ?? new Set();
      if (isAdded) uses.add(record as HostRecord);
      else uses.delete(record as HostRecord);
      put(this.#uses, value.invitation, uses.size > 0 && uses);
    }
  }

  isAdmin(peer: PeerKey): boolean {
    return this.#appointments.get(peer)?.value.dismissed === false;
  }

  /** Whether the host is an admin or a dismissed admin. Once true, it stays true. */
  wasAdmin(peer: PeerKey): boolean {
    return this.#appointments.has(peer);
  }

  /** Returns the lowest version of the host's statements that counts. It is 0 unless the host was ever dismissed. */
  firstValidVersionOf(peer: PeerKey): number {
    const appointment = this.#appointments.get(peer);
    return appointment ? firstValidVersion(appointment.value) : 0;
  }

  isMember(peer: PeerKey): boolean {
    const { state } = this.standingOf(peer);
    return state === "admin" || state === "member";
  }

  /** Whether any record about the host exists. A floor deletes records, and so does the dismissal of their author. */
  wasMember(peer: PeerKey): boolean {
    return this.wasAdmin(peer) || this.#statements.has(peer);
  }

  standingOf(peer: PeerKey): Standing {
    // Outsiders can make us look up any number of keys, so do not cache unknown ones.
    if (!this.wasMember(peer)) return unknown;
    return this.#standings.getOrInsertComputed(peer, () => this.#findStanding(peer));
  }

  /**
   * Finds the statement that decides the host's state. An ejection wins, then the statement that answers the host's
   * latest notice of leaving or returning. Among admissions the oldest wins, so that the proof names the admin that
   * admitted the host first.
   */
  #findStanding(peer: PeerKey): Standing {
    const appointment = this.#appointments.get(peer);
    const statements = this.statementsAbout(peer);
    const terms = enforceable(newestTerms(statements.map(({ statement }) => statement.value)));
    if (appointment?.value.dismissed === false)
      return { state: "admin", proof: [appointment], terms: { ...noTerms, cluster: terms.cluster } };
    const deciding = statements.filter(({ statement }) => !this.hasLostBasis(statement.value));
    const [first] = deciding.toSorted(
      ({ statement: a }, { statement: b }) =>
        Number(b.value.ejected) - Number(a.value.ejected) ||
        (a.value.ejected ? 0 : b.value.sequence - a.value.sequence || Number(a.value.left) - Number(b.value.left)) ||
        a.value.releaseSeconds - b.value.releaseSeconds ||
        a.version - b.version,
    );
    if (!first) {
      const admission = this.passwordAdmissionOf(peer);
      return admission ? { state: "member", proof: [admission], terms: noTerms } : { ...unknown, terms };
    }
    const { ejected, left } = first.statement.value;
    const proof = [first.admin, first.statement];
    if (ejected) return { state: "removed", proof, terms };
    return { state: left ? "unknown" : "member", proof, terms };
  }

  /** Whether the statement only renames or confines a host, and the admission on which it rests is void. */
  hasLostBasis({ basis }: HostStatement): boolean {
    if (!basis) return false;
    if (!this.isAdmin(basis.author) || basis.version < this.firstValidVersionOf(basis.author)) return true;
    return [...this.#floors.values()].some(
      ({ author, value }) => author === basis.author && voids(value, basis.version),
    );
  }

  /**
   * Returns the admission on which `admin` bases a rename or confinement of a member, or undefined if the mesh never
   * forgets that admission. An admin with outdated records would otherwise readmit a forgotten host.
   */
  basisFor(peer: PeerKey, admin: PeerKey): HostStatement["basis"] {
    const admissions = this.#admissionsOf(peer);
    const source = admissions.find(({ author }) => author === admin) ?? admissions[0];
    if (!source || source.value.basis) return source?.value.basis;
    return isForgettable(source.value) ? { author: source.author, version: source.version } : undefined;
  }

  /** Whether the host has left by its own notice, and has not returned. */
  hasLeft(peer: PeerKey): boolean {
    const { state, proof } = this.standingOf(peer);
    return state === "unknown" && proof.length > 0;
  }

  /**
   * Returns the sequence number of the host's latest notice of leaving or returning (notice.ts) that an admin has acted
   * on, or 0 if there is none.
   */
  sequenceOf(peer: PeerKey): number {
    return maxOf(
      this.statementsAbout(peer).map(({ statement }) => statement.value.sequence),
      0,
    );
  }

  /**
   * Returns the admin that admitted the host at its latest return, or else the admin that admitted it first.
   * Undefined if no current admin's statement about the host is an admission.
   */
  admitterOf(peer: PeerKey): PeerKey | undefined {
    return this.#admissionsOf(peer)[0]?.author;
  }

  /** Returns the statements that admit the host. Those of its latest return come first, and of these the oldest. */
  #admissionsOf(peer: PeerKey): readonly HostRecord[] {
    return this.statementsAbout(peer)
      .map(({ statement }) => statement)
      .filter(({ value }) => !value.ejected && !value.left && !this.hasLostBasis(value))
      .toSorted((a, b) => b.value.sequence - a.value.sequence || a.version - b.version);
  }

  /** Returns the invitation and terms that the next statement about a host must repeat. */
  originOf(peer: PeerKey): Pick<HostStatement, "invitation" | "terms" | "revision" | "sequence" | "pinned"> {
    const statements = this.#statementsWithTerms(peer).map(({ value }) => value);
    const terms = newestTerms(statements);
    // If a forgettable statement replaced a lasting one, the lasting one could be replayed after the next floor.
    const isLasting = this.statementsAbout(peer).some(({ statement }) => !isForgettable(statement.value));
    return {
      invitation: statements.toSorted((a, b) => b.sequence - a.sequence).find(({ invitation }) => invitation)
        ?.invitation,
      sequence: this.sequenceOf(peer),
      terms,
      ...(isLasting && hasForgettableTerms({ terms }) && { pinned: true }),
      revision: revisionOf(statements),
    };
  }

  /**
   * False if no record shows on which terms the host was a member: the key is new, or its admission has not arrived
   * here.
   */
  knowsTermsOf(peer: PeerKey): boolean {
    return this.wasAdmin(peer) || this.#statementsWithTerms(peer).length > 0;
  }

  /** Returns the statements about the host that carry its terms, sorted by author. */
  #statementsWithTerms(peer: PeerKey): readonly HostRecord[] {
    return (this.#statements.get(peer) ?? [])
      .filter(({ value }) => !value.termsUnknown)
      .toSorted((a, b) => (a.author < b.author ? -1 : 1));
  }

  /** Returns the host's signed name, or an empty string if it is unknown. */
  nameOf(peer: PeerKey): string {
    return this.namingOf(peer).name;
  }

  /** Returns the host's newest name, which the next statement about the host must repeat. */
  namingOf(peer: PeerKey): Pick<HostStatement, "name" | "renames"> {
    const appointment = this.#appointments.get(peer);
    const records = [...(this.#statements.get(peer) ?? []), ...(appointment ? [appointment] : [])];
    const renamesIn = ({ value }: MemberRecord) => (value.kind === "host" ? value.renames : 0);
    const [newest] = records.toSorted(
      (a, b) => renamesIn(b) - renamesIn(a) || b.version - a.version || (a.author < b.author ? -1 : 1),
    );
    return { name: newest?.value.name ?? "", renames: newest ? renamesIn(newest) : 0 };
  }

  /**
   * Returns `wanted`, or a similar name if another member has that name. Nodes of `cluster` do not count, because a
   * Kubernetes node that gets a new key needs its name while its former key is still a member. Cost: O(hosts).
   */
  freeNameFor(peer: PeerKey, wanted: string, cluster?: string): string {
    const counts = (host: PeerKey) => cluster === undefined || this.standingOf(host).terms.cluster !== cluster;
    const others = [...this.hosts()].filter((host) => host !== peer && this.isMember(host) && counts(host));
    const taken = new Set(others.map((host) => this.nameOf(host).toLowerCase()));
    return freeName(wanted, (name) => taken.has(name));
  }

  /** Returns the statements of current admins about the host, each with its author's appointment. */
  statementsAbout(peer: PeerKey): readonly { readonly admin: AdminRecord; readonly statement: HostRecord }[] {
    return this.admins().flatMap((admin) => {
      const statement = this.#statementOf(admin.value, peer);
      return statement ? { admin, statement } : [];
    });
  }

  /** Returns the admission that the host signed itself, with the recovery key that is derived from the password. */
  passwordAdmissionOf(peer: PeerKey): HostRecord | undefined {
    return this.#statements.get(peer)?.find(({ author }) => author === this.#recoveryKey);
  }

  /** The appointments of the current admins. */
  admins(): readonly AdminRecord[] {
    this.#admins ??= this.appointments().filter(({ value }) => !value.dismissed);
    return this.#admins;
  }

  /** The dismissed admins, each with the id of the record that dismisses it. */
  dismissals(): ReadonlyMap<PeerKey, string> {
    this.#dismissals ??= new Map(
      this.appointments().flatMap(({ id, value }) => (value.dismissed ? [[value.peer, id]] : [])),
    );
    return this.#dismissals;
  }

  /**
   * Returns the record of the host's ejection or departure; of several, the one with the shortest quarantine of its
   * addresses. Undefined if the host is not ejected and has not left.
   */
  ejectionOf(peer: PeerKey): HostRecord | undefined {
    const { state, proof } = this.standingOf(peer);
    return state === "removed" || state === "unknown" ? (proof.at(-1) as HostRecord) : undefined;
  }

  /** All hosts that have a statement or were ever admins. */
  hosts(): ReadonlySet<PeerKey> {
    return new Set([...this.#appointments.keys(), ...this.#statements.keys()]);
  }

  /**
   * Returns the invitations that are not cancelled, including those that are used up until an ejection frees a use. The
   * caller checks their expiry.
   */
  invitations(): readonly OpenInvitation[] {
    this.#open ??= this.#findInvitations();
    return this.#open;
  }

  #findInvitations(): readonly OpenInvitation[] {
    const issuers = this.admins().map(({ value }) => value.peer);
    const cancelled = new Set(this.#cancelledBy(issuers).map(({ key }) => key));
    return issuers.flatMap((issuer) =>
      (this.invitationsOf(issuer)?.open ?? [])
        // An admin with a restored disk may list a single-use invitation as open although it was used.
        .filter(
          (invitation) =>
            !cancelled.has(invitation.key) && !(endsWithUse(invitation) && this.#uses.has(invitation.key)),
        )
        .map((invitation) => ({ issuer, ...invitation, used: this.#used(invitation.key) })),
    );
  }

  #used(invitation: PeerKey): number {
    const holdsPlace = ({ peer, sequence }: HostStatement) => {
      if (this.standingOf(peer).state === "unknown" || this.ejectionOf(peer)?.value.keepsToken) return false;
      // An older statement does not count if the host has since returned with another invitation.
      return sequence >= this.sequenceOf(peer) || this.originOf(peer).invitation === invitation;
    };
    const statements = Array.from(this.#uses.get(invitation) ?? [], ({ value }) => value);
    return new Set(statements.filter(holdsPlace).map(({ peer }) => peer)).size;
  }

  /** Returns the invitation unless it is unknown, used up or cancelled. The caller checks its expiry. */
  invitation(key: PeerKey): OpenInvitation | undefined {
    const open = this.invitations().find((listed) => listed.key === key && listed.used < listed.uses);
    const reusesPlaces = open?.terms.cluster !== undefined || open?.terms.ephemeralSeconds !== undefined;
    return reusesPlaces && (this.#uses.get(key)?.size ?? 0) >= clusterKeysMax ? undefined : open;
  }

  /** Whether any admin lists the invitation as open, even if another admin has cancelled it. */
  isListed(key: PeerKey): boolean {
    return this.admins().some(({ value }) =>
      this.invitationsOf(value.peer)?.open.some((invitation) => invitation.key === key),
    );
  }

  /** Returns the invitations that other admins list as open and that one of `admins` has cancelled. */
  cancelledOfOthers(admins: ReadonlySet<PeerKey>): readonly Invitation[] {
    const cancelled = new Set(this.#cancelledBy(admins).map(({ key }) => key));
    return this.admins()
      .flatMap(({ value }) => (admins.has(value.peer) ? [] : (this.invitationsOf(value.peer)?.open ?? [])))
      .filter(({ key }) => cancelled.has(key));
  }

  #cancelledBy(admins: Iterable<PeerKey>): readonly Invitation[] {
    return Array.from(admins).flatMap((admin) => this.invitationsOf(admin)?.cancelled ?? []);
  }

  invitationsOf(admin: PeerKey): InvitationsStatement | undefined {
    return this.#invitations.get(admin);
  }

  /** Returns the admins that are among the `present` peers, sorted by key. */
  presentAdmins(present: ReadonlySet<PeerKey>): readonly PeerKey[] {
    const admins = this.admins().map(({ value }) => value.peer);
    return admins.filter((peer) => present.has(peer));
  }

  /** Returns the records of all current and dismissed admins, sorted by key. */
  appointments(): readonly AdminRecord[] {
    // Sorted, so that all hosts name the same admin whatever the order of arrival.
    return [...this.#appointments.values()].toSorted((a, b) => (a.value.peer < b.value.peer ? -1 : 1));
  }

  #statementOf(admin: AdminStatement, peer: PeerKey): HostRecord | undefined {
    return this.#statements.get(peer)?.find(({ author }) => author === admin.peer);
  }
}

function revisionOf(statements: readonly HostStatement[]): number {
  return maxOf(
    statements.map(({ revision }) => revision),
    0,
  );
}

/**
 * Returns the terms with the highest revision: a change replaces the terms that its author knew.
 * Concurrent changes have the same revision, and the stricter terms then apply.
 */
function newestTerms(statements: readonly HostStatement[]): Terms {
  const newest = revisionOf(statements);
  return strictestOf(statements.flatMap(({ revision, terms }) => (revision === newest ? terms : [])));
}

/** Sets a map entry, or deletes it if `value` is false. */
function put<Key, T>(map: Map<Key, T>, key: Key, value: T | false): void {
  if (value === false) map.delete(key);
  else map.set(key, value);
}
