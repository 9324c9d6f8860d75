/** Whether packets pass on a host, and why not. */
import type { ReadyView } from "./status.ts";

/** The reasons as text; empty when ready. */
export function whyNotReady({ checks }: ReadyView): string {
  const reasons = checks.filter(({ ok }) => !ok).map(({ detail }) => detail);
  return reasons.join("; ");
}
