/**
 * The boot nonces of this identity's launches on this host. They decide whether a neighbour's claim is true that another host
 * has our identity: the claim must contain a hello that our key signed, with a nonce that was never ours. Earlier launches
 * count as well, or a peer that kept an old hello of ours could fence us after a restart.
 */
import { bytesEqual, concatBytes } from "../../base/bytes.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { isSignedBy, type SignedPayload } from "../../crypto/handshake.ts";
import type { Identity } from "../../crypto/identity.ts";
import { decodeHello } from "../wire.ts";

const launchesKey = "mesh/launches";
/** 8 KB. The oldest are forgotten. */
const launchesMax = 1_024;
const nonceBytes = 8;

export class OwnBootNonces {
  readonly #crypto: Crypto;
  readonly #publicKey: Uint8Array;
  /** Concatenated, the latest last. */
  readonly #nonces: Uint8Array;

  constructor(
    { crypto, durable }: { readonly crypto: Crypto; readonly durable: DurableState },
    { identity, bootNonce }: { readonly identity: Identity; readonly bootNonce: Uint8Array },
  ) {
    this.#crypto = crypto;
    this.#publicKey = identity.publicKey;
    const earlier = durable.get(launchesKey) ?? new Uint8Array(0);
    this.#nonces = concatBytes(earlier, bootNonce).slice(-launchesMax * nonceBytes);
  }

  /** Must be durable before the first hello of this launch is sent. */
  write(): DurableWrite {
    return { key: launchesKey, value: this.#nonces };
  }

  provesTwin(signed: SignedPayload): boolean {
    const hello = decodeHello(signed.payload);
    return hello.ok && !this.#isOurs(hello.value.bootNonce) && isSignedBy(this.#crypto, this.#publicKey, signed);
  }

  #isOurs(bootNonce: Uint8Array): boolean {
    for (let at = 0; at < this.#nonces.length; at += nonceBytes)
      if (bytesEqual(this.#nonces.subarray(at, at + nonceBytes), bootNonce)) return true;
    return false;
  }
}
