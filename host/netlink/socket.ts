/**
 * Sockets to the kernel's netlink interfaces (netlink(7)). In the process's own network namespace a socket stays open,
 * because closing it blocks until the kernel has freed all deleted objects. In other namespaces each exchange opens a
 * new socket. Dumps are read in parts and decoded in slices, so that a large table blocks neither the event loop nor
 * much memory.
 */
import { close } from "node:fs";
import { getSystemErrorMap } from "node:util";
import { pushAll } from "../../base/lists.ts";
import { loadAddon } from "../addon.ts";
import { netnsIdentity } from "../netns.ts";
import { oneAtATime } from "../serialize.ts";
import { forEachSlice } from "../slices.ts";
import { messagesIn, type NetlinkMessage } from "./message.ts";

export const NETLINK_ROUTE = 0;
export const NETLINK_NETFILTER = 12;

export const NLM_F_REQUEST = 1;
export const NLM_F_ACK = 4;
export const NLM_F_DUMP = 0x300;
const NLM_F_DUMP_INTR = 0x10;
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const NLMSG_MIN_TYPE = 16;
const EAGAIN = 11;
const triesMax = 20;
/**
 * How much of a dump is read before it is processed. `scan` reads one datagram at a time. `list` reads nearly every
 * table at once, because a change during a pause would force it to start again.
 */
const partBytes = { scan: 16 << 10, list: 4 << 20 };

export interface NetlinkRefusal {
  readonly errno: number;
  /** The sequence number of the refused message, or 0 if the socket itself failed. */
  readonly sequence: number;
  readonly message?: NetlinkMessage;
}

export interface NetlinkReply {
  /** The reply's messages, without acknowledgements and errors. */
  readonly messages: readonly NetlinkMessage[];
  readonly refusals: readonly NetlinkRefusal[];
}

/** Receives a slice of a dump. The next slice follows when its result has resolved. */
export type Visitor<Entry> = (slice: readonly Entry[]) => unknown;

interface Scope {
  /** The path of a network namespace; by default the process's own. */
  readonly netns?: string | undefined;
  /** Selects the messages that contain one of these byte strings. The others never reach the main thread. */
  readonly wanted?: readonly Buffer[] | undefined;
}

export class NetlinkSocket {
  readonly #protocol: number;
  readonly #isUnwatched: boolean;
  #descriptor = -1;
  readonly #serialize = oneAtATime();

  /** With `isUnwatched`, the kernel watch (kernel/watch.ts) ignores the nftables changes made through this socket. */
  constructor(protocol: number, isUnwatched = false) {
    this.#protocol = protocol;
    this.#isUnwatched = isUnwatched;
  }

  /**
   * Sends requests other than dumps, and returns the kernel's reply.
   * @param netns the path of a network namespace; by default the process's own
   * @throws HOST_NAMESPACE_INVALID
   */
  exchange(messages: Buffer, netns = ""): Promise<NetlinkReply> {
    return this.#use(netns, async (descriptor) =>
      answerOf(descriptor < 0 ? -descriptor : await loadAddon().askNetlink(descriptor, messages, netns !== "")),
    );
  }

  /**
   * Runs a dump without keeping it, for tables that traffic fills. Entries that come or go meanwhile may be missed, and
   * an entry may be visited twice. In the process's own namespace, `visit` must not wait for this socket.
   * @throws HOST_NAMESPACE_INVALID, and what `visit` throws
   */
  async scan(query: Buffer, visit: Visitor<NetlinkMessage>, scope: Scope = {}): Promise<readonly NetlinkRefusal[]> {
    return (await this.#dump(query, visit, scope, partBytes.scan)).refusals;
  }

  /**
   * Runs a dump, and repeats it until it is consistent. It gives up with EAGAIN if the objects keep changing.
   * @param isWanted selects the messages to keep, where the kernel has no filter
   * @throws HOST_NAMESPACE_INVALID
   */
  async list(
    query: Buffer,
    netns?: string,
    isWanted: (message: NetlinkMessage) => boolean = () => true,
  ): Promise<NetlinkReply> {
    for (let tries = 0; tries < triesMax; tries++) {
      const messages: NetlinkMessage[] = [];
      const keep: Visitor<NetlinkMessage> = (slice) => pushAll(messages, slice.filter(isWanted));
      const { refusals, isInterrupted } = await this.#dump(query, keep, { netns }, partBytes.list);
      if (!isInterrupted) return { messages, refusals };
    }
    return answerOf(EAGAIN);
  }

  /** In the result, `isInterrupted` says that the objects changed during the dump (NLM_F_DUMP_INTR). */
  #dump(query: Buffer, visit: Visitor<NetlinkMessage>, { netns = "", wanted }: Scope, enoughBytes: number) {
    return this.#use(netns, async (descriptor) => {
      if (descriptor < 0) return { refusals: answerOf(-descriptor).refusals, isInterrupted: false };
      const refusals: NetlinkRefusal[] = [];
      let isInterrupted = false;
      let hasEnded = false;
      const take: Visitor<NetlinkMessage> = (slice) => {
        hasEnded ||= slice.some(isEnd);
        isInterrupted ||= slice.some(({ flags }) => (flags & NLM_F_DUMP_INTR) !== 0);
        pushAll(refusals, refusalsIn(slice));
        return visit(slice.filter(isData));
      };
      try {
        for (let request = query; !hasEnded; request = Buffer.alloc(0)) {
          const part = await loadAddon().askNetlink(descriptor, request, false, wanted, enoughBytes);
          if (typeof part === "number") return { refusals: answerOf(part).refusals, isInterrupted };
          await forEachSlice(messagesIn(part), take);
        }
        return { refusals, isInterrupted };
      } finally {
        // Wait for the close, because the socket keeps the namespace alive.
        if (netns !== "") await new Promise((closed) => close(descriptor, closed));
      }
    });
  }

  /** Calls `work` with a descriptor, or with a negative errno. In another namespace, `work` must close the descriptor. */
  async #use<Result>(netns: string, work: (descriptor: number) => Promise<Result>): Promise<Result> {
    const addon = loadAddon();
    if (netns !== "") {
      const descriptor = addon.openNetlink(netns, this.#protocol, false);
      if (descriptor < 0) await netnsIdentity(netns);
      return work(descriptor);
    }
    return this.#serialize(() => {
      if (this.#descriptor < 0) this.#descriptor = addon.openNetlink("", this.#protocol, this.#isUnwatched);
      return work(this.#descriptor);
    });
  }
}

export function answerOf(bytes: Buffer | number): NetlinkReply {
  if (typeof bytes === "number") return { messages: [], refusals: [{ errno: bytes, sequence: 0 }] };
  const all = [...messagesIn(bytes)];
  return { messages: all.filter(isData), refusals: refusalsIn(all) };
}

const isData = ({ type }: NetlinkMessage) => type >= NLMSG_MIN_TYPE;
const isEnd = ({ type }: NetlinkMessage) => type === NLMSG_ERROR || type === NLMSG_DONE;

function refusalsIn(messages: readonly NetlinkMessage[]): readonly NetlinkRefusal[] {
  return messages
    .filter((message) => isEnd(message) && message.body.readInt32LE(0) !== 0)
    .map((message) => ({ errno: -message.body.readInt32LE(0), sequence: message.sequence, message }));
}

/** Returns the name and the description of an errno, such as `ENOENT` and `no such file or directory`. */
export function describeErrno(errno: number): { readonly name: string; readonly text: string } {
  const [name = String(errno), text = "unknown error"] = getSystemErrorMap().get(-errno) ?? [];
  return { name, text };
}
