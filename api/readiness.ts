/** Whether packets pass on a host, and why not. */
import type { ReadyView } from "./status.ts";

/** Returns the details of all failed readiness checks as one text. The text is empty if the router is ready. */
export function whyNotReady({ checks }: ReadyView): string {
  const reasons = checks.filter(({ ok }) => !ok).map(({ detail }) => detail);
  return reasons.join("; ");
}

/** Like `whyNotReady`, for a Kubernetes node. Its pods do not depend on the starts of Docker's containers. */
export function whyNotReadyForPods(view: ReadyView): string {
  return whyNotReady({ ...view, checks: view.checks.filter(({ name }) => name !== "starts") });
}
