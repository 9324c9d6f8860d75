/** Signed records and their comparison: protocol-gossip.md, protocol-ring.md and protocol-members.md. */
import { bigEndian, field, fixed32Field, join } from "./encoding.ts";
import { type Host, sha256 } from "./keys.ts";

export interface Statement {
  readonly kind: string;
  readonly context?: Buffer;
  readonly epoch: number;
  readonly version: number;
  readonly content: Buffer;
}

export function signedRecord(author: Host, { kind, context, epoch, version, content }: Statement): Buffer {
  const rest = join(author.publicKey, bigEndian(epoch, 4), bigEndian(version, 6), content);
  return join(author.sign(`weave ${kind}\0`, context ?? "", rest), rest);
}

export const recordIdOf = (record: Buffer): Buffer => sha256(record).subarray(0, 16);

export const digestHashOf = (digest: Buffer): Buffer => sha256(digest).subarray(0, 8);

export function detailEntryOf(key: string, record: Buffer): Buffer {
  const epochAndVersion = record.subarray(96, 106);
  return join(sha256(key).subarray(0, 8), epochAndVersion, recordIdOf(record));
}

/** The sums of a set with one record, in 8 buckets. */
export function sumsOf(key: string, record: Buffer): Buffer {
  const bits = 3;
  const buckets = Buffer.alloc(8 * 2 ** bits);
  recordIdOf(record).copy(buckets, 8 * (sha256(key).readUInt8(0) >> (8 - bits)), 0, 8);
  return join(Buffer.of(1, bits), bigEndian(1, 4), buckets);
}

/** A link that the record's owner opened to an IPv4 address and a port. */
export function outboundLink(neighbour: Buffer, address: readonly number[], port: number): Buffer {
  const [opened, ipv4, portFollows] = [1, 1 << 1, 1 << 3];
  return join(neighbour.subarray(0, 8), Buffer.of(opened | ipv4 | portFollows, ...address), bigEndian(port, 2));
}

export const peerContent = (port: number, links: Buffer): Buffer => join(field(3, port), field(4, links));

export const genesisOf = (address: number, prefixLength: number, founder: Buffer): Buffer =>
  join(fixed32Field(1, address), field(2, prefixLength), field(3, founder));

export const meshIdOf = (genesis: Buffer): Buffer => sha256("weave mesh id v2\0", genesis).subarray(0, 16);

export const tokenContent = (address: number, prefixLength: number, owner: Buffer): Buffer =>
  field(1, join(fixed32Field(1, address), field(2, prefixLength), field(3, owner)));

/** The record with which a host that has the password admits itself. */
export function ownAdmission(recoveryKey: Host, host: Host, name: string, unixMs: number): Buffer {
  const content = field(2, join(field(1, host.publicKey), field(3, name), field(4, Math.floor(unixMs / 1_000))));
  return signedRecord(recoveryKey, {
    kind: "member",
    context: recoveryKey.publicKey,
    epoch: 0,
    version: unixMs,
    content,
  });
}
