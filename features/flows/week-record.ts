/**
 * The distinct connections of the last week (decision 0177). Pure.
 *
 * Its clock is the *watched time*, which runs only while the router counts. The host's date only adds the pauses to the ages that
 * users see, so a wrong date, as on a host without a battery clock, cannot remove a connection or lengthen the watched time.
 */
import { hash } from "node:crypto";
import * as v from "valibot";
import type { FlowEndView, RecordedFlowView } from "../../api/mesh-map.ts";
import { familyOf, isPrivate } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { listOf } from "../../base/wire-fields.ts";
import { FairTable } from "./fair-table.ts";
import { connectionKeyOf, identityOf, ownerOf } from "./flow-identity.ts";
import { lineBytesMax, linesOf, milliseconds, readLines, sentence } from "./recorded-lines.ts";

export const weekMs: Millis = 7 * 24 * 3_600_000;
/** For the lines of all connections. */
export const recordBytesMax = 4 * 1_024 * 1_024;
export const reasonsMax = 16;
const pausesMax = 256;
/** A longer pause shows a wrong date rather than a router that did not run. */
const pauseMsMax: Millis = 52 * weekMs;
/** For the two ages and the marks of ended containers, which a line gets when it is written. */
const laterBytes = 96;
const furtherReasons = "further connections are missing for similar reasons";

interface Row {
  readonly flow: Omit<RecordedFlowView, "firstMs" | "lastMs">;
  /** In watched time. */
  readonly firstAt: Millis;
  readonly lastAt: Millis;
}

const heading = v.object({
  /** Milliseconds since 1970. */
  savedAt: v.number(),
  watchedMs: milliseconds,
  pauses: listOf(v.object({ agoMs: milliseconds, lengthMs: milliseconds }), pausesMax),
  reasons: listOf(v.object({ agoMs: milliseconds, text: sentence }), reasonsMax),
});

interface Deps {
  /** Whether an end is a container that no longer has its address. */
  hasEnded(end: FlowEndView): boolean;
  /** Whether an address is in the mesh's range. */
  isInRange(address: string): boolean;
}

export class WeekRecord {
  readonly #rows: FairTable<Row>;
  readonly #deps: Deps;
  /** The watched time. It is 0 when the router starts, so restored times are negative. */
  #now: Millis = 0;
  #watchedBeforeMs: Millis = 0;
  /** The date of the restored file. */
  #savedAt: number | undefined;
  /** The times in which no router ran, oldest first, without the one before this router. */
  #pauses: readonly { readonly at: Millis; readonly lengthMs: Millis }[] = [];
  /** Why connections are missing, and when each reason last applied. */
  readonly #reasons = new Map<string, Millis>();
  /** The DNS names of the connections, by client and latest address. */
  readonly #names = new Map<string, string>();

  constructor(deps: Deps, bytesMax = recordBytesMax) {
    this.#deps = deps;
    this.#rows = new FairTable(bytesMax);
  }

  get watchedMs(): Millis {
    return Math.round(Math.min(weekMs, this.#watchedBeforeMs + this.#now));
  }

  /** At least the size of the connections' lines. */
  get bytes(): number {
    return this.#rows.size;
  }

  /** Why connections may be missing, a sentence for each reason. */
  get incomplete(): readonly string[] {
    return [...this.#reasons.keys()];
  }

  /** The router has counted for this much longer. */
  advance(watchedMs: Millis): void {
    this.#now += watchedMs;
  }

  /** The flow's ages are in watched time. */
  add({ firstMs, lastMs, ...seen }: RecordedFlowView): void {
    const kinds = [seen.from, seen.to].map((end) => this.#addressKindOf(end));
    const key = hash("sha256", `${connectionKeyOf(seen)} ${kinds.join(" ")}`, "base64");
    const before = this.#rows.get(key);
    const [firstAt, lastAt] = [this.#now - firstMs, this.#now - lastMs];
    const latest = before !== undefined && before.lastAt > lastAt ? before.flow : seen;
    this.#set(key, {
      flow: { ...latest, answered: seen.answered || before?.flow.answered === true },
      firstAt: Math.min(firstAt, before?.firstAt ?? firstAt),
      lastAt: Math.max(lastAt, before?.lastAt ?? lastAt),
    });
  }

  /** Notes for a week that connections are missing. */
  miss(reason: string): void {
    const hasRoom = this.#reasons.has(reason) || this.#reasons.size < reasonsMax - 1;
    this.#reasons.set(hasRoom ? reason : furtherReasons, this.#now);
  }

  /** Removes all that is older than a week, and moves the connections of ended containers to their common share. O(connections). */
  tidy(): void {
    const oldest = this.#now - weekMs;
    const rows = this.#rows.entries();
    this.#names.clear();
    for (const [key, { lastAt }] of rows) if (lastAt < oldest) this.#rows.delete(key);
    for (const [key, row] of rows) if (row.lastAt >= oldest) this.#set(key, row);
    for (const [reason, at] of this.#reasons) if (at < oldest) this.#reasons.delete(reason);
    this.#pauses = this.#pauses.filter(({ at }) => at >= oldest);
  }

  /** The name under which the client last connected to an address. A quiet connection may outlast the DNS response by days. */
  recordedName(client: FlowEndView, address: string): string | undefined {
    return this.#names.get(`${identityOf(client)} ${address}`);
  }

  /**
   * The connections whose keys follow `after`, in the order of the keys, up to `bytesMax`. So pages neither skip nor repeat a
   * connection while the record changes. `next` is the `after` of the next page; undefined: there is none.
   * @param date milliseconds since 1970
   */
  page(date: number, after = "", bytesMax = Number.POSITIVE_INFINITY) {
    const rows = this.#rows.entries().filter(([key]) => key > after);
    const pauses = this.#pausesAt(date);
    const ageOf = (time: Millis) =>
      pauses.reduce((sum, { at, lengthMs }) => (at > time ? sum + lengthMs : sum), this.#ago(time));
    const marked = (end: FlowEndView) => (this.#deps.hasEnded(end) ? { ...end, ended: true } : end);
    const flows: RecordedFlowView[] = [];
    let [bytes, last] = [0, after];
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

  /** The text of the file. `date`: milliseconds since 1970. */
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
    return linesOf(stored, flows);
  }

  /** Takes the text of `saved` into a new record. */
  restore(text: string): void {
    const { heading: stored, flows, invalid } = readLines(text, heading);
    // A millisecond earlier, so that all restored times precede the pause before this router.
    this.#now = -1;
    this.#savedAt = stored?.savedAt;
    this.#watchedBeforeMs = stored?.watchedMs ?? 0;
    this.#pauses = stored?.pauses.map(({ agoMs, lengthMs }) => ({ at: this.#now - agoMs, lengthMs })) ?? [];
    for (const { text: reason, agoMs } of stored?.reasons ?? []) this.#reasons.set(reason, this.#now - agoMs);
    for (const flow of flows) this.add(flow);
    if (stored === undefined || invalid > 0) this.miss("a part of the record's file was damaged");
    this.#now = 0;
  }

  #ago(time: Millis): Millis {
    return Math.max(0, Math.round(this.#now - time));
  }

  /** The pause before this router is computed anew each time, because the host may learn the date long after its boot. */
  #pausesAt(date: number) {
    const lengthMs = Math.round(date - this.#now - (this.#savedAt ?? date));
    if (lengthMs <= 0 || lengthMs > pauseMsMax) return this.#pauses;
    return [...this.#pauses.slice(1 - pausesMax), { at: 0, lengthMs }];
  }

  /**
   * The part of an end's address on which a verdict can depend, although the end is the same. A rule names each address of a host by
   * itself, and each private address of a DNS name. An `ipBlock` has one family.
   * Selectors do not recognize a container at an address outside the range, as behind `docker run -p`.
   */
  #addressKindOf({ type, address }: FlowEndView): string {
    if (address === null || (type === "name" && !isPrivate(address))) return "";
    return type === "container" ? `${familyOf(address)} ${this.#deps.isInRange(address)}` : address;
  }

  #set(key: string, row: Row): void {
    const owner = ownerOf(row.flow);
    const size = bytesOf(row.flow);
    if (size > lineBytesMax) {
      const larger = bytesOf(row.flow.from) > bytesOf(row.flow.to) ? row.flow.from : row.flow.to;
      this.miss(`the labels of ${larger.name} are too large to record its connections`);
      return;
    }
    const { type, address, name } = row.flow.to;
    if (type === "name" && address !== null && name !== null)
      this.#names.set(`${identityOf(row.flow.from)} ${address}`, name);
    // Jobs with ever new names would otherwise get a share each, and displace the containers that run.
    const claim = { owner: this.#deps.hasEnded(owner) ? "" : identityOf(owner), size, isMinor: !row.flow.answered };
    for (const { flow } of this.#rows.set(key, row, claim)) {
      const loser = ownerOf(flow);
      const whose = this.#deps.hasEnded(loser) ? "containers that have ended" : (loser.name ?? "unknown addresses");
      this.miss(`the record had no room for all ${flow.answered ? "" : "unanswered "}connections of ${whose}`);
    }
  }
}

function bytesOf(part: object): number {
  return Buffer.byteLength(JSON.stringify(part)) + laterBytes;
}
