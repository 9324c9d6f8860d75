/** What the attacker knows about the mesh. Generators draw from it, because random keys and addresses would hit nothing. */
import type { Cidr, Ipv4 } from "../../../base/address.ts";
import type { Random } from "../../../base/random.ts";
import type { Crypto } from "../../../crypto/crypto.ts";
import type { Identity } from "../../../crypto/identity.ts";
import type { GrantedNetwork } from "../../../mesh/members/terms.ts";

export interface Knowledge {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly self: Identity;
  /** The honest hosts, without their private keys. */
  readonly victims: readonly Omit<Identity, "seed">[];
  /** Keys that the attacker has invented. */
  readonly ghosts: readonly Identity[];
  readonly recoveryKey: Uint8Array;
  readonly meshId: Uint8Array;
  readonly range: Cidr;
  /** The attacker's only network. */
  readonly granted: GrantedNetwork;
  /** The network that the attacker must not affect. */
  readonly target: GrantedNetwork;
  /** The addresses and DNS names of the containers on that network. */
  readonly addresses: readonly Ipv4[];
  readonly names: readonly string[];
  /** The public addresses of all hosts. */
  readonly underlay: readonly string[];
  /** The first address of the largest range that the attacker owns. */
  readonly ownAddress: Ipv4;
  readonly unixMs: number;
  /** Returns the signed records of this kind on the attacker's disk, whoever wrote them. */
  stored(kind: string): readonly Uint8Array[];
}
