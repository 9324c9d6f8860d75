/**
 * The values that first boot fixes for a mesh: the range, the mode, the IPv6 prefix, and the members, who share the
 * range and vote. The mesh id is the hash of this value, so a host that knows the id can check a genesis. The shares
 * follow from the members' order: halves of halves of the range. A seeded mesh names its members by name or id,
 * and everything else follows from the sorted list, so all members make the same ring without a message.
 */
import { type Cidr, networkOf, subnetOf } from "../base/address.ts";
import { decodeSafely, plain, utf8Encode } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { type Range, rangeOf, sharesOf } from "./range.ts";
import { genesisBytesMax, meshIdLength, nameBytesMax } from "./wire.ts";

const membersMax = 256;
const ipv6PrefixLength = 12;
/** A range has at least this many addresses: network, broadcast and two to give. */
const prefixLengthMax = 30;

/**
 * How containers on different hosts reach each other: in one common segment (layer 2), or by routes to the blocks that
 * each host owns (layer 3).
 */
export const meshModes = ["bridged", "routed"] as const;
export type MeshMode = (typeof meshModes)[number];

export type Member =
  | { readonly kind: "key"; readonly key: PeerKey }
  /** Seeded: a name or id. */
  | { readonly kind: "name"; readonly name: string };

export interface Genesis {
  readonly mode: MeshMode;
  readonly cidr: Cidr;
  readonly range: Range;
  readonly ipv6Prefix: Uint8Array;
  readonly members: readonly Member[];
  /** By member; undefined for those that came too late for a share. */
  readonly shares: readonly (Range | undefined)[];
  readonly meshId: Uint8Array;
  readonly bytes: Uint8Array;
}

/** A value to propose at first boot. */
export function proposeGenesis(
  crypto: Crypto,
  random: Random,
  range: Cidr,
  members: readonly PeerKey[],
  mode: MeshMode = "bridged",
): Genesis {
  const keyed = members
    .toSorted()
    .slice(0, membersMax)
    .map((key): Member => ({ kind: "key", key }));
  return genesisOf(crypto, { range, mode }, ulaPrefix(random.bytes(5)), random.bytes(16), keyed);
}

/** The ring that everyone with the same range, mode and list makes. */
export function seededGenesis(
  crypto: Crypto,
  range: Cidr,
  names: readonly string[],
  mode: MeshMode = "bridged",
): Genesis {
  const sorted = [...new Set(names)].toSorted().slice(0, membersMax);
  const hash = crypto.sha256(
    utf8Encode(`weave seeded mesh v1\0${range.address}/${range.prefixLength}\0${sorted.join("\0")}`),
  );
  const members = sorted.map((name): Member => ({ kind: "name", name }));
  return genesisOf(crypto, { range, mode }, ulaPrefix(hash), new Uint8Array(0), members);
}

function genesisOf(
  crypto: Crypto,
  { range, mode }: { readonly range: Cidr; readonly mode: MeshMode },
  ipv6Prefix: Uint8Array,
  nonce: Uint8Array,
  members: readonly Member[],
): Genesis {
  const cidr = subnetOf(range);
  const bytes = plain(
    ipam.Genesis.encode({
      ...(mode === "routed" ? { routed: cidr } : { rangeAddress: cidr.address, rangePrefixLength: cidr.prefixLength }),
      ipv6Prefix,
      nonce,
      members: members.map((member) => (member.kind === "key" ? { key: keyBytes(member.key) } : { name: member.name })),
    }).finish(),
  );
  return {
    mode,
    cidr,
    range: rangeOf(cidr),
    ipv6Prefix,
    members,
    shares: sharesOf(rangeOf(cidr), members.length),
    meshId: meshIdOf(crypto, bytes),
    bytes,
  };
}

/** Decodes a received genesis. Unknown fields stay in `bytes` and in the mesh id. */
export function decodeGenesis(crypto: Crypto, bytes: Uint8Array): Result<Genesis> {
  if (bytes.length === 0 || bytes.length > genesisBytesMax) return failed("genesis-size");
  const decoded = decodeSafely(bytes, (input) => ipam.Genesis.decode(input));
  if (!decoded.ok) return decoded;
  const { rangeAddress, rangePrefixLength, routed, ipv6Prefix } = decoded.value;
  // With both, two routers could read it differently.
  if (routed && rangePrefixLength !== 0) return failed("genesis-range");
  const cidr = routed
    ? { address: routed.address ?? 0, prefixLength: routed.prefixLength ?? 0 }
    : { address: rangeAddress, prefixLength: rangePrefixLength };
  if (cidr.prefixLength < 1 || cidr.prefixLength > prefixLengthMax) return failed("genesis-range");
  if (networkOf(cidr) !== cidr.address) return failed("genesis-range");
  if (ipv6Prefix.length !== ipv6PrefixLength) return failed("genesis-ipv6-prefix");
  const members = membersIn(decoded.value.members);
  if (!members) return failed("genesis-members");
  const range = rangeOf(cidr);
  return ok({
    mode: routed ? "routed" : "bridged",
    cidr,
    range,
    ipv6Prefix: plain(ipv6Prefix),
    members,
    shares: sharesOf(range, members.length),
    meshId: meshIdOf(crypto, bytes),
    bytes: plain(bytes),
  });
}

function membersIn(list: readonly ipam.Member.$Properties[]): readonly Member[] | undefined {
  if (list.length < 1 || list.length > membersMax) return undefined;
  const members: Member[] = [];
  for (const { key, name } of list) {
    if (key && key.length === 32) members.push({ kind: "key", key: peerKeyOf(key) });
    else if (name && name.length <= nameBytesMax) members.push({ kind: "name", name });
    else return undefined;
  }
  const distinct = new Set(members.map((member) => (member.kind === "key" ? member.key : `name ${member.name}`)));
  return distinct.size === members.length ? members : undefined;
}

function meshIdOf(crypto: Crypto, bytes: Uint8Array): Uint8Array {
  return crypto.sha256(utf8Encode("weave mesh id v2\0"), bytes).slice(0, meshIdLength);
}

/** RFC 4193: fd, 40 bits, subnet 0; the last 32 bits of an address are the IPv4 address. */
function ulaPrefix(bits: Uint8Array): Uint8Array {
  const prefix = new Uint8Array(ipv6PrefixLength);
  prefix[0] = 0xfd;
  prefix.set(bits.subarray(0, 5), 1);
  return prefix;
}
