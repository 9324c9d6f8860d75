/**
 * The handshake of a control connection, without I/O. One protocol with and without secrets (passwords):
 *
 *   dialer   -> hello     offer (versions, secret or not, host id, mesh id), a CPace share, an ML-KEM public key
 *   listener -> hello     offer, a CPace share for each of its secrets, the ML-KEM ciphertext
 *   dialer   -> proof     identity key, signature over the transcript, the mesh's payload; sealed for each of the shares
 *   listener -> proof     the same, sealed once
 *
 * The dialer uses one secret, and the listener accepts each of its own. CPace (with an empty secret when there is none) and
 * ML-KEM together give the keys that seal the proofs: recorded traffic stays secret if either holds. Keys and signatures
 * depend on the bytes of both hellos, so a proof does not open if a hello was altered on its way. The signature also covers a
 * value derived from the keys, so it is valid for this run only.
 *
 * An attacker cannot test guesses of a secret offline. In one run a false listener can test as many as it sends shares, at most
 * `secretsMax`; a false dialer can test one, which the listener compares with each of its secrets. The dialer sends its proof
 * first, so a listener can count the guesses.
 *
 * A refusal is neither encrypted nor authenticated, and for display only. Cost: two ristretto255 multiplications at each side,
 * for each secret of the listener, and the tenth of one for ML-KEM. No input throws.
 */
import { assert } from "../base/assert.ts";
import { bytesEqual, concatBytes, fromHex, utf8Encode } from "../base/bytes.ts";
import { type HostId, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import { cpaceGenerator, cpaceKey, cpaceSecret, cpaceShare } from "./cpace.ts";
import type { Crypto, DirectionalKeys, KemKeyPair } from "./crypto.ts";
import { hostIdOf, type Identity } from "./identity.ts";
import { type RefusalCode, refusalMeanings } from "./refusal.ts";
import {
  decodeFrame,
  decodeOffer,
  decodeProof,
  encodeFrame,
  encodeOffer,
  encodeProof,
  type Hello,
  type Offer,
  payloadBytesMax,
  type Role,
  secretsMax,
} from "./wire.ts";

export { handshakeFrameBytesMax, payloadBytesMax } from "./wire.ts";

export interface HandshakeOptions {
  readonly role: Role;
  readonly identity: Identity;
  /** 32 bytes each, at most `secretsMax`; none in an open mesh. A dialer uses the first, a listener accepts each. */
  readonly secrets: readonly Uint8Array[];
  readonly versionMin: number;
  readonly versionMax: number;
  /** 16 bytes, or empty while there is none. */
  readonly meshId: Uint8Array;
  /** For the mesh, at most `payloadBytesMax`. Only a peer with the password can read it. */
  readonly payload: Uint8Array;
}

export type HandshakeOutput =
  /** A message without length prefix, at most `handshakeFrameBytesMax`. */
  | { readonly kind: "send"; readonly frame: Uint8Array }
  /** At most once. From now on every frame is a record under these keys. */
  | { readonly kind: "established"; readonly keys: DirectionalKeys; readonly remote: RemoteIdentity }
  /** At most once. Send the earlier outputs, then close the connection. `message` is safe to show. */
  | {
      readonly kind: "refused";
      readonly code: RefusalCode;
      readonly message: string;
      readonly byRemote: boolean;
    };

/** The payload that one side signed in a handshake. A third party can verify it with `isSignedBy`. */
export interface SignedPayload {
  readonly payload: Uint8Array;
  readonly signed: Uint8Array;
  readonly signature: Uint8Array;
}

/** The other side's authenticated facts. */
export interface RemoteIdentity extends SignedPayload {
  readonly publicKey: Uint8Array;
  readonly key: PeerKey;
  readonly id: HostId;
  /** The highest version that both sides support. */
  readonly version: number;
  readonly meshId: Uint8Array;
}

interface Keys {
  /** Seals each side's proof. */
  readonly proof: Readonly<Record<Role, Uint8Array>>;
  /** Seals each side's records. */
  readonly record: Readonly<Record<Role, Uint8Array>>;
  /** Makes a signature valid for this run only. */
  readonly binding: Uint8Array;
}

/** The dialer's state until the listener's hello arrives. */
interface SentHello {
  readonly hello: Hello;
  readonly scalar: Uint8Array;
  readonly kem: KemKeyPair;
}

interface Agreed {
  /** Keys for each of the listener's secrets, kept until a proof opens with one of them. */
  readonly candidates: readonly Keys[];
  readonly transcript: Uint8Array;
  readonly remoteOffer: Offer;
}

export class Handshake {
  readonly #crypto: Crypto;
  readonly #random: Random;
  readonly #options: HandshakeOptions;
  readonly #remoteRole: Role;
  #sent: SentHello | undefined;
  #agreed: Agreed | undefined;
  #ended = false;

  constructor(deps: { readonly crypto: Crypto; readonly random: Random }, options: HandshakeOptions) {
    assert(options.payload.length <= payloadBytesMax, "the handshake's payload is too long");
    assert(options.secrets.length <= secretsMax, "too many secrets for a handshake");
    this.#crypto = deps.crypto;
    this.#random = deps.random;
    this.#options = options;
    this.#remoteRole = options.role === "dialer" ? "listener" : "dialer";
  }

  /** The connection is open. Only the dialer sends a hello now; a listener does no work before it received one. */
  start(): readonly HandshakeOutput[] {
    return this.#options.role === "dialer" ? [this.#sendHello()] : [];
  }

  /** Takes one frame of the other side. Ignored after the end of the handshake. */
  received(bytes: Uint8Array): readonly HandshakeOutput[] {
    if (this.#ended) return [];
    const frame = decodeFrame(bytes);
    if (!frame.ok) return this.refuse("malformed", frame.error);
    switch (frame.value.kind) {
      case "hello":
        return this.#helloReceived(frame.value);
      case "proof":
        return this.#proofReceived(frame.value.sealed);
      case "refusal":
        this.#ended = true;
        return [{ kind: "refused", code: frame.value.code, message: frame.value.message, byRemote: true }];
    }
  }

  /** Refuses the other side. Does nothing once established: then send the reason in a record. */
  refuse(code: RefusalCode, message: string = refusalMeanings[code]): readonly HandshakeOutput[] {
    if (this.#ended) return [];
    this.#ended = true;
    return [
      { kind: "send", frame: encodeFrame({ kind: "refusal", code, message }) },
      { kind: "refused", code, message, byRemote: false },
    ];
  }

  #sendHello(): HandshakeOutput {
    const scalar = this.#random.bytes(64);
    const kem = this.#crypto.kemKeyPair(this.#random.bytes(64));
    const shares = [this.#share(this.#options.secrets[0] ?? noBytes, scalar)];
    const hello = { offer: this.#offer(), shares, kem: kem.publicKey };
    this.#sent = { hello, scalar, kem };
    return { kind: "send", frame: encodeFrame({ kind: "hello", ...hello }) };
  }

  #offer(): Uint8Array {
    const { role, identity, secrets, versionMin, versionMax, meshId } = this.#options;
    return encodeOffer({
      role,
      versionMin,
      versionMax,
      passwordRequired: secrets.length > 0,
      id: idBytes(identity.id),
      meshId,
      nonce: this.#random.bytes(16),
    });
  }

  #share(secret: Uint8Array, scalar: Uint8Array): Uint8Array {
    return cpaceShare(this.#crypto, cpaceGenerator(this.#crypto, secret, channel, noBytes), scalar);
  }

  #helloReceived(hello: Hello): readonly HandshakeOutput[] {
    if (this.#agreed) return this.refuse("malformed", "a second hello");
    const offer = decodeOffer(hello.offer);
    if (!offer.ok) return this.refuse("malformed", offer.error);
    if (offer.value.role !== this.#remoteRole) return this.refuse("malformed", "a hello of our own role");
    const refusal = this.#whyNot(offer.value);
    if (refusal) return this.refuse(refusal);
    const sent = this.#sent;
    return sent ? this.#answerReceived(sent, hello, offer.value) : this.#answer(hello, offer.value);
  }

  /** The reason to refuse an offer, before anything is authenticated. */
  #whyNot(offer: Offer): RefusalCode | undefined {
    const { versionMin, versionMax, secrets } = this.#options;
    if (Math.min(versionMax, offer.versionMax) < Math.max(versionMin, offer.versionMin)) return "no-common-version";
    if (offer.passwordRequired !== secrets.length > 0) return "password-on-one-side";
    return undefined;
  }

  /** The listener's answer to a dialer's hello. Each secret has a scalar of its own, so that no two shares are related. */
  #answer(dialer: Hello, remoteOffer: Offer): readonly HandshakeOutput[] {
    const encapsulated = this.#crypto.encapsulate(dialer.kem);
    const [dialerShare] = dialer.shares;
    if (!encapsulated || !dialerShare || dialer.shares.length > 1) return this.refuse("malformed", "an invalid hello");
    const { secrets } = this.#options;
    const scalars = (secrets.length > 0 ? secrets : [noBytes]).map((secret) => {
      const scalar = this.#random.bytes(64);
      return { scalar, share: this.#share(secret, scalar) };
    });
    const listener = { offer: this.#offer(), shares: scalars.map(({ share }) => share), kem: encapsulated.ciphertext };
    const points = scalars.map(({ scalar }) => cpaceSecret(this.#crypto, scalar, dialerShare));
    if (!this.#agree(dialer, listener, points, encapsulated.secret, remoteOffer)) return this.refuse(...invalidShare);
    return [{ kind: "send", frame: encodeFrame({ kind: "hello", ...listener }) }];
  }

  /** The listener's hello at the dialer. */
  #answerReceived({ hello, scalar, kem }: SentHello, listener: Hello, remoteOffer: Offer): readonly HandshakeOutput[] {
    const kemSecret = kem.decapsulate(listener.kem);
    if (!kemSecret) return this.refuse("malformed", "an invalid hello");
    const points = listener.shares.map((share) => cpaceSecret(this.#crypto, scalar, share));
    const agreed = this.#agree(hello, listener, points, kemSecret, remoteOffer);
    return agreed ? [this.#sendProof(agreed)] : this.refuse(...invalidShare);
  }

  /** `points`: CPace's secret for each of the listener's shares; undefined for an invalid share. */
  #agree(
    dialer: Hello,
    listener: Hello,
    points: readonly (Uint8Array | undefined)[],
    kemSecret: Uint8Array,
    remoteOffer: Offer,
  ): Agreed | undefined {
    const crypto = this.#crypto;
    const transcript = crypto.sha512(
      ...[dialer, listener].flatMap(({ offer, shares, kem }) => [crypto.sha512(offer), ...shares, kem]),
    );
    const initiator = { associated: dialer.offer, share: dialer.shares[0] as Uint8Array };
    const candidates = points.flatMap((point, i) => {
      if (!point) return [];
      const responder = { associated: listener.offer, share: listener.shares[i] as Uint8Array };
      const isk = cpaceKey(crypto, noBytes, point, initiator, responder);
      return [keySchedule(crypto, concatBytes(isk, kemSecret), transcript)];
    });
    if (candidates.length < points.length) return undefined;
    this.#agreed = { candidates, transcript, remoteOffer };
    return this.#agreed;
  }

  #sendProof(agreed: Agreed): HandshakeOutput {
    const { role, identity, payload } = this.#options;
    const sealed = agreed.candidates.map((keys) => {
      const signed = this.#signedBytes(agreed, keys, role, identity.publicKey, payload);
      const signature = this.#crypto.sign(identity.seed, signed);
      const proof = encodeProof({ publicKey: identity.publicKey, signature, payload });
      return this.#crypto.seal(keys.proof[role], proofNonce, proof);
    });
    return { kind: "send", frame: encodeFrame({ kind: "proof", sealed }) };
  }

  #proofReceived(sealed: readonly Uint8Array[]): readonly HandshakeOutput[] {
    const agreed = this.#agreed;
    if (!agreed) return this.refuse("malformed", "a proof before a hello");
    const found = this.#open(agreed, sealed);
    if (!found) return this.refuse(this.#options.secrets.length > 0 ? "wrong-password" : "altered");
    const proof = decodeProof(found.opened);
    if (!proof.ok) return this.refuse("malformed", proof.error);
    const { publicKey, signature, payload } = proof.value;
    const signed = this.#signedBytes(agreed, found.keys, this.#remoteRole, publicKey, payload);
    if (!this.#crypto.verify(publicKey, signed, signature)) return this.refuse("altered");
    const id = hostIdOf(this.#crypto, publicKey);
    if (!bytesEqual(idBytes(id), agreed.remoteOffer.id)) return this.refuse("wrong-id");
    return this.#establish(agreed, found.keys, { publicKey, id, payload, signed, signature });
  }

  /** The first proof that opens, and the keys of the secret that both sides have. */
  #open({ candidates }: Agreed, sealed: readonly Uint8Array[]) {
    for (const keys of candidates)
      for (const proof of sealed) {
        const opened = this.#crypto.open(keys.proof[this.#remoteRole], proofNonce, proof);
        if (opened) return { keys, opened };
      }
    return undefined;
  }

  #establish(
    agreed: Agreed,
    keys: Keys,
    proved: SignedPayload & Pick<RemoteIdentity, "publicKey" | "id">,
  ): readonly HandshakeOutput[] {
    const outputs = this.#options.role === "listener" ? [this.#sendProof({ ...agreed, candidates: [keys] })] : [];
    this.#ended = true;
    const { meshId, versionMax } = agreed.remoteOffer;
    return [
      ...outputs,
      {
        kind: "established",
        keys: { send: keys.record[this.#options.role], receive: keys.record[this.#remoteRole] },
        remote: {
          ...proved,
          key: peerKeyOf(proved.publicKey),
          version: Math.min(this.#options.versionMax, versionMax),
          meshId,
        },
      },
    ];
  }

  #signedBytes(
    { transcript }: Agreed,
    { binding }: Keys,
    role: Role,
    publicKey: Uint8Array,
    payload: Uint8Array,
  ): Uint8Array {
    return concatBytes(utf8Encode(`${domain}${role}\0`), transcript, binding, publicKey, this.#crypto.sha512(payload));
  }
}

/** Whether the owner of `publicKey` signed this payload in any handshake. */
export function isSignedBy(
  crypto: Crypto,
  publicKey: Uint8Array,
  { payload, signed, signature }: SignedPayload,
): boolean {
  const beginning = utf8Encode(domain);
  const end = concatBytes(publicKey, crypto.sha512(payload));
  return (
    bytesEqual(signed.subarray(0, beginning.length), beginning) &&
    bytesEqual(signed.subarray(-end.length), end) &&
    crypto.verify(publicKey, signed, signature)
  );
}

const domain = "weave handshake 1, proof of the ";
const noBytes = new Uint8Array(0);
const invalidShare = ["malformed", "a share is not a valid group element"] as const;
/** Each proof key seals one message only. */
const proofNonce = new Uint8Array(24);
/** CPace's channel identifier. The parties' ids are in the offers, which are CPace's associated data. */
const channel = utf8Encode("weave control handshake 1");

function keySchedule(crypto: Crypto, secret: Uint8Array, transcript: Uint8Array): Keys {
  const bytes = crypto.hkdf(secret, transcript, utf8Encode("weave handshake 1, keys"), 5 * 32);
  const part = (index: number) => bytes.slice(32 * index, 32 * (index + 1));
  return {
    proof: { dialer: part(0), listener: part(1) },
    record: { dialer: part(2), listener: part(3) },
    binding: part(4),
  };
}

function idBytes(id: HostId): Uint8Array {
  return fromHex(id.replaceAll(":", "")) as Uint8Array;
}
