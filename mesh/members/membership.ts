/**
 * The members of a mesh: a pure function of its records, so hosts with the same records agree. There are no
 * clocks, votes or orders in it.
 *
 * A host is a member if it is an admin, or if an admin or the recovery key admitted it and no admin ejects it. The recovery key alone
 * appoints and dismisses admins. Statements of a dismissed admin are ignored. An ephemeral host that has left is unknown again.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { SignedRecord } from "../../gossip/record-set.ts";
import { freeName } from "./host-name.ts";
import {
  type AdminStatement,
  clusterKeysMax,
  endsWithUse,
  type HostStatement,
  type Invitation,
  type InvitationsStatement,
  type Statement,
} from "./statement.ts";
import { noTerms, strictestOf, type Terms } from "./terms.ts";

export type MemberRecord = SignedRecord<Statement>;
type HostRecord = SignedRecord<HostStatement>;
type AdminRecord = SignedRecord<AdminStatement>;

/** Whether a host may take part, and which admin decided that. */
export interface Standing {
  readonly state: "admin" | "member" | "ejected" | "unknown";
  /** The records that prove the state to another host. An unknown host has some only if it has left. */
  readonly proof: readonly MemberRecord[];
  /** An admin has none but its cluster. */
  readonly terms: Terms;
}

export interface OpenInvitation extends Invitation {
  readonly issuer: PeerKey;
  /** The hosts that joined with it, except those that have left or that an ejection replaced. It can exceed `uses` after a partition. */
  readonly used: number;
}

const unknown: Standing = { state: "unknown", proof: [], terms: noTerms };

export class Membership {
  readonly #recoveryKey: PeerKey;
  /** By the key of the admin, or of the dismissed one. */
  readonly #appointments = new Map<PeerKey, AdminRecord>();
  /** By the key of the host: a statement of each author. */
  readonly #statements = new Map<PeerKey, readonly HostRecord[]>();
  /** By author. */
  readonly #invitations = new Map<PeerKey, InvitationsStatement>();
  /** By invitation: the statements that name it. */
  readonly #uses = new Map<PeerKey, Set<HostRecord>>();
  /** Caches. */
  readonly #standings = new Map<PeerKey, Standing>();
  #admins: readonly AdminRecord[] | undefined;
  #dismissals: ReadonlyMap<PeerKey, string> | undefined;
  #open: readonly OpenInvitation[] | undefined;

  constructor(recoveryKey: PeerKey) {
    this.#recoveryKey = recoveryKey;
  }

  /** Follows the record set. */
  update(added: Iterable<MemberRecord>, removed: Iterable<MemberRecord> = []): void {
    for (const record of removed) this.#index(record, false);
    for (const record of added) this.#index(record, true);
  }

  #index(record: MemberRecord, isAdded: boolean): void {
    const { author, value } = record;
    this.#open = undefined;
    if (value.kind === "invitations") put(this.#invitations, author, isAdded && value);
    else if (value.kind === "admin") {
      put(this.#appointments, value.peer, isAdded && (record as AdminRecord));
      this.#admins = undefined;
      this.#dismissals = undefined;
      this.#standings.clear();
    } else {
      const statements = (this.#statements.get(value.peer) ?? []).filter((other) => other.author !== author);
      if (isAdded) statements.push(record as HostRecord);
      put(this.#statements, value.peer, statements.length > 0 && statements);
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

  /** Once true, it stays true. */
  wasAdmin(peer: PeerKey): boolean {
    return this.#appointments.has(peer);
  }

  isMember(peer: PeerKey): boolean {
    const { state } = this.standingOf(peer);
    return state === "admin" || state === "member";
  }

  /** Whether an admin ever spoke about the host. Once true, it stays true. */
  wasMember(peer: PeerKey): boolean {
    return this.wasAdmin(peer) || this.#statements.has(peer);
  }

  standingOf(peer: PeerKey): Standing {
    // Outsiders can make us look up any number of keys, so do not cache unknown ones.
    if (!this.wasMember(peer)) return unknown;
    return getOrCreate(this.#standings, peer, () => this.#findStanding(peer));
  }

  /** An ejection wins, then the host's latest notice. The oldest admission names the admin that admitted the host first. */
  #findStanding(peer: PeerKey): Standing {
    const appointment = this.#appointments.get(peer);
    const statements = this.statementsAbout(peer);
    const terms = newestTerms(statements.map(({ statement }) => statement.value));
    if (appointment?.value.dismissed === false)
      return { state: "admin", proof: [appointment], terms: { ...noTerms, cluster: terms.cluster } };
    const [first] = statements.toSorted(
      ({ statement: a }, { statement: b }) =>
        Number(b.value.ejected) - Number(a.value.ejected) ||
        (a.value.ejected ? 0 : b.value.sequence - a.value.sequence || Number(a.value.left) - Number(b.value.left)) ||
        a.value.releaseSeconds - b.value.releaseSeconds ||
        a.version - b.version,
    );
    if (!first) {
      const admission = this.passwordAdmissionOf(peer);
      return admission ? { state: "member", proof: [admission], terms: noTerms } : unknown;
    }
    const { ejected, left } = first.statement.value;
    return { state: ejected ? "ejected" : left ? "unknown" : "member", proof: [first.admin, first.statement], terms };
  }

  /** Whether the host has left by its own notice, and has not returned. */
  hasLeft(peer: PeerKey): boolean {
    const { state, proof } = this.standingOf(peer);
    return state === "unknown" && proof.length > 0;
  }

  /** The number of the host's latest notice that an admin has honoured; 0: none. */
  sequenceOf(peer: PeerKey): number {
    return Math.max(0, ...this.statementsAbout(peer).map(({ statement }) => statement.value.sequence));
  }

  /** The admin that admitted the host at its latest return, or else at first. Undefined: no admin's admission is left. */
  admitterOf(peer: PeerKey): PeerKey | undefined {
    return this.statementsAbout(peer)
      .flatMap(({ statement }) => (statement.value.ejected || statement.value.left ? [] : statement))
      .toSorted((a, b) => b.value.sequence - a.value.sequence || a.version - b.version)[0]?.author;
  }

  /**
   * The invitation and terms that the next statement about a host must repeat. If no admin has signed one, those of
   * dismissed admins count here: a host that lost its admission must not return with more rights.
   */
  originOf(peer: PeerKey): Pick<HostStatement, "invitation" | "terms" | "revision" | "sequence"> {
    const all = this.#statementsWithTerms(peer);
    const current = this.statementsAbout(peer).flatMap(({ statement }) => (all.includes(statement) ? statement : []));
    const statements = (current.length > 0 ? current : all).map(({ value }) => value);
    return {
      invitation: statements.toSorted((a, b) => b.sequence - a.sequence).find(({ invitation }) => invitation)
        ?.invitation,
      sequence: this.sequenceOf(peer),
      terms: current.length > 0 ? newestTerms(statements) : strictestOf(statements.map(({ terms }) => terms)),
      revision: revisionOf(statements),
    };
  }

  /** False if no record shows on which terms the host was a member: the key is new, or its admission has not arrived here. */
  knowsTermsOf(peer: PeerKey): boolean {
    return this.wasAdmin(peer) || this.#statementsWithTerms(peer).length > 0;
  }

  /** Includes the statements of dismissed admins. */
  #statementsWithTerms(peer: PeerKey): readonly HostRecord[] {
    return (this.#statements.get(peer) ?? []).filter(({ value }) => !value.termsUnknown);
  }

  /** The signed name; empty: unknown. */
  nameOf(peer: PeerKey): string {
    return this.namingOf(peer).name;
  }

  /**
   * The newest name, which the next statement about a host must repeat. Names that only dismissed admins signed count if there
   * is no other one.
   */
  namingOf(peer: PeerKey): Pick<HostStatement, "name" | "renames"> {
    const appointment = this.#appointments.get(peer);
    const records = [...(this.#statements.get(peer) ?? []), ...(appointment ? [appointment] : [])];
    const counts = ({ author }: MemberRecord) => Number(this.isAdmin(author) || !this.wasAdmin(author));
    const renamesIn = ({ value }: MemberRecord) => (value.kind === "host" ? value.renames : 0);
    const [newest] = records.toSorted(
      (a, b) =>
        counts(b) - counts(a) || renamesIn(b) - renamesIn(a) || b.version - a.version || (a.author < b.author ? -1 : 1),
    );
    return { name: newest?.value.name ?? "", renames: newest ? renamesIn(newest) : 0 };
  }

  /**
   * `wanted`, or a similar name if another member has it. Nodes of `cluster` do not count: a Node's new key needs the name
   * while its former key is still a member. O(hosts).
   */
  freeNameFor(peer: PeerKey, wanted: string, cluster?: string): string {
    const counts = (other: PeerKey) => cluster === undefined || this.standingOf(other).terms.cluster !== cluster;
    const others = [...this.hosts()].filter((other) => other !== peer && this.isMember(other) && counts(other));
    const taken = new Set(others.map((other) => this.nameOf(other).toLowerCase()));
    return freeName(wanted, (name) => taken.has(name));
  }

  /** The statements of current admins, each with the admin's appointment. */
  statementsAbout(peer: PeerKey): readonly { readonly admin: AdminRecord; readonly statement: HostRecord }[] {
    return this.admins().flatMap((admin) => {
      const statement = this.#statementOf(admin.value, peer);
      return statement ? { admin, statement } : [];
    });
  }

  /** The admission that the host signed itself, with the key of the password. */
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

  /** The dismissals of the host, and of all admins that signed a statement about it. */
  dismissalsFor(peer: PeerKey): readonly AdminRecord[] {
    return this.appointments().filter(
      ({ value }) => value.dismissed && (value.peer === peer || this.#statementOf(value, peer)),
    );
  }

  /** The ejection or the departure with the shortest grace period. Undefined: the host is not ejected, and has not left. */
  ejectionOf(peer: PeerKey): HostRecord | undefined {
    const { state, proof } = this.standingOf(peer);
    return state === "ejected" || state === "unknown" ? (proof.at(-1) as HostRecord) : undefined;
  }

  /** All hosts that have a statement or were ever admins. */
  hosts(): ReadonlySet<PeerKey> {
    return new Set([...this.#appointments.keys(), ...this.#statements.keys()]);
  }

  /** Invitations that are not cancelled and may admit a host, now or after an ejection. The caller checks their expiry. */
  invitations(): readonly OpenInvitation[] {
    this.#open ??= this.#findInvitations();
    return this.#open;
  }

  #findInvitations(): readonly OpenInvitation[] {
    const issuers = this.admins().map(({ value }) => value.peer);
    // Cancellations of dismissed admins count: a successor that missed one must not make a leaked token valid again.
    const cancelled = new Set(this.#cancelledBy(this.#invitations.keys()).map(({ key }) => key));
    return issuers.flatMap((issuer) =>
      (this.invitationsOf(issuer)?.open ?? [])
        // An admin with a restored disk may list a used one as open.
        .filter((one) => !cancelled.has(one.key) && !(endsWithUse(one) && this.#uses.has(one.key)))
        .map((invitation) => ({ issuer, ...invitation, used: this.#used(invitation.key) })),
    );
  }

  #used(invitation: PeerKey): number {
    const holdsPlace = ({ peer, sequence }: HostStatement) => {
      if (this.standingOf(peer).state === "unknown" || this.ejectionOf(peer)?.value.keepsToken) return false;
      // The host may have returned with another token.
      return sequence >= this.sequenceOf(peer) || this.originOf(peer).invitation === invitation;
    };
    const statements = Array.from(this.#uses.get(invitation) ?? [], ({ value }) => value);
    return new Set(statements.filter(holdsPlace).map(({ peer }) => peer)).size;
  }

  /** Returns the invitation unless it is unknown, used up or cancelled. The caller checks its expiry. */
  invitation(key: PeerKey): OpenInvitation | undefined {
    const open = this.invitations().find((one) => one.key === key && one.used < one.uses);
    const reusesPlaces = open?.terms.cluster !== undefined || open?.terms.ephemeralSeconds !== undefined;
    return reusesPlaces && (this.#uses.get(key)?.size ?? 0) >= clusterKeysMax ? undefined : open;
  }

  /** Whether an admin lists the invitation as open, although another one may have cancelled it. */
  isListed(key: PeerKey): boolean {
    return this.admins().some(({ value }) => this.invitationsOf(value.peer)?.open.some((one) => one.key === key));
  }

  /** The invitations of other admins that these admins cancelled. */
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

  /** The lowest key first. */
  presentAdmins(present: ReadonlySet<PeerKey>): readonly PeerKey[] {
    const admins = this.admins().map(({ value }) => value.peer);
    return admins.filter((peer) => present.has(peer));
  }

  /** Includes the records of dismissed admins. */
  appointments(): readonly AdminRecord[] {
    // Sorted, so that all hosts name the same admin whatever the order of arrival.
    return [...this.#appointments.values()].toSorted((a, b) => (a.value.peer < b.value.peer ? -1 : 1));
  }

  #statementOf(admin: AdminStatement, peer: PeerKey): HostRecord | undefined {
    return this.#statements.get(peer)?.find(({ author }) => author === admin.peer);
  }
}

function revisionOf(statements: readonly HostStatement[]): number {
  return Math.max(0, ...statements.map(({ revision }) => revision));
}

/** A change replaces the terms that its author knew. Of two changes that did not know each other, the stricter one holds. */
function newestTerms(statements: readonly HostStatement[]): Terms {
  const newest = revisionOf(statements);
  return strictestOf(statements.flatMap(({ revision, terms }) => (revision === newest ? terms : [])));
}

/** False deletes the entry. */
function put<T>(map: Map<PeerKey, T>, key: PeerKey, value: T | false): void {
  if (value === false) map.delete(key);
  else map.set(key, value);
}
