/**
 * Evaluates one expression of a rule (linux/netfilter/nf_tables.h) for a partly known packet. An unknown expression is
 * assumed to have any possible effect.
 */
import { type Data, type Expression, verdicts } from "../../host/nftables/expressions.ts";
import type { ListedRanges } from "../../host/nftables/listing.ts";
import type { KnownPacket } from "./known-packet.ts";
import { type Match, not, type Registers } from "./registers.ts";

/** An expression's effect: whether the rule continues, and its possible verdicts. Each applies if no earlier one did. */
export interface Step {
  readonly match: Match;
  readonly verdicts?: readonly Possible[];
}

export interface Possible {
  /** Undefined: any. */
  readonly verdict: Data | undefined;
  readonly match: Match;
}

const goesOn: Step = { match: "yes" };
const mayStop: Step = { match: "maybe" };
/** An expression that may do anything with the packet. */
const unknown: Step = { match: "maybe", verdicts: [{ verdict: undefined, match: "maybe" }] };
const destinationNat = 1;
/** Expressions of which we know only that they load or compare something. */
const comparing = ["connlimit", "hash", "inner", "osf", "quota", "tunnel", "xfrm"];
/** Targets of iptables after which the next rule follows. */
const passingTargets = [
  "AUDIT",
  "CHECKSUM",
  "CLASSIFY",
  "CONNMARK",
  "CONNSECMARK",
  "DSCP",
  "LOG",
  "MARK",
  "NFLOG",
  "SECMARK",
  "SET",
  "TCPMSS",
  "TOS",
  "TRACE",
  "TTL",
];
/** NFT_OBJECT_* that do not end a rule: counters, helpers, timeouts, security marks, expectations. */
const passingObjects = [1, 3, 7, 8, 9];

/** `setNamed`: a set or map of the rule's table. */
export async function step(
  expression: Expression,
  registers: Registers,
  packet: KnownPacket,
  setNamed: (name: string) => Promise<ListedRanges | undefined>,
): Promise<Step> {
  switch (expression.name) {
    case "counter":
    case "log":
      return goesOn;
    case "meta":
    case "ct":
      if (expression.sreg === undefined) registers.load(expression.dreg, packet.field(expression));
      return goesOn;
    case "payload":
      if (expression.sreg !== undefined) packet.mayChange();
      else registers.load(expression.dreg, packet.field(expression));
      return goesOn;
    case "immediate": {
      const { dreg = 0, data } = expression;
      if (dreg === 0) return decided([{ verdict: data, match: "yes" }]);
      registers.load(dreg, data instanceof Uint8Array ? { value: data } : undefined);
      return goesOn;
    }
    case "bitwise": {
      const { sreg, dreg, op = 0, mask, xor } = expression;
      if (op === 0 && mask instanceof Uint8Array && xor instanceof Uint8Array) registers.mask(sreg, dreg, mask, xor);
      else registers.load(dreg, undefined);
      return goesOn;
    }
    case "byteorder":
    case "numgen":
      registers.load(expression.dreg, undefined);
      return goesOn;
    case "exthdr":
    case "fib":
    case "rt":
    case "socket":
      registers.load(expression.dreg, undefined);
      return mayStop;
    case "cmp":
      return { match: compare(expression, registers) };
    case "range": {
      const { sreg, op, from, to } = expression;
      if (!(from instanceof Uint8Array && to instanceof Uint8Array)) return mayStop;
      const match = registers.isWithin(sreg, from, to);
      return { match: op === 1 ? not(match) : match };
    }
    case "lookup":
      return lookUp(expression, registers, setNamed);
    case "limit":
    case "dynset":
      return mayStop;
    case "objref":
      return passingObjects.includes(expression.type ?? 0) ? goesOn : mayStop;
    case "match":
      return { match: packet.extensionMatches(expression) };
    case "reject":
      return decided([{ verdict: { code: verdicts.drop }, match: "yes" }]);
    case "nat":
    case "masq":
      if (expression.name === "nat" && expression.type === destinationNat) packet.mayChange();
      return decided([{ verdict: { code: verdicts.accept }, match: "yes" }]);
    case "target":
      return target(expression.extension ?? "", packet);
    case "notrack":
      packet.mayGoUntracked();
      return goesOn;
    case "other":
      registers.load(undefined, undefined);
      if (expression.kernel === "last") return goesOn;
      if (comparing.includes(expression.kernel)) return mayStop;
      packet.mayChange();
      return unknown;
    case "fwd":
      return unknown;
  }
}

/** Evaluates an iptables target. */
function target(name: string, packet: KnownPacket): Step {
  if (name === "REJECT") return decided([{ verdict: { code: verdicts.drop }, match: "yes" }]);
  if (passingTargets.includes(name)) return goesOn;
  if (name === "CT") {
    packet.mayGoUntracked();
    return goesOn;
  }
  packet.mayChange();
  return unknown;
}

async function lookUp(
  { set: name = "", sreg, dreg, flags = 0 }: Extract<Expression, { readonly name: "lookup" }>,
  registers: Registers,
  setNamed: (name: string) => Promise<ListedRanges | undefined>,
): Promise<Step> {
  const found = await setNamed(name);
  if (found === undefined) return dreg === undefined ? mayStop : unknown;
  const matches: Possible[] = [];
  for (const { from, to, isElse, data } of found.ranges) {
    let skip = 0;
    let match: Match = "yes";
    for (const bytes of isElse ? [] : found.parts) {
      const part = (key: Buffer) => key.subarray(skip, skip + bytes);
      const one = registers.isWithin(sreg, part(from), part(to), skip);
      if (one !== "yes") match = match === "no" ? "no" : one;
      skip += (bytes + 3) & ~3;
    }
    if (match === "no") continue;
    const verdict = data instanceof Uint8Array || (typeof data === "object" && "code" in data) ? data : undefined;
    // No key is in a set twice.
    if (match === "yes" && !isElse) matches.length = 0;
    matches.push({ verdict, match });
    if (match === "yes") break;
  }
  const match: Match = matches.length === 0 ? "no" : (matches.at(-1)?.match ?? "maybe");
  if (dreg === undefined) return { match: (flags & 1) === 0 ? match : not(match) };
  if (dreg === 0) return decided(matches);
  const [only] = matches;
  registers.load(
    dreg,
    matches.length === 1 && only?.verdict instanceof Uint8Array ? { value: only.verdict } : undefined,
  );
  return { match };
}

/** Every verdict except `continue` ends the rule. */
function decided(by: readonly Possible[]): Step {
  const goesOn = by.some(
    ({ verdict }) => verdict !== undefined && "code" in verdict && verdict.code === verdicts.continue,
  );
  return { match: goesOn ? "maybe" : "no", verdicts: by };
}

function compare({ sreg, op = 0, data }: Extract<Expression, { readonly name: "cmp" }>, registers: Registers): Match {
  if (!(data instanceof Uint8Array)) return "maybe";
  const [least, most] = [new Uint8Array(data.length), new Uint8Array(data.length).fill(255)];
  /** NFT_CMP_*: ==, !=, <, <=, >, >= */
  switch (op) {
    case 0:
      return registers.isWithin(sreg, data, data);
    case 1:
      return not(registers.isWithin(sreg, data, data));
    case 2:
      return not(registers.isWithin(sreg, data, most));
    case 3:
      return registers.isWithin(sreg, least, data);
    case 4:
      return not(registers.isWithin(sreg, least, data));
    default:
      return registers.isWithin(sreg, data, most);
  }
}
