/** Sessions and probes: protocol-sleeve.md. */
import { createHash, createPrivateKey, createPublicKey, decapsulate, diffieHellman, type KeyObject } from "node:crypto";
import { bigEndian, counted, field, fixed32Field, join } from "./encoding.ts";
import { type Host, hkdf, rawPublicKeyOf, sha256 } from "./keys.ts";

/** What one end chooses for a session. */
interface End {
  readonly host: Host;
  readonly index: number;
  readonly sequence: number;
  readonly ephemeralSecret: Buffer;
  /** An encoded `Settings`. */
  readonly settings: Buffer;
}

export function sessionOf(
  initiator: End & { readonly kemSeed: Buffer; readonly meshId: Buffer; readonly suites: readonly string[] },
  responder: End & { readonly kemCiphertext: Buffer; readonly suite: string },
) {
  const kemKey = createPrivateKey({ key: initiator.kemSeed, format: "raw-seed", asymmetricKeyType: "ml-kem-768" });
  const kemPublicKey = rawPublicKeyOf(kemKey);
  const [initEphemeral, replyEphemeral] = [publicOf(initiator.ephemeralSecret), publicOf(responder.ephemeralSecret)];
  const init = join(
    fixed32Field(1, initiator.index),
    field(2, initEphemeral),
    ...initiator.suites.map((suite) => field(3, suite)),
    field(4, initiator.meshId),
    field(5, initiator.settings),
    field(6, kemPublicKey),
    field(7, initiator.sequence),
  );
  const reply = join(
    fixed32Field(1, initiator.index),
    fixed32Field(2, responder.index),
    field(3, replyEphemeral),
    field(4, responder.suite),
    field(5, responder.settings),
    field(6, responder.kemCiphertext),
    field(7, responder.sequence),
  );
  const transcript = createHash("sha512")
    .update(join("weave session 1, transcript\0", initiator.host.publicKey, responder.host.publicKey))
    .update(join(bigEndian(initiator.index, 4), bigEndian(initiator.sequence, 8), initEphemeral, kemPublicKey))
    .update(join(counted(initiator.meshId), counted(initiator.settings)))
    .update(join(bigEndian(initiator.suites.length, 4), ...initiator.suites.map(counted)))
    .update(join(bigEndian(responder.index, 4), bigEndian(responder.sequence, 8), replyEphemeral))
    .update(join(responder.kemCiphertext, counted(responder.settings), counted(responder.suite)))
    .digest();
  const secret = join(x25519(initiator.ephemeralSecret, replyEphemeral), decapsulate(kemKey, responder.kemCiphertext));
  const keys = hkdf(secret, transcript, "weave session 1, keys", 64);
  return {
    init: field(1, init),
    reply: field(2, reply),
    ofInitiator: keys.subarray(0, 32),
    ofResponder: keys.subarray(32),
  };
}

export function pairKeyOf(own: Host, peer: Host): Buffer {
  const secretOf = ({ seed }: Host) => hkdf(seed, "", "weave pair 1, secret", 32);
  const salt = join(...[own.publicKey, peer.publicKey].sort((a, b) => a.compare(b)));
  return hkdf(x25519(secretOf(own), publicOf(secretOf(peer))), salt, "weave pair 1, key", 32);
}

export function probeRequest(pairKey: Buffer, receiver: Host, sender: Host, cookie: Buffer): Buffer {
  const shortId = sha256(sender.publicKey).readUInt32BE(2) || 1;
  const derived = hkdf(pairKey, receiver.publicKey, "weave probe 1", 4 + 32);
  const index = derived.readUInt32BE(0) || 1;
  const body = join(Buffer.of(1, 3, 1, 0), bigEndian(index, 4), bigEndian(shortId, 4), cookie, Buffer.alloc(8));
  return join(body, hkdf(derived.subarray(4), "", sha256(body), 16));
}

function privateOf(secret: Buffer): KeyObject {
  return createPrivateKey({ key: secret, format: "raw-private", asymmetricKeyType: "x25519" });
}

function publicOf(secret: Buffer): Buffer {
  return rawPublicKeyOf(privateOf(secret));
}

function x25519(secret: Buffer, peer: Buffer): Buffer {
  const publicKey = createPublicKey({ key: peer, format: "raw-public", asymmetricKeyType: "x25519" });
  return diffieHellman({ privateKey: privateOf(secret), publicKey });
}
