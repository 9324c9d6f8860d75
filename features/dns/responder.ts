/**
 * Turns a datagram into its response. Responses from the mesh's names are cached as bytes until a name changes, because
 * the same few queries repeat. Responses with shuffled records are built each time.
 */
import {
  type Answer,
  AUTHORITATIVE_ANSWER,
  decode,
  encode,
  encodingLength,
  type OptAnswer,
  type Packet,
  type Question,
  RECURSION_AVAILABLE,
  RECURSION_DESIRED,
  TRUNCATED_RESPONSE,
} from "dns-packet";
import type { PeerKey } from "../../base/host-id.ts";
import { type Random, shuffled } from "../../base/random.ts";
import { answerTo, answerWith, authorityOf, type OwnAnswer, withoutDomain, type Zone } from "./answer.ts";
import type { LocalLookUp } from "./local-names.ts";
import type { NameIndex, VisibleNames } from "./name-index.ts";
import { isPlainQuery, numberedAs, queriedName, questionEnd } from "./query.ts";
import { withoutTasks } from "./tasks-name.ts";

export type Response =
  | { readonly kind: "answer"; readonly bytes: Uint8Array; readonly isName: boolean }
  /** The query must be forwarded to upstream servers. `otherwise` is the response to send if none of them answers. */
  | { readonly kind: "forward"; readonly otherwise?: Uint8Array }
  /** The message needs no response. */
  | { readonly kind: "ignore" };

/** Changes the names for the sender of one query. Services use it to put their address in place of the replicas'. */
export interface NamesOverlay {
  over(names: VisibleNames): VisibleNames;
  /** Whether a look-up has met a name whose records depend on the sender. The response is then not cached. */
  readonly isUsed: boolean;
  /** Set by a look-up if the response must wait for this function, and then be built again. */
  readonly prepare: (() => Promise<void>) | undefined;
}

const headerLength = 12;
/** The size limit of a UDP response (RFC 1035), unless the client announces a larger one by EDNS0 (RFC 6891). */
const plainBytesMax = 512;
/** The size that every path carries unfragmented. For larger responses the client retries by TCP. */
const ednsBytesMax = 1_232;
const keptMax = 16_384;
const keptBytesMax = 256;
const codes = { formatError: 1, serverFailure: 2, noName: 3, notImplemented: 4 } as const;

interface Kept {
  readonly response: Extract<Response, { readonly kind: "answer" }>;
  readonly hosts: ReadonlySet<PeerKey>;
}

export class Responder {
  readonly #onUse: (hosts: ReadonlySet<PeerKey>) => void;
  readonly #index: NameIndex;
  readonly #zone: Zone;
  readonly #random: Random;
  readonly #kept = new Map<string, Kept>();
  #keptRevision = 0;

  /** @param onUse called with the hosts that published the name records in a response */
  constructor(index: NameIndex, zone: Zone, random: Random, onUse: (hosts: ReadonlySet<PeerKey>) => void) {
    this.#onUse = onUse;
    this.#index = index;
    this.#zone = zone;
    this.#random = random;
  }

  /**
   * Builds the response to a DNS query, or decides to forward or to ignore it.
   * @param isStream whether the query came by TCP
   * @param networks the networks whose names the client may see
   */
  respond(query: Buffer, isStream: boolean, networks: readonly number[], overlay?: NamesOverlay): Response {
    // Ignore messages with the QR bit set: responding to a response could start an endless loop between two servers.
    if (query.length < headerLength || ((query[2] as number) & 0x80) !== 0) return { kind: "ignore" };
    if ((((query[2] as number) >> 3) & 15) !== 0) return refusal(query, codes.notImplemented);
    if (!isPlainQuery(query)) return refusal(query, codes.formatError);
    const key = isStream ? undefined : `${networks.join()} ${query.toString("latin1", 2)}`;
    const kept = key === undefined ? undefined : this.#find(key);
    if (kept !== undefined) {
      this.#onUse(kept.hosts);
      return { kind: "answer", isName: kept.response.isName, bytes: numberedAs(query, kept.response.bytes) };
    }
    const packet = read(query);
    const [question] = packet?.questions ?? [];
    if (packet === undefined || question === undefined) return refusal(query, codes.formatError);
    const hosts = new Set<PeerKey>();
    const names = this.#index.seenFrom(networks, hosts);
    const answer = answerTo(question, overlay?.over(names) ?? names, this.#zone, this.#random);
    this.#onUse(hosts);
    if (answer === undefined) return { kind: "forward" };
    const bytes = this.#encode(packet, question, answer, isStream);
    if (answer.mayBeElsewhere === true) return { kind: "forward", otherwise: bytes };
    const response = { kind: "answer", bytes, isName: answer.isName } as const;
    if (key !== undefined && answer.answers.length <= 1 && !overlay?.isUsed) this.#keep(key, { response, hosts });
    return response;
  }

  /**
   * Builds the response to a query for a name on one of the container's networks of Docker's own drivers. Returns
   * undefined if the query is for another name.
   */
  respondLocally(query: Buffer, isStream: boolean, lookUp: LocalLookUp): Response | undefined {
    if (!isPlainQuery(query)) return undefined;
    const name = withoutDomain(queriedName(query), this.#zone);
    const target = withoutTasks(name);
    const addresses = lookUp(name) ?? (target === undefined ? undefined : lookUp(target));
    if (addresses === undefined) return undefined;
    if (addresses === "link") return { kind: "forward" };
    const packet = read(query);
    const [question] = packet?.questions ?? [];
    if (packet === undefined || question === undefined) return undefined;
    const answer = answerWith(question, shuffled(this.#random, addresses), this.#zone);
    return { kind: "answer", bytes: this.#encode(packet, question, answer, isStream), isName: true };
  }

  #find(key: string) {
    if (this.#keptRevision !== this.#index.revision.get()) this.#kept.clear();
    this.#keptRevision = this.#index.revision.get();
    return this.#kept.get(key);
  }

  #keep(key: string, kept: Kept): void {
    if (kept.response.bytes.length > keptBytesMax || key.length > keptBytesMax) return;
    if (this.#kept.size >= keptMax) this.#kept.clear();
    this.#kept.set(key, kept);
  }

  #encode(query: Packet, question: Question, { isName, answers, additionals }: OwnAnswer, isStream: boolean): Buffer {
    const edns = query.additionals?.find(({ type }) => type === "OPT") as OptAnswer | undefined;
    const options = edns === undefined ? [] : [optionsRecord];
    const told = Math.max(plainBytesMax, edns?.udpPayloadSize ?? 0);
    const room = isStream ? 65_535 : Math.min(ednsBytesMax, told);
    const authorities = answers.length === 0 ? [authorityOf(this.#zone)] : [];
    const rest: Packet = { questions: [question], authorities, additionals: options };
    const fitting = thatFit(answers, room - encodingLength(rest));
    const isWhole = fitting.length === answers.length;
    const helpful = isWhole ? thatFit(additionals, room - encodingLength({ ...rest, answers: [...fitting] })) : [];
    return encode({
      ...rest,
      type: "response",
      id: query.id,
      flags:
        AUTHORITATIVE_ANSWER |
        RECURSION_AVAILABLE |
        ((query.flags ?? 0) & RECURSION_DESIRED) |
        (isWhole ? 0 : TRUNCATED_RESPONSE) |
        (isName ? 0 : codes.noName),
      answers: [...fitting],
      additionals: [...helpful, ...options],
    });
  }
}

const optionsRecord: OptAnswer = {
  type: "OPT",
  name: ".",
  udpPayloadSize: ednsBytesMax,
  extendedRcode: 0,
  ednsVersion: 0,
  flags: 0,
  flag_do: false,
  options: [],
};

/** Builds a SERVFAIL response, for example for a query that no upstream server has answered. */
export function failure(query: Buffer): Uint8Array {
  return refusal(query, codes.serverFailure).bytes;
}

/**
 * Builds an NXDOMAIN response for a name that the client may not resolve. The code is not REFUSED, after which musl
 * would wait for 5 seconds and skip the rest of its search list.
 */
export function noSuchName(query: Buffer): Uint8Array {
  return refusal(query, codes.noName).bytes;
}

/**
 * Builds an error response. It repeats the question if that is readable, because resolvers such as c-ares require it.
 */
function refusal(query: Buffer, code: number) {
  const end = questionEnd(query);
  const isReadable = end <= query.length;
  const bytes = Buffer.alloc(isReadable ? end : headerLength);
  query.copy(bytes);
  bytes.fill(0, 4, headerLength);
  bytes[5] = isReadable ? 1 : 0;
  // Set the QR bit to mark a response, and keep the query's opcode and its "recursion desired" bit.
  bytes[2] = 0x80 | ((query[2] as number) & 0x79);
  bytes[3] = 0x80 | code;
  return { kind: "answer", bytes, isName: true } as const;
}

function read(query: Buffer): Packet | undefined {
  try {
    return decode(query);
  } catch {
    return undefined;
  }
}

function thatFit(answers: readonly Answer[], room: number): readonly Answer[] {
  let left = room;
  const end = answers.findIndex((answer) => {
    left -= encodingLength({ answers: [answer] }) - headerLength;
    return left < 0;
  });
  return end === -1 ? answers : answers.slice(0, end);
}
