/** The kernel's nf_tables by netlink: transactions, and questions whose answers are lists. */
import { close } from "node:fs";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { kernelOptions, optionText } from "../kernel/options.ts";
import { headerBytes, type Message, MessageWriter } from "../netlink/message.ts";
import {
  type Answer,
  answerOf,
  describeErrno,
  NETLINK_NETFILTER,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
} from "../netlink/socket.ts";
import { isInUserNamespace } from "../user-namespace.ts";
import { subsystem, type Transaction } from "./transaction.ts";

const notFound = 2;
/** EMSGSIZE */
const tooLong = 90;
const notSupported = 95;
/** ENOENT, EOPNOTSUPP and EAFNOSUPPORT: the answers of a kernel that lacks an option. */
const unsupported = [notFound, notSupported, 97];

/** Apart, so that no change waits for a long list. */
const changes = new NetlinkSocket(NETLINK_NETFILTER, true);
const questions = new NetlinkSocket(NETLINK_NETFILTER);

/**
 * Returns when it is in force.
 * @throws HOST_NFTABLES_REFUSED: then nothing has changed
 */
export async function commit(transaction: Transaction, netns?: string): Promise<void> {
  // The kernel answers only messages that change something.
  if (transaction.changes.length === 0) return;
  assertAccepted(transaction, await changes.exchange(transaction.end(), netns));
}

/**
 * Commits a transaction that creates an owned table. The table lasts until the returned function is called, or this process ends.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function commitOwned(transaction: Transaction, netns: string): Promise<() => void> {
  const owner = openOwner(netns);
  const release = () => close(owner, () => {});
  await commitBy(owner, transaction).catch((error: unknown) => {
    release();
    throw error;
  });
  return release;
}

/** A socket for `commitBy`. The tables that it owns last until all copies of the descriptor are closed. @throws HOST_NFTABLES_REFUSED */
export function openOwner(netns: string): number {
  const descriptor = loadAddon().openNetlink(netns, NETLINK_NETFILTER, false);
  if (descriptor < 0) throw refusal(-descriptor, `cannot enter ${netns}`);
  return descriptor;
}

/** One call at a time for each owner. @throws HOST_NFTABLES_REFUSED */
export async function commitBy(owner: number, transaction: Transaction): Promise<void> {
  assertAccepted(transaction, answerOf(await loadAddon().askNetlink(owner, transaction.end(), false)));
}

/**
 * Asks whether the kernel would accept it. The kernel loads the modules that it needs, and changes no rule: it does not carry out a
 * transaction without its end.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function check(transaction: Transaction, netns?: string): Promise<void> {
  assertAccepted(transaction, await changes.exchange(transaction.end().subarray(0, -headerBytes), netns));
}

function assertAccepted(transaction: Transaction, { refusals: [first] }: Answer): void {
  if (first === undefined) return;
  const { errno, sequence } = first;
  const ofMessage = unsupported.includes(errno) ? transaction.optionsOf(sequence) : [];
  const isWrongHook = ofMessage.length === 0 && errno === notSupported && transaction.checksReversePath;
  const ids = isWrongHook ? (["reversePath"] as const) : ofMessage;
  const options = ids.map((id) => optionText(kernelOptions[id]));
  // The outer machine's limit for socket buffers is also the limit for a transaction.
  if (errno === tooLong && isInUserNamespace)
    throw refusal(
      errno,
      "cannot send a change to nftables",
      ". Raise the sysctl net.core.wmem_max on the machine that runs this container",
    );
  const remedy = options.length === 0 ? "" : `. Check that the kernel has ${options.join(" and ")}`;
  throw refusal(
    errno,
    `cannot change nftables' table ${transaction.target}: ${transaction.subjectOf(sequence)}`,
    remedy,
  );
}

/** A request for a listing. `attributes` selects the table, chain or set. */
export interface Question {
  /** NFT_MSG_GET* */
  readonly type: number;
  /** NFPROTO_*; 0 for all. */
  readonly family: number;
  readonly attributes?: (to: MessageWriter) => void;
  /** Requests one object instead of a list. */
  readonly isOne?: boolean;
}

/**
 * Undefined: there is no such table, chain or set, or the kernel does not know the family.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function listed(question: Question, netns?: string): Promise<readonly Message[] | undefined> {
  const { type, family, attributes, isOne = false } = question;
  const writer = new MessageWriter();
  writer.begin((subsystem << 8) | type, NLM_F_REQUEST | (isOne ? NLM_F_ACK : NLM_F_DUMP), family);
  attributes?.(writer);
  const {
    messages,
    refusals: [first],
  } = await questions.list(writer.end(), netns);
  if (first === undefined) return messages;
  if (first.errno === notFound) return undefined;
  throw refusal(first.errno, "cannot list nftables");
}

/** The number of the present rules, which each transaction of any program raises. @throws HOST_NFTABLES_REFUSED */
export async function generation(): Promise<number | undefined> {
  const [getGeneration, id] = [16, 1];
  return (await listed({ type: getGeneration, family: 0, isOne: true }))?.[0]?.attributes.number(id);
}

function refusal(errno: number, what: string, remedy = ""): Error {
  const { name, text } = describeErrno(errno);
  return hostError("HOST_NFTABLES_REFUSED", `${what}: ${text} (${name})${remedy}`, { errno: name });
}

/** Resolves when all packets that were being evaluated have left the rules; at once if the kernel cannot wait (`nohz_full`). */
export async function packetsGone(): Promise<void> {
  await loadAddon().packetsGone();
}
