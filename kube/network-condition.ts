/** A Node's condition `NetworkUnavailable`. The controller writes the reason `routerNotReady`, and the agent the others. */

export const networkReasons = {
  works: "WeaveWorks",
  down: "WeaveDown",
  rangeRefused: "WeaveRangeRefused",
  routerNotReady: "WeaveRouterNotReady",
} as const;

export function networkConditionOf(status: "True" | "False", reason: string, message: string): object {
  const time = new Date().toISOString();
  return { type: "NetworkUnavailable", status, reason, message, lastHeartbeatTime: time, lastTransitionTime: time };
}
