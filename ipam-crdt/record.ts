/**
 * The signed records that the ring is made of. All hosts keep the same records (gossip/record-set.ts).
 *
 *   token        an admin's statement that a prefix belongs to a peer. If tokens overlap, the newest wins
 *   transfer         a member's statement that a prefix belongs to a peer. It counts where its author was the owner
 *   usage        the addresses that the author gave to its containers, and the floating ones that it reserves and borrows
 *   decision     an admin is about to take the addresses of removed hosts (ring-admin.ts)
 *   seal         an admin's list of those tokens and decisions of dismissed admins that stay valid (mesh/members/README.md#demoting-a-server)
 *
 * Old records do not stay. A token removes older tokens and transfers inside its prefix. A decision removes the usage of
 * peers that own nothing. It also replaces an older decision if it removes at least the same usage records
 * (ipam-crdt/README.md#concurrent-decisions). So the ring grows with the mesh and not with its history.
 */

import * as v from "valibot";
import { type Cidr, type Ipv4, networkOf } from "../base/address.ts";
import { decodeSafely, fromHex, toHex } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import { keyBytes, type PeerKey } from "../base/host-id.ts";
import { anyBytes, caseOf, encodeAs, keyField, listField, numberIn, readCase } from "../base/wire-fields.ts";
import { rates } from "../gossip/budgets.ts";
import type { RecordKind, RecordSet, RecordVersion, SignedRecord } from "../gossip/record-set.ts";
import { compareAge, type Envelope } from "../gossip/signed-record.ts";
import type { Genesis } from "./genesis.ts";
import type { Authority } from "./ipam-types.ts";
import { covers, rangeOfCidr } from "./range.ts";
import { hex8 } from "./wire.ts";

export const ringKindName = "ring";
/** Addresses in one bitmap of a usage record. */
export const blockSize = 64;
/** The most floating addresses that a usage record reserves, and the most that it borrows. */
export const floatingMax = 1_024;
/**
 * The maximum number of records per member. Beyond it the oldest are lost, so a member stops donating addresses when it
 * has half as many records.
 */
export const tokensMax = 4_096;
/**
 * With this many records, a ring counts as crowded, and addresses are transferred only in large blocks
 * (`Replica.hasRoomFor`).
 */
export const crowdedRecords = 32_768;
/**
 * Successive transfers of the same addresses differ by this much in version. The versions in between are for the
 * records by which admins confirm a transfer.
 */
export const versionStep = 16;
/** A decision (an admin's takeover record) names each owner by this many leading hex digits of the owner's key. */
const ownerDigits = 16;
const epochDigits = 8;
/**
 * The maximum number of ids in a seal, which lists the records of dismissed admins that stay valid. The seal must fit
 * into one record.
 */
export const sealedMax = 12_000;

export interface UsageBlock {
  /** The block's first address, a multiple of `blockSize`. */
  readonly start: Ipv4;
  /** Bitmaps of the used addresses, lowest bit first: `usedLow` for the first 32, `usedHigh` for the last 32. */
  readonly usedLow: number;
  readonly usedHigh: number;
}

export type RingToken = { readonly kind: "token"; readonly prefix: Cidr; readonly owner: PeerKey };
export type Transfer = { readonly kind: "transfer"; readonly prefix: Cidr; readonly owner: PeerKey };
export type Usage = {
  readonly kind: "usage";
  readonly blocks: readonly UsageBlock[];
  /** Addresses that the author reserved as floating ones. Each host that borrows one may use it. */
  readonly floating: readonly Ipv4[];
  /** Floating addresses that the author's containers may use. */
  readonly borrowed: readonly Ipv4[];
};
export type RingDecision = {
  readonly kind: "decision";
  /**
   * Maps each peer that owns addresses (by `ownerId`) to the number of the last decision that did not list the peer, or
   * to 0. A usage record of that peer no longer counts if its epoch is below this number. A record's epoch is the
   * number of the newest decision that its author knew.
   */
  readonly owners: ReadonlyMap<string, number>;
};
export type Seal = {
  readonly kind: "seal";
  /**
   * The ids of the admin dismissals that the seal's author knew, and the ids of the dismissed admins' tokens and
   * decisions that the author had. The listed records stay valid.
   */
  readonly ids: ReadonlySet<string>;
};
export type RingContent = RingToken | Transfer | Usage | RingDecision | Seal;
export type RingRecord = SignedRecord<RingContent>;

/** Limits per author and in total. Admins write the tokens of all hosts. */
const authorLimit = { records: tokensMax, bytes: 16_777_216 };
const totalLimit = { records: 262_144, bytes: 268_435_456 };
/** What a transfer costs its author (gossip/budgets.ts). Each makes every host compute all owners again. */
const transferCost = 32_768;
const adminsGroup = "admins";
/**
 * The limit for decisions (admins' takeover records). It bounds the work of comparing each usage record with all of
 * them. Several decisions coexist only if their authors did not know of each other's decisions.
 */
const decisionsLimit = { group: "decisions", records: 64, bytes: totalLimit.bytes };

/** The rules for the records of the ring that the host `self` keeps. */
export function ringKind(genesis: Genesis, authority: Authority, self: PeerKey): RecordKind<RingContent> {
  return {
    name: ringKindName,
    read: (envelope) => read(genesis, envelope),
    mayWrite: (record, set) => mayWrite(authority, self, record, set),
    rivalsMax: 8,
    covering: {
      groupOf: ({ value }) => (namesOwner(value) ? "tokens" : "hosts"),
      covers: removes,
      mayCover: ({ value }) => value.kind !== "transfer" && value.kind !== "usage",
      *coveringKeys({ author, value }, set) {
        if (value.kind === "usage" || value.kind === "decision") yield* new Set(decisionsIn(set).map(({ key }) => key));
        if (!namesOwner(value)) return;
        const longest = value.prefix.prefixLength - (value.kind === "token" ? 1 : 0);
        for (let prefixLength = 0; prefixLength <= longest; prefixLength++) {
          const prefix = { address: networkOf({ address: value.prefix.address, prefixLength }), prefixLength };
          yield ringRecordKey(author, { ...value, kind: "token", prefix });
        }
      },
      isCovered,
    },
    // The admins' tokens and seals share one limit. A transfer always counts against its author's own limit, even if the
    // author is a dismissed admin.
    limit: ({ author, value }) => {
      if (value.kind === "decision") return decisionsLimit;
      const isOfAdmins = value.kind === "token" || value.kind === "seal";
      return isOfAdmins ? { ...totalLimit, group: adminsGroup } : { ...authorLimit, group: author };
    },
    total: {
      ...totalLimit,
      isProtected: (group) =>
        [adminsGroup, decisionsLimit.group].includes(group) || authority.isAdmin(group as PeerKey),
    },
    rateOf: (author) => (authority.isAdmin(author) ? undefined : rates.author),
    costOf: ({ value }) => (value.kind === "usage" ? blockSize * value.blocks.length : transferCost),
  };
}

/**
 * Whether `newer` makes `older`, a record with another key, obsolete.
 * The relation is transitive, so the order in which records arrive does not matter.
 */
function removes(newer: RingRecord, older: RingRecord): boolean {
  const { value } = older;
  if (newer.value.kind === "token")
    return namesOwner(value) && covers(rangeOfCidr(newer.value.prefix), rangeOfCidr(value.prefix));
  if (newer.value.kind !== "decision") return false;
  if (value.kind === "usage") return older.epoch < firstValidEpoch(newer, ownerId(older.author));
  if (value.kind !== "decision") return false;
  // Compare only the hosts that the newer decision lists. For an unlisted host, the newer decision always removes more
  // usage records than the older one.
  return [...newer.value.owners.keys()].every((id) => firstValidEpoch(newer, id) >= firstValidEpoch(older, id));
}

/** Like `removes`, for a record of which only the key and the version are known. That is too little for a decision. */
function isCovered(record: RecordVersion, set: RecordSet<RingContent>): boolean {
  const [kind, first = "", second] = record.key.split("/");
  const isNewer = (other: RingRecord) => compareAge(other, record) > 0;
  if (kind === "usage")
    return decisionsIn(set).some(
      (decision) => isNewer(decision) && record.epoch < firstValidEpoch(decision, ownerId(first as PeerKey)),
    );
  if (kind !== "token" && kind !== "transfer") return false;
  for (let prefixLength = 0; prefixLength <= Math.min(32, Number(second)); prefixLength++) {
    const address = networkOf({ address: Number(first), prefixLength });
    if (set.at(`token/${address}/${prefixLength}`).some(isNewer)) return true;
  }
  return false;
}

/** Returns the lowest epoch that a usage record of the owner `id` (`ownerId`) needs to survive this decision. */
export function firstValidEpoch({ epoch, value }: RingRecord, id: string): number {
  const listed = value.kind === "decision" ? value.owners.get(id) : undefined;
  return Math.min(listed ?? epoch, epoch);
}

/** Returns the decision records of the set, newest first. */
export function decisionsIn(set: RecordSet<RingContent>): readonly RingRecord[] {
  return set.inGroup(decisionsLimit.group);
}

/** Whether the record's author may write it. A new seal can turn the answer to false, so call `reviewAuthors` then. */
function mayWrite(authority: Authority, self: PeerKey, record: RingRecord, set: RecordSet<RingContent>): boolean {
  const { id, key, author, value } = record;
  if (value.kind === "seal") return authority.isAdmin(author);
  // A host keeps its own usage record while its admission is void. If it got that record back from others after a new
  // admission, it would conclude that its store is an old copy (store-check.ts).
  if (value.kind === "usage") return authority.wasMember(author) || (author === self && set.at(key).length > 0);
  const isStored = set.at(key).some((stored) => stored.id === id);
  if (value.kind === "transfer") {
    // A transfer to a peer that was never a member would take the addresses out of the mesh.
    if (authority.wasMember(author) && authority.wasMember(value.owner)) return true;
    // No other host accepts a transfer from or to a forgotten host, so keeping it would split the ring for ever.
    if ([author, value.owner].some((peer) => authority.missedDepartureOf?.(peer))) return false;
    // A stored record says who owns addresses, so it outlasts its host's admission, as when the recovery key changes.
    // But after a dismissal the successor has the last word: hosts that it has not adopted own nothing.
    if (!isStored) return false;
    const dismissals = [...authority.dismissals().values()];
    return dismissals.length === 0 || dismissals.some((record) => !isSealed(authority, set, record));
  }
  if (authority.isAdmin(author) || isSealed(authority, set, id)) return true;
  // The author is no longer an admin. Until a current admin has listed which of its records stay valid (a seal), keep
  // those that are stored, and accept no new ones.
  const dismissal = authority.dismissals().get(author);
  return isStored && (dismissal === undefined || !isSealed(authority, set, dismissal));
}

export function isAdminOnlyContent({ kind }: RingContent): boolean {
  return kind === "token" || kind === "decision";
}

/** Whether a current admin's seal, the list of dismissed admins' records that stay valid, has this id. O(admins). */
export function isSealed(authority: Authority, set: RecordSet<RingContent>, id: string): boolean {
  return authority
    .admins()
    .some((admin) => set.at(`seal/${admin}`).some(({ value }) => value.kind === "seal" && value.ids.has(id)));
}

/** Whether the record is a token or a transfer, the two kinds that name the owner of a prefix. */
export function namesOwner(value: RingContent): value is RingToken | Transfer {
  return value.kind === "token" || value.kind === "transfer";
}

/** Returns the key of a record in the record set. `epoch` matters only for a decision. */
export function ringRecordKey(author: PeerKey, content: RingContent, epoch = 0): string {
  switch (content.kind) {
    case "token":
      return `token/${content.prefix.address}/${content.prefix.prefixLength}`;
    case "transfer":
      return `transfer/${content.prefix.address}/${content.prefix.prefixLength}/${author}`;
    case "usage":
    case "seal":
      return `${content.kind}/${author}`;
    case "decision":
      return `decision/${epoch}`;
  }
}

export function ownerId(key: PeerKey): string {
  return key.slice(0, ownerDigits);
}

/** Returns the addresses that a block's bitmap marks as used. */
export function usedIn({ start, usedLow, usedHigh }: UsageBlock): readonly Ipv4[] {
  const used: Ipv4[] = [];
  for (let i = 0; i < blockSize; i++) if (((i < 32 ? usedLow : usedHigh) >>> (i & 31)) & 1) used.push(start + i);
  return used;
}

function read(
  genesis: Genesis,
  { author, epoch, version, content: bytes }: Envelope,
): Result<{ readonly key: string; readonly value: RingContent }> {
  const value = decodeContent(bytes);
  if (value === undefined) return failed("content");
  if (version < 1) return failed("version");
  if (namesOwner(value) && !covers(genesis.range, rangeOfCidr(value.prefix))) return failed("token-outside-range");
  if (value.kind === "transfer" && version % versionStep !== 0) return failed("transfer-version");
  if (value.kind === "decision" && (epoch < 1 || version !== 1)) return failed("decision-number");
  return ok({ key: ringRecordKey(author, value, epoch), value });
}

export function encodeContent(content: RingContent): Uint8Array {
  return encodeAs(ipam.Record, { [content.kind]: fieldsOf(content) });
}

function fieldsOf(content: RingContent): object {
  if (namesOwner(content)) return { ...content.prefix, owner: keyBytes(content.owner) };
  if (content.kind === "usage") return content;
  if (content.kind === "seal") return { ids: fromHex([...content.ids].toSorted().join("")) };
  const entries = Array.from(content.owners, ([id, since]) => id + hex8(since));
  return { owners: fromHex(entries.toSorted().join("")) };
}

const ownerRecord = <Kind extends "token" | "transfer">(kind: Kind) =>
  v.pipe(
    v.object({ address: v.number(), prefixLength: numberIn(0, 32), owner: keyField }),
    v.check((prefix) => networkOf(prefix) === prefix.address),
    v.transform(({ owner, ...prefix }) => ({ kind, prefix, owner })),
  );
const floatingAddresses = v.pipe(
  listField(v.number(), floatingMax),
  v.transform((addresses) => [...new Set(addresses)]),
);
const blocks = v.pipe(
  v.array(v.object({ start: v.pipe(v.number(), v.multipleOf(blockSize)), usedLow: v.number(), usedHigh: v.number() })),
  v.check((all) => all.every(({ start }, i) => i === 0 || start > (all[i - 1] as UsageBlock).start)),
);

const contents = {
  token: ownerRecord("token"),
  transfer: ownerRecord("transfer"),
  usage: caseOf("usage", { blocks, floating: floatingAddresses, borrowed: floatingAddresses }),
  decision: caseOf("decision", { owners: v.pipe(anyBytes, v.transform(ownersIn)) }),
  seal: caseOf("seal", { ids: v.pipe(anyBytes, v.transform(idsIn)) }),
};

/** Decodes the content of a ring record. Returns undefined if it is not valid. */
export function decodeContent(bytes: Uint8Array): RingContent | undefined {
  const decoded = decodeSafely(bytes, (input) => ipam.Record.decode(input));
  const content = decoded.ok ? readCase(contents, decoded.value) : undefined;
  return content?.ok ? content.value : undefined;
}

function idsIn(bytes: Uint8Array): Seal["ids"] {
  return new Set(toHex(bytes).match(/.{32}/g));
}

function ownersIn(bytes: Uint8Array): RingDecision["owners"] {
  const entries = toHex(bytes).match(new RegExp(`.{${ownerDigits + epochDigits}}`, "g")) ?? [];
  return new Map(entries.map((entry) => [entry.slice(0, ownerDigits), Number.parseInt(entry.slice(ownerDigits), 16)]));
}
