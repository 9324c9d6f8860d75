/**
 * A launch proof is a router's signature over its incarnation (a counter that rises with each launch) and its boot
 * nonce (random bytes drawn at the launch). A neighbour that meets two hosts with one identity passes each host the
 * proof of the other. A host that believes the proof is fenced: it stops assigning addresses. It believes a proof only
 * if the proof has a different boot nonce and an incarnation at least as high as the host's own, and then raises its
 * incarnation above the proof's. So a member that replays a proof can fence a host at most once, even after the host
 * was restored from a backup.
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
  /** The signed proof is cached, because a neighbour can request it with every ping. */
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

  /**
   * Returns whether the proof shows that another running host has our identity.
   * If so, our incarnation is raised above the proof's, so that the same proof is not believed again.
   */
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
