/**
 * Generates protobuf messages by reflection on the `wire.proto` files, so that a new field or alternative is sent without
 * a change here. `fieldRules` fills the fields that need a certain length, a signature or an encoded message.
 */
import { globSync } from "node:fs";
import { join } from "node:path";
import protobuf from "protobufjs";
import { networkOf } from "../../../base/address.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { shortIdOf } from "../../../base/host-id.ts";
import { kemCiphertextBytes, kemPublicKeyBytes } from "../../../crypto/crypto.ts";
import { decode as decodeSession } from "../../../datapath/wire.ts";
import { encodeRecords, type SignatureDomain, signRecord } from "../../../gossip/signed-record.ts";
import { decodeSurveyMessage } from "../../../gossip/survey/wire.ts";
import { decodeFrame } from "../../../gossip/wire.ts";
import { decodeContent, ringKindName, versionStep } from "../../../ipam-crdt/record.ts";
import { decodeIpamMessage } from "../../../ipam-crdt/wire.ts";
import { decodeAdmissionRequest } from "../../../mesh/members/credentials.ts";
import { decodeStatement, membersKindName } from "../../../mesh/members/statement.ts";
import { packLinks } from "../../../mesh/packed-links.ts";
import { decodeControl } from "../../../mesh/wire.ts";
import { channels, unicastChannels } from "../../../router/core/core-machines.ts";
import { routerPort } from "../addressing.ts";
import { between, chance, pick } from "../draw.ts";
import { suitesOf } from "../host-options.ts";
import type { Knowledge } from "./knowledge.ts";

const repository = join(import.meta.dirname, "../../..");
const files = globSync("**/wire.proto", { cwd: repository, exclude: ["node_modules", "build"] });
const root = protobuf.loadSync(files.toSorted().map((file) => join(repository, file)));
root.resolveAll();

const none = new Uint8Array(0);
const attemptsMax = 500;
const numbers = [0, 1, 1, 2, 3, 16, 255, 1_400, routerPort, 65_535, 0x7fff_ffff, 0xffff_ffff];

/** The product's decoders. A message is drawn again until its decoder accepts it. */
const validators: Readonly<Record<string, (bytes: Uint8Array) => boolean>> = {
  "mesh.Control": (bytes) => decodeControl(bytes).ok,
  "gossip.Envelope": (bytes) => decodeFrame(bytes).ok,
  "ipam.Message": (bytes) => decodeIpamMessage(bytes).ok,
  "ipam.Record": (bytes) => decodeContent(bytes) !== undefined,
  "members.Statement": (bytes) => decodeStatement(bytes).ok,
  "members.AdmissionRequest": (bytes) => decodeAdmissionRequest(bytes) !== undefined,
  "weave_session.SessionMessage": (bytes) => decodeSession(bytes).ok,
  "weave_survey.Message": (bytes) => decodeSurveyMessage(bytes) !== undefined,
};

/** Returns the full names of all message types, such as `ipam.Seal`. */
export function messageTypes(scope: protobuf.NamespaceBase = root): readonly string[] {
  const inner = scope.nestedArray.flatMap((nested) =>
    nested instanceof protobuf.Namespace ? messageTypes(nested) : [],
  );
  return scope instanceof protobuf.Type ? [scope.fullName.slice(1), ...inner] : inner;
}

/** Returns the fields of a message of which a sender sets exactly one. It is empty for an ordinary message. */
export function alternativesOf(name: string): readonly string[] {
  const type = root.lookupType(name);
  // These have no `oneof`, and are used as if they had.
  if (name === "weave_session.SessionMessage" || name === "weave_survey.Message") return Object.keys(type.fields);
  if (name === "gossip.Envelope")
    return Object.keys(type.fields).filter((field) => !["hopLimit", "root", "signature"].includes(field));
  return type.oneofsArray.find(({ oneof }) => oneof.length > 1)?.oneof ?? [];
}

export class Messages {
  readonly #known: Knowledge;
  readonly #count: (type: string) => void;
  readonly #rules: Readonly<Record<string, () => unknown>>;

  /** `count` is called with the type of each generated message. */
  constructor(known: Knowledge, count: (type: string) => void) {
    this.#known = known;
    this.#count = count;
    this.#rules = fieldRules(known, this);
  }

  /** Encodes a random message. `given` fixes some fields. @throws if the product's decoder accepts no attempt */
  encode(name: string, alternative?: string, given: object = {}): Uint8Array {
    const type = root.lookupType(name);
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const writer = type.encode({ ...this.#fieldsOf(type, alternative), ...given });
      // A reader must ignore the fields that were retired.
      for (const range of type.reserved ?? [])
        if (typeof range !== "string") writer.uint32(((range[0] as number) << 3) | 5).fixed32(this.#victimsShortId());
      const bytes = new Uint8Array(writer.finish());
      if (validators[name]?.(bytes) ?? true) return bytes;
    }
    throw new Error(`cannot generate a valid ${name} ${alternative ?? ""}: add a rule to fieldRules`);
  }

  ringRecords(alternative?: string): Uint8Array {
    const { random, meshId } = this.#known;
    const domain = { kind: ringKindName, context: meshId };
    return this.#records(domain, () => {
      const kind = alternative ?? pick(random, alternativesOf("ipam.Record"));
      const version = kind === "decision" ? 1 : versionStep * pick(random, [1, 2, 3, 4, 100, 2 ** 44 - 1]);
      return { epoch: pick(random, [0, 0, 0, 1, 0xffff_ffff]), version, content: this.encode("ipam.Record", kind) };
    });
  }

  memberRecords(alternative?: string): Uint8Array {
    const { random, recoveryKey, unixMs } = this.#known;
    return this.#records({ kind: membersKindName, context: recoveryKey }, () => ({
      epoch: 0,
      version: pick(random, [1, unixMs, 2 ** 48 - 1]),
      content: this.encode("members.Statement", alternative),
    }));
  }

  /** Returns the attacker's topology record, with lies about its links. It replaces the record of its own router. */
  peerRecord(): Uint8Array {
    const { crypto, unixMs } = this.#known;
    const fields = {
      epoch: Math.floor(unixMs / 1_000),
      version: 1 + (unixMs % 1_000),
      content: this.encode("mesh.PeerRecord"),
    };
    return signRecord(crypto, this.#signer(), { kind: "peer", context: none }, fields).bytes;
  }

  /** Signs a few records, and adds the replay of a stored one. */
  #records(domain: SignatureDomain, draw: () => { epoch: number; version: number; content: Uint8Array }): Uint8Array {
    const { crypto, random } = this.#known;
    const signed = Array.from({ length: between(random, 1, 3) }, () =>
      signRecord(crypto, this.#signer(), domain, draw()),
    );
    const stored = this.#known.stored(domain.kind);
    return encodeRecords(stored.length === 0 ? signed : [...signed, { bytes: pick(random, stored) }]);
  }

  /** Mostly the attacker itself, and otherwise an invented key, or a victim's key with a wrong signature. */
  #signer(): { readonly seed: Uint8Array; readonly publicKey: Uint8Array } {
    const { random, self, ghosts, victims } = this.#known;
    if (chance(random, 0.9)) return self;
    return pick(random, [...ghosts, { seed: self.seed, publicKey: pick(random, victims).publicKey }]);
  }

  #fieldsOf(type: protobuf.Type, alternative?: string): object {
    const { random, range, target, granted, addresses } = this.#known;
    const name = type.fullName.slice(1);
    this.#count(name);
    const alternatives = alternativesOf(name);
    const chosen = alternative ?? (alternatives.length > 0 ? pick(random, alternatives) : undefined);
    const fields: Record<string, unknown> = {};
    for (const field of type.fieldsArray) {
      if (field.name !== chosen && alternatives.includes(field.name)) continue;
      const rule = this.#rules[`${name}.${field.name}`] ?? this.#rules[`${field.type} ${field.name}`];
      const draw = rule ?? (() => this.#valueOf(field));
      fields[field.name] = field.repeated ? Array.from({ length: between(random, 0, 3) }, draw) : draw();
    }
    if (!("address" in fields && "prefixLength" in fields)) return fields;
    const near = { address: pick(random, addresses), prefixLength: between(random, range.prefixLength, 32) };
    return {
      ...fields,
      ...pick(random, [range, target.subnet, granted.subnet, { ...near, address: networkOf(near) }]),
    };
  }

  #valueOf(field: protobuf.Field): unknown {
    const { random, addresses, underlay, target } = this.#known;
    if (field.resolvedType instanceof protobuf.Type) return this.#fieldsOf(field.resolvedType);
    if (field.type === "bool") return chance(random, 0.3);
    if (field.type === "bytes") return random.bytes(pick(random, [0, 8, 16, 24, 32]));
    if (field.type === "string") return pick(random, ["", "h2", "h3", target.name, pick(random, underlay)]);
    if (field.type === "fixed32")
      return pick(random, [pick(random, addresses), target.subnet.address, this.#victimsShortId()]);
    return pick(random, numbers);
  }

  #victimsShortId(): number {
    return shortIdOf(pick(this.#known.random, this.#known.victims).id);
  }
}

/** Returns generators for one field (`PACKAGE.MESSAGE.FIELD`), or for all fields with a type and a name (`TYPE FIELD`). */
function fieldRules(known: Knowledge, messages: Messages): Readonly<Record<string, () => unknown>> {
  const { random, self, victims, ghosts, underlay } = known;
  const bytes = (length: number) => () => random.bytes(length);
  const oneOf = (values: readonly unknown[]) => () => pick(random, values);
  const encoded = (name: string) => () => messages.encode(name);
  const key = () => pick(random, [self, pick(random, victims), pick(random, ghosts)]).publicKey;
  const links = () => {
    const peers = [...victims, ...ghosts].filter(() => chance(random, 0.8)).map((peer) => peer.key);
    const linkTo = (peer: (typeof peers)[number]) => ({
      peer,
      remote: `${pick(random, underlay)}:${pick(random, [routerPort, 22])}`,
      outbound: true,
    });
    return packLinks(peers.toSorted().map(linkTo));
  };
  // The sums of an empty set ask the receiver for all its records.
  const sums = () => concatBytes(Uint8Array.of(1, 3, 0, 0, 0, pick(random, [0, 200])), random.bytes(64));
  return {
    "bytes key": key,
    "bytes owner": key,
    "bytes founder": key,
    "bytes source": key,
    "bytes destination": key,
    "bytes root": key,
    "bytes invitation": key,
    "bytes meshId": () => known.meshId,
    "bytes signature": bytes(64),
    "bytes ephemeral": bytes(32),
    "bytes secrets": bytes(32),
    "bytes bootNonce": bytes(8),
    "bytes connectionNonce": bytes(8),
    "bytes hash": bytes(8),
    "bytes nonce": () => random.bytes(pick(random, [8, 24])),
    "bytes digest": () => concatBytes(known.recoveryKey.slice(0, pick(random, [0, 0, 8])), sums()),
    "bytes records": () => messages.ringRecords(),
    "bytes genesis": () => (chance(random, 0.2) ? messages.encode("ipam.Genesis") : none),
    "bytes settings": encoded("weave_session.Settings"),
    "bytes credentials": encoded("members.Credentials"),
    "string channel": oneOf([...Object.values(channels), ...Object.values(unicastChannels)]),
    "string suite": oneOf(suitesOf(0)),
    "string suites": oneOf(suitesOf(0)),
    "string protocol": oneOf(["tcp", "udp", "icmp"]),
    "string after": oneOf(["", "0", "1"]),
    "string set": oneOf(["values", "members", "ring"]),
    "gossip.Envelope.broadcast": encoded("gossip.Broadcast"),
    "gossip.Envelope.unicast": encoded("gossip.Unicast"),
    "members.Credentials.records": () => messages.memberRecords(),
    "mesh.Control.gossip": encoded("gossip.Envelope"),
    "mesh.Close.code": oneOf(["removed", "cloned-identity", "not-a-member", "connection-limit", "stopping"]),
    "mesh.Close.record": () => (chance(random, 0.5) ? messages.peerRecord() : messages.encode("members.Credentials")),
    "mesh.PeerRecord.links": links,
    "mesh.PeerRecord.port": oneOf([routerPort, 22]),
    "mesh.RecordPatch.peer": () => key().slice(0, 8),
    "mesh.RecordPatch.changed": links,
    "mesh.RecordPatch.gone": () => key().slice(0, 8),
    "mesh.TopologyDelta.records": () => messages.peerRecord(),
    "mesh.TopologyDelta.patches": encoded("mesh.RecordPatch"),
    "weave_session.Init.kem": bytes(kemPublicKeyBytes),
    "weave_session.Reply.kem": bytes(kemCiphertextBytes),
  };
}
