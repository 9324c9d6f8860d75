/**
 * Reads the messages that nftables sends for each verdict on a packet with `meta nftrace`, as `nft monitor trace` does.
 */
import { readSync } from "node:fs";
import { messagesIn } from "../netlink/message.ts";
import { nfta } from "../nftables/attributes.ts";
import { verdicts } from "../nftables/expressions.ts";
import { listedTable } from "../nftables/listing.ts";
import type { Table } from "../nftables/transaction.ts";

/** A rule, or the policy of a chain. */
export interface RulePlace {
  readonly table: Table;
  readonly chain: string;
  /** The rule's handle, as `nft -a list ruleset` shows it. Undefined for the chain's policy. */
  readonly handle: number | undefined;
}

export interface TraceStep extends RulePlace {
  /** The trace id, which all steps of a packet within one base chain share. A later packet may reuse the id. */
  readonly id: number;
  /** The first 20 bytes from the start of the transport header. Only a packet's first step in a base chain has them. */
  readonly transport: Buffer | undefined;
  readonly drops: boolean;
}

const NFTA_TRACE = { CHAIN: 2, RULE_HANDLE: 3, VERDICT: 5, ID: 6, TRANSPORT_HEADER: 9, POLICY: 16 };
/** Selects the verdict from a verdict code. The upper bits of a drop verdict may hold an errno. */
const NF_VERDICT_MASK = 0xff;
const received = Buffer.alloc(8_192);

/** Reads the pending steps from a socket of `openTrace`. @throws the system's error; ENOBUFS if steps were lost */
export function* takeSteps(socket: number): Generator<TraceStep> {
  for (let bytes = receive(socket); bytes !== undefined; bytes = receive(socket))
    for (const message of messagesIn(bytes)) {
      const { attributes } = message;
      const policy = attributes.number(NFTA_TRACE.POLICY);
      const code = policy ?? attributes.nested(NFTA_TRACE.VERDICT)?.number(nfta.verdict.code) ?? verdicts.continue;
      yield {
        table: listedTable(message),
        chain: attributes.text(NFTA_TRACE.CHAIN) ?? "",
        handle: policy === undefined ? attributes.number(NFTA_TRACE.RULE_HANDLE) : undefined,
        id: attributes.number(NFTA_TRACE.ID) ?? 0,
        transport: attributes.bytes(NFTA_TRACE.TRANSPORT_HEADER),
        drops: (code & NF_VERDICT_MASK) === verdicts.drop,
      };
    }
}

function receive(socket: number): Buffer | undefined {
  try {
    return Buffer.from(received.subarray(0, readSync(socket, received)));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EAGAIN") return undefined;
    throw error;
  }
}

/** @example "rule 7 of inet filter input", "the policy of ip filter INPUT" */
export function placeText({ table, chain, handle }: RulePlace): string {
  return `${handle === undefined ? "the policy" : `rule ${handle}`} of ${table.family} ${table.name} ${chain}`;
}

export function isWeaveTable({ table }: RulePlace): boolean {
  return /^weave(_|$)/.test(table.name);
}
