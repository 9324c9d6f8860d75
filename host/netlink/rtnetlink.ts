/**
 * Sends the rtnetlink(7) requests that the other files in this folder build for links, addresses, routes, routing rules
 * and neighbours. The last parameter of their functions is the path of a network namespace, by default the process's.
 */
import { WeaveError } from "../../base/error.ts";
import { familyOf, ipBytes, ipFromBytes, ipOf, lengthOf, parseIpOrPrefix } from "../../base/ip.ts";
import { hostError } from "../error.ts";
import { Attributes, MessageWriter, type NetlinkMessage } from "./message.ts";
import {
  describeErrno,
  NETLINK_ROUTE,
  type NetlinkRefusal,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
} from "./socket.ts";

export const AF_INET = 2;
export const AF_BRIDGE = 7;
export const AF_INET6 = 10;
export const NLM_F_REPLACE = 0x100;
export const NLM_F_EXCL = 0x200;
export const NLM_F_CREATE = 0x400;
const NLMSGERR_ATTR_MSG = 1;
/** The size of struct nlmsgerr: the errno, and the header of the refused message. */
const nlmsgerrBytes = 20;
/** The most requests to send in one write, so that their acknowledgements fit into the default receive buffer. */
export const requestsPerWrite = 64;

export interface RtnetlinkRequest {
  /** Describes the request for an error message, which begins with "cannot ". Example: "list routes". */
  readonly what: string;
  /** The message type, an RTM_* constant. */
  readonly type: number;
  /** Additional NLM_F_* flags. */
  readonly flags?: number;
  /** The struct that messages of this type begin with. */
  readonly header: Uint8Array;
  readonly attributes?: (to: MessageWriter) => void;
  /** The names of the errnos that do not count as a failure, such as "ENOENT". */
  readonly tolerated?: readonly string[];
  /** Selects the messages of a dump by what the kernel cannot filter. The others are not kept in memory. */
  readonly isWanted?: (message: NetlinkMessage) => boolean;
}

/** Changes and dumps use separate sockets, so that a long dump cannot delay a change. */
const changes = new NetlinkSocket(NETLINK_ROUTE);
const queries = new NetlinkSocket(NETLINK_ROUTE);

/**
 * Sends the requests in order. A request that fails does not stop the later requests.
 * @throws HOST_NETLINK_REFUSED for the first request that failed
 */
export async function send(requests: readonly RtnetlinkRequest[], netns?: string): Promise<void> {
  let failure: Error | undefined;
  for (let at = 0; at < requests.length; at += requestsPerWrite) {
    const some = requests.slice(at, at + requestsPerWrite);
    const { refusals } = await changes.exchange(encode(some, NLM_F_ACK), netns);
    for (const refusal of refusals)
      failure ??= errorOf(some[Math.max(0, refusal.sequence - 1)] as RtnetlinkRequest, refusal);
  }
  if (failure !== undefined) throw failure;
}

/**
 * Lists all objects that the request selects. Empty if it fails with a tolerated errno.
 * @throws HOST_NETLINK_REFUSED
 */
export function dump(query: RtnetlinkRequest, netns?: string): Promise<readonly NetlinkMessage[]> {
  return ask(query, NLM_F_DUMP, netns);
}

/** Reads a single object. Undefined if the request fails with a tolerated errno. @throws HOST_NETLINK_REFUSED */
export async function get(query: RtnetlinkRequest, netns?: string): Promise<NetlinkMessage | undefined> {
  return (await ask(query, NLM_F_ACK, netns))[0];
}

async function ask(
  query: RtnetlinkRequest,
  flags: number,
  netns: string | undefined,
): Promise<readonly NetlinkMessage[]> {
  const { messages, refusals } = await queries.list(encode([query], flags), netns, query.isWanted);
  const error = refusals[0] && errorOf(query, refusals[0]);
  if (error !== undefined) throw error;
  return messages;
}

function encode(requests: readonly RtnetlinkRequest[], commonFlags: number): Buffer {
  const to = new MessageWriter();
  for (const { type, flags = 0, header, attributes } of requests) {
    to.beginWith(type, NLM_F_REQUEST | commonFlags | flags, header);
    attributes?.(to);
  }
  return to.end();
}

function errorOf({ what, tolerated = [] }: RtnetlinkRequest, { errno, message }: NetlinkRefusal): Error | undefined {
  const { name, text } = describeErrno(errno);
  if (tolerated.includes(name)) return undefined;
  const detail = message && attributesOf(message, nlmsgerrBytes).text(NLMSGERR_ATTR_MSG);
  return hostError("HOST_NETLINK_REFUSED", `cannot ${what}: ${detail ?? text} (${name})`, { errno: name });
}

/** The name of the errno with which the kernel refused a request; undefined for other errors. */
export function errnoOf(error: unknown): string | undefined {
  return error instanceof WeaveError && error.code === "HOST_NETLINK_REFUSED"
    ? String(error.facts["errno"])
    : undefined;
}

/** An object as the kernel listed it. */
export interface Listed {
  /** The request that deletes exactly this object, whatever its attributes. It succeeds if the object is gone. */
  readonly deletion: RtnetlinkRequest;
}

/** @throws HOST_NETLINK_REFUSED */
export function deleteListed(objects: readonly Listed[], netns?: string): Promise<void> {
  return send(
    objects.map(({ deletion }) => deletion),
    netns,
  );
}

/** Builds the request that deletes a listed object: the object's own message, with type RTM_DEL* (RTM_NEW* + 1). */
export function buildDeletion({ type, body }: NetlinkMessage, what: string): RtnetlinkRequest {
  return {
    what: `delete ${what}`,
    type: type + 1,
    header: body,
    tolerated: ["ENOENT", "ESRCH", "ENODEV", "EADDRNOTAVAIL"],
  };
}

export function attributesOf({ body }: NetlinkMessage, headerBytes: number): Attributes {
  return new Attributes(body, headerBytes, body.length);
}

/**
 * Encodes a zero-filled C struct of `length` bytes. `bytes` are its first bytes, and `words` maps byte offsets to
 * 32-bit values in host byte order.
 */
export function struct(length: number, bytes: readonly number[], words: Readonly<Record<number, number>> = {}): Buffer {
  const buffer = Buffer.alloc(length);
  buffer.set(bytes);
  for (const [offset, word] of Object.entries(words)) buffer.writeUInt32LE(word, Number(offset));
  return buffer;
}

/** Encodes an IPv4 or IPv6 address, with or without a prefix length, for netlink. @throws HOST_INVALID_ARGUMENT */
export function encodeIp(text: string): { readonly family: number; readonly bytes: Buffer; readonly length: number } {
  const prefix = parseIpOrPrefix(text);
  if (prefix === undefined) throw hostError("HOST_INVALID_ARGUMENT", `${text} is not a valid address`, { text });
  const family = familyOf(prefix) === "IPv4" ? AF_INET : AF_INET6;
  return { family, bytes: Buffer.from(ipBytes(ipOf(prefix))), length: lengthOf(prefix) };
}

export function decodeIp(bytes: Buffer | undefined): string | undefined {
  return bytes?.length === 4 || bytes?.length === 16 ? ipFromBytes(bytes) : undefined;
}

export function encodeMac(mac: string): Buffer {
  return Buffer.from(mac.replaceAll(":", ""), "hex");
}

export function decodeMac(bytes: Buffer | undefined): string {
  return bytes?.toString("hex").replace(/(..)(?=.)/g, "$1:") ?? "";
}
