/**
 * The records of a mesh on this host: reads, merges and signs them.
 *
 * Versions are the time at which a record was signed, or more. So an admin whose disk was restored to an older copy still
 * writes records that replace its lost ones.
 *
 * The dismissal of an admin waits for `settleMs` before it enters. Meanwhile the records of its successor arrive, so no host
 * loses its membership or a policy for a moment.
 */

import { utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey, parsePeerKey } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import type { DecodeCache } from "../../gossip/decode-cache.ts";
import { Changes } from "../../gossip/record-changes.ts";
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
import { Membership } from "./membership.ts";
import {
  adminKeyOf,
  decodeStatement,
  encodeStatement,
  keyOf,
  membersKind,
  membersKindName,
  type Statement,
} from "./statement.ts";

export interface MembersDeps {
  readonly crypto: Crypto;
  readonly durable: DurableState;
  readonly decodeCache?: DecodeCache | undefined;
  /** A neighbour's clock minus ours; undefined: unknown. */
  readonly clockAheadMs?: (peer: PeerKey) => number | undefined;
  /** Whether the router of a present peer answers, which that of a stale peer does not. Absent: all do. */
  readonly isLive?: (peer: PeerKey) => boolean;
  /** Whether a host, also this one, is a prepared admin that must not sign yet (prepared-wait.ts). */
  readonly isWaitingAdmin?: (host: PeerKey) => boolean;
}

interface Dismissal {
  readonly record: Envelope;
  readonly entersAt: Millis;
}

export const recoveryKeyKey = "members/recovery-key";
const previousKeyKey = "members/previous-recovery-key";
const successorKeyOf = (recoveryKey: PeerKey) => `members/successor-of/${recoveryKey}`;
/** Time for records that were signed together to arrive. */
export const settleMs: Millis = 3_000;

/** The recovery key of the mesh in which a host is, by its stored state. */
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
  return stored && parsePeerKey(String.fromCharCode(...stored));
}

/** The secret that both ends prove in a handshake. It hides the names of hosts from outsiders, but does not admit a host. */
export function handshakeSecretOf(crypto: Crypto, recoveryKey: PeerKey): Uint8Array {
  return crypto.sha256(utf8Encode("weave mesh secret\0"), keyBytes(recoveryKey));
}

export class MemberRecords {
  readonly recoveryKey: PeerKey;
  readonly records: RecordSet<Statement>;
  readonly membership: Membership;
  readonly #crypto: Crypto;
  /** The highest version that each author used. */
  readonly #versions = new Map<PeerKey, number>();
  /** The newest of each admin. */
  readonly #dismissals = new Map<PeerKey, Dismissal>();

  constructor(deps: MembersDeps, identity: Identity, recoveryKey: PeerKey) {
    this.#crypto = deps.crypto;
    this.recoveryKey = recoveryKey;
    this.membership = new Membership(recoveryKey);
    this.records = new RecordSet(membersKind(recoveryKey), { ...deps, identity }, keyBytes(recoveryKey));
    // Each key has one author, so a version from the future blocks no other author. Hosts with a wrong clock take it too.
    this.records.setTime(versionMax);
    this.membership.update(this.records.records());
    for (const record of this.records.records()) this.#noteVersion(record);
  }

  /** Ignores the stored records, which belong to another key. */
  static empty(crypto: Crypto, identity: Identity, recoveryKey: PeerKey): MemberRecords {
    return new MemberRecords({ crypto, durable: { get: () => undefined, keys: () => [] } }, identity, recoveryKey);
  }

  /** The writes that store this mesh in place of `before`. */
  writesReplacing(before: MemberRecords | undefined): readonly DurableWrite[] {
    const changes = new Changes(membersKindName);
    for (const record of before?.records.records() ?? []) changes.remove(record);
    for (const record of this.records.records()) changes.add(record);
    return [
      { key: recoveryKeyKey, value: utf8Encode(this.recoveryKey) },
      { key: previousKeyKey, value: before && utf8Encode(before.recoveryKey) },
      ...(before ? [{ key: successorKeyOf(before.recoveryKey), value: utf8Encode(this.recoveryKey) }] : []),
      ...changes.finished().writes,
    ];
  }

  merge(now: Millis, payload: Uint8Array): RecordChanges<Statement> {
    const received = decodeRecords(payload) ?? [];
    const entering = received.filter((bytes) => !this.#isDelayed(now, bytes));
    return this.#merge(
      entering.length === received.length ? payload : encodeRecords(entering.map((bytes) => ({ bytes }))),
    );
  }

  /** When the next dismissal enters. */
  wakeAt(): Millis {
    let at: Millis = never;
    for (const { entersAt } of this.#dismissals.values()) at = Math.min(at, entersAt);
    return at;
  }

  /** Adds the dismissals that have waited long enough. */
  wake(now: Millis): RecordChanges<Statement> {
    const due = [...this.#dismissals].filter(([, { entersAt }]) => entersAt <= now);
    for (const [peer] of due) this.#dismissals.delete(peer);
    return this.#merge(encodeRecords(due.map(([, { record }]) => record)));
  }

  /** Signs statements and adds them. */
  write(unixMs: number, signer: Identity, statements: readonly Statement[]): RecordChanges<Statement> {
    const domain = { kind: membersKindName, context: keyBytes(this.recoveryKey) };
    const first = Math.max(Math.floor(unixMs), (this.#versions.get(signer.key) ?? 0) + 1);
    const records = statements.map((statement, i) =>
      signRecord(this.#crypto, signer, domain, { epoch: 0, version: first + i, content: encodeStatement(statement) }),
    );
    return this.#merge(encodeRecords(records));
  }

  /** Whether the recovery key admits or appoints the host in this payload, and we know no record that might contradict it. */
  admitsDirectly(peer: PeerKey, payload: Uint8Array): boolean {
    const bytes = decodeRecords(payload)?.find((one) => authorOf(one) === this.recoveryKey);
    const record = bytes && !this.membership.wasMember(peer) && openRecord(this.#crypto, bytes);
    if (!record) return false;
    const read = membersKind(this.recoveryKey).read(record);
    const statement = read.ok ? read.value.value : undefined;
    const isAdmission = statement?.kind === "host" || (statement?.kind === "admin" && !statement.dismissed);
    if (!isAdmission || statement.peer !== peer) return false;
    return isSigned(this.#crypto, { kind: membersKindName, context: keyBytes(this.recoveryKey) }, record);
  }

  /** Whether a payload contains records that could enter. Their signatures are not checked. */
  lacks(payload: Uint8Array): boolean {
    return (decodeRecords(payload) ?? []).some((bytes) => {
      const record = openRecord(this.#crypto, bytes);
      const statement = record && decodeStatement(record.content);
      if (!record || !statement?.ok) return false;
      const [known] = this.records.at(keyOf(record.author, statement.value));
      return known === undefined || known.version < record.version;
    });
  }

  #merge(payload: Uint8Array): RecordChanges<Statement> {
    const changes = this.records.merge(payload);
    this.membership.update(changes.added, changes.removed);
    for (const record of changes.added) this.#noteVersion(record);
    return changes;
  }

  #isDelayed(now: Millis, bytes: Uint8Array): boolean {
    const record = authorOf(bytes) === this.recoveryKey && openRecord(this.#crypto, bytes);
    if (!record) return false;
    const statement = decodeStatement(record.content);
    if (!statement.ok || statement.value.kind !== "admin" || !statement.value.dismissed) return false;
    const { peer } = statement.value;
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
