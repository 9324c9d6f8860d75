/** The snapshot that a scrape reads. */

import type { HostContainersView } from "../../api/hosts.ts";
import type { ReadyView, StatusView } from "../../api/status.ts";
import type { Metric } from "../../base/metric.ts";
import type { WarningCount } from "../../base/warning-kinds.ts";

export interface HostDetails extends Pick<HostContainersView, "containers" | "published"> {
  /** The host's release of weave. Undefined if the host has not answered. */
  readonly version: string | undefined;
  readonly warningCounts: readonly WarningCount[];
}

/** One snapshot, taken at a scrape. */
export interface MetricsReading {
  readonly status: StatusView;
  readonly ready: ReadyView;
  /** All members of the mesh. Only the hosts in `--metrics-scope` have `details`. */
  readonly hosts: readonly (Omit<HostContainersView, "containers" | "published"> & {
    readonly details?: HostDetails;
  })[];
  readonly features: readonly Metric<void>[];
  readonly events: Readonly<Record<string, number>>;
  readonly ignoredErrors: ReadonlyMap<string, number>;
  readonly residentBytes: number;
  readonly cpuSeconds: number;
}
