/**
 * Rules as values, in nft's own terms (nft(8)). All of it is plain data, so two rules are the same when their JSON is:
 *
 *     [match("iifname", "==", "eth0"), match(["iifname", "ether saddr"], "!=", set("macs")), drop("spoofed")]
 */
import type { DropReason } from "../../base/drop-reasons.ts";
import type { IpFamily } from "../../base/ip.ts";
import type { verdicts } from "./expressions.ts";
import type { Selector } from "./selectors.ts";
import type { Scalar, TypeName } from "./types.ts";

export type Rule = readonly Statement[];

/** One selector, or several for a concatenation. `sequence`: a counter of packets from 0, modulo this number. */
export type Selection = Selector | readonly Selector[] | { readonly sequence: number };

/** Both ends belong to it. */
export interface Interval {
  readonly from: Scalar;
  readonly to: Scalar;
}

/** A prefix such as `10.0.0.0/8` is an interval, too. */
export type Value = Scalar | Interval;

export interface SetReference {
  readonly set: string;
}

/** A list is a set without a name; for a type that is a mask (`ct state`) it is any of these bits. */
export type Operand = Value | readonly Value[] | SetReference;
export type Operator = "==" | "!=" | "<" | "<=" | ">" | ">=";

/** The source of an assignment: a value, a selection, or a map look-up of a selection. */
export type Source =
  | Scalar
  | {
      readonly select: Selection;
      readonly map?: SetReference | readonly Element[];
    };

export interface VerdictStatement {
  readonly verdict: Exclude<keyof typeof verdicts, "drop">;
  readonly chain?: string;
}

export interface Limit {
  readonly packets: number;
  readonly burst: number;
  /** Matches the packets above the limit instead of those within it. */
  readonly isOver?: boolean;
}

export type Assignable =
  | "meta mark"
  | "meta priority"
  | "meta nftrace"
  | "ct mark"
  | "ct zone"
  | "ct original zone"
  | "ether saddr"
  | "th sport"
  | "th dport";

export interface Match {
  readonly match: Selection;
  readonly operator: Operator;
  readonly operand: Operand;
}

export type Statement =
  | VerdictStatement
  | Match
  | { readonly decide: Selection; readonly map: SetReference | readonly Element[] }
  | { readonly transportAt: number; readonly bytes: readonly number[] }
  | { readonly cgroup: number; readonly level: number }
  /** A match of iptables; `info` is its structure. */
  | { readonly extension: string; readonly info: Uint8Array }
  | { readonly counter: string }
  | { readonly limitPerSecond: Limit }
  | { readonly assign: Assignable; readonly source: Source }
  | { readonly addToMark: number }
  | { readonly removeFromMark: number }
  | { readonly labelConnection: number }
  | { readonly connectionLabel: number; readonly isSet: boolean }
  | {
      readonly change: "add" | "update" | "delete";
      readonly set: string;
      readonly key: Selection;
      /** In a map. */
      readonly data?: Selection;
      readonly each?: Statement;
    }
  | { readonly masquerade: { readonly isRandom?: boolean; readonly port?: Source } }
  | { readonly translateTo: string; readonly port?: number | undefined }
  | { readonly takeSource: "ip saddr" | "ct original ip daddr" | "ip6 saddr" | "ct original ip6 daddr" }
  | { readonly forwardTo: number }
  | { readonly notrack: true }
  | { readonly refuse: "drop" | "tcp reset" | "port unreachable"; readonly reason?: DropReason };

/** A set or a map that has a name. */
export interface NamedSet {
  readonly name: string;
  /** Several: a concatenation. */
  readonly key: TypeName | readonly TypeName[];
  /** Only for a map. */
  readonly data?: TypeName | readonly TypeName[] | "verdict";
  /** `dynamic`: packets change it. `timeout`: elements may end by themselves. */
  readonly flags?: readonly ("interval" | "timeout" | "dynamic")[];
  /** Elements at most. */
  readonly size?: number;
  /** The default for elements without a timeout. */
  readonly timeoutMs?: number;
  /** Each element counts the packets that match it. */
  readonly hasCounters?: boolean;
}

export interface Element {
  /** Several: a concatenation; in a set of intervals each part may be one. */
  readonly key: Value | readonly Value[];
  /** In a map. */
  readonly data?: Scalar | VerdictStatement;
  readonly timeoutMs?: number;
}

export const accept: VerdictStatement = { verdict: "accept" };
/** Drops the packet, and counts it in the table's `dropCounter`, which the rule creates. */
export const drop = (reason: DropReason): Statement => ({ refuse: "drop", reason });
export const dropCounter = (reason: DropReason): string => `dropped_${reason}`;
/** Hides a packet from connection tracking, in a chain that comes before it. */
export const notrack: Statement = { notrack: true };
/** As `drop`, for a TCP segment, which it answers with a reset. */
export const resetTcp = (reason: DropReason): Statement => ({ refuse: "tcp reset", reason });
/** As `drop`, and answers with ICMP or ICMPv6. Family `inet` only. */
export const refusePort = (reason: DropReason): Statement => ({ refuse: "port unreachable", reason });
/** These two count nothing. They end weave's own messages to rules; test/drops.test.ts lists the files that may use them. */
export const discard: Statement = { refuse: "drop" };
export const answerWithReset: Statement = { refuse: "tcp reset" };
export const jump = (chain: string): VerdictStatement => ({ verdict: "jump", chain });
export const goto = (chain: string): VerdictStatement => ({ verdict: "goto", chain });

/** The set or map of this name in the rule's table. */
export const set = (name: string): SetReference => ({ set: name });

/** An interface name such as `weave-*` matches by prefix. In sets, names are taken literally. */
export const match = (selection: Selection, operator: Operator, operand: Operand): Match => ({
  match: selection,
  operator,
  operand,
});

/** The loopback interface has this index in every network namespace. An index is cheaper to compare than a name. */
export const isLoopback = (field: "meta iif" | "meta oif"): Match => match(field, "==", 1);

/** These bytes follow `offset` bytes after the start of the transport header (`@th`). */
export const transportHas = (offset: number, bytes: readonly number[]): Statement => ({ transportAt: offset, bytes });

/** The packet's socket is of the control group with this id, or of one below it. `level`: the group's depth (`socket cgroupv2`). */
export const fromCgroup = (id: number, level: number): Statement => ({ cgroup: id, level });

/** Looks up the selection in a verdict map (`vmap`). Without a match the next rule follows. */
export const decide = (selection: Selection, map: SetReference | readonly Element[]): Statement => ({
  decide: selection,
  map,
});

/** Counts in the counter of this name. */
export const counterNamed = (name: string): Statement => ({ counter: name });
/** Counts in the rule itself, or in an element. */
export const counter: Statement = { counter: "" };

export const limitPerSecond = (limit: Limit): Statement => ({ limitPerSecond: limit });

export const assign = (what: Assignable, source: Source): Statement => ({ assign: what, source });
/** Sets these bits of the packet's mark, and keeps those of other programs. */
export const addToMark = (bits: number): Statement => ({ addToMark: bits });
/** Clears these bits of the packet's mark, and keeps the others. */
export const removeFromMark = (bits: number): Statement => ({ removeFromMark: bits });

/** Sets one of the 128 labels of the packet's connection (`ct label set`). */
export const labelConnection = (label: number): Statement => ({ labelConnection: label });
/** Matches if the packet's connection has this label (`ct label`). Neither this nor `lacksLabel` matches an untracked packet. */
export const hasLabel = (label: number): Statement => ({ connectionLabel: label, isSet: true });
export const lacksLabel = (label: number): Statement => ({ connectionLabel: label, isSet: false });

/** Returns the kernel's bit field for these labels of a connection. */
export function labelBits(labels: readonly number[]): Uint8Array {
  const bits = new Uint8Array(16);
  for (const label of labels) bits[label >> 3] = (bits[label >> 3] ?? 0) | (1 << (label & 7));
  return bits;
}

/** Adds an element or renews its timeout; `each`: a counter or a limit that each element has. */
export const update = (name: string, key: Selection, each?: Statement): Statement => ({
  change: "update",
  set: name,
  key,
  ...(each === undefined ? {} : { each }),
});
/** Adds an element to a map. An existing element is not changed. */
export const add = (name: string, key: Selection, data: Selection): Statement => ({
  change: "add",
  set: name,
  key,
  data,
});
/** As `update`, but the element expires after its first packet's timeout. */
export const addKey = (name: string, key: Selection, each: Statement): Statement => ({
  change: "add",
  set: name,
  key,
  each,
});
export const remove = (name: string, key: Selection): Statement => ({ change: "delete", set: name, key });

export const masquerade = (how: { readonly isRandom?: boolean; readonly port?: Source } = {}): Statement => ({
  masquerade: how,
});
/** Destination NAT to an address of either family. Without `port` the port stays. */
export const translateTo = (address: string, port?: number): Statement => ({ translateTo: address, port });
/** Source NAT to the same address, so that no later chain masquerades the connection. */
export const keepSource = (family: IpFamily): Statement => ({
  takeSource: family === "IPv4" ? "ip saddr" : "ip6 saddr",
});
/** Source NAT to the address that the client connected to (hairpinning, RFC 4787, 6). */
export const hairpin = (family: IpFamily): Statement => ({
  takeSource: family === "IPv4" ? "ct original ip daddr" : "ct original ip6 daddr",
});
/** Sends it out of the interface with this index. Family `netdev` only. */
export const forwardTo = (interfaceIndex: number): Statement => ({ forwardTo: interfaceIndex });
