/** The snapshot that a scrape reads. */
import type { NamesView } from "../../api/names.ts";
import type { PolicyStatusView } from "../../api/policy.ts";
import type { ReadyView, StatusView } from "../../api/status.ts";
import type { TimesRead } from "./times.ts";

/** One snapshot, taken at a scrape. */
export interface Reading {
  readonly status: StatusView;
  readonly ready: ReadyView;
  readonly policy: PolicyStatusView;
  readonly names: NamesView;
  readonly events: Readonly<Record<string, number>>;
  readonly times: TimesRead;
  /** The router's own process only. */
  readonly residentBytes: number;
  readonly cpuSeconds: number;
}
