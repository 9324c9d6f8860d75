/**
 * Compiles rules to the kernel's expressions in the same sequence as nft, so that `nft list` can print them. That
 * includes implicit dependencies: before a header is read, the rule checks that the packet has one.
 */
import { familyOf } from "../../base/ip.ts";
import type { Data, Expression } from "./expressions.ts";
import { verdicts } from "./expressions.ts";
import type { Element, Operand, Operator, Rule, Selection, SetReference, Source, Statement, Value } from "./rules.ts";
import { dropCounter, labelBits } from "./rules.ts";
import {
  type Header,
  headers,
  metaKeys,
  type PacketSelector,
  type Selected,
  selectors,
  trackedKeys,
} from "./selectors.ts";
import { addressType, encodeRegisterValue, paddedBytes, type Scalar, type TypeName, types } from "./types.ts";
import { boundsOf } from "./values.ts";

export type TableFamily = "inet" | "ip" | "ip6" | "arp" | "bridge" | "netdev";

export interface RuleContext {
  readonly family: TableFamily;
  /** Creates an anonymous set or map, which belongs to this rule alone. */
  readonly anonymous: (
    key: TypeName,
    data: TypeName | "verdict" | undefined,
    elements: readonly Element[],
  ) => { readonly set: string; readonly setId: number };
  /** Returns the kernel's name for a chain, set or counter that the rule refers to, with its section's prefix. */
  readonly fullName: (name: string) => string;
  /** Returns the kernel's name for a drop counter, which all rules of a table or a section share. */
  readonly dropCounterName: (name: string) => string;
}

/** The first data register (NFT_REG_1). Register 0 holds the verdict. */
const first = 1;
const verdictRegister = 0;
/** The kernel's numbers for comparison operators (NFT_CMP_*). */
const comparisons: Readonly<Record<Operator, number>> = { "==": 0, "!=": 1, "<": 2, "<=": 3, ">": 4, ">=": 5 };
/** The kernel's numbers for the ways in which a rule can change a set (NFT_DYNSET_OP_*). */
const changes = { add: 0, update: 1, delete: 2 } as const;
const networks = { ip: "ipv4", ip6: "ipv6" } as const;
const transports = { icmp: "ip", icmpv6: "ip6", igmp: "ip", tcp: undefined, udp: undefined } as const;
const ethernet = 1;
/** The NAT flags NF_NAT_RANGE_PROTO_SPECIFIED and NF_NAT_RANGE_PROTO_RANDOM_FULLY. */
const portGiven = 2;
const fullyRandom = 16;
const sourceNat = 0;
const destinationNat = 1;
/** Returns NFPROTO_IPV6 or NFPROTO_IPV4 for an address type. */
const natFamilyOf = (addressType: TypeName) => (addressType === "ipv6_addr" ? 10 : 2);
/** The key of the `socket` expression that loads the socket's cgroup id (NFT_SOCKET_CGROUPV2). */
const socketCgroup = 3;
const registerBytes = 16;
/** Rewrites the port at `offset`. `csumFlags` (NFT_PAYLOAD_L4CSUM_PSEUDOHDR) makes the kernel update the checksum. */
const portAt = (offset: number) =>
  ({ name: "payload", base: headers.transport, offset, len: 2, sreg: first, csumFlags: 1 }) as const;
const assignments = {
  "ether saddr": { type: "ether_addr", store: { name: "payload", base: headers.link, offset: 6, len: 6, sreg: first } },
  "th sport": { type: "inet_service", store: portAt(0) },
  "th dport": { type: "inet_service", store: portAt(2) },
  "meta mark": { type: "mark", store: { name: "meta", key: metaKeys.mark, sreg: first } },
  "meta priority": { type: "classid", store: { name: "meta", key: metaKeys.priority, sreg: first } },
  "meta nftrace": { type: "boolean", store: { name: "meta", key: metaKeys.nftrace, sreg: first } },
  "ct original zone": { type: "zone", store: { name: "ct", key: trackedKeys.zone, direction: 0, sreg: first } },
  "ct mark": { type: "mark", store: { name: "ct", key: trackedKeys.mark, sreg: first } },
  "ct zone": { type: "zone", store: { name: "ct", key: trackedKeys.zone, sreg: first } },
} as const;

export function compile(rule: Rule, context: RuleContext): readonly Expression[] {
  const compiler = new RuleCompiler(context);
  for (const statement of rule) compiler.add(statement);
  return compiler.expressions;
}

export function compileVerdict(
  { verdict, chain }: { readonly verdict: keyof typeof verdicts; readonly chain?: string },
  fullName: (name: string) => string,
): Data {
  return { code: verdicts[verdict], ...(chain === undefined ? {} : { chain: fullName(chain) }) };
}

class RuleCompiler {
  readonly expressions: Expression[] = [];
  readonly #context: RuleContext;
  /** The header types that the rule has already checked for. */
  readonly #known = new Set<string>();
  /** The selector (`iifname` or `oifname`) whose value is still in the first register, if any. */
  #loadedName: PacketSelector | undefined;

  constructor(context: RuleContext) {
    this.#context = context;
    if (context.family === "ip" || context.family === "ip6" || context.family === "arp")
      this.#known.add(context.family);
    if (context.family === "bridge") this.#known.add("ethernet");
  }

  add(statement: Statement): void {
    const { fullName } = this.#context;
    if ("verdict" in statement)
      this.#put({ name: "immediate", dreg: verdictRegister, data: compileVerdict(statement, fullName) });
    else if ("match" in statement) this.#match(statement.match, statement.operator, statement.operand);
    else if ("transportAt" in statement) this.#matchBytes(headers.transport, statement.transportAt, statement.bytes);
    else if ("networkAt" in statement) this.#matchBytes(headers.network, statement.networkAt, statement.bytes);
    else if ("cgroup" in statement) {
      const data = new Uint8Array(BigUint64Array.of(BigInt(statement.cgroup)).buffer);
      this.#put({ name: "socket", key: socketCgroup, dreg: first, level: statement.level });
      this.#put({ name: "cmp", sreg: first, op: comparisons["=="], data });
    } else if ("decide" in statement) {
      const type = this.#select(statement.decide);
      this.#put({ name: "lookup", sreg: first, dreg: verdictRegister, ...this.#map(type, "verdict", statement.map) });
    } else if ("assign" in statement) {
      const { type, store } = assignments[statement.assign];
      this.#load(type, statement.source);
      this.#put(store);
    } else if ("addToMark" in statement) {
      const xor = encodeRegisterValue("mark", statement.addToMark);
      this.#select("meta mark");
      this.#put({ name: "bitwise", sreg: first, dreg: first, len: xor.length, mask: xor.map((byte) => ~byte), xor });
      this.#put(assignments["meta mark"].store);
    } else if ("removeFromMark" in statement) {
      this.#select("meta mark");
      this.#mask(encodeRegisterValue("mark", statement.removeFromMark).map((byte) => ~byte));
      this.#put(assignments["meta mark"].store);
    } else if ("labelConnection" in statement) {
      this.#put({ name: "immediate", dreg: first, data: labelBits([statement.labelConnection]) });
      this.#put({ name: "ct", key: trackedKeys.labels, sreg: first });
    } else if ("connectionLabel" in statement) {
      this.#put({ name: "ct", key: trackedKeys.labels, dreg: first });
      this.#mask(labelBits([statement.connectionLabel]));
      this.#put({ name: "cmp", sreg: first, op: comparisons[statement.isSet ? "!=" : "=="], data: labelBits([]) });
    } else if ("change" in statement) {
      const { key, data, each: perElement } = statement;
      // Check the headers before loading anything, because the check uses a register.
      for (const selection of [key, ...(data === undefined ? [] : [data])]) this.#requireHeaders(selection);
      this.#select(key);
      // The data starts at the first 16-byte register after the key.
      const dataAt = Math.ceil(selectedBytes(key) / 16) * 16;
      if (data !== undefined) this.#select(data, dataAt);
      this.#put({
        name: "dynset",
        set: fullName(statement.set),
        op: changes[statement.change],
        sregKey: first,
        ...(data === undefined ? {} : { sregData: registerAt(dataAt) }),
        ...(perElement === undefined ? {} : { expression: compileWithoutRegister(perElement, fullName) }),
      });
    } else if ("masquerade" in statement) {
      const { isRandom = false, port } = statement.masquerade;
      if (port !== undefined) this.#load("inet_service", port);
      const flags = (isRandom ? fullyRandom : 0) | (port === undefined ? 0 : portGiven);
      this.#put({
        name: "masq",
        ...(flags === 0 ? {} : { flags }),
        ...(port === undefined ? {} : { protoMin: first }),
      });
    } else if ("translateTo" in statement) {
      const type = addressType[familyOf(statement.translateTo)];
      this.#load(type, statement.translateTo);
      const { port } = statement;
      if (port !== undefined)
        this.#put({ name: "immediate", dreg: first + 1, data: encodeRegisterValue("inet_service", port) });
      const ports = port === undefined ? {} : { protoMin: first + 1 };
      this.#put({ name: "nat", type: destinationNat, family: natFamilyOf(type), addrMin: first, ...ports });
    } else if ("translateInTurn" in statement) {
      const map = statement.translateInTurn.map((data, key) => ({ key, data }));
      this.#load("ipv4_addr", { select: { sequence: map.length }, map });
      this.#put({ name: "nat", type: destinationNat, family: natFamilyOf("ipv4_addr"), addrMin: first });
    } else if ("translateSource" in statement) {
      const type = addressType[familyOf(statement.translateSource)];
      this.#load(type, statement.translateSource);
      this.#put({ name: "nat", type: sourceNat, family: natFamilyOf(type), addrMin: first });
    } else if ("takeSource" in statement) {
      const type = this.#select(statement.takeSource);
      this.#put({ name: "nat", type: sourceNat, family: natFamilyOf(type), addrMin: first });
    } else if ("forwardTo" in statement) {
      this.#load("integer", statement.forwardTo);
      this.#put({ name: "fwd", sregDev: first });
    } else if ("refuse" in statement) {
      if (statement.reason !== undefined)
        this.#put(compileWithoutRegister({ counter: dropCounter(statement.reason) }, this.#context.dropCounterName));
      if (statement.refuse === "drop")
        this.#put({ name: "immediate", dreg: verdictRegister, data: { code: verdicts.drop } });
      // The family `ip` names the ICMP code itself (NFT_REJECT_ICMP_UNREACH, ICMP_PORT_UNREACH).
      else if (statement.refuse === "port unreachable" && this.#context.family === "ip")
        this.#put({ name: "reject", type: 0, code: 3 });
      // Reject with "port unreachable" in ICMP or ICMPv6 (NFT_REJECT_ICMPX_UNREACH, NFT_REJECT_ICMPX_PORT_UNREACH).
      else if (statement.refuse === "port unreachable") this.#put({ name: "reject", type: 2, code: 1 });
      // Reject with a TCP reset (NFT_REJECT_TCP_RST).
      else this.#put({ name: "reject", type: 1, code: 0 });
    } else this.#put(compileWithoutRegister(statement, fullName));
  }

  #put(expression: Expression): void {
    this.expressions.push(expression);
    const onlyReads = expression.name === "cmp" || (expression.name === "lookup" && !("dreg" in expression));
    if (!onlyReads) this.#loadedName = undefined;
  }

  #match(selection: Selection, operator: Operator, operand: Operand): void {
    // Reuse an interface name that is still in the register. Each load copies the name, and a rule that ends a chain
    // early may compare the same name several times.
    const type = selection === this.#loadedName ? "ifname" : this.#select(selection);
    if (selection === "iifname" || selection === "oifname") this.#loadedName = selection;
    if (typeof operand === "object" && ("set" in operand || (Array.isArray(operand) && !types[type].isMask))) {
      const where = "set" in operand ? operand : (operand as readonly Value[]).map((key) => ({ key }));
      const isNot = operator === "!=" ? { flags: 1 } : {};
      this.#put({ name: "lookup", sreg: first, ...this.#map(type, undefined, where), ...isNot });
      return;
    }
    const compare = (op: Operator, data: Uint8Array) =>
      this.#put({ name: "cmp", sreg: first, op: comparisons[op], data });
    if (types[type].isMask) {
      const bits = [operand].flat() as readonly Scalar[];
      const mask = bits
        .map((bit) => encodeRegisterValue(type, bit))
        .reduce((all, bitBytes) => all.map((byte, at) => byte | (bitBytes[at] ?? 0)));
      this.#mask(mask);
      compare(operator === "==" ? "!=" : "==", new Uint8Array(mask.length));
      return;
    }
    const value = operand as Value;
    if (type === "ifname" && typeof value === "string" && value.endsWith("*")) {
      compare(operator, Buffer.from(value.slice(0, -1)));
      return;
    }
    const { from, to, prefixMask } = boundsOf(type, value);
    if (prefixMask !== undefined) {
      this.#mask(prefixMask);
      compare(operator, from);
    } else if (to === undefined) {
      compare(operator, from);
      if (operator === "==") this.#learn(selection, from);
    } else if (operator === "!=") this.#put({ name: "range", sreg: first, op: comparisons["!="], from, to });
    else {
      compare(">=", from);
      compare("<=", to);
    }
  }

  #matchBytes(base: number, offset: number, bytes: readonly number[]): void {
    for (let at = 0; at < bytes.length; at += registerBytes) {
      const data = Uint8Array.from(bytes.slice(at, at + registerBytes));
      this.#put({ name: "payload", dreg: first, base, offset: offset + at, len: data.length });
      this.#put({ name: "cmp", sreg: first, op: comparisons["=="], data });
    }
  }

  #mask(mask: Uint8Array, register = first): void {
    const len = mask.length;
    this.#put({ name: "bitwise", sreg: register, dreg: register, len, mask, xor: new Uint8Array(len) });
  }

  /** Records the header that an equality match guarantees, so that later matches need no implicit check for it. */
  #learn(selection: Selection, value: Uint8Array): void {
    const isOneOf = (type: TypeName, name: string) => Buffer.compare(encodeRegisterValue(type, name), value) === 0;
    if (selection === "meta l4proto")
      for (const transport of Object.keys(transports)) if (isOneOf("inet_proto", transport)) this.#known.add(transport);
    for (const network of ["ip", "ip6", "arp"] as const) {
      const isNetwork =
        selection === "meta nfproto"
          ? network !== "arp" && isOneOf("nf_proto", networks[network])
          : (selection === "ether type" || selection === "meta protocol") && isOneOf("ether_type", network);
      if (isNetwork) this.#known.add(network);
    }
  }

  /** Adds the matches which ensure that the packet has this header, unless the rule has checked that already. */
  #require(header: Header): void {
    if (this.#known.has(header)) return;
    this.#known.add(header);
    if (header === "ethernet") {
      this.#put({ name: "meta", key: metaKeys.iiftype, dreg: first });
      this.#put({ name: "cmp", sreg: first, op: comparisons["=="], data: Uint8Array.of(ethernet, 0) });
    } else if (header === "arp") this.#match("meta protocol", "==", header);
    else if (header === "ip" || header === "ip6") {
      if (this.#context.family === "inet") this.#match("meta nfproto", "==", networks[header]);
      else this.#match("meta protocol", "==", header);
    } else {
      const network = transports[header];
      if (network !== undefined) this.#require(network);
      this.#match("meta l4proto", "==", header);
    }
  }

  #requireHeaders(selection: Selection): void {
    for (const { of } of partsOf(selection)) if (of !== undefined) this.#require(of);
  }

  /**
   * Loads the selection into registers from byte `start`.
   * Returns its type, or that of a concatenation's first part.
   */
  #select(selection: Selection, start = 0): TypeName {
    if (typeof selection === "object" && "sequence" in selection) {
      this.#put({ name: "numgen", dreg: first, modulus: selection.sequence, type: 0, offset: 0 });
      return "integer";
    }
    this.#requireHeaders(selection);
    const parts = partsOf(selection);
    let at = start;
    for (const { load, type, mask } of parts) {
      this.#put({ ...load, dreg: registerAt(at) } as Expression);
      if (mask !== undefined) this.#mask(encodeRegisterValue(type, mask), registerAt(at));
      at += paddedBytes(type);
    }
    return (parts[0] as Selected).type;
  }

  /** Loads a constant, a packet field, or the result of a map lookup into the first register. */
  #load(type: TypeName, source: Source): void {
    if (typeof source !== "object") {
      this.#put({ name: "immediate", dreg: first, data: encodeRegisterValue(type, source) });
      return;
    }
    const key = this.#select(source.select);
    if (source.map !== undefined)
      this.#put({ name: "lookup", sreg: first, dreg: first, ...this.#map(key, type, source.map) });
  }

  #map(
    key: TypeName,
    data: TypeName | "verdict" | undefined,
    elements: SetReference | readonly Element[],
  ): { readonly set: string; readonly setId?: number } {
    if ("set" in elements) return { set: this.#context.fullName(elements.set) };
    return this.#context.anonymous(key, data, elements);
  }
}

/** Compiles a statement that needs no register: a counter, a limit, `notrack`, or an iptables match. */
export function compileWithoutRegister(statement: Statement, fullName: (name: string) => string): Expression {
  if ("counter" in statement)
    return statement.counter === ""
      ? { name: "counter", bytes: 0, packets: 0 }
      : { name: "objref", type: 1, object: fullName(statement.counter) };
  if ("limitPerSecond" in statement) {
    const { packets, burst, isOver = false } = statement.limitPerSecond;
    return { name: "limit", rate: packets, unit: 1, burst, type: 0, flags: isOver ? 1 : 0 };
  }
  if ("notrack" in statement) return { name: "notrack" };
  if ("extension" in statement) return { name: "match", revision: 0, ...statement };
  throw new TypeError(`an element cannot have ${JSON.stringify(statement)}`);
}

/** Returns the packet fields of a selection. Empty for `sequence`, which reads nothing from the packet. */
function partsOf(selection: Selection): readonly Selected[] {
  if (typeof selection === "object" && "sequence" in selection) return [];
  return ([selection].flat() as readonly PacketSelector[]).map((name) => selectors[name]);
}

/** Returns the number of register bytes that a selection occupies, including padding. */
function selectedBytes(selection: Selection): number {
  return partsOf(selection).reduce((sum, { type }) => sum + paddedBytes(type), 0);
}

/** Returns the number of the register at a byte offset: a 16-byte register if aligned, or else a 4-byte register. */
function registerAt(byte: number): number {
  return byte % 16 === 0 ? first + byte / 16 : 8 + byte / 4;
}
