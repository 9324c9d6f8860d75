/**
 * Reads, merges and signs this host's copy of the membership records.
 *
 * A record's version is at least the Unix time in milliseconds at which it was signed. So an admin whose disk was
 * restored from an older copy still writes records that replace its lost ones.
 *
 * A received dismissal of an admin takes effect only after `settleMs`, because it voids all that this admin signed.
 * Meanwhile the records that its successor signed in their place arrive, so no host loses its membership or a policy
 * even for a moment. A host that has missed the dismissal treats the admin's next appointment in the same way.
 */

import { latin1Decode, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey, parsePeerKey } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import type { DecodeCache } from "../../gossip/decode-cache.ts";
import { RecordChangeLog } from "../../gossip/record-changes.ts";
import { type RecordChanges, RecordSet } from "../../gossip/record-set.ts";
import {
  authorOf,
  decodeRecords,
  type Envelope,
  encodeRecords,
  isSigned,
  openRecord,
  signRecord,
  versionMax,
} from "../../gossip/signed-record.ts";
import { floorsOf, hasForgettableTerms, isForgettable, voids } from "./floor.ts";
import { type MemberRecord, Membership } from "./membership.ts";
import {
  adminKeyOf,
  decodeStatement,
  encodeStatement,
  firstValidVersion,
  type Invitation,
  type MemberStatement,
  membersKind,
  membersKindName,
  statementKey,
} from "./statement.ts";

export interface MembersDeps {
  readonly crypto: Crypto;
  readonly durable: DurableState;
  readonly decodeCache?: DecodeCache | undefined;
  /** Returns a neighbour's wall clock minus ours, or undefined if that is unknown. */
  readonly clockAheadMs?: (peer: PeerKey) => number | undefined;
  /** Whether the router of a present peer answers; a stale peer's does not. If omitted, all routers count as live. */
  readonly isLive?: (peer: PeerKey) => boolean;
  /** Whether a host, which may be this host, is a prepared admin that must not sign yet (prepared-wait.ts). */
  readonly isWaitingAdmin?: (host: PeerKey) => boolean;
  /** Returns the hosts that the address ring depends on. While that is undefined, this admin forgets no host. */
  readonly neededByRing?: () => ReadonlySet<PeerKey> | undefined;
}

interface Dismissal {
  readonly record: Envelope;
  readonly entersAt: Millis;
}

export const recoveryKeyKey = "members/recovery-key";
const previousKeyKey = "members/previous-recovery-key";
/** The highest version that this host had used when it was last dismissed. The dismissal deletes the records themselves. */
const voidVersionKey = "members/void-version";
const successorKeyOf = (recoveryKey: PeerKey) => `members/successor-of/${recoveryKey}`;
/** The time that is allowed for all records that were signed together to arrive. */
export const settleMs: Millis = 3_000;

/** Reads the public recovery key of this host's mesh from the store. Undefined if the host has no mesh. */
export function storedRecoveryKey(durable: DurableState): PeerKey | undefined {
  return storedKey(durable, recoveryKeyKey);
}

/** The recovery key that the user replaced last. */
export function previousKeyOf(durable: DurableState): PeerKey | undefined {
  return storedKey(durable, previousKeyKey);
}

/** Whether the user replaced this recovery key on this host, at any time. */
export function wasReplaced(durable: DurableState, recoveryKey: PeerKey): boolean {
  return storedKey(durable, successorKeyOf(recoveryKey)) !== undefined;
}

function storedKey(durable: DurableState, name: string): PeerKey | undefined {
  const stored = durable.get(name);
  return stored && parsePeerKey(latin1Decode(stored));
}

/**
 * Derives the secret that both ends of a handshake prove to know. It hides the names of hosts from outsiders, but
 * knowing it does not make a host a member.
 */
export function handshakeSecretOf(crypto: Crypto, recoveryKey: PeerKey): Uint8Array {
  return crypto.sha256(utf8Encode("weave mesh secret\0"), keyBytes(recoveryKey));
}

export class MemberRecords {
  readonly recoveryKey: PeerKey;
  readonly records: RecordSet<MemberStatement>;
  readonly membership: Membership;
  readonly #crypto: Crypto;
  readonly #self: PeerKey;
  /** The highest version that each author used. */
  readonly #versions = new Map<PeerKey, number>();
  /** For each admin, the newest dismissal that was received but has not taken effect yet. */
  readonly #dismissals = new Map<PeerKey, Dismissal>();

  constructor(deps: MembersDeps, identity: Identity, recoveryKey: PeerKey) {
    this.#crypto = deps.crypto;
    this.#self = identity.key;
    this.recoveryKey = recoveryKey;
    this.membership = new Membership(deps.crypto, recoveryKey);
    this.records = new RecordSet(membersKind(recoveryKey), { ...deps, identity }, keyBytes(recoveryKey));
    // Accept versions whose timestamp lies in the future. Each record key has a single author, so such a version blocks
    // no other author, and hosts with a wrong clock accept the record too.
    this.records.setTime(versionMax);
    this.membership.update(this.records.records());
    for (const record of this.records.records()) this.#noteVersion(record);
    const voidVersion = deps.durable.get(voidVersionKey);
    if (voidVersion) this.#noteVersion({ author: this.#self, version: Number(latin1Decode(voidVersion)) || 0 });
  }

  /** Creates an empty set of records for `recoveryKey`. The stored records are ignored: they belong to another key. */
  static empty(crypto: Crypto, identity: Identity, recoveryKey: PeerKey): MemberRecords {
    return new MemberRecords({ crypto, durable: { get: () => undefined, keys: () => [] } }, identity, recoveryKey);
  }

  /** Returns the writes that delete the records of `before` from the store, and store these records in their place. */
  writesReplacing(before: MemberRecords | undefined): readonly DurableWrite[] {
    const changes = new RecordChangeLog(membersKindName);
    for (const record of before?.records.records() ?? []) changes.remove(record);
    for (const record of this.records.records()) changes.add(record);
    return [
      { key: recoveryKeyKey, value: utf8Encode(this.recoveryKey) },
      { key: previousKeyKey, value: before && utf8Encode(before.recoveryKey) },
      ...(before ? [{ key: successorKeyOf(before.recoveryKey), value: utf8Encode(this.recoveryKey) }] : []),
      // Versions start again under a new key.
      { key: voidVersionKey, value: undefined },
      ...changes.finished().writes,
    ];
  }

  merge(now: Millis, payload: Uint8Array): RecordChanges<MemberStatement> {
    const received = decodeRecords(payload) ?? [];
    const entering = received.filter((bytes) => !this.#isDelayed(now, bytes));
    return this.#merge(
      entering.length === received.length ? payload : encodeRecords(entering.map((bytes) => ({ bytes }))),
    );
  }

  /** Returns when the next delayed dismissal takes effect. */
  wakeAt(): Millis {
    let at: Millis = never;
    for (const { entersAt } of this.#dismissals.values()) at = Math.min(at, entersAt);
    return at;
  }

  /** Adds the dismissals that have waited long enough. */
  wake(now: Millis): RecordChanges<MemberStatement> {
    const due = [...this.#dismissals].filter(([, { entersAt }]) => entersAt <= now);
    for (const [peer] of due) this.#dismissals.delete(peer);
    return this.#merge(encodeRecords(due.map(([, { record }]) => record)));
  }

  /**
   * Returns the field `since` for this host's next appointment. After a dismissal, it does not depend on the clock: a
   * disk that is restored from that time must arrive at the same value, or it would void all that was signed afterwards.
   */
  nextSince(): number {
    const [appointment] = this.records.at(adminKeyOf(this.#self));
    if (!appointment || this.membership.isAdmin(this.#self)) return this.membership.firstValidVersionOf(this.#self);
    return Math.max(appointment.version, (this.#versions.get(this.#self) ?? 0) + 1);
  }

  /** Signs statements and adds them. */
  write(unixMs: number, signer: Identity, statements: readonly MemberStatement[]): RecordChanges<MemberStatement> {
    const domain = { kind: membersKindName, context: keyBytes(this.recoveryKey) };
    const since = this.membership.isAdmin(signer.key) ? this.membership.firstValidVersionOf(signer.key) : 0;
    const first = Math.max(Math.floor(unixMs), (this.#versions.get(signer.key) ?? 0) + 1, since);
    const records = statements.map((statement, i) =>
      signRecord(this.#crypto, signer, domain, { epoch: 0, version: first + i, content: encodeStatement(statement) }),
    );
    return this.#merge(encodeRecords(records));
  }

  /**
   * Whether the payload has a valid admission or appointment of `peer` by the recovery key itself,
   * and this host knows no record about the peer that might contradict it.
   */
  admitsDirectly(peer: PeerKey, payload: Uint8Array): boolean {
    const bytes = decodeRecords(payload)?.find((encoded) => authorOf(encoded) === this.recoveryKey);
    const record = bytes && !this.membership.wasMember(peer) && openRecord(this.#crypto, bytes);
    if (!record) return false;
    const read = membersKind(this.recoveryKey).read(record);
    const statement = read.ok ? read.value.value : undefined;
    const isAdmission = statement?.kind === "host" || (statement?.kind === "admin" && !statement.dismissed);
    if (!isAdmission || statement.peer !== peer) return false;
    return isSigned(this.#crypto, { kind: membersKindName, context: keyBytes(this.recoveryKey) }, record);
  }

  /** Whether a dismissal of its author has voided the encoded record. Its signature is not checked. */
  isVoid(bytes: Uint8Array): boolean {
    const first = this.membership.firstValidVersionOf(authorOf(bytes));
    return first > 0 && (openRecord(this.#crypto, bytes)?.version ?? 0) < first;
  }

  /** Whether the payload has a record that this host lacks or has in an older version. Signatures are not checked. */
  lacks(payload: Uint8Array): boolean {
    return (decodeRecords(payload) ?? []).some((bytes) => {
      const record = openRecord(this.#crypto, bytes);
      const statement = record && decodeStatement(record.content);
      if (!record || !statement?.ok || this.#floorOver(record, statement.value)) return false;
      const [known] = this.records.at(statementKey(record.author, statement.value, record.version));
      return known === undefined || known.version < record.version;
    });
  }

  /** Returns a floor that voids a statement about `peer` in the payload. Signatures are not checked. */
  floorAgainst(peer: PeerKey, payload: Uint8Array): MemberRecord | undefined {
    for (const bytes of decodeRecords(payload) ?? []) {
      const record = openRecord(this.#crypto, bytes);
      const statement = record && decodeStatement(record.content);
      if (record && statement?.ok && statement.value.kind === "host" && statement.value.peer === peer)
        return this.#floorOver(record, statement.value);
    }
    return undefined;
  }

  #floorOver({ author, version }: Envelope, statement: MemberStatement): MemberRecord | undefined {
    return floorsOf(this.records, author).find(({ value }) => isForgettable(statement) && voids(value, version));
  }

  /** Returns the challenge (join-time.ts) for the peer's join, or undefined if the mesh cannot have forgotten the peer. */
  joinChallenge(invitation: Invitation, peer: PeerKey): Uint8Array | undefined {
    // A host that is known to have left returns with a new notice, which already rules out a replay.
    if (!hasForgettableTerms(invitation) || this.membership.hasLeft(peer)) return undefined;
    const floors = this.membership.admins().flatMap(({ value }) => floorsOf(this.records, value.peer));
    const ids = floors.map(({ id }) => id).toSorted();
    return ids.length > 0 ? this.#crypto.sha256(utf8Encode(ids.join())) : undefined;
  }

  #merge(payload: Uint8Array): RecordChanges<MemberStatement> {
    const changes = this.#dropDismissed(this.records.merge(payload));
    this.membership.update(changes.added, changes.removed);
    for (const record of changes.added) this.#noteVersion(record);
    return changes;
  }

  /** Deletes the statements that the dismissals in `merged` void. Returns the net changes, to be stored in one write. */
  #dropDismissed(merged: RecordChanges<MemberStatement>): RecordChanges<MemberStatement> {
    if (!merged.added.some(({ value }) => value.kind === "admin" && firstValidVersion(value) > 0)) return merged;
    const net = new RecordChangeLog<MemberRecord>(membersKindName);
    for (const { added, removed } of [merged, this.records.reviewAuthors()]) {
      for (const record of removed) net.remove(record);
      for (const record of added) net.add(record);
    }
    const { writes, ...changes } = net.finished();
    const isOwnVoid = changes.removed.some(({ author }) => author === this.#self);
    const voidVersion = { key: voidVersionKey, value: utf8Encode(String(this.#versions.get(this.#self))) };
    return { ...changes, writes: isOwnVoid ? [...writes, voidVersion] : writes, refused: merged.refused };
  }

  #isDelayed(now: Millis, bytes: Uint8Array): boolean {
    const record = authorOf(bytes) === this.recoveryKey && openRecord(this.#crypto, bytes);
    if (!record) return false;
    const statement = decodeStatement(record.content);
    if (!statement.ok || statement.value.kind !== "admin") return false;
    const { peer } = statement.value;
    if (firstValidVersion(statement.value) <= this.membership.firstValidVersionOf(peer)) return false;
    const [known] = this.records.at(adminKeyOf(peer));
    const delayed = this.#dismissals.get(peer);
    if (!this.membership.isAdmin(peer) || !known || known.version >= record.version) return false;
    if (delayed && delayed.record.version >= record.version) return true;
    const domain = { kind: membersKindName, context: keyBytes(this.recoveryKey) };
    if (!isSigned(this.#crypto, domain, record)) return false;
    this.#noteVersion(record);
    this.#dismissals.set(peer, { record, entersAt: delayed?.entersAt ?? now + settleMs });
    return true;
  }

  #noteVersion({ author, version }: { readonly author: PeerKey; readonly version: number }): void {
    this.#versions.set(author, Math.max(version, this.#versions.get(author) ?? 0));
  }
}
