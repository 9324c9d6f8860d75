/** Talks to the kernel's nf_tables by netlink: commits and checks transactions, and sends queries. */
import { close } from "node:fs";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { kernelOptions, optionText } from "../kernel/options.ts";
import { headerBytes, MessageWriter, type NetlinkMessage } from "../netlink/message.ts";
import {
  answerOf,
  describeErrno,
  NETLINK_NETFILTER,
  type NetlinkReply,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
} from "../netlink/socket.ts";
import { isInUserNamespace } from "../system/user-namespace.ts";
import { subsystem, type Transaction } from "./transaction.ts";

const notFound = 2;
/** The errno EMSGSIZE. */
const tooLong = 90;
const notSupported = 95;
/** ENOENT, EOPNOTSUPP and EAFNOSUPPORT: the errors of a kernel that lacks a configuration option. */
const unsupported = [notFound, notSupported, 97];

/** Commits and dumps use separate sockets, so that a long dump cannot delay a commit. */
const changes = new NetlinkSocket(NETLINK_NETFILTER, true);
const queries = new NetlinkSocket(NETLINK_NETFILTER);

/**
 * Commits a transaction, and resolves when its changes are in force.
 * @throws HOST_NFTABLES_REFUSED, in which case nothing has changed
 */
export async function commit(transaction: Transaction, netns?: string): Promise<void> {
  // Do not send an empty transaction: the kernel would never acknowledge it.
  if (transaction.changes.length === 0) return;
  assertAccepted(transaction, await changes.exchange(transaction.end(), netns));
}

/**
 * Commits a transaction that creates a table owned by a netlink socket (NFT_TABLE_F_OWNER). The table lasts until the
 * returned function is called, or this process ends.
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

/**
 * Opens a netlink socket for `commitBy`, which can own nftables tables. The kernel deletes those tables when all copies
 * of the returned descriptor are closed.
 * @throws HOST_NFTABLES_REFUSED
 */
export function openOwner(netns: string): number {
  const descriptor = loadAddon().openNetlink(netns, NETLINK_NETFILTER, false);
  if (descriptor < 0) throw refusal(-descriptor, `cannot enter ${netns}`);
  return descriptor;
}

/** Commits through a socket from `openOwner`. Calls on one socket must not overlap. @throws HOST_NFTABLES_REFUSED */
export async function commitBy(owner: number, transaction: Transaction): Promise<void> {
  assertAccepted(transaction, answerOf(await loadAddon().askNetlink(owner, transaction.end(), false)));
}

/**
 * Checks whether the kernel would accept a transaction. The batch is sent without its end message, so the kernel
 * validates it and loads the modules that it needs, but changes no rule.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function check(transaction: Transaction, netns?: string): Promise<void> {
  assertAccepted(transaction, await changes.exchange(transaction.end().subarray(0, -headerBytes), netns));
}

function assertAccepted(transaction: Transaction, { refusals: [first] }: NetlinkReply): void {
  if (first === undefined) return;
  const { errno, sequence } = first;
  const ofMessage = unsupported.includes(errno) ? transaction.optionsOf(sequence) : [];
  const isWrongHook = ofMessage.length === 0 && errno === notSupported && transaction.checksReversePath;
  const ids = isWrongHook ? (["reversePath"] as const) : ofMessage;
  const options = ids.map((id) => optionText(kernelOptions[id]));
  // In a user namespace, the outer machine's limit for socket buffers also limits the size of a transaction.
  if (errno === tooLong && isInUserNamespace)
    throw refusal(
      errno,
      "cannot send a change to nftables",
      ". Raise the net.core.wmem_max sysctl on the machine that runs this container",
    );
  const remedy = options.length === 0 ? "" : `. Check that the kernel has ${options.join(" and ")}`;
  throw refusal(
    errno,
    `cannot change nftables table ${transaction.target}: ${transaction.subjectOf(sequence)}`,
    remedy,
  );
}

/** A request for a listing. `attributes` selects the table, chain or set. */
export interface ListingQuery {
  /** The message type, an NFT_MSG_GET* constant. */
  readonly type: number;
  /** The table family as an NFPROTO_* number, or 0 for all families. */
  readonly family: number;
  readonly attributes?: (to: MessageWriter) => void;
  /** Requests one object instead of a list. */
  readonly isOne?: boolean;
}

/**
 * Sends a query, and returns the reply's messages. Returns undefined if there is no such table, chain or set, or if the
 * kernel does not support the family.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function queryListing(
  query: ListingQuery,
  netns?: string,
): Promise<readonly NetlinkMessage[] | undefined> {
  const { type, family, attributes, isOne = false } = query;
  const writer = new MessageWriter();
  writer.begin((subsystem << 8) | type, NLM_F_REQUEST | (isOne ? NLM_F_ACK : NLM_F_DUMP), family);
  attributes?.(writer);
  const {
    messages,
    refusals: [first],
  } = await queries.list(writer.end(), netns);
  if (first === undefined) return messages;
  if (first.errno === notFound) return undefined;
  throw refusal(first.errno, "cannot list nftables");
}

/** Returns the ruleset's generation id, which every commit by any program increments. @throws HOST_NFTABLES_REFUSED */
export async function generation(): Promise<number | undefined> {
  const getGeneration = 16; // NFT_MSG_GETGEN
  const id = 1; // NFTA_GEN_ID
  return (await queryListing({ type: getGeneration, family: 0, isOne: true }))?.[0]?.attributes.number(id);
}

function refusal(errno: number, what: string, remedy = ""): Error {
  const { name, text } = describeErrno(errno);
  return hostError("HOST_NFTABLES_REFUSED", `${what}: ${text} (${name})${remedy}`, { errno: name });
}

/**
 * Resolves when every packet that was passing through the rules at the time of the call has left them. Resolves at once
 * on a kernel that does not support this wait (`nohz_full`).
 */
export async function packetsGone(): Promise<void> {
  await loadAddon().packetsGone();
}
