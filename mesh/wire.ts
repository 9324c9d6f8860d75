/**
 * The wire format of control connections, decoded and bounded. Decoding never throws: it returns a Result.
 *
 *   frame on TCP    4 bytes length (big endian), then that many bytes: a handshake frame, later a sealed Control,
 *                   or the batch that a `records` announced
 *   Control         one of gossip | ping | pong | close | accept | fence | need | addresses | records | receipt; otherwise
 *                   it is of a newer version and ignored
 *   Hello           the payload that the handshake signs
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
import type { SignedPayload } from "../crypto/handshake.ts";

export const protocolVersion = 1;

/** The longest sealed frame. */
export const frameBytesMax = 524_288;
/** The longest payload of gossip: a frame without its seal and field tags. */
export const gossipBytesMax: number = frameBytesMax - 256;
/** Records of the datapath in one frame: each follows its length in two bytes. */
const recordsBytesMin = 3;
const recordsBytesMax = 66_000;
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
  /** Describes the sender's mesh; undefined before there is one. */
  readonly mesh: MeshSummary | undefined;
  /** In a closed mesh: the sender's proof of membership (mesh/members/credentials.ts). */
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

/** Proves that two hosts have the receiver's identity: the other one signed `twin`. The addresses are for display. */
export interface Fence {
  readonly kind: "fence";
  readonly firstAddress: string;
  readonly secondAddress: string;
  readonly twin: SignedPayload;
}

export type Control =
  | { readonly kind: "gossip"; readonly bytes: Uint8Array }
  /** `cannotDial`: the sender cannot dial the receiver. wire.proto explains the other fields. */
  | {
      readonly kind: "ping";
      readonly number: number;
      readonly cannotDial: boolean;
      readonly rollCallHops?: number;
      readonly slowestMs?: number;
    }
  /** `unixTime`: the sender's wall clock in seconds, if it knows the time. */
  | {
      readonly kind: "pong";
      readonly number: number;
      readonly unixTime?: number | undefined;
      readonly slowestMs?: number;
    }
  | {
      readonly kind: "close";
      readonly code: string;
      readonly message: string;
      readonly record: Uint8Array;
      readonly alternatives: readonly string[];
    }
  | { readonly kind: "accept" }
  | Fence
  | { readonly kind: "need"; readonly need: Need }
  /** The addresses of the sender's interfaces, where it can be dialled after it or the receiver has moved. */
  | { readonly kind: "addresses"; readonly addresses: readonly string[] }
  /** The next frame is a batch of the datapath's records, of `length` bytes. It is not sealed again. */
  | { readonly kind: "records"; readonly length: number; readonly wantsReceipt: boolean }
  /** `clock`: the sender's monotonic clock when the batch arrived, in milliseconds. */
  | { readonly kind: "receipt"; readonly clock: number }
  /** A message of a newer version. */
  | { readonly kind: "unknown" };

export function encodeHello(hello: Hello): Uint8Array {
  const { mesh: founded, ...facts } = hello;
  const ofMesh = founded && { meshRange: founded.range, meshHosts: founded.hosts, meshNames: [...founded.names] };
  return plain(mesh.Hello.encode({ ...facts, ...ofMesh }).finish());
}

export function decodeHello(bytes: Uint8Array): Result<Hello> {
  const decoded = decodeSafely(bytes, (input) => mesh.Hello.decode(input));
  if (!decoded.ok) return decoded;
  const { name, bootNonce, port, connectionNonce, range, rangeExplicit } = decoded.value;
  if (!isPrintable(name, hostNameBytesMax)) return failed("hello-name");
  if (bootNonce.length !== 8 || connectionNonce.length !== 8) return failed("hello-nonce");
  if (!isPort(port)) return failed("hello-port");
  if (!isPrintable(range, 64)) return failed("hello-range");
  const { mode, tunnelled, address } = decoded.value;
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
    mesh: decoded.value.meshHosts > 0 ? summaryIn(decoded.value) : undefined,
    ...(decoded.value.credentials.length > 0 && { credentials: plain(decoded.value.credentials) }),
  });
}

/** For display only, so values out of bounds are left out and do not refuse the peer. */
function summaryIn({ meshRange: range, meshHosts: hosts, meshNames: names }: mesh.Hello): MeshSummary {
  return {
    range: isPrintable(range, 64) ? range : "",
    hosts,
    names: names.filter((name) => isPrintable(name, hostNameBytesMax)).slice(0, summaryNamesMax),
  };
}

/** Not copied, because the result is sealed at once and every frame passes here. */
export function encodeControl(control: Exclude<Control, { kind: "unknown" }>): Uint8Array {
  const { buffer, byteOffset, length } = mesh.Control.encode(controlBody(control)).finish();
  return new Uint8Array(buffer, byteOffset, length);
}

function controlBody(control: Exclude<Control, { kind: "unknown" }>): mesh.Control.$Properties {
  switch (control.kind) {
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
        },
      };
    case "accept":
      return { accept: {} };
    case "fence":
      return { fence: { firstAddress: control.firstAddress, secondAddress: control.secondAddress, ...control.twin } };
    case "need":
      return { need: { level: needs.indexOf(control.need) } };
    case "addresses":
      return { addresses: { addresses: control.addresses.slice(0, addressesMax) } };
    case "records":
      return { records: { length: control.length, wantsReceipt: control.wantsReceipt } };
    case "receipt":
      return { receipt: { clock: control.clock } };
  }
}

/** Payloads of gossip are views of `bytes`, which must not change. Copy what you keep. */
export function decodeControl(bytes: Uint8Array): Result<Control> {
  const decoded = decodeSafely(bytes, (input) => mesh.Control.decode(input));
  if (!decoded.ok) return decoded;
  const { gossip, ping, pong, close, accept, fence, need, addresses, records, receipt } = decoded.value;
  if (gossip) return ok({ kind: "gossip", bytes: gossip });
  const slowestMs = (ping ?? pong)?.slowestMs;
  if (ping) {
    const { rollCallHops } = ping;
    const optional = { ...(rollCallHops && { rollCallHops }), ...(slowestMs && { slowestMs }) };
    return ok({ kind: "ping", number: ping.number ?? 0, cannotDial: ping.cannotDial ?? false, ...optional });
  }
  if (pong) {
    const unixTime = pong.unixTime ?? 0;
    // For display only, so an invalid time is ignored.
    const isValid = unixTime > 0 && unixTime < unixTimeMax;
    return ok({
      kind: "pong",
      number: pong.number ?? 0,
      ...(isValid && { unixTime }),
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
    return ok({ kind: "close", code, message, record: plain(close.record ?? new Uint8Array()), alternatives });
  }
  if (fence) {
    const firstAddress = fence.firstAddress ?? "";
    const secondAddress = fence.secondAddress ?? "";
    const shown = isPrintable(firstAddress, addressTextMax) && isPrintable(secondAddress, addressTextMax);
    if (!shown) return failed("fence-address");
    const [payload, signed, signature] = [fence.payload, fence.signed, fence.signature].map((part) =>
      plain(part ?? new Uint8Array()),
    ) as [Uint8Array, Uint8Array, Uint8Array];
    return ok({ kind: "fence", firstAddress, secondAddress, twin: { payload, signed, signature } });
  }
  // An unknown level is of a newer version.
  if (need) return ok({ kind: "need", need: needs[need.level ?? 0] ?? "wanted" });
  if (addresses)
    return ok({ kind: "addresses", addresses: (addresses.addresses ?? []).filter(isIp).slice(0, addressesMax) });
  if (records) {
    const length = records.length ?? 0;
    if (length < recordsBytesMin || length > recordsBytesMax) return failed("records");
    return ok({ kind: "records", length, wantsReceipt: records.wantsReceipt ?? false });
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

/** The port of a peer that only dials and has no datapath, such as the Kubernetes controller. */
export const noPort = 0;

export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= noPort && port <= 65_535;
}
