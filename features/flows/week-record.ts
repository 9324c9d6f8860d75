/**
 * The distinct connections of the last week (features/flows/README.md#the-weeks-record). Pure.
 *
 * The record's clock is the *watched time*, which advances only while the router counts flows. The host's date is used
 * only to add the router's downtimes to the ages that users see. So a wrong date, as on a host without a battery-backed
 * clock, cannot remove a connection or lengthen the watched time.
 */
import { hash } from "node:crypto";
import * as v from "valibot";
import type { FlowEndView, RecordedFlowView } from "../../api/mesh-map.ts";
import { familyOf, isPrivate } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { listField } from "../../base/wire-fields.ts";
import { FairTable } from "./fair-table.ts";
import { chargedEndOf, connectionKeyOf, flowEndKey } from "./flow-identity.ts";
import { lineBytesMax, milliseconds, readLines, recordedLinesOf, sentence } from "./recorded-lines.ts";

export const weekMs: Millis = 7 * 24 * 3_600_000;
/** The size limit of the record: the sum of the serialized lines of all connections. */
export const weekRecordBytesMax = 4 * 1_024 * 1_024;
export const recordedReasonsMax = 16;
const pausesMax = 256;
/**
 * The longest downtime of the router that counts as plausible. A longer gap since the file was saved more likely means
 * that the host's date is wrong, and is ignored.
 */
const pauseMsMax: Millis = 52 * weekMs;
/** The bytes reserved for what is added to a connection's line when it is written: two ages, and the `ended` flags. */
const laterBytes = 96;
const furtherReasons = "additional connections are missing for similar reasons";

interface Row {
  readonly flow: Omit<RecordedFlowView, "firstMs" | "lastMs">;
  /** When the connection was first and last seen, on a clock that advances only while the router counts flows. */
  readonly firstAt: Millis;
  readonly lastAt: Millis;
}

const heading = v.object({
  /** When the file was saved, in milliseconds since 1970. */
  savedAt: v.number(),
  watchedMs: milliseconds,
  pauses: listField(v.object({ agoMs: milliseconds, lengthMs: milliseconds }), pausesMax),
  reasons: listField(v.object({ agoMs: milliseconds, text: sentence }), recordedReasonsMax),
});

interface Deps {
  /** Whether a flow's client or server is a container that no longer has its address. */
  hasEnded(end: FlowEndView): boolean;
  /** Whether an address is in the mesh's range. */
  isInRange(address: string): boolean;
}

export class WeekRecord {
  readonly #rows: FairTable<Row>;
  readonly #deps: Deps;
  /** The time for which this router has counted flows. It starts at 0, so times restored from the file are negative. */
  #now: Millis = 0;
  #watchedBeforeMs: Millis = 0;
  /** When the restored file was saved, in milliseconds since 1970. Undefined if no file was restored. */
  #savedAt: number | undefined;
  /** The periods in which no router ran, oldest first. The period just before this router's start is not included. */
  #pauses: readonly { readonly at: Millis; readonly lengthMs: Millis }[] = [];
  /** Why connections are missing, and when each reason last applied. */
  readonly #reasons = new Map<string, Millis>();
  /** The DNS name of each recorded connection, keyed by the client's identity and the name's latest address. */
  readonly #names = new Map<string, string>();

  constructor(deps: Deps, bytesMax = weekRecordBytesMax) {
    this.#deps = deps;
    this.#rows = new FairTable(bytesMax);
  }

  get watchedMs(): Millis {
    return Math.round(Math.min(weekMs, this.#watchedBeforeMs + this.#now));
  }

  /** An upper bound on the size of all connections' serialized lines, in bytes. */
  get bytes(): number {
    return this.#rows.size;
  }

  /** Why connections may be missing, a sentence for each reason. */
  get incomplete(): readonly string[] {
    return [...this.#reasons.keys()];
  }

  /** Advances the record's clock by the time for which the router has counted flows since the last call. */
  advance(watchedMs: Millis): void {
    this.#now += watchedMs;
  }

  /** Records a flow. Its ages `firstMs` and `lastMs` must be in watched time, which excludes the router's downtimes. */
  add({ firstMs, lastMs, ...seen }: RecordedFlowView): void {
    const kinds = [seen.from, seen.to].map((end) => this.#addressKindOf(end));
    const key = hash("sha256", `${connectionKeyOf(seen)} ${kinds.join(" ")}`, "base64");
    const before = this.#rows.get(key);
    const firstAt = this.#now - firstMs;
    const lastAt = this.#now - lastMs;
    const [older, newer] = before !== undefined && before.lastAt > lastAt ? [seen, before.flow] : [before?.flow, seen];
    // A packet without an answer does not replace a known verdict.
    const latest = newer.verdict === "unknown" && older?.verdict === "allowed" ? older : newer;
    this.#set(key, {
      flow: { ...latest, answered: seen.answered || before?.flow.answered === true },
      firstAt: Math.min(firstAt, before?.firstAt ?? firstAt),
      lastAt: Math.max(lastAt, before?.lastAt ?? lastAt),
    });
  }

  /** Notes a reason why connections are missing from the record. The note expires after a week. */
  miss(reason: string): void {
    const hasRoom = this.#reasons.has(reason) || this.#reasons.size < recordedReasonsMax - 1;
    this.#reasons.set(hasRoom ? reason : furtherReasons, this.#now);
  }

  /**
   * Removes everything that is older than a week. Connections whose container has stopped are charged from now on to
   * the one quota that all stopped containers share. O(connections).
   */
  tidy(): void {
    const oldest = this.#now - weekMs;
    const rows = this.#rows.entries();
    this.#names.clear();
    for (const [key, { lastAt }] of rows) if (lastAt < oldest) this.#rows.delete(key);
    for (const [key, row] of rows) if (row.lastAt >= oldest) this.#set(key, row);
    for (const [reason, at] of this.#reasons) if (at < oldest) this.#reasons.delete(reason);
    this.#pauses = this.#pauses.filter(({ at }) => at >= oldest);
  }

  /**
   * Returns the DNS name under which the client last connected to an address. The record has to supply it, because an
   * idle connection may outlast the DNS response by days.
   */
  recordedName(client: FlowEndView, address: string): string | undefined {
    return this.#names.get(`${flowEndKey(client)} ${address}`);
  }

  /**
   * Returns one page of at most `bytesMax` bytes: the connections whose keys follow the cursor `after`, sorted by key.
   * With this order, pages neither skip nor repeat a connection while the record changes. The result's `next` is the
   * cursor for the next page, or undefined on the last page.
   * @param date the current time in milliseconds since 1970
   */
  page(date: number, after = "", bytesMax = Number.POSITIVE_INFINITY) {
    const rows = this.#rows.entries().filter(([key]) => key > after);
    const pauses = this.#pausesAt(date);
    const ageOf = (time: Millis) =>
      pauses.reduce((sum, { at, lengthMs }) => (at > time ? sum + lengthMs : sum), this.#ago(time));
    const marked = (end: FlowEndView) => (this.#deps.hasEnded(end) ? { ...end, ended: true } : end);
    const flows: RecordedFlowView[] = [];
    let bytes = 0;
    let last = after;
    for (const [key, { flow, firstAt, lastAt }] of rows.toSorted(([a], [b]) => (a < b ? -1 : 1))) {
      bytes += bytesOf(flow);
      if (bytes > bytesMax) return { flows, next: last };
      flows.push({
        ...flow,
        from: marked(flow.from),
        to: marked(flow.to),
        firstMs: ageOf(firstAt),
        lastMs: ageOf(lastAt),
      });
      last = key;
    }
    return { flows, next: undefined };
  }

  /** Serializes the record for its file. `date` is the current time in milliseconds since 1970. */
  saved(date: number): string {
    const stored: v.InferOutput<typeof heading> = {
      savedAt: date,
      watchedMs: this.watchedMs,
      pauses: this.#pausesAt(date).map(({ at, lengthMs }) => ({ agoMs: this.#ago(at), lengthMs })),
      reasons: Array.from(this.#reasons, ([text, at]) => ({ agoMs: this.#ago(at), text })),
    };
    const flows = this.#rows
      .entries()
      .map(([, { flow, firstAt, lastAt }]) => ({ ...flow, firstMs: this.#ago(firstAt), lastMs: this.#ago(lastAt) }));
    return recordedLinesOf(stored, flows);
  }

  /** Loads the text that `saved` has produced. Call this method only on a new, empty record. */
  restore(text: string): void {
    const { heading: stored, flows, invalid } = readLines(text, heading);
    // Set the clock back by a millisecond, so that all restored times precede the last downtime, which is at time 0.
    this.#now = -1;
    this.#savedAt = stored?.savedAt;
    this.#watchedBeforeMs = stored?.watchedMs ?? 0;
    this.#pauses = stored?.pauses.map(({ agoMs, lengthMs }) => ({ at: this.#now - agoMs, lengthMs })) ?? [];
    for (const { text: reason, agoMs } of stored?.reasons ?? []) this.#reasons.set(reason, this.#now - agoMs);
    for (const flow of flows) this.add(flow);
    if (stored === undefined || invalid > 0) this.miss("part of the history file was corrupted");
    this.#now = 0;
  }

  #ago(time: Millis): Millis {
    return Math.max(0, Math.round(this.#now - time));
  }

  /**
   * Returns the periods in which no router ran. The period just before this router's start is computed on each call,
   * because the host may learn the correct date long after it has booted.
   */
  #pausesAt(date: number) {
    const lengthMs = Math.round(date - this.#now - (this.#savedAt ?? date));
    if (lengthMs <= 0 || lengthMs > pauseMsMax) return this.#pauses;
    return [...this.#pauses.slice(1 - pausesMax), { at: 0, lengthMs }];
  }

  /**
   * Returns what a policy can distinguish about the address of a client or server. Connections that differ in this
   * result get separate rows, because they may get different verdicts.
   *
   * For a host, and for a DNS name with a private address, the result is the whole address, because a rule lists each
   * of these addresses separately. For a container it is the IP family, because an `ipBlock` covers one family, and
   * whether the address is in the mesh's range. Selectors do not match a container at an address outside that range, as
   * behind `docker run -p`.
   */
  #addressKindOf({ type, address }: FlowEndView): string {
    if (address === null || (type === "name" && !isPrivate(address))) return "";
    return type === "container" ? `${familyOf(address)} ${this.#deps.isInRange(address)}` : address;
  }

  #set(key: string, row: Row): void {
    const owner = chargedEndOf(row.flow);
    const size = bytesOf(row.flow);
    if (size > lineBytesMax) {
      const larger = bytesOf(row.flow.from) > bytesOf(row.flow.to) ? row.flow.from : row.flow.to;
      this.miss(`the labels of ${larger.name} are too large to record its connections`);
      return;
    }
    const { type, address, name } = row.flow.to;
    if (type === "name" && address !== null && name !== null)
      this.#names.set(`${flowEndKey(row.flow.from)} ${address}`, name);
    const isMinor = !row.flow.answered || row.flow.protocol === "dns";
    // All stopped containers share one quota. Otherwise short jobs with ever new names would each get a share of the
    // table, and displace the connections of running containers.
    const claim = { owner: this.#deps.hasEnded(owner) ? "" : flowEndKey(owner), size, isMinor };
    for (const { flow } of this.#rows.set(key, row, claim)) {
      const loser = chargedEndOf(flow);
      const whose = this.#deps.hasEnded(loser) ? "containers that have exited" : (loser.name ?? "unknown addresses");
      const connections = flow.answered ? "connections" : "unanswered connections";
      this.miss(
        `the history was too full to record all ${flow.protocol === "dns" ? "DNS queries" : connections} from ${whose}`,
      );
    }
  }
}

function bytesOf(part: object): number {
  return Buffer.byteLength(JSON.stringify(part)) + laterBytes;
}
