/**
 * Fetches the week's records of other hosts, page by page (`gossip/survey/flow-messages.ts`). A host may lie, so its pages are limited
 * in number and size, and it speaks only for the connections that have an end on it.
 */
import * as v from "valibot";
import type { FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { listOf } from "../../base/wire-fields.ts";
import { cursorLengthMax, pageBytesMax } from "../../gossip/survey/wire.ts";
import { type Ask, HostQuestions, type QuestionDeps } from "../host-questions.ts";
import { lineBytesMax, milliseconds, readLines, sentence } from "./recorded-lines.ts";
import { reasonsMax, recordBytesMax, weekMs } from "./week-record.ts";

export interface NamedHost {
  readonly key: PeerKey;
  readonly id: string;
  readonly name: string;
}

interface Deps extends QuestionDeps {
  /** Asks a host for the page that follows `after`. `received` gets the answer. */
  ask(host: PeerKey, after: string): void;
}

export type PageHeading = v.InferOutput<typeof pageHeading>;
const pageHeading = v.object({
  state: v.picklist(["answered", "off"]),
  watchedMs: v.pipe(milliseconds, v.maxValue(weekMs)),
  incomplete: listOf(sentence, reasonsMax),
  /** Absent on the last page. */
  next: v.optional(v.pipe(v.string(), v.maxLength(cursorLengthMax))),
});

/** For the connections of a page. The rest is for its heading. */
export const pageFlowBytesMax = pageBytesMax - 32_768;
/** Twice what a full record needs, because it may change between the pages. */
const pagesMax = 2 * Math.ceil(recordBytesMax / (pageFlowBytesMax - lineBytesMax));
/** For all hosts together, and less than a client of the API accepts. */
const answerBytesMax = 48 * 1_024 * 1_024;
const patienceMs: Millis = 4_000;

type Page = Uint8Array | "refused";

export function emptyRecord({ id, name }: Omit<NamedHost, "key">, state: FlowRecordView["state"]): FlowRecordView {
  return { id, name, state, watchedMs: 0, incomplete: [], flows: [] };
}

export class OtherRecords {
  readonly #deps: Deps;
  readonly #questions: HostQuestions<Page>;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#questions = new HostQuestions(deps, patienceMs);
  }

  /** Never fails. A host that is down costs no time, and one that is silent 12 seconds. */
  fetch(hosts: readonly NamedHost[]): Promise<readonly FlowRecordView[]> {
    // A request for this host's record alone must not wait for another one's silent hosts.
    if (hosts.length === 0) return Promise.resolve([]);
    const budget = { bytes: answerBytesMax };
    return this.#questions.round(hosts, (host, ask) => this.#recordOf(host, ask, budget));
  }

  /** `page` undefined: the host refuses. */
  received(host: PeerKey, page: Uint8Array | undefined): void {
    this.#questions.received(host, page ?? "refused");
  }

  async #recordOf(host: NamedHost, ask: Ask<Page>, budget: { bytes: number }): Promise<FlowRecordView> {
    const flows: RecordedFlowView[] = [];
    const own = new Set<string>();
    for (let [after, pages] = ["", 1]; ; pages++) {
      const page = (await ask(host.key, () => this.#deps.ask(host.key, after))) ?? "silent";
      if (typeof page === "string") return emptyRecord(host, page);
      const { heading, flows: read, invalid } = readLines(new TextDecoder().decode(page), pageHeading);
      if (heading?.state !== "answered") return emptyRecord(host, heading?.state ?? "silent");
      const valid = read.filter(({ from, to }) => from.host === host.id || to.host === host.id);
      if (invalid > 0 || valid.length < read.length) own.add("the host reported connections that are not valid");
      budget.bytes -= page.length;
      if (budget.bytes >= 0) flows.push(...valid);
      const isCut = budget.bytes < 0 || (heading.next !== undefined && pages === pagesMax);
      if (isCut) own.add("the answer had no room for all connections of this host");
      if (isCut || heading.next === undefined) {
        const { watchedMs, incomplete } = heading;
        return { ...emptyRecord(host, "answered"), watchedMs, incomplete: [...incomplete, ...own], flows };
      }
      after = heading.next;
    }
  }
}
