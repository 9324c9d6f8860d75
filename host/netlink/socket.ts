/**
 * Sockets to the kernel's netlink interfaces (netlink(7)). In the process's own network namespace a socket stays open,
 * because closing it blocks until the kernel has freed all deleted objects. In other namespaces each exchange opens a
 * new socket.
 */
import { getSystemErrorMap } from "node:util";
import { loadAddon } from "../addon.ts";
import { netnsIdentity } from "../netns.ts";
import { oneAtATime } from "../serialize.ts";
import { type Message, messagesIn } from "./message.ts";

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

export interface Refusal {
  readonly errno: number;
  /** The sequence number of the refused message, or 0 if the socket itself failed. */
  readonly sequence: number;
  readonly message?: Message;
}

export interface Answer {
  /** The reply's messages, without acknowledgements and errors. */
  readonly messages: readonly Message[];
  readonly refusals: readonly Refusal[];
  /** The objects changed during the dump (NLM_F_DUMP_INTR), so the list may be inconsistent. */
  readonly isInterrupted?: boolean;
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
   * Sends netlink messages, and returns the kernel's reply.
   * @param netns the path of a network namespace; by default the process's own
   * @param wanted if given, the answer has only the messages that contain one of these byte strings
   * @throws HOST_NAMESPACE_INVALID
   */
  async exchange(messages: Buffer, netns = "", wanted?: readonly Buffer[]): Promise<Answer> {
    const addon = loadAddon();
    const ask = async (descriptor: number) =>
      answerOf(descriptor < 0 ? -descriptor : await addon.askNetlink(descriptor, messages, netns !== "", wanted));
    if (netns !== "") {
      const descriptor = addon.openNetlink(netns, this.#protocol, false);
      if (descriptor < 0) await netnsIdentity(netns);
      return ask(descriptor);
    }
    return this.#serialize(() => {
      if (this.#descriptor < 0) this.#descriptor = addon.openNetlink("", this.#protocol, this.#isUnwatched);
      return ask(this.#descriptor);
    });
  }

  /** Runs a dump, and repeats it until it is consistent. It gives up with EAGAIN if the objects keep changing. */
  async list(question: Buffer, netns?: string): Promise<Answer> {
    for (let tries = 0; tries < triesMax; tries++) {
      const answer = await this.exchange(question, netns);
      if (answer.isInterrupted !== true) return answer;
    }
    return answerOf(EAGAIN);
  }
}

export function answerOf(bytes: Buffer | number): Answer {
  if (typeof bytes === "number") return { messages: [], refusals: [{ errno: bytes, sequence: 0 }] };
  const all = [...messagesIn(bytes)];
  return {
    messages: all.filter(({ type }) => type >= NLMSG_MIN_TYPE),
    refusals: all
      .filter(({ type, body }) => (type === NLMSG_ERROR || type === NLMSG_DONE) && body.readInt32LE(0) !== 0)
      .map((message) => ({ errno: -message.body.readInt32LE(0), sequence: message.sequence, message })),
    isInterrupted: all.some(({ flags }) => (flags & NLM_F_DUMP_INTR) !== 0),
  };
}

/** Returns the name and the description of an errno, such as `ENOENT` and `no such file or directory`. */
export function describeErrno(errno: number): { readonly name: string; readonly text: string } {
  const [name = String(errno), text = "unknown error"] = getSystemErrorMap().get(-errno) ?? [];
  return { name, text };
}
