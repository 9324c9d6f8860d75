/**
 * Fetches other hosts' records of last week's connections, page by page (`gossip/survey/flow-messages.ts`). A host may
 * lie, so the number and size of its pages are limited, and only connections with a client or server on that host are
 * accepted.
 */
import * as v from "valibot";
import type { FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { pushAll } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { listField } from "../../base/wire-fields.ts";
import { cursorLengthMax, pageBytesMax } from "../../gossip/survey/wire.ts";
import { type Ask, HostQueries, type QueryDeps } from "../host-queries.ts";
import { lineBytesMax, milliseconds, readLines, sentence } from "./recorded-lines.ts";
import { recordedReasonsMax, weekMs, weekRecordBytesMax } from "./week-record.ts";

export interface NamedHost {
  readonly key: PeerKey;
  readonly id: string;
  readonly name: string;
}

interface Deps extends QueryDeps {
  /** Requests the page after the cursor `after` from a host. The reply arrives through `OtherRecords.received`. */
  ask(host: PeerKey, after: string): void;
}

export type PageHeading = v.InferOutput<typeof pageHeading>;
const pageHeading = v.object({
  state: v.picklist(["answered", "off"]),
  watchedMs: v.pipe(milliseconds, v.maxValue(weekMs)),
  incomplete: listField(sentence, recordedReasonsMax),
  /** The cursor with which to request the next page. It is absent on the last page. */
  next: v.optional(v.pipe(v.string(), v.maxLength(cursorLengthMax))),
});

/** The maximum bytes for the connections in one page. The remainder of the page is reserved for its heading. */
export const pageFlowBytesMax = pageBytesMax - 32_768;
/**
 * The most pages to fetch from one host: twice what a full record needs, because the record may change between pages.
 */
const pagesMax = 2 * Math.ceil(weekRecordBytesMax / (pageFlowBytesMax - lineBytesMax));
/** The maximum bytes fetched from all hosts together. It is below the response size that an API client accepts. */
const answerBytesMax = 48 * 1_024 * 1_024;
const timeoutMs: Millis = 4_000;

type Page = Uint8Array | "refused";

export function emptyRecord({ id, name }: Omit<NamedHost, "key">, state: FlowRecordView["state"]): FlowRecordView {
  return { id, name, state, watchedMs: 0, incomplete: [], flows: [] };
}

export class OtherRecords {
  readonly #deps: Deps;
  readonly #queries: HostQueries<Page>;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#queries = new HostQueries(deps, timeoutMs);
  }

  /**
   * Fetches the hosts' records, and never fails. It does not wait for a host that is known to be down, and waits 12
   * seconds for a host that does not answer.
   */
  fetch(hosts: readonly NamedHost[]): Promise<readonly FlowRecordView[]> {
    // Return at once, so that a request for only this host's record does not queue behind one that waits for silent
    // hosts.
    if (hosts.length === 0) return Promise.resolve([]);
    const budget = { bytes: answerBytesMax };
    return this.#queries.round(hosts, (host, ask) => this.#recordOf(host, ask, budget));
  }

  /** Takes a host's reply to a request for a page. `page` is undefined if the host has refused the request. */
  received(host: PeerKey, page: Uint8Array | undefined): void {
    this.#queries.received(host, page ?? "refused");
  }

  async #recordOf(host: NamedHost, ask: Ask<Page>, budget: { bytes: number }): Promise<FlowRecordView> {
    const flows: RecordedFlowView[] = [];
    const own = new Set<string>();
    let after = "";
    for (let pages = 1; ; pages++) {
      const page = (await ask(host.key, () => this.#deps.ask(host.key, after))) ?? "silent";
      if (typeof page === "string") return emptyRecord(host, page);
      const { heading, flows: read, invalid } = readLines(new TextDecoder().decode(page), pageHeading);
      if (heading?.state !== "answered") return emptyRecord(host, heading?.state ?? "silent");
      const valid = read.filter(({ from, to }) => from.host === host.id || to.host === host.id);
      if (invalid > 0 || valid.length < read.length) own.add("the host reported invalid connections");
      budget.bytes -= page.length;
      if (budget.bytes >= 0) pushAll(flows, valid);
      const isCut = budget.bytes < 0 || (heading.next !== undefined && pages === pagesMax);
      if (isCut) own.add("the response was too large to include all of this host's connections");
      if (isCut || heading.next === undefined) {
        const { watchedMs, incomplete } = heading;
        return { ...emptyRecord(host, "answered"), watchedMs, incomplete: [...incomplete, ...own], flows };
      }
      after = heading.next;
    }
  }
}
