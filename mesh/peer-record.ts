/**
 * A peer's record of itself: its port, connection limit and links. Only the peer writes it. It travels as a signed record
 * (gossip/signed-record.ts) of the kind `peer`: the incarnation is its epoch, the protobuf `PeerRecord` its content.
 *
 * Links are packed (packed-links.ts): they name a peer by the beginning of its key. A link to a peer whose record has
 * not arrived yet is counted in `unresolved` until it does.
 *
 * Records of one peer are ordered by (incarnation, version). If two routers with one identity sign different records
 * with equal numbers, the record ids decide, so that all hosts keep the same record. Round-trip times and traffic
 * counters are not part of a record.
 */

import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { mesh } from "../base/generated/mesh.js";
import { type HostId, keyBytes, type PeerKey, shortIdOf } from "../base/host-id.ts";
import { partitionPoint } from "../base/lists.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { hostIdOf } from "../crypto/identity.ts";
import { type DecodeCache, noDecodeCache } from "../gossip/decode-cache.ts";
import { limitedReader } from "../gossip/limited-reader.ts";
import { digestEntry } from "../gossip/record-digest.ts";
import {
  type Envelope,
  isSigned,
  joinRecord,
  openRecord,
  type SignatureDomain,
  signRecord as signShared,
} from "../gossip/signed-record.ts";
import {
  checkLinks,
  findLink,
  forEachLink,
  idAt,
  type LinkId,
  outboundAt,
  type PeerLink,
  packLinks,
  remoteAt,
} from "./packed-links.ts";
import { isPort } from "./wire.ts";

export const peerRecordBytesMax = 131_072;
/** The highest incarnation or version that is accepted. It leaves room in 32 bits to count one higher. */
export const counterMax = 0xffff_0000;

const domain: SignatureDomain = { kind: "peer", context: new Uint8Array(0) };

export interface PeerRecord {
  readonly key: PeerKey;
  readonly publicKey: Uint8Array;
  readonly hostId: HostId;
  /** Derived from the key, as `hostId` is, so that a host cannot claim that of another host. */
  readonly shortId: number;
  readonly incarnation: number;
  readonly version: number;
  /** TCP and UDP port. */
  readonly port: number;
  /** The keys of the peers to which the record lists a link, sorted. Links that are `unresolved` are left out. */
  readonly linked: readonly PeerKey[];
  readonly withdrawn: boolean;
  /** The peer prefers not to relay: other peers route through it only if there is no other path. */
  readonly isStub: boolean;
  /** The number of control connections that the peer keeps, or 0 for no limit. */
  readonly connectionLimit: number;
  /** The record's links in packed form, as they were signed. `linksOf` decodes them. */
  readonly packed: Uint8Array;
  /** The number of links that are not in `linked`, because their peers are not known yet. */
  readonly unresolved: number;
  /** The whole encoded record with its signature, exactly as it was signed. */
  readonly bytes: Uint8Array;
  readonly id: string;
  /** The record's entry in the digest with which neighbours compare their records (see `digestEntry`). */
  readonly entry: Uint8Array;
}

export type RecordContent = Pick<PeerRecord, "publicKey" | "incarnation" | "version" | "port" | "withdrawn"> & {
  readonly links: readonly PeerLink[];
  readonly isStub?: boolean;
  readonly connectionLimit?: number;
};

/** Returns the full key of the known peer that a link's id stands for, or undefined if no such peer is known. */
export type KeyOfId = (id: LinkId) => PeerKey | undefined;

export function signPeerRecord(crypto: Crypto, seed: Uint8Array, content: RecordContent): PeerRecord {
  const links = content.links.toSorted((a, b) => (a.peer < b.peer ? -1 : 1));
  const packed = packLinks(links);
  const { links: _, ...said } = content;
  const { publicKey, incarnation: epoch, version } = content;
  const signed = signShared(crypto, { seed, publicKey }, domain, {
    epoch,
    version,
    content: encodeContent(said, packed),
  });
  return {
    ...said,
    ...digested(crypto, signed),
    isStub: said.isStub ?? false,
    connectionLimit: said.connectionLimit ?? 0,
    linked: links.map(({ peer }) => peer),
    packed,
    unresolved: 0,
    key: signed.author,
    ...idsOf(crypto, publicKey),
  };
}

/**
 * Encodes a record's content. The bytes must be identical on all hosts, because a host that applies a patch encodes the
 * new record itself, and checks the owner's signature against the result.
 */
function encodeContent(fields: Omit<RecordContent, "links">, links: Uint8Array): Uint8Array {
  const { port, withdrawn, isStub, connectionLimit = 0 } = fields;
  const optional = { ...(isStub && { isStub }), ...(connectionLimit > 0 && { connectionLimit }) };
  return plain(mesh.PeerRecord.encode({ port, withdrawn, ...optional, links }).finish());
}

function idsOf(crypto: Crypto, publicKey: Uint8Array): Pick<PeerRecord, "hostId" | "shortId"> {
  const hostId = hostIdOf(crypto, publicKey);
  return { hostId, shortId: shortIdOf(hostId) };
}

function digested(
  crypto: Crypto,
  { author, bytes, id }: Pick<Envelope, "author" | "bytes" | "id">,
): Pick<PeerRecord, "bytes" | "id" | "entry"> {
  return { bytes, id, entry: digestEntry(crypto, author, { bytes, id }) };
}

/** Assembles the bytes of a later version of `known` from its new links and its owner's signature. */
export function laterVersion(
  known: PeerRecord,
  { version, signature }: { readonly version: number; readonly signature: Uint8Array },
  packed: Uint8Array,
): Uint8Array {
  const fields = { epoch: known.incarnation, version, content: encodeContent(known, packed) };
  return joinRecord(signature, known.publicKey, fields);
}

/**
 * Resolves the record's link to a peer that is now known. Returns the same object if there is no such unresolved link.
 */
export function resolveLink(record: PeerRecord, { key: peer, publicKey }: PeerRecord): PeerRecord {
  const { packed, linked } = record;
  if (findLink(packed, publicKey) === undefined) return record;
  const at = placeIn(linked, peer);
  if (linked[at] === peer) return record;
  return { ...record, linked: linked.toSpliced(at, 0, peer), unresolved: record.unresolved - 1 };
}

/** Decodes the record's links to known peers, sorted by key. Each call costs O(links). */
export function linksOf({ packed, linked }: PeerRecord): readonly PeerLink[] {
  const links: PeerLink[] = [];
  forEachLink(packed, (at) => {
    const peer = linked[links.length];
    if (peer?.startsWith(idAt(packed, at))) links.push(linkAt(packed, at, peer));
  });
  return links;
}

export function linkTo({ packed, linked }: PeerRecord, { key, publicKey }: PeerRecord): PeerLink | undefined {
  const at = lists(linked, key) ? findLink(packed, publicKey) : undefined;
  return at === undefined ? undefined : linkAt(packed, at, key);
}

function linkAt(packed: Uint8Array, at: number, peer: PeerKey): PeerLink {
  return { peer, remote: remoteAt(packed, at), outbound: outboundAt(packed, at) };
}

/** Whether `peer` is in `linked`, which must be sorted. */
export function lists(linked: readonly PeerKey[], peer: PeerKey): boolean {
  return linked[placeIn(linked, peer)] === peer;
}

/** The index at which `peer` is, or would be inserted, in the sorted `peers`. */
function placeIn(peers: readonly PeerKey[], peer: PeerKey): number {
  return partitionPoint(peers, (listed) => listed < peer);
}

/**
 * Decodes a record and checks everything except its signature. `verifyRecord` does that; it is slower, so it runs after
 * the comparison with the stored record. `keyOfId` resolves the ids in the links to the keys of known peers.
 */
export function decodeRecord(
  crypto: Crypto,
  bytes: Uint8Array,
  keyOfId: KeyOfId = () => undefined,
  decodeCache: DecodeCache = noDecodeCache,
): Result<PeerRecord> {
  const decoded = decodeCache(domain.kind, bytes, () => decodeUnresolved(crypto, bytes));
  if (!decoded.ok) return decoded;
  const { record, linkIds } = decoded.value;
  const linked = linkIds.map(keyOfId).filter((peer) => peer !== undefined);
  return ok({ ...record, linked, unresolved: linkIds.length - linked.length });
}

/** Decodes a record with all its links unresolved, and also returns the ids of the linked peers. */
function decodeUnresolved(
  crypto: Crypto,
  bytes: Uint8Array,
): Result<{ readonly record: PeerRecord; readonly linkIds: readonly LinkId[] }> {
  const signed = bytes.length > peerRecordBytesMax ? undefined : openRecord(crypto, bytes);
  if (signed === undefined) return failed("record-length");
  const decoded = decodeSafely(signed.content, (content) => mesh.PeerRecord.decode(limitedReader(content)));
  if (!decoded.ok) return decoded;
  const { epoch: incarnation, version } = signed;
  const { port, withdrawn, isStub, connectionLimit } = decoded.value;
  if (incarnation < 1 || incarnation > counterMax || version < 1 || version > counterMax) return failed("record-order");
  if (!isPort(port)) return failed("record-port");
  const links = checkLinks(decoded.value.links);
  if (!links.ok) return links;
  const linkIds: LinkId[] = [];
  forEachLink(links.value, (at) => linkIds.push(idAt(links.value, at)));
  const publicKey = keyBytes(signed.author);
  const record = {
    key: signed.author,
    publicKey,
    ...idsOf(crypto, publicKey),
    linked: [],
    unresolved: linkIds.length,
    ...digested(crypto, signed),
    packed: links.value,
    incarnation,
    version,
    port,
    withdrawn,
    isStub,
    connectionLimit,
  };
  return ok({ record, linkIds });
}

export function verifyRecord(crypto: Crypto, record: PeerRecord): boolean {
  return isSigned(crypto, domain, record);
}

/** Total order of the records of one peer: positive when `a` supersedes `b`. */
export function comparePeerRecords(a: PeerRecord, b: PeerRecord): number {
  const order = a.incarnation - b.incarnation || a.version - b.version;
  if (order !== 0) return order;
  if (a.id === b.id) return 0;
  return a.id < b.id ? -1 : 1;
}
