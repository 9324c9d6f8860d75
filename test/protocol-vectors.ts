/**
 * Examples of the formats that docs/design/protocol-*.md define, made by the product from fixed seeds and fixed "random"
 * bytes. They help authors of other routers, and show if a release changes a format by accident.
 *
 *     ./weave --install dev && node test/protocol-vectors.ts > docs/design/protocol-vectors.json
 */

import { bytesEqual, toHex } from "../base/bytes.ts";
import { shortIdOf } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import { type Crypto, kemCiphertextBytes } from "../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../crypto/identity.ts";
import { pairKeyOf, pairShareOf } from "../crypto/pair-keys.ts";
import { realCrypto, stretchPassword } from "../crypto/primitives.ts";
import { answerSession, initiateSession } from "../crypto/session-keys.ts";
import { encodeProbe, probeKeyOf } from "../datapath/probe-wire.ts";
import { encodeSettings } from "../datapath/session-settings.ts";
import { encode as encodeSession } from "../datapath/wire.ts";
import { digestHash } from "../gossip/channel.ts";
import { RecordDigest } from "../gossip/record-digest.ts";
import { encodeValueRecord, valuesDomain } from "../gossip/shared-values.ts";
import { signRecord } from "../gossip/signed-record.ts";
import { newGenesis } from "../ipam-crdt/genesis.ts";
import { encodeContent } from "../ipam-crdt/record.ts";
import { OwnLaunch } from "../mesh/connections/launch-proof.ts";
import { type HandshakeRole, secretProofOf } from "../mesh/connections/secret-proof.ts";
import { handshakeSecretOf } from "../mesh/members/member-records.ts";
import { passwordKeyOf } from "../mesh/members/password.ts";
import { signPeerRecord } from "../mesh/peer-record.ts";
import { certificateOf } from "../mesh/tls-guard/certificate.ts";
import { helloProofOf } from "../mesh/tls-guard/hello-proof.ts";
import { encodeControl } from "../mesh/wire.ts";

/** ML-KEM draws its own randomness. So the ciphertext is fixed here: 1088 bytes of 03, in which each key finds a secret. */
const kemCiphertext = bytes(kemCiphertextBytes, 3);
const crypto: Crypto = {
  ...realCrypto,
  encapsulate(publicKey) {
    const owner = [1, 2]
      .map((draw) => realCrypto.kemKeyPair(bytes(64, draw)))
      .find((pair) => bytesEqual(pair.publicKey, publicKey));
    const secret = owner?.decapsulate(kemCiphertext);
    return secret && { secret, ciphertext: kemCiphertext };
  },
};

/** By example and by part: hex, unless it is text. */
export type Vectors = Readonly<Record<string, Readonly<Record<string, string>>>>;

const [one, two] = [deriveIdentity(crypto, bytes(32, 1)), deriveIdentity(crypto, bytes(32, 2))];
const password = stretchPassword("correct horse");
const range = { address: 0x0a200000, prefixLength: 12 };
const genesis = newGenesis(crypto, range, one.key);

export function protocolVectors(): Vectors {
  return {
    password: { text: "correct horse", stretched: toHex(password) },
    "first identity": partsOf(one),
    "second identity": partsOf(two),
    tls: tls(),
    handshake: handshake(),
    session: session(),
    probe: probe(),
    "peer record": peerRecord(),
    "digest hash": { of: toHex(utf8("weave")), hash: digestHash(realCrypto, utf8("weave")) },
    genesis: { encoded: toHex(genesis.bytes), "mesh id": toHex(genesis.meshId) },
    "ring token": { signed: toHex(ringToken()) },
    "shared value": sharedValue(),
  };
}

function partsOf({ seed, publicKey, id }: Identity) {
  return { seed: toHex(seed), "public key": toHex(publicKey), id };
}

/** The nonce is all 04. The first secret is that of the password, and the second that of the second identity as a recovery key. */
function tls() {
  const secrets = [passwordKeyOf(crypto, password).key, two.key].map((key) => handshakeSecretOf(crypto, key));
  return {
    "protocol name, as text": helloProofOf(crypto, secrets.slice(0, 1), bytes(16, 4)),
    "protocol name for two secrets, as text": helloProofOf(crypto, secrets, bytes(16, 4)),
    "certificate of the first identity": toHex(certificateOf(crypto, one.seed)),
  };
}

/** The exporter of TLS is all 05. The second identity is in its third incarnation, and its boot nonce is all 02. */
function handshake() {
  const exporter = bytes(32, 5);
  const proofOf = (role: HandshakeRole) => {
    const secrets = [secretProofOf(crypto, password, exporter, role)];
    return toHex(encodeControl({ kind: "proof", versionMin: 1, versionMax: 1, secrets, helloFollows: false }));
  };
  const own = { incarnation: 3, continueAbove: () => {} };
  const twin = new OwnLaunch(crypto, own, { identity: two, bootNonce: bytes(8, 2) }).proof();
  const [firstAddress, secondAddress] = ["192.0.2.2:6783", "192.0.2.3:6783"] as const;
  return {
    exporter: toHex(exporter),
    "dialer's proof": proofOf("dialer"),
    "listener's proof": proofOf("listener"),
    "fence, to another host with the second identity": toHex(
      encodeControl({ kind: "fence", firstAddress, secondAddress, twin }),
    ),
  };
}

/** The ephemeral secrets are all 01 and all 02. */
function session() {
  const responder = { identity: two, remotePublicKey: one.publicKey };
  const settings = encodeSettings({ overlayMtu: 1_376, relays: false, fastPath: undefined });
  const terms = { index: 0x01020304, suites: ["aes-256-gcm", "nacl"], meshId: genesis.meshId, settings, sequence: 1 };
  const { init } = initiateSession({ crypto, random: drawn(1) }, terms);
  const chosen = { index: 0x05060708, suite: "aes-256-gcm", settings, sequence: 2 };
  const answered = answerSession({ crypto, random: drawn(2) }, responder, init, chosen);
  if (answered === undefined) throw new Error("the init was not answered");
  return {
    init: toHex(encodeSession({ kind: "init", init })),
    reply: toHex(encodeSession({ kind: "reply", initIndex: init.index, reply: answered.reply })),
    "key of what the initiator sends": toHex(answered.keys.receive),
    "key of what the responder sends": toHex(answered.keys.send),
  };
}

/** A request of the first host to the second, with a cookie that is all 03. */
function probe() {
  const pairKey = pairKeyOf(crypto, one, two.key, pairShareOf(crypto, two));
  if (pairKey === undefined) throw new Error("the share is not valid");
  const request = {
    kind: "request",
    shortId: shortIdOf(one.id),
    cookie: bytes(8, 3),
    echo: bytes(8, 0),
    content: bytes(0, 0),
  } as const;
  return {
    "pair key": toHex(pairKey),
    request: toHex(encodeProbe(crypto, probeKeyOf(crypto, pairKey, two.key), request)),
  };
}

function peerRecord() {
  const links = [{ peer: two.key, remote: "192.0.2.2:6783", outbound: true }];
  const order = { incarnation: 3, version: 4, withdrawn: false };
  const content = { publicKey: one.publicKey, port: 6783, links, ...order };
  const record = signPeerRecord(crypto, one.seed, content);
  const digest = new RecordDigest<typeof record>();
  digest.add(record);
  return { signed: toHex(record.bytes), "entry in a detail": toHex(record.entry), sums: toHex(digest.sums()) };
}

function ringToken(): Uint8Array {
  const content = encodeContent({ kind: "token", prefix: { address: 0x0a200000, prefixLength: 26 }, owner: two.key });
  return signRecord(crypto, one, { kind: "ring", context: genesis.meshId }, { epoch: 0, version: 1, content }).bytes;
}

function sharedValue() {
  const content = encodeValueRecord({ name: `${one.key}/endpoints/0`, value: utf8("[]") });
  const record = signRecord(crypto, one, valuesDomain, { epoch: 0, version: 1, content });
  return { signed: toHex(record.bytes), id: record.id };
}

function bytes(length: number, value: number): Uint8Array {
  return new Uint8Array(length).fill(value);
}

/** Always the same byte. */
function drawn(value: number): Random {
  return { bytes: (length) => bytes(length, value), uint32: () => value };
}

function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

if (import.meta.main) process.stdout.write(`${JSON.stringify(protocolVectors(), undefined, 2)}\n`);
