/** The snapshot that a scrape reads. */

import type { ReadyView, StatusView } from "../../api/status.ts";
import type { Metric } from "../../base/metric.ts";
import type { TimesRead } from "./times.ts";

/** One snapshot, taken at a scrape. */
export interface Reading {
  readonly status: StatusView;
  readonly ready: ReadyView;
  readonly features: readonly Metric<void>[];
  readonly events: Readonly<Record<string, number>>;
  readonly ignoredErrors: ReadonlyMap<string, number>;
  readonly times: TimesRead;
  readonly residentBytes: number;
  readonly cpuSeconds: number;
}
