/** The snapshot that a scrape reads. */

import type { HostContainersView } from "../../api/hosts.ts";
import type { ReadyView, StatusView } from "../../api/status.ts";
import type { Metric } from "../../base/metric.ts";

/** One snapshot, taken at a scrape. */
export interface Reading {
  readonly status: StatusView;
  readonly ready: ReadyView;
  readonly hosts: readonly Omit<HostContainersView, "containers">[];
  /** Only this host's. */
  readonly containers: HostContainersView["containers"];
  readonly features: readonly Metric<void>[];
  readonly events: Readonly<Record<string, number>>;
  readonly ignoredErrors: ReadonlyMap<string, number>;
  readonly residentBytes: number;
  readonly cpuSeconds: number;
}
