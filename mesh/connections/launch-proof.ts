/**
 * A launch proof is a router's signature over its incarnation and boot nonce. A neighbour that meets one identity twice passes each
 * host the proof of the other. A host believes it only for another boot nonce and its own incarnation or a later one, and then
 * continues above that incarnation. So a proof that a member has kept fences a host at most once, even after a restore from a backup.
 */
import { bytesEqual, concatBytes, utf8Encode } from "../../base/bytes.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import type { LaunchProof } from "../wire.ts";

/** The incarnation of this host's record in the topology (own-record.ts). */
export interface OwnIncarnation {
  readonly incarnation: number;
  continueAbove(incarnation: number): void;
}

export class OwnLaunch {
  readonly #crypto: Crypto;
  readonly #identity: Identity;
  readonly #bootNonce: Uint8Array;
  readonly #own: OwnIncarnation;
  /** Kept, because a neighbour can ask with every ping. */
  #proof: LaunchProof | undefined;

  constructor(
    crypto: Crypto,
    own: OwnIncarnation,
    { identity, bootNonce }: { readonly identity: Identity; readonly bootNonce: Uint8Array },
  ) {
    this.#crypto = crypto;
    this.#own = own;
    this.#identity = identity;
    this.#bootNonce = bootNonce;
  }

  proof(): LaunchProof {
    if (this.#proof?.incarnation !== this.#own.incarnation) {
      const launch = { incarnation: this.#own.incarnation, bootNonce: this.#bootNonce };
      this.#proof = { ...launch, signature: this.#crypto.sign(this.#identity.seed, signedBytes(launch)) };
    }
    return this.#proof;
  }

  /** Whether the proof shows a twin. If it does, it is expired from now on. */
  acceptTwin(proof: LaunchProof): boolean {
    if (proof.incarnation < this.#own.incarnation || bytesEqual(proof.bootNonce, this.#bootNonce)) return false;
    if (!this.#crypto.verify(this.#identity.publicKey, signedBytes(proof), proof.signature)) return false;
    this.#own.continueAbove(proof.incarnation);
    return true;
  }
}

function signedBytes({ incarnation, bootNonce }: Omit<LaunchProof, "signature">): Uint8Array {
  const number = new Uint8Array(4);
  new DataView(number.buffer).setUint32(0, incarnation);
  return concatBytes(utf8Encode("weave launch\0"), number, bootNonce);
}
