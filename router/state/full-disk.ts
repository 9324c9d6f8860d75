/**
 * Reports a full disk, and refuses this host's new data before that data uses up the disk space that the store has
 * reserved (base/store-reserve.ts).
 */
import { dirname } from "node:path";
import { WeaveError } from "../../base/error.ts";
import { type DurableWrite, type EventOutput, event } from "../../base/machine.ts";
import type { SqliteStore } from "../../base/store.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import type { RouterRequest } from "../core/core-types.ts";
import type { WriteCache } from "./write-cache.ts";

/**
 * A dummy write that is larger than all writes for one container together. An attach first checks that this write would
 * fit, so that a full disk refuses it at its first step and not halfway.
 */
const oneContainer: readonly DurableWrite[] = [{ key: "", value: new Uint8Array(65_536) }];

export class FullDisk implements Feature {
  readonly name = "disk";
  readonly warningKind = "resources";
  readonly tasks = [{ everyMs: 5_000, run: async () => this.#check() }];
  readonly #store: SqliteStore;
  readonly #cache: WriteCache;
  readonly #values: SharedValuesView;
  readonly #report: (event: EventOutput) => void;
  #hasBegun = false;
  #wasFull = false;

  constructor(store: SqliteStore, cache: WriteCache, values: SharedValuesView, report: (event: EventOutput) => void) {
    this.#store = store;
    this.#cache = cache;
    this.#values = values;
    this.#report = report;
  }

  /** Starts refusing writes. This feature must begin after the others, because a refusal would end their launch. */
  begin(): void {
    this.#hasBegun = true;
  }

  warnings(): readonly string[] {
    if (!this.#store.isDiskFull) return [];
    const effect = this.#store.hasRoomFor(oneContainer)
      ? "will reject new containers once its reserved space is used up"
      : "is rejecting new containers";
    return [`${this.#text}. The router is still running, but ${effect}. Free up some space`];
  }

  /** @throws STORE_FULL if the request adds an address or a value for which there is no room */
  assertRoom(body: RouterRequest): void {
    if (body.kind === "allocate") this.#assertRoomFor(oneContainer);
    if (body.kind === "share" && (body.value?.length ?? 0) > (this.#values.get(body.name)?.length ?? 0))
      this.#assertRoomFor([{ key: body.name, value: body.value }]);
  }

  /** The store as features get it. On a full disk `write` throws STORE_FULL, unless it only deletes. */
  readonly store: FeatureContext["store"] = {
    get: (key) => this.#store.get(key),
    keys: (prefix) => this.#store.keys(prefix),
    write: (writes) => {
      if (writes.some(({ value }) => value)) this.#assertRoomFor(writes);
      this.#cache.write(writes);
    },
  };

  #assertRoomFor(writes: readonly DurableWrite[]): void {
    if (!this.#hasBegun || this.#store.hasRoomFor(writes)) return;
    throw new WeaveError("STORE_FULL", `${this.#text}. Free up some space and try again`, { file: this.#store.file });
  }

  get #text(): string {
    return `the disk that contains ${dirname(this.#store.file)} is full`;
  }

  #check(): void {
    const isFull = this.#store.isDiskFull;
    if (isFull !== this.#wasFull) this.#report(isFull ? event("error", "disk-full") : event("info", "disk-has-room"));
    this.#wasFull = isFull;
    // An empty write flushes the writes that waited for space, and refills the store's reserve.
    if (!isFull) this.#store.write([]);
  }
}
