/**
 * Encodes and decodes the kernel's nftables expressions (linux/netfilter/nf_tables.h). A rule is a list of expressions,
 * which load values into registers or test them. The names are the kernel's: NFTA_CMP_SREG is `sreg` of `cmp`.
 */

import type { Attributes, MessageWriter } from "../netlink/message.ts";
import { nfta } from "./attributes.ts";

export interface RuleVerdict {
  /** The verdict's number (NF_* or NFT_*), one of the values in `verdicts`. */
  readonly code: number;
  /** The target chain of `jump` and `goto`. */
  readonly chain?: string;
}

export const verdicts = {
  drop: 0,
  accept: 1,
  queue: 3,
  continue: -1,
  break: -2,
  jump: -3,
  goto: -4,
  return: -5,
} as const;

/** The operand of `immediate` and `cmp`: raw register bytes, or a verdict. */
export type Data = Uint8Array | RuleVerdict;

interface Kinds {
  readonly u8: number;
  readonly u16: number;
  readonly u32: number;
  readonly u64: number;
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly data: Data;
  readonly expression: Expression;
}

/** For each expression, the netlink type number and the encoding of each of its attributes. */
const formats = {
  bitwise: {
    sreg: [1, "u32"],
    dreg: [2, "u32"],
    len: [3, "u32"],
    mask: [4, "data"],
    xor: [5, "data"],
    op: [6, "u32"],
    data: [7, "data"],
  },
  cmp: { sreg: [1, "u32"], op: [2, "u32"], data: [3, "data"] },
  counter: { bytes: [1, "u64"], packets: [2, "u64"] },
  ct: { dreg: [1, "u32"], key: [2, "u32"], direction: [3, "u8"], sreg: [4, "u32"] },
  dynset: {
    set: [1, "text"],
    setId: [2, "u32"],
    op: [3, "u32"],
    sregKey: [4, "u32"],
    sregData: [5, "u32"],
    timeout: [6, "u64"],
    expression: [7, "expression"],
  },
  exthdr: { dreg: [1, "u32"], type: [2, "u8"], offset: [3, "u32"], len: [4, "u32"], flags: [5, "u32"], op: [6, "u32"] },
  fib: { dreg: [1, "u32"], result: [2, "u32"], flags: [3, "u32"] },
  fwd: { sregDev: [1, "u32"] },
  immediate: { dreg: [1, "u32"], data: [2, "data"] },
  limit: { rate: [1, "u64"], unit: [2, "u64"], burst: [3, "u32"], type: [4, "u32"], flags: [5, "u32"] },
  lookup: { set: [1, "text"], sreg: [2, "u32"], dreg: [3, "u32"], setId: [4, "u32"], flags: [5, "u32"] },
  masq: { flags: [1, "u32"], protoMin: [2, "u32"], protoMax: [3, "u32"] },
  /** A match extension of iptables (xtables). `info` holds the extension's C struct. */
  match: { extension: [1, "text"], revision: [2, "u32"], info: [3, "bytes"] },
  meta: { dreg: [1, "u32"], key: [2, "u32"], sreg: [3, "u32"] },
  nat: { type: [1, "u32"], family: [2, "u32"], addrMin: [3, "u32"], addrMax: [4, "u32"], protoMin: [5, "u32"] },
  notrack: {},
  numgen: { dreg: [1, "u32"], modulus: [2, "u32"], type: [3, "u32"], offset: [4, "u32"] },
  objref: { type: [1, "u32"], object: [2, "text"] },
  payload: {
    dreg: [1, "u32"],
    base: [2, "u32"],
    offset: [3, "u32"],
    len: [4, "u32"],
    sreg: [5, "u32"],
    csumFlags: [8, "u32"],
  },
  range: { sreg: [1, "u32"], op: [2, "u32"], from: [3, "data"], to: [4, "data"] },
  reject: { type: [1, "u32"], code: [2, "u8"] },
  rt: { dreg: [1, "u32"], key: [2, "u32"] },
  socket: { key: [1, "u32"], dreg: [2, "u32"], level: [3, "u32"] },
  /** A target extension of iptables (xtables). */
  target: { extension: [1, "text"] },
} as const;

type Formats = typeof formats;
type ValueOf<Format> = Format extends readonly [number, infer Kind extends keyof Kinds] ? Kinds[Kind] : never;
type Known = {
  [Name in keyof Formats]: { readonly name: Name } & {
    readonly [Attribute in keyof Formats[Name]]?: ValueOf<Formats[Name][Attribute]>;
  };
}[keyof Formats];
/** An nftables expression. An expression that `formats` lacks has the name `other`, and its real name in `kernel`. */
export type Expression = Known | { readonly name: "other"; readonly kernel: string };

type Format = readonly [number, keyof Kinds];
const formatsByName = new Map<string, readonly (readonly [attribute: string, format: Format])[]>(
  Object.entries(formats).map(([name, format]) => [name, Object.entries(format)]),
);

/** Writes one expression's attributes into the current nest. */
export function writeExpression(to: MessageWriter, expression: Expression): void {
  const values = expression as Readonly<Record<string, unknown>>;
  to.text(nfta.expr.name, expression.name);
  to.nest(nfta.expr.data, () => {
    for (const [name, [type, kind]] of formatsByName.get(expression.name) ?? []) {
      const value = values[name];
      if (value === undefined) continue;
      if (kind === "data") writeData(to, type, value as Data);
      else if (kind === "expression") to.nest(type, () => writeExpression(to, value as Expression));
      else if (kind === "text") to.text(type, value as string);
      else if (kind === "bytes") to.bytes(type, value as Uint8Array);
      else to[kind](type, value as number);
    }
  });
}

export function readExpression(from: Attributes): Expression {
  const name = from.text(nfta.expr.name) ?? "";
  const format = formatsByName.get(name);
  if (format === undefined) return { name: "other", kernel: name };
  const data = from.nested(nfta.expr.data);
  const expression: Record<string, unknown> = { name };
  for (const [key, [type, kind]] of format) {
    const value = data === undefined ? undefined : readValue(data, type, kind);
    if (value !== undefined) expression[key] = value;
  }
  return expression as unknown as Expression;
}

function readValue(from: Attributes, type: number, kind: keyof Kinds): unknown {
  if (kind === "text" || kind === "bytes") return from[kind](type);
  if (kind === "data") return readData(from, type);
  if (kind !== "expression") return from.number(type);
  const inner = from.nested(type);
  return inner === undefined ? undefined : readExpression(inner);
}

export function writeData(to: MessageWriter, type: number, data: Data): void {
  to.nest(type, () => {
    if (data instanceof Uint8Array) to.bytes(nfta.data.value, data);
    else
      to.nest(nfta.data.verdict, () => {
        to.u32(nfta.verdict.code, data.code);
        if (data.chain !== undefined) to.text(nfta.verdict.chain, data.chain);
      });
  });
}

export function readData(from: Attributes, type: number): Data | undefined {
  const data = from.nested(type);
  const verdict = data?.nested(nfta.data.verdict);
  if (verdict === undefined) return data?.bytes(nfta.data.value);
  const chain = verdict.text(nfta.verdict.chain);
  return { code: (verdict.number(nfta.verdict.code) ?? 0) | 0, ...(chain === undefined ? {} : { chain }) };
}
