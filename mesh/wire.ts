/**
 * The wire format of control connections, decoded and bounded. Decoding never throws: it returns a Result.
 *
 *   frame in TLS    4 bytes length (big endian), then that many bytes: a Control, or the batch that a `datagrams` announced
 *   Control         one of proof | hello | gossip | ping | pong | close | accept | fence | need | addresses | datagrams | receipt;
 *                   otherwise it is of a newer version and ignored
 *   TopologyDelta   at most `recordsPerDeltaMax` signed records (peer-record.ts), and patches of them (record-patch.ts)
 *
 * Strings that are shown to users (name, reasons, addresses) have no control characters and a length limit, so that
 * a peer cannot forge log lines.
 */

import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { mesh } from "../base/generated/mesh.js";
import { isIp } from "../base/ip.ts";
import { isPrintable } from "../base/printable.ts";

export const protocolVersion = 1;

/** The longest frame of a peer that the mesh has not admitted yet. */
export const handshakeFrameBytesMax = 8_192;
/** Limits the signatures that a hello makes its receiver check. */
export const credentialsBytesMax = 2_048;
const secretsMax = 2;
export const secretProofBytes = 32;
/** The longest frame. */
export const frameBytesMax = 524_288;
/** The longest payload of gossip: a frame without its field tags. */
export const gossipBytesMax: number = frameBytesMax - 256;
/** Datagrams of the datapath in one frame: each follows its length in two bytes. */
const datagramsBytesMin = 3;
const datagramsBytesMax = 66_000;
export const hostNameBytesMax = 63;
export const reasonBytesMax = 256;
export const addressTextMax = 64;
export const recordsPerDeltaMax = 64;
export const patchesPerDeltaMax = 64;
export const linksPerRecordMax = 1_024;
export const targetsMax = 1_024;
export const summaryNamesMax = 8;
export const alternativesMax = 4;
const addressesMax = 8;
/** The year 10000, after which dates have more digits. */
const unixTimeMax = 253_402_300_800;

export interface Hello {
  readonly name: string;
  readonly bootNonce: Uint8Array;
  readonly port: number;
  readonly connectionNonce: Uint8Array;
  readonly range: string;
  readonly rangeExplicit: boolean;
  /** The mode of the sender's mesh. Before there is a mesh: the mode that its user chose, if any. */
  readonly mode?: string;
  /** 16 bytes, or empty before there is a mesh. */
  readonly meshId: Uint8Array;
  /** Undefined before there is a mesh, and for a receiver that the sender's members do not accept. */
  readonly summary: MeshSummary | undefined;
  /** The sender's proof of membership (mesh/members/credentials.ts). */
  readonly credentials?: Uint8Array;
  /** The sender dialled through a proxy or a front. */
  readonly tunnelled?: boolean;
  /** An address of the sender's interfaces. */
  readonly address?: string;
}

/** Describes a mesh to the user of another mesh that connects to it. */
export interface MeshSummary {
  readonly range: string;
  /** Reachable hosts, with the sender. */
  readonly hosts: number;
  /** Names of at most `summaryNamesMax` hosts, the sender's first. */
  readonly names: readonly string[];
}

/** How much an end needs a connection: not at all, by its own choice, or because its user named the peer. */
export const needs = ["none", "wanted", "named"] as const;
export type Need = (typeof needs)[number];

/** The first message of each end. wire.proto explains the fields. */
export interface Proof {
  readonly kind: "proof";
  readonly versionMin: number;
  readonly versionMax: number;
  readonly secrets: readonly Uint8Array[];
  readonly helloFollows: boolean;
}

/** See connections/launch-proof.ts. */
export interface LaunchProof {
  readonly incarnation: number;
  readonly bootNonce: Uint8Array;
  readonly signature: Uint8Array;
}

/** Proves that two hosts have the receiver's identity: the other one signed `twin`. The addresses are for display. */
export interface Fence {
  readonly kind: "fence";
  readonly firstAddress: string;
  readonly secondAddress: string;
  readonly twin: LaunchProof;
}

export type Control =
  | Proof
  | { readonly kind: "hello"; readonly hello: Hello }
  | { readonly kind: "gossip"; readonly bytes: Uint8Array }
  /** `cannotDial`: the sender cannot dial the receiver. wire.proto explains the other fields. */
  | {
      readonly kind: "ping";
      readonly number: number;
      readonly cannotDial: boolean;
      readonly rollCallHops?: number;
      readonly wantsLaunch?: boolean;
      readonly slowestMs?: number;
    }
  /** `unixTime`: the sender's wall clock in seconds, if it knows the time. */
  | {
      readonly kind: "pong";
      readonly number: number;
      readonly unixTime?: number | undefined;
      readonly launch?: LaunchProof;
      readonly slowestMs?: number;
    }
  | {
      readonly kind: "close";
      readonly code: string;
      readonly message: string;
      readonly record: Uint8Array;
      readonly alternatives: readonly string[];
      readonly summary?: MeshSummary;
    }
  | { readonly kind: "accept" }
  | Fence
  | { readonly kind: "need"; readonly need: Need }
  /** The addresses of the sender's interfaces, where it can be dialled after it or the receiver has moved. */
  | { readonly kind: "addresses"; readonly addresses: readonly string[] }
  /** The next frame is a batch of the datapath's datagrams, of `length` bytes. */
  | { readonly kind: "datagrams"; readonly length: number; readonly wantsReceipt: boolean }
  /** `clock`: the sender's monotonic clock when the batch arrived, in milliseconds. */
  | { readonly kind: "receipt"; readonly clock: number }
  /** A message of a newer version. */
  | { readonly kind: "unknown" };

function encodeHello(hello: Hello): Uint8Array {
  return mesh.Hello.encode({ ...hello, summary: summaryOut(hello.summary) }).finish();
}

function decodeHello(bytes: Uint8Array): Result<Hello> {
  const decoded = decodeSafely(bytes, (input) => mesh.Hello.decode(input));
  if (!decoded.ok) return decoded;
  const { name, bootNonce, port, connectionNonce, range, rangeExplicit } = decoded.value;
  if (!isPrintable(name, hostNameBytesMax)) return failed("hello-name");
  if (bootNonce.length !== 8 || connectionNonce.length !== 8) return failed("hello-nonce");
  if (!isPort(port)) return failed("hello-port");
  if (!isPrintable(range, 64)) return failed("hello-range");
  const { mode, tunnelled, address, meshId, summary, credentials } = decoded.value;
  if (meshId.length !== 0 && meshId.length !== 16) return failed("hello-mesh-id");
  if (credentials.length > credentialsBytesMax) return failed("hello-credentials");
  if (!isPrintable(mode, 16)) return failed("hello-mode");
  return ok({
    name,
    bootNonce: plain(bootNonce),
    port,
    connectionNonce: plain(connectionNonce),
    range,
    rangeExplicit,
    ...(mode !== "" && { mode }),
    ...(tunnelled && { tunnelled }),
    ...(isIp(address) && { address }),
    meshId: plain(meshId),
    summary: summary ? summaryIn(summary) : undefined,
    ...(credentials.length > 0 && { credentials: plain(credentials) }),
  });
}

/** For display only, so values out of bounds are left out and do not refuse the peer. */
function summaryIn({ range, hosts, names }: mesh.MeshSummary.$Properties): MeshSummary {
  return {
    range: range && isPrintable(range, 64) ? range : "",
    hosts: hosts ?? 0,
    names: (names ?? []).filter((name) => isPrintable(name, hostNameBytesMax)).slice(0, summaryNamesMax),
  };
}

function summaryOut(summary: MeshSummary | undefined): mesh.MeshSummary.$Properties | null {
  return summary ? { ...summary, names: [...summary.names] } : null;
}

function launchProofIn(proof: mesh.LaunchProof.$Properties | null | undefined): Result<LaunchProof> {
  if (proof?.bootNonce?.length !== 8 || proof.signature?.length !== 64) return failed("launch-proof");
  const { incarnation, bootNonce, signature } = proof;
  return ok({ incarnation: incarnation ?? 0, bootNonce: plain(bootNonce), signature: plain(signature) });
}

function proofIn({ versionMin, versionMax, secrets, helloFollows }: mesh.Proof.$Properties): Result<Proof> {
  if (!versionMin || !versionMax || versionMin > versionMax) return failed("proof-versions");
  const isValid = secrets && secrets.length <= secretsMax && secrets.every(({ length }) => length === secretProofBytes);
  if (!isValid) return failed("proof-secrets");
  return ok({
    kind: "proof",
    versionMin,
    versionMax,
    secrets: secrets.map(plain),
    helloFollows: helloFollows ?? false,
  });
}

/** Not copied, because the result is framed at once and every frame passes here. */
export function encodeControl(control: Exclude<Control, { kind: "unknown" }>): Uint8Array {
  const { buffer, byteOffset, length } = mesh.Control.encode(controlBody(control)).finish();
  return new Uint8Array(buffer, byteOffset, length);
}

function controlBody(control: Exclude<Control, { kind: "unknown" }>): mesh.Control.$Properties {
  switch (control.kind) {
    case "proof":
      return { proof: { ...control, secrets: [...control.secrets] } };
    case "hello":
      return { hello: encodeHello(control.hello) };
    case "gossip":
      return { gossip: control.bytes };
    case "ping":
      return { ping: control };
    case "pong":
      return { pong: { ...control, unixTime: control.unixTime ?? null } };
    case "close":
      return {
        close: {
          code: control.code,
          message: control.message,
          record: control.record,
          alternatives: [...control.alternatives],
          summary: summaryOut(control.summary),
        },
      };
    case "accept":
      return { accept: {} };
    case "fence":
      return { fence: control };
    case "need":
      return { need: { level: needs.indexOf(control.need) } };
    case "addresses":
      return { addresses: { addresses: control.addresses.slice(0, addressesMax) } };
    case "datagrams":
      return { datagrams: { length: control.length, wantsReceipt: control.wantsReceipt } };
    case "receipt":
      return { receipt: { clock: control.clock } };
  }
}

/** Payloads of gossip are views of `bytes`, which must not change. Copy what you keep. */
export function decodeControl(bytes: Uint8Array): Result<Control> {
  const decoded = decodeSafely(bytes, (input) => mesh.Control.decode(input));
  if (!decoded.ok) return decoded;
  const { proof, hello, gossip, ping, pong, close, accept, fence, need, addresses, datagrams, receipt } = decoded.value;
  if (gossip) return ok({ kind: "gossip", bytes: gossip });
  if (proof) return proofIn(proof);
  if (hello) {
    const read = decodeHello(hello);
    return read.ok ? ok({ kind: "hello", hello: read.value }) : read;
  }
  const slowestMs = (ping ?? pong)?.slowestMs;
  if (ping) {
    const { rollCallHops, wantsLaunch } = ping;
    const optional = {
      ...(rollCallHops && { rollCallHops }),
      ...(wantsLaunch && { wantsLaunch }),
      ...(slowestMs && { slowestMs }),
    };
    return ok({ kind: "ping", number: ping.number ?? 0, cannotDial: ping.cannotDial ?? false, ...optional });
  }
  if (pong) {
    const unixTime = pong.unixTime ?? 0;
    // For display only, so an invalid time is ignored.
    const isValid = unixTime > 0 && unixTime < unixTimeMax;
    const launch = pong.launch && launchProofIn(pong.launch);
    if (launch && !launch.ok) return launch;
    return ok({
      kind: "pong",
      number: pong.number ?? 0,
      ...(isValid && { unixTime }),
      ...(launch && { launch: launch.value }),
      ...(slowestMs && { slowestMs }),
    });
  }
  if (accept) return ok({ kind: "accept" });
  if (close) {
    const code = close.code ?? "";
    if (!/^[a-z][a-z0-9-]{0,39}$/.test(code)) return failed("close-code");
    const message = close.message ?? "";
    if (!isPrintable(message, reasonBytesMax)) return failed("close-message");
    const alternatives = close.alternatives ?? [];
    if (alternatives.length > alternativesMax) return failed("close-alternatives");
    if (!alternatives.every((endpoint) => isPrintable(endpoint, addressTextMax))) return failed("close-alternatives");
    const record = plain(close.record ?? new Uint8Array());
    return ok({
      kind: "close",
      code,
      message,
      record,
      alternatives,
      ...(close.summary && { summary: summaryIn(close.summary) }),
    });
  }
  if (fence) {
    const firstAddress = fence.firstAddress ?? "";
    const secondAddress = fence.secondAddress ?? "";
    const shown = isPrintable(firstAddress, addressTextMax) && isPrintable(secondAddress, addressTextMax);
    if (!shown) return failed("fence-address");
    const twin = launchProofIn(fence.twin);
    return twin.ok ? ok({ kind: "fence", firstAddress, secondAddress, twin: twin.value }) : twin;
  }
  // An unknown level is of a newer version.
  if (need) return ok({ kind: "need", need: needs[need.level ?? 0] ?? "wanted" });
  if (addresses)
    return ok({ kind: "addresses", addresses: (addresses.addresses ?? []).filter(isIp).slice(0, addressesMax) });
  if (datagrams) {
    const length = datagrams.length ?? 0;
    if (length < datagramsBytesMin || length > datagramsBytesMax) return failed("datagrams");
    return ok({ kind: "datagrams", length, wantsReceipt: datagrams.wantsReceipt ?? false });
  }
  if (receipt) {
    const clock = receipt.clock ?? 0;
    return Math.abs(clock) <= Number.MAX_SAFE_INTEGER ? ok({ kind: "receipt", clock }) : failed("receipt");
  }
  return ok({ kind: "unknown" });
}

export interface TopologyDelta {
  /** Signed records, as views of the payload. Each is verified on its own, so that an invalid one does not affect the others. */
  readonly records: readonly Uint8Array[];
  /** Encoded (record-patch.ts). */
  readonly patches: readonly Uint8Array[];
}

export function encodeTopologyDelta({ records, patches }: TopologyDelta): Uint8Array {
  return plain(mesh.TopologyDelta.encode({ records: [...records], patches: [...patches] }).finish());
}

export function decodeTopologyDelta(bytes: Uint8Array): Result<TopologyDelta> {
  const decoded = decodeSafely(bytes, (input) => mesh.TopologyDelta.decode(input));
  if (!decoded.ok) return decoded;
  const { records, patches } = decoded.value;
  if (records.length > recordsPerDeltaMax) return failed("delta-records");
  return patches.length > patchesPerDeltaMax ? failed("delta-patches") : ok({ records, patches });
}

export function encodeTargetList(targets: readonly string[]): Uint8Array {
  return plain(mesh.TargetList.encode({ targets: [...targets] }).finish());
}

export function decodeTargetList(bytes: Uint8Array): Result<readonly string[]> {
  const decoded = decodeSafely(bytes, (input) => mesh.TargetList.decode(input));
  if (!decoded.ok) return decoded;
  return decoded.value.targets.length > targetsMax ? failed("targets") : ok(decoded.value.targets);
}

export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}
