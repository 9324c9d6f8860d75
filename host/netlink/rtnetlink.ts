/**
 * Requests and questions of rtnetlink(7), which the files beside this one build for links, addresses, routes, routing rules and
 * neighbours. Their functions take the path of a network namespace last; by default they work in our own.
 */
import { WeaveError } from "../../base/error.ts";
import { familyOf, ipBytes, ipFromBytes, ipOf, lengthOf, parseIpOrPrefix } from "../../base/ip.ts";
import { hostError } from "../error.ts";
import { Attributes, type Message, MessageWriter } from "./message.ts";
import {
  describeErrno,
  NETLINK_ROUTE,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  type Refusal,
} from "./socket.ts";

export const AF_INET = 2;
export const AF_BRIDGE = 7;
export const AF_INET6 = 10;
export const NLM_F_REPLACE = 0x100;
export const NLM_F_EXCL = 0x200;
export const NLM_F_CREATE = 0x400;
const NLMSGERR_ATTR_MSG = 1;
/** The errno and the header of the refused message. */
const nlmsgerrBytes = 20;
/** The acknowledgements of so many requests fit into a socket's default buffer. */
export const requestsPerWrite = 64;

export interface Request {
  /** Completes "cannot ...". */
  readonly what: string;
  /** RTM_* */
  readonly type: number;
  /** NLM_F_* */
  readonly flags?: number;
  /** The struct that messages of this type begin with. */
  readonly header: Uint8Array;
  readonly attributes?: (to: MessageWriter) => void;
  /** Names of errnos that are not a failure. */
  readonly tolerated?: readonly string[];
}

/** Apart, so that no change waits for a long list. */
const changes = new NetlinkSocket(NETLINK_ROUTE);
const questions = new NetlinkSocket(NETLINK_ROUTE);

/**
 * Carries out all requests in order, also those after one that fails.
 * @throws HOST_NETLINK_REFUSED for the first that failed
 */
export async function send(requests: readonly Request[], netns?: string): Promise<void> {
  let failure: Error | undefined;
  for (let at = 0; at < requests.length; at += requestsPerWrite) {
    const some = requests.slice(at, at + requestsPerWrite);
    const { refusals } = await changes.exchange(encode(some, NLM_F_ACK), netns);
    for (const refusal of refusals) failure ??= errorOf(some[Math.max(0, refusal.sequence - 1)] as Request, refusal);
  }
  if (failure !== undefined) throw failure;
}

/** All objects that the question selects. Empty after a tolerated errno. @throws HOST_NETLINK_REFUSED */
export function dump(question: Request, netns?: string): Promise<readonly Message[]> {
  return ask(question, NLM_F_DUMP, netns);
}

/** One object. Undefined after a tolerated errno. @throws HOST_NETLINK_REFUSED */
export async function get(question: Request, netns?: string): Promise<Message | undefined> {
  return (await ask(question, NLM_F_ACK, netns))[0];
}

async function ask(question: Request, flags: number, netns: string | undefined): Promise<readonly Message[]> {
  const { messages, refusals } = await questions.list(encode([question], flags), netns);
  const error = refusals[0] && errorOf(question, refusals[0]);
  if (error !== undefined) throw error;
  return messages;
}

function encode(requests: readonly Request[], commonFlags: number): Buffer {
  const to = new MessageWriter();
  for (const { type, flags = 0, header, attributes } of requests) {
    to.beginWith(type, NLM_F_REQUEST | commonFlags | flags, header);
    attributes?.(to);
  }
  return to.end();
}

function errorOf({ what, tolerated = [] }: Request, { errno, message }: Refusal): Error | undefined {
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
  /** Deletes exactly this object, whatever attributes it has. No error if it is gone. */
  readonly deletion: Request;
}

/** @throws HOST_NETLINK_REFUSED */
export function deleteListed(objects: readonly Listed[], netns?: string): Promise<void> {
  return send(
    objects.map(({ deletion }) => deletion),
    netns,
  );
}

/** Sends the object's own message back. Each RTM_DEL* is its RTM_NEW* plus one. */
export function deletionOf({ type, body }: Message, what: string): Request {
  return {
    what: `delete ${what}`,
    type: type + 1,
    header: body,
    tolerated: ["ENOENT", "ESRCH", "ENODEV", "EADDRNOTAVAIL"],
  };
}

export function attributesOf({ body }: Message, headerBytes: number): Attributes {
  return new Attributes(body, headerBytes, body.length);
}

/** A struct of `length` bytes that begins with single bytes, and has 32-bit numbers at the offsets of `words`. */
export function struct(length: number, bytes: readonly number[], words: Readonly<Record<number, number>> = {}): Buffer {
  const buffer = Buffer.alloc(length);
  buffer.set(bytes);
  for (const [offset, word] of Object.entries(words)) buffer.writeUInt32LE(word, Number(offset));
  return buffer;
}

/** An address of either family, with or without prefix length. @throws HOST_INVALID_ARGUMENT */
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
