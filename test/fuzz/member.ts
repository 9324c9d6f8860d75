/**
 * A member of a mesh that follows no rule: it has the password and an identity of its own, and sends arbitrary messages on all
 * channels. It mutates the messages that a router sends to it, because those get far. Without I/O, so that a test and a lab can
 * drive it.
 */
import { utf8Encode } from "../../base/bytes.ts";
import { type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { encodeValueRecord, valuesDomain } from "../../gossip/shared-values.ts";
import { encodeRecords, signRecord as signSharedRecord } from "../../gossip/signed-record.ts";
import { encodeSurveyMessage } from "../../gossip/survey/wire.ts";
import { signUnicast } from "../../gossip/unicast.ts";
import {
  decodeFrame,
  encodeBroadcast,
  encodeBroadcastFrame,
  encodeExchange,
  encodeUnicastFrame,
} from "../../gossip/wire.ts";
import { encodeIpamMessage } from "../../ipam-crdt/wire.ts";
import { FrameReader, frame } from "../../mesh/connections/framing.ts";
import { secretProofOf } from "../../mesh/connections/secret-proof.ts";
import { Members } from "../../mesh/members/members.ts";
import type { SecureChannel } from "../../mesh/mesh-types.ts";
import { signPeerRecord } from "../../mesh/peer-record.ts";
import {
  type Control,
  decodeControl,
  encodeControl,
  encodeTopologyDelta,
  frameBytesMax,
  type Hello,
} from "../../mesh/wire.ts";
import { mutant } from "./mutate.ts";

export type Sendable = Exclude<Control, { readonly kind: "unknown" }>;

const merged = ["topology", "ring", "values"];
const channels = [...merged, "ipam", "session", "survey"];
/** The number of latest messages kept for each channel. */
const heardMax = 100;
const port = 6_783;

export class Member {
  /** Why the router ended the connection. */
  ended: string | undefined;
  /** The router lets the connection be used. */
  isActive = false;
  readonly #random: Random;
  readonly #identity: Identity;
  readonly #secret: Uint8Array;
  readonly #hello: Hello;
  readonly #reader = new FrameReader();
  readonly #heard = new Map<string, Uint8Array[]>(channels.map((channel) => [channel, []]));
  #router: PeerKey | undefined;
  #told = 0;

  /** `credentials`: for a mesh, whose `password` follows from the recovery key. */
  constructor(
    random: Random,
    password: Uint8Array | undefined,
    identity: Identity = deriveIdentity(crypto, random.bytes(32)),
    credentials: Uint8Array = new Uint8Array(0),
  ) {
    this.#random = random;
    this.#identity = identity;
    this.#secret = password ?? new Uint8Array(0);
    const facts = { name: "hostile", port, range: "10.32.0.0/13", rangeExplicit: false, credentials };
    const nonces = { bootNonce: random.bytes(8), connectionNonce: random.bytes(8) };
    this.#hello = { ...facts, ...nonces, meshId: new Uint8Array(0) };
  }

  /** A host that makes itself an admin with the key of the mesh's password. */
  static withPassword(random: Random, password: Identity): Member {
    const identity = deriveIdentity(crypto, random.bytes(32));
    const durable = { get: () => undefined, keys: () => [] };
    const members = new Members({ crypto, durable }, { identity, name: "hostile", password, unixMs: 1_000 });
    members.step(0, { kind: "admin-needed" });
    return new Member(random, members.secrets()[0], identity, members.credentials());
  }

  /** The mesh's secret. */
  get secret(): Uint8Array {
    return this.#secret;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** All of these return bytes for the socket. `channel`: what TLS told this end. */
  start({ publicKey, exporter }: SecureChannel): readonly Uint8Array[] {
    this.#router = peerKeyOf(publicKey);
    const secrets = [secretProofOf(crypto, this.#secret, exporter, "dialer")];
    const proof = encodeControl({ kind: "proof", versionMin: 1, versionMax: 2, secrets, helloFollows: false });
    return [frame(proof, encodeControl({ kind: "hello", hello: this.#hello }))];
  }

  received(bytes: Uint8Array): readonly Uint8Array[] {
    const answers: Uint8Array[] = [];
    this.#reader.push(bytes);
    for (let next = this.#reader.next(frameBytesMax); next.kind === "frame"; next = this.#reader.next(frameBytesMax))
      answers.push(...this.#frame(next.bytes));
    return answers;
  }

  send(control: Sendable): Uint8Array {
    return frame(encodeControl(control));
  }

  broadcast(channel: string, payload: Uint8Array): Uint8Array {
    const [source, nonce] = [this.#identity.key, this.#random.bytes(8)];
    return this.#gossip(encodeBroadcastFrame(encodeBroadcast({ source, nonce, channel, payload }), 20, undefined));
  }

  /** To the router. `source`: the host that it claims to come from. */
  unicast(
    channel: string,
    payload: Uint8Array,
    signer: Identity = this.#identity,
    source: PeerKey = signer.key,
  ): Uint8Array {
    const unicast = { source, destination: this.#router ?? source, nonce: this.#random.bytes(8), channel, payload };
    return this.#gossip(encodeUnicastFrame(signUnicast(crypto, signer, unicast), 20));
  }

  /** Announces a link to the router, so that its shared values count. `others`: its further neighbours. */
  presence(others: readonly PeerKey[] = []): Uint8Array {
    const peers = [...others, ...(this.#router === undefined ? [] : [this.#router])].toSorted();
    const links = peers.map((peer) => ({ peer, remote: "192.0.2.1:6783", outbound: true }));
    this.#told++;
    return this.broadcast("topology", this.#peerRecord(links));
  }

  /** A value below the member's own key, such as `endpoints/0`. */
  ownValue(name: string, value: Uint8Array): Uint8Array {
    return this.value(`${this.#identity.key}/${name}`, value);
  }

  /** A value under a name that every member may write. */
  value(name: string, value: Uint8Array): Uint8Array {
    const order = { epoch: 0, version: 1 + this.#told };
    const content = encodeValueRecord({ name, value });
    return encodeRecords([signSharedRecord(crypto, this.#identity, valuesDomain, { ...order, content })]);
  }

  /** Something that the router has not seen yet. */
  nonsense(): Uint8Array {
    const random = this.#random;
    const channel = channels[randomBelow(random, channels.length)] as string;
    const payload = randomBelow(random, 4) === 0 ? this.#signed(channel) : this.#mutant(channel);
    if (!merged.includes(channel)) return this.unicast(channel, payload);
    const kind = randomBelow(random, 4);
    if (kind === 0) return this.#gossip(encodeExchange({ kind: "difference", channel, payload, last: true }));
    if (kind === 1) return this.#gossip(encodeExchange({ kind: "digest", channel, digest: payload, round: 1 }));
    return this.broadcast(channel, payload);
  }

  /** Beyond the check of a signature. */
  #signed(channel: string): Uint8Array {
    const random = this.#random;
    if (channel === "values") {
      const name = ["policy/n/p", "namespace/n", `${this.#identity.key}/endpoints/0`];
      const value = utf8Encode(jsonOf(random, 6)).slice(0, 100_000);
      return this.value(name[randomBelow(random, name.length)] as string, value);
    }
    if (channel !== "topology") return this.#mutant(channel);
    const links = Array.from({ length: randomBelow(random, 20) }, () => ({
      peer: peerKeyOf(random.bytes(32)),
      remote: `192.0.2.${randomBelow(random, 256)}`,
      outbound: false,
    }));
    return this.#peerRecord(links);
  }

  #peerRecord(links: Parameters<typeof signPeerRecord>[2]["links"]): Uint8Array {
    const random = this.#random;
    const numbers = { incarnation: 1 + this.#told, version: 1 + randomBelow(random, 9) };
    const { publicKey, seed } = this.#identity;
    const content = { publicKey, name: "hostile", port, withdrawn: false, links, ...numbers };
    const { bytes } = signPeerRecord(crypto, seed, content);
    return encodeTopologyDelta({ records: [bytes], patches: [] });
  }

  #mutant(channel: string): Uint8Array {
    const heard = this.#heard.get(channel) ?? [];
    return mutant(this.#random, heard.length > 0 ? heard : [...this.#heard.values()].flat());
  }

  #gossip(bytes: Uint8Array): Uint8Array {
    return this.send({ kind: "gossip", bytes });
  }

  /** Learns messages that a router would not send by itself. */
  #greeted({ meshId }: Hello): Uint8Array {
    this.#learn("ipam", encodeIpamMessage(meshId, { kind: "record-query", number: 1, digest: Uint8Array.of(2, 0) }));
    this.#learn("ipam", encodeIpamMessage(meshId, { kind: "hand-over", number: 2, records: Uint8Array.of(1) }));
    const range = { address: 0x0a200000, prefixLength: 12 };
    this.#learn("ipam", encodeIpamMessage(meshId, { kind: "space-request", number: 3, ...range }));
    const [nonce, key] = [this.#random.bytes(24), this.#random.bytes(32)];
    this.#learn("survey", encodeSurveyMessage({ kind: "query", nonce, key }));
    return this.send({ kind: "accept" });
  }

  #frame(bytes: Uint8Array): readonly Uint8Array[] {
    const control = decodeControl(bytes);
    if (!control.ok) throw new Error(control.error);
    const said = control.value;
    if (said.kind === "hello") return [this.#greeted(said.hello)];
    if (said.kind === "accept") this.isActive = true;
    if (said.kind === "close") this.ended = `${said.code}: ${said.message}`;
    if (said.kind === "gossip") this.#hear(said.bytes);
    return said.kind === "ping" ? [this.send({ kind: "pong", number: said.number })] : [];
  }

  #hear(bytes: Uint8Array): void {
    const decoded = decodeFrame(bytes);
    if (!decoded.ok) return;
    const said = decoded.value;
    if (said.kind === "broadcast") this.#learn(said.broadcast.channel, said.broadcast.payload);
    if (said.kind === "unicast") this.#learn(said.unicast.channel, said.unicast.payload);
    if (said.kind === "difference" && said.payload) this.#learn(said.channel, said.payload);
  }

  #learn(channel: string, payload: Uint8Array): void {
    const heard = this.#heard.get(channel);
    heard?.push(payload.slice());
    if (heard && heard.length > heardMax) heard.shift();
  }
}

/** Policy objects of the right names and wrong shapes, as deep as `depth`; now and then far deeper. */
function jsonOf(random: Random, depth: number): string {
  const some = () => jsonOf(random, depth - 1);
  switch (randomBelow(random, depth > 0 ? 8 : 4)) {
    case 0:
      return `${random.uint32()}`;
    case 1:
      return '"10.32.0.1"';
    case 2:
      return "null";
    case 3:
      return randomBelow(random, 50) > 0 ? '"a"' : "[".repeat(20_000) + "]".repeat(20_000);
    case 4:
      return `[${Array.from({ length: randomBelow(random, 5) }, some).join()}]`;
    case 5:
      return `{"namespaces":[{"name":"n","labels":{}}],"pods":[${some()}],"policies":[${some()}]}`;
    case 6:
      return `{"metadata":{"namespace":"n","name":"p"},"spec":{"podSelector":${some()},"ingress":[${some()}]}}`;
    default:
      return `{"namespace":"n","name":"a","uid":"${random.uint32()}","labels":{"a":"b"},"addresses":[],"ports":[${some()}]}`;
  }
}
