/**
 * Sends this host's facts to hosts that ask, and fetches theirs (`gossip/survey/facts-messages.ts`). The facts are one
 * JSON object, cut into pages. A page that is not full is the last.
 */
import * as v from "valibot";
import { joinBytes, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isFields, jsonIn } from "../../base/json/values.ts";
import type { Millis } from "../../base/time.ts";
import { type FactsQuery, pageBytesMax } from "../../gossip/survey/wire.ts";
import type { FeatureContext } from "../feature.ts";
import { type Ask, HostQueries } from "../host-queries.ts";
import type { HostFacts, SnapshotPart } from "./snapshot.ts";

export interface ExchangeDeps extends Pick<FeatureContext, "clock" | "present" | "survey"> {
  /** Returns the facts that this host may tell `requester`, by name. It must not reject. */
  factsFor(requester: PeerKey): Promise<object>;
}

export type FetchedFacts = ReadonlyMap<PeerKey, ReadonlyMap<SnapshotPart, unknown>>;

/** The bytes and the time that are left for one round of questions. */
interface Budget {
  bytes: number;
  readonly endAt: Millis;
}

const timeoutMs: Millis = 2_000;
/** No question is sent after this time, so that a host cannot hold up commands by sending its pages slowly. */
const fetchMsMax: Millis = 15_000;
/** The most pages from one host, which is 6 MiB. A container takes about 200 bytes, and a resolved name about 80. */
const pagesMax = 64;
/** The most bytes from all hosts together, so that hostile members cannot fill the router's memory. */
const totalBytesMax = 64 * 1024 * 1024;
/** The most responses of several pages that this host keeps while their requesters fetch the rest. */
const unfinishedMax = 4;

export class FactsExchange {
  readonly #deps: ExchangeDeps;
  readonly #queries: HostQueries<Uint8Array>;
  readonly #unfinished = new Map<PeerKey, Uint8Array>();

  constructor(deps: ExchangeDeps) {
    this.#deps = deps;
    this.#queries = new HostQueries(deps, timeoutMs);
    deps.survey.watch((output) => {
      if (output.kind === "facts-received") this.#queries.received(output.host, output.page);
      if (output.kind === "facts-wanted") void this.#answer(output.host, output.query);
    });
  }

  /**
   * Fetches the hosts' facts, and never rejects. A host that is offline, is silent for 6 s, or exceeds a limit has none.
   * An invalid part costs only that part.
   */
  async fetch(hosts: readonly PeerKey[], parts: readonly HostFacts<unknown>[]): Promise<FetchedFacts> {
    const budget = { bytes: totalBytesMax, endAt: this.#deps.clock.now() + fetchMsMax };
    const fetched = await this.#queries.round(hosts, async (host, ask) => {
      const told = jsonIn(await this.#fetchPages(host, ask, budget));
      return [host, validFactsIn(told, parts)] as const;
    });
    return new Map(fetched);
  }

  async #fetchPages(host: PeerKey, ask: Ask<Uint8Array>, budget: Budget): Promise<Uint8Array | undefined> {
    const pages: Uint8Array[] = [];
    while (pages.length < pagesMax && this.#deps.clock.now() < budget.endAt) {
      const page = await ask(host, () => this.#deps.survey.send({ kind: "ask-facts", host, after: `${pages.length}` }));
      if (page === undefined) return undefined;
      // The first page is free, so that a few hosts with large responses cannot crowd out all others.
      if (pages.length > 0) budget.bytes -= page.length;
      if (pages.length > 0 && budget.bytes < 0) return undefined;
      pages.push(page);
      if (page.length < pageBytesMax) return joinBytes(pages);
    }
    return undefined;
  }

  async #answer(host: PeerKey, query: FactsQuery): Promise<void> {
    const start = Number(query.after) * pageBytesMax;
    const whole =
      start === 0 ? utf8Encode(JSON.stringify(await this.#deps.factsFor(host))) : this.#unfinished.get(host);
    // Without the response, the empty page leaves the requester with invalid JSON, and so without facts.
    const page = whole?.subarray(start, start + pageBytesMax) ?? new Uint8Array();
    this.#unfinished.delete(host);
    if (whole !== undefined && page.length === pageBytesMax) this.#unfinished.set(host, whole);
    const [oldest] = this.#unfinished.keys();
    if (oldest !== undefined && this.#unfinished.size > unfinishedMax) this.#unfinished.delete(oldest);
    this.#deps.survey.send({ kind: "facts", host, query, page });
  }
}

function validFactsIn(told: unknown, parts: readonly HostFacts<unknown>[]): ReadonlyMap<SnapshotPart, unknown> {
  const valid = new Map<SnapshotPart, unknown>();
  if (!isFields(told)) return valid;
  for (const part of parts) {
    const parsed = v.safeParse(part.schema, told[part.name], { abortEarly: true });
    if (parsed.success) valid.set(part, parsed.output);
  }
  return valid;
}
