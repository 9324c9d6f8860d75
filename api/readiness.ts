/** Whether packets pass on a host, and why not. */
import type { ReadyView } from "./status.ts";

/** Returns the details of all failed readiness checks as one text. The text is empty if the router is ready. */
export function whyNotReady({ checks }: ReadyView): string {
  const reasons = checks.filter(({ ok }) => !ok).map(({ detail }) => detail);
  return reasons.join("; ");
}

/**
 * Like `whyNotReady`, for a Kubernetes node. Its pods depend neither on the starts of Docker's containers
 * nor on the mesh's policies, which a newer admin may have written.
 */
export function whyNotReadyForPods(view: ReadyView): string {
  return whyNotReady({ ...view, checks: view.checks.filter(({ name }) => name !== "starts" && name !== "level") });
}
