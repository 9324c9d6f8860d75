/**
 * nftables rules as plain data, in the terms of nft(8). Two rules are equal if their JSON is equal. An example:
 *
 *     [match("iifname", "==", "eth0"), match(["iifname", "ether saddr"], "!=", set("macs")), drop("spoofed")]
 */
import type { DropReason } from "../../base/drop-reasons.ts";
import type { IpFamily } from "../../base/ip.ts";
import type { verdicts } from "./expressions.ts";
import type { PacketSelector } from "./selectors.ts";
import type { Scalar, TypeName } from "./types.ts";

export type Rule = readonly Statement[];

/**
 * What a statement reads: one packet field, or a concatenation of fields. `{ sequence: n }` instead numbers the packets
 * from 0, modulo n (`numgen inc`).
 */
export type Selection = PacketSelector | readonly PacketSelector[] | { readonly sequence: number };

/** A range of values that includes both `from` and `to`. */
export interface Interval {
  readonly from: Scalar;
  readonly to: Scalar;
}

/** A single value or an interval. A string in prefix notation, such as `10.0.0.0/8`, is an interval too. */
export type Value = Scalar | Interval;

export interface SetReference {
  readonly set: string;
}

/**
 * The right side of a match.
 * A list is an anonymous set; for a bit mask such as `ct state` it means any of the bits.
 */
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
  | { readonly networkAt: number; readonly bytes: readonly number[] }
  | { readonly cgroup: number; readonly level: number }
  /** A match extension of iptables (xtables). `info` holds the extension's C struct. */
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
      /** The value to store with the key, if the set is a map. */
      readonly data?: Selection;
      /** A counter or a limit, of which each element gets its own instance. */
      readonly each?: Statement;
    }
  | { readonly masquerade: { readonly isRandom?: boolean; readonly port?: Source } }
  | { readonly translateTo: string; readonly port?: number | undefined }
  | { readonly translateInTurn: readonly string[] }
  | { readonly translateSource: string }
  | { readonly takeSource: "ip saddr" | "ct original ip daddr" | "ip6 saddr" | "ct original ip6 daddr" }
  | { readonly forwardTo: number }
  | { readonly notrack: true }
  | { readonly refuse: "drop" | "tcp reset" | "port unreachable"; readonly reason?: DropReason };

/** A set or a map that has a name. */
export interface NamedSet {
  readonly name: string;
  /** The type of the key. An array means a concatenation of these types. */
  readonly key: TypeName | readonly TypeName[];
  /** The type of the values. It makes the set a map. */
  readonly data?: TypeName | readonly TypeName[] | "verdict";
  /** The set's flags. With `dynamic`, rules may add and remove elements. With `timeout`, elements can expire. */
  readonly flags?: readonly ("interval" | "timeout" | "dynamic")[];
  /** The maximum number of elements. */
  readonly size?: number;
  /** The lifetime of elements that have no timeout of their own. */
  readonly timeoutMs?: number;
  /** Each element counts the packets that match it. */
  readonly hasCounters?: boolean;
}

export interface Element {
  /** The element's key. An array holds the parts of a concatenation; in an interval set each part may be a range. */
  readonly key: Value | readonly Value[];
  /** The element's value, if the set is a map. */
  readonly data?: Scalar | VerdictStatement;
  readonly timeoutMs?: number;
}

export const accept: VerdictStatement = { verdict: "accept" };
/** Drops the packet, and counts it in the counter `dropCounter(reason)`. Adding the rule creates that counter. */
export const drop = (reason: DropReason): Statement => ({ refuse: "drop", reason });
export const dropCounter = (reason: DropReason): string => `dropped_${reason}`;
/** Exempts a packet from connection tracking. It works only in a chain that runs before conntrack. */
export const notrack: Statement = { notrack: true };
/** Drops and counts a TCP segment as `drop` does, and replies with a TCP reset. */
export const resetTcp = (reason: DropReason): Statement => ({ refuse: "tcp reset", reason });
/** Drops and counts a packet as `drop` does, and replies with ICMP "port unreachable". For `inet` and `ip` only. */
export const refusePort = (reason: DropReason): Statement => ({ refuse: "port unreachable", reason });
/**
 * `discard` and `answerWithReset` drop a packet without counting it. They are only for packets that weave itself
 * has sent, such as signals to its own rules. test/repository/drops.test.ts lists the files that may use them.
 */
export const discard: Statement = { refuse: "drop" };
export const answerWithReset: Statement = { refuse: "tcp reset" };
export const jump = (chain: string): VerdictStatement => ({ verdict: "jump", chain });
export const goto = (chain: string): VerdictStatement => ({ verdict: "goto", chain });

/** The set or map of this name in the rule's table. */
export const set = (name: string): SetReference => ({ set: name });

/** Compares packet fields with an operand. An interface name such as `weave-*` matches by prefix, except in a set. */
export const match = (selection: Selection, operator: Operator, operand: Operand): Match => ({
  match: selection,
  operator,
  operand,
});

/** Matches the loopback interface by its index, which is 1 in every namespace and cheaper to compare than a name. */
export const isLoopbackInterface = (field: "meta iif" | "meta oif"): Match => match(field, "==", 1);

/** Matches if the packet has `bytes` at `offset` bytes from the start of its transport header (`@th`). */
export const transportHas = (offset: number, bytes: readonly number[]): Statement => ({ transportAt: offset, bytes });
/** Matches if the packet has `bytes` at `offset` bytes from the start of its IP header (`@nh`). */
export const networkHas = (offset: number, bytes: readonly number[]): Statement => ({ networkAt: offset, bytes });

/**
 * Matches if the packet's socket belongs to the cgroup with this id, or to a descendant (`socket cgroupv2`). `level` is
 * the cgroup's depth in the hierarchy.
 */
export const fromCgroup = (id: number, level: number): Statement => ({ cgroup: id, level });

/** Looks up the selection in a verdict map (`vmap`). Without a match the next rule follows. */
export const verdictMap = (selection: Selection, map: SetReference | readonly Element[]): Statement => ({
  decide: selection,
  map,
});

/** Counts the packet in the named counter `name`. */
export const counterNamed = (name: string): Statement => ({ counter: name });
/** Counts the packet in an anonymous counter, which belongs to the rule or to a set element. */
export const counter: Statement = { counter: "" };

export const limitPerSecond = (limit: Limit): Statement => ({ limitPerSecond: limit });

export const assign = (what: Assignable, source: Source): Statement => ({ assign: what, source });
/** Sets these bits of the packet's mark, and keeps those of other programs. */
export const addToMark = (bits: number): Statement => ({ addToMark: bits });
/** Clears these bits of the packet's mark, and keeps the others. */
export const removeFromMark = (bits: number): Statement => ({ removeFromMark: bits });

/** Sets one of the 128 labels of the packet's connection (`ct label set`). */
export const labelConnection = (label: number): Statement => ({ labelConnection: label });
/**
 * Matches if the packet's connection has this label (`ct label`). Neither this nor `lacksLabel` matches an untracked
 * packet.
 */
export const hasLabel = (label: number): Statement => ({ connectionLabel: label, isSet: true });
export const lacksLabel = (label: number): Statement => ({ connectionLabel: label, isSet: false });

/** Returns the kernel's bit field for these labels of a connection. */
export function labelBits(labels: readonly number[]): Uint8Array {
  const bits = new Uint8Array(16);
  for (const label of labels) bits[label >> 3] = (bits[label >> 3] ?? 0) | (1 << (label & 7));
  return bits;
}

/** Adds the packet's key to a set, or renews its timeout. `perElement` is a counter or limit for each element. */
export const update = (name: string, key: Selection, perElement?: Statement): Statement => ({
  change: "update",
  set: name,
  key,
  ...(perElement === undefined ? {} : { each: perElement }),
});
/** Adds an element to a map. An existing element is not changed. */
export const add = (name: string, key: Selection, data: Selection): Statement => ({
  change: "add",
  set: name,
  key,
  data,
});
/** Adds the packet's key to a set, as `update` does, but later packets do not renew the element's timeout. */
export const addKey = (name: string, key: Selection, perElement: Statement): Statement => ({
  change: "add",
  set: name,
  key,
  each: perElement,
});
export const remove = (name: string, key: Selection): Statement => ({ change: "delete", set: name, key });

export const masquerade = (how: { readonly isRandom?: boolean; readonly port?: Source } = {}): Statement => ({
  masquerade: how,
});
/** Destination NAT to an IPv4 or IPv6 address. Without `port`, the destination port is unchanged. */
export const translateTo = (address: string, port?: number): Statement => ({ translateTo: address, port });
/** Destination NAT to each of these IPv4 addresses in turn, one connection each (`dnat to numgen inc`). */
export const translateInTurn = (addresses: readonly string[]): Statement => ({ translateInTurn: addresses });
/** Source NAT to an IPv4 or IPv6 address. */
export const translateSource = (address: string): Statement => ({ translateSource: address });
/**
 * Source NAT to the packet's own source address. It changes nothing, but a connection gets source NAT only once, so no
 * later chain can masquerade it.
 */
export const keepSource = (family: IpFamily): Statement => ({
  takeSource: family === "IPv4" ? "ip saddr" : "ip6 saddr",
});
/** Source NAT to the address that the client connected to (hairpinning, RFC 4787, 6). */
export const hairpin = (family: IpFamily): Statement => ({
  takeSource: family === "IPv4" ? "ct original ip daddr" : "ct original ip6 daddr",
});
/** Sends the packet out of the interface with this index (`fwd`). For the family `netdev` only. */
export const forwardTo = (interfaceIndex: number): Statement => ({ forwardTo: interfaceIndex });

/** Matches the packets of any program's socket. No user has this id, and the kernel's own packets have no user. */
export const isFromProgram = match("meta skuid", "!=", 0xffff_ffff);
