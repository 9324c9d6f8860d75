/** The file `samples.jsonl` of a long run: one record a line, written as the run goes. Tables and verdict come from it alone. */
import { readFileSync } from "node:fs";
import type { EventKind } from "./plan.ts";

/** One host's use of resources. */
export interface Usage {
  readonly routerPid: number;
  readonly datapathPid: number;
  /** Resident memory without mapped files, such as Node's program. */
  readonly routerKb: number;
  readonly datapathKb: number;
  /** Open files of both processes. */
  readonly descriptors: number;
  /** `/var/lib/weave` without SQLite's write-ahead log. */
  readonly stateKb: number;
  readonly writeAheadKb: number;
  /** `/var/log/weave`. */
  readonly logKb: number;
  /** Files and folders in `/run/weave`, apart from `pageFiles`. */
  readonly runFiles: number;
  /** The files in `/run/weave` that hold a page of a host's record of containers, or the tombstone of such a page. */
  readonly pageFiles: number;
  /** Interfaces, routes and routing rules. */
  readonly routes: number;
  /** All nftables objects but sets and maps: rules, chains, counters and tables. */
  readonly rules: number;
  /** Named sets and maps of nftables. */
  readonly sets: number;
  /** The elements of the sets without timeouts. */
  readonly elements: number;
  /** The elements of the sets with timeouts, such as the counters of flows. */
  readonly expiringElements: number;
  /** Rows in the week's record of flows. Those of former hosts do not count, because they rightly stay for a week. */
  readonly flows: number;
}

/** The event that touched one of a ping's two hosts. */
export type Cause = EventKind | "untouched";
export type PingCounts = Partial<Record<Cause, { sent: number; lost: number }>>;

export interface Sample {
  readonly type: "sample";
  /** Since the mesh was up. */
  readonly atMs: number;
  /** The real machine's load over one minute. */
  readonly loadAverage: number;
  /** Since the previous sample. */
  readonly pings: PingCounts;
  /** By place; null: the host is down, or one of its processes. */
  readonly hosts: readonly (Usage | null)[];
}

export interface Outcome {
  readonly type: "event";
  readonly atMs: number;
  readonly kind: EventKind | "container" | "allowlist" | "mesh file" | "last check";
  readonly host: string;
  /** Until the mesh had recovered. */
  readonly tookMs: number;
  readonly failure: string | null;
}

export type RunRecord =
  | { readonly type: "start"; readonly hours: number; readonly seed: number; readonly package: string }
  | Sample
  | Outcome;

export function readRecords(file: string) {
  const lines = readFileSync(file, "utf8").trim().split("\n");
  const records = lines.map((line) => JSON.parse(line) as RunRecord);
  return {
    samples: records.filter((record) => record.type === "sample"),
    outcomes: records.filter((record) => record.type === "event"),
  };
}

export type Records = ReturnType<typeof readRecords>;
