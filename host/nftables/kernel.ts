/**
 * The kernel's nf_tables by netlink: transactions, and questions whose answers are lists. For our own network namespace the sockets
 * stay open, because to close one takes until the kernel has let go of all that was deleted. For others each request has one.
 */
import { getSystemErrorMap } from "node:util";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { oneAtATime } from "../turns.ts";
import { headerBytes, type Message, MessageWriter, messagesIn } from "./netlink-message.ts";
import { subsystem, type Transaction } from "./transaction.ts";

const request = 1;
/** NLM_F_DUMP */
const list = 0x300;
const acknowledge = 4;
/** NLMSG_ERROR and NLMSG_DONE, which both begin with an errno, below 0, or 0. */
const ends = [2, 3];
/** NLMSG_MIN_TYPE: below there is only control. */
const firstType = 16;
/** NLM_F_DUMP_INTR */
const interrupted = 0x10;
const triesMax = 20;

const notFound = 2;
/** ENOENT, EOPNOTSUPP and EAFNOSUPPORT: the answers of a kernel that lacks an option. */
const unsupported = [notFound, 95, 97];

class Channel {
  readonly #isForChanges: boolean;
  #descriptor: number | undefined;
  readonly #inTurn = oneAtATime();

  constructor(isForChanges: boolean) {
    this.#isForChanges = isForChanges;
  }

  ask(messages: Buffer): Promise<Buffer | number> {
    return this.#inTurn(() => {
      const addon = loadAddon();
      this.#descriptor ??= open("", this.#isForChanges);
      return addon.askNftables(this.#descriptor, messages, false);
    });
  }
}

/** Apart, so that no change waits for a long list. */
const changes = new Channel(true);
const questions = new Channel(false);

function open(netns: string, isForChanges = false): number {
  const descriptor = loadAddon().openNftables(netns, isForChanges);
  if (descriptor >= 0) return descriptor;
  const where = netns === "" ? "" : ` in ${netns}`;
  throw refusal(-descriptor, `cannot open a netlink socket for nftables${where}`);
}

function ask(channel: Channel, messages: Buffer, netns = ""): Promise<Buffer | number> {
  return netns === "" ? channel.ask(messages) : loadAddon().askNftables(open(netns), messages, true);
}

/**
 * Returns when it is in force.
 * @throws HOST_NFTABLES_REFUSED: then nothing has changed
 */
export async function commit(transaction: Transaction, netns?: string): Promise<void> {
  // The kernel answers only messages that change something.
  if (transaction.changes.length === 0) return;
  assertAccepted(transaction, await ask(changes, transaction.end(), netns));
}

/**
 * Asks whether the kernel would accept it. The kernel loads the modules that it needs, and changes no rule: it does not carry out a
 * transaction without its end.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function check(transaction: Transaction, netns?: string): Promise<void> {
  assertAccepted(transaction, await ask(changes, transaction.end().subarray(0, -headerBytes), netns));
}

function assertAccepted(transaction: Transaction, answer: Buffer | number): void {
  const { errno, sequence } = typeof answer === "number" ? { errno: answer, sequence: 0 } : errorIn(answer);
  if (errno === 0) return;
  const { family, name } = transaction.table;
  const options = unsupported.includes(errno) ? transaction.optionsOf(sequence) : [];
  const remedy = options.length === 0 ? "" : `. Check that the kernel has ${options.join(" and ")}`;
  throw refusal(errno, `cannot change nftables' table ${family} ${name}: ${transaction.subjectOf(sequence)}`, remedy);
}

/** A request for a listing. `attributes` selects the table, chain or set. */
export interface Question {
  /** NFT_MSG_GET* */
  readonly type: number;
  /** NFPROTO_*; 0 for all. */
  readonly family: number;
  readonly attributes?: (to: MessageWriter) => void;
  /** One object, not all that there are. */
  readonly isOne?: boolean;
}

/**
 * Undefined: there is no such table, chain or set, or the kernel does not know the family.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function listed(question: Question, netns?: string): Promise<readonly Message[] | undefined> {
  const { type, family, attributes, isOne = false } = question;
  const writer = new MessageWriter();
  writer.begin((subsystem << 8) | type, request | (isOne ? acknowledge : list), family);
  attributes?.(writer);
  const messages = writer.end();
  for (let tries = 0; tries < triesMax; tries++) {
    const answer = await ask(questions, messages, netns);
    const { errno } = typeof answer === "number" ? { errno: answer } : errorIn(answer);
    if (errno === notFound) return undefined;
    if (errno !== 0 || typeof answer === "number") throw refusal(errno, "cannot list nftables");
    const all = [...messagesIn(answer)];
    // The rules changed while the kernel listed them.
    if (all.every(({ flags }) => (flags & interrupted) === 0)) return all.filter((one) => one.type >= firstType);
  }
  throw hostError("HOST_NFTABLES_REFUSED", "cannot list nftables: the rules change too often. Try again", {});
}

/** The first error, and which message the kernel refused; errno 0 when there is none. */
function errorIn(answer: Buffer): { readonly errno: number; readonly sequence: number } {
  for (const { type, sequence, body } of messagesIn(answer))
    if (ends.includes(type) && body.readInt32LE(0) !== 0) return { errno: -body.readInt32LE(0), sequence };
  return { errno: 0, sequence: 0 };
}

function refusal(errno: number, what: string, remedy = ""): Error {
  const [name = String(errno), text = "unknown error"] = getSystemErrorMap().get(-errno) ?? [];
  return hostError("HOST_NFTABLES_REFUSED", `${what}: ${text} (${name})${remedy}`, { errno: name });
}

/** Resolves when all packets that were being evaluated have left the rules; at once if the kernel cannot wait (`nohz_full`). */
export async function packetsGone(): Promise<void> {
  await loadAddon().packetsGone();
}
