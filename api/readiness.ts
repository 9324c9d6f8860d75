/** Whether packets pass on a host, and why not. */
import type { ReadyView } from "./status.ts";

/** Returns the details of all failed readiness checks as one text. The text is empty if the router is ready. */
export function whyNotReady({ checks }: ReadyView): string {
  const reasons = checks.filter(({ ok }) => !ok).map(({ detail }) => detail);
  return reasons.join("; ");
}
