/**
 * The genesis: the values that a mesh's founder fixes. They are the range, the mode, and the founder's key, which owns
 * the whole range at first. The mesh id is the hash of the genesis, so a host that knows the id can check a genesis.
 * Nothing in it is random: a founder that crashed before storing it makes the same genesis again, not a second mesh.
 */
import { type Cidr, networkOf, subnetOf } from "../base/address.ts";
import { decodeSafely, plain, utf8Encode } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { type Range, rangeOfCidr } from "./range.ts";
import { genesisBytesMax, meshIdLength } from "./wire.ts";

const ipv6PrefixLength = 12;
/** The smallest range is a /30: the network address, the broadcast address and two addresses to assign. */
const prefixLengthMax = 30;

/**
 * How containers on different hosts reach each other: in one common segment (layer 2), or by routes to the blocks that
 * each host owns (layer 3).
 */
export const meshModes = ["bridged", "routed"] as const;
export type MeshMode = (typeof meshModes)[number];

export interface Genesis {
  readonly mode: MeshMode;
  readonly cidr: Cidr;
  readonly range: Range;
  readonly ipv6Prefix: Uint8Array;
  readonly founder: PeerKey;
  readonly meshId: Uint8Array;
  readonly bytes: Uint8Array;
}

export function newGenesis(crypto: Crypto, range: Cidr, founder: PeerKey, mode: MeshMode = "bridged"): Genesis {
  const cidr = subnetOf(range);
  const fields = { ...cidr, founder: keyBytes(founder), routed: mode === "routed" ? true : null };
  return genesisOf(crypto, { mode, cidr, founder, bytes: plain(ipam.Genesis.encode(fields).finish()) });
}

/** Decodes a received genesis. Unknown fields stay in `bytes` and in the mesh id. */
export function decodeGenesis(crypto: Crypto, bytes: Uint8Array): Result<Genesis> {
  if (bytes.length === 0 || bytes.length > genesisBytesMax) return failed("genesis-size");
  const decoded = decodeSafely(bytes, (input) => ipam.Genesis.decode(input));
  if (!decoded.ok) return decoded;
  const { address, prefixLength, routed, founder } = decoded.value;
  const cidr = { address, prefixLength };
  if (prefixLength < 1 || prefixLength > prefixLengthMax || networkOf(cidr) !== address) return failed("genesis-range");
  if (founder.length !== 32) return failed("genesis-founder");
  const mode = routed ? "routed" : "bridged";
  return ok(genesisOf(crypto, { mode, cidr, founder: peerKeyOf(founder), bytes: plain(bytes) }));
}

function genesisOf(crypto: Crypto, fields: Pick<Genesis, "mode" | "cidr" | "founder" | "bytes">): Genesis {
  const meshId = crypto.sha256(utf8Encode("weave mesh id v2\0"), fields.bytes).slice(0, meshIdLength);
  return { ...fields, range: rangeOfCidr(fields.cidr), ipv6Prefix: ulaPrefix(meshId), meshId };
}

/**
 * Returns the mesh's /96 unique local prefix (RFC 4193): fd, the first 40 bits of `bits`, and subnet 0.
 * The remaining 32 bits of a container's IPv6 address are its IPv4 address.
 */
function ulaPrefix(bits: Uint8Array): Uint8Array {
  const prefix = new Uint8Array(ipv6PrefixLength);
  prefix[0] = 0xfd;
  prefix.set(bits.subarray(0, 5), 1);
  return prefix;
}
