/**
 * Sockets to the kernel's netlink interfaces (netlink(7)). In our own network namespace they stay open, because closing one waits until
 * the kernel has freed everything that was deleted. In other namespaces each exchange has a socket of its own.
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
  /** The number of the refused message; 0 if the socket itself failed. */
  readonly sequence: number;
  readonly message?: Message;
}

export interface Answer {
  /** Without acknowledgements. */
  readonly messages: readonly Message[];
  readonly refusals: readonly Refusal[];
  /** The objects changed while the kernel listed them. */
  readonly isInterrupted?: boolean;
}

export class NetlinkSocket {
  readonly #protocol: number;
  readonly #isUnwatched: boolean;
  #descriptor = -1;
  readonly #serialize = oneAtATime();

  /** `isUnwatched`: changes of nftables through this socket are not reported as those of another program. */
  constructor(protocol: number, isUnwatched = false) {
    this.#protocol = protocol;
    this.#isUnwatched = isUnwatched;
  }

  /**
   * @param netns the path of a network namespace; by default our own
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

  /** Repeats the question until the list is consistent. The answer is EAGAIN if the objects change too often. */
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

/** For example `ENOENT` and `no such file or directory`. */
export function describeErrno(errno: number): { readonly name: string; readonly text: string } {
  const [name = String(errno), text = "unknown error"] = getSystemErrorMap().get(-errno) ?? [];
  return { name, text };
}
