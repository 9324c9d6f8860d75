/**
 * A Node's condition `NetworkUnavailable`. The controller writes the reasons `routerNotReady` and `removed`, and the
 * agent writes the others.
 */
import type { Condition } from "./objects.ts";

export const networkReasons = {
  works: "WeaveWorks",
  down: "WeaveDown",
  rangeRefused: "WeaveRangeRefused",
  routerNotReady: "WeaveRouterNotReady",
  noNodeRole: "WeaveNoNodeRole",
  removed: "WeaveRemoved",
} as const;

export function networkConditionOf(status: "True" | "False", reason: string, message: string): object {
  const time = new Date().toISOString();
  return { type: "NetworkUnavailable", status, reason, message, lastHeartbeatTime: time, lastTransitionTime: time };
}

export function removedCondition(): object {
  const message = "weave was uninstalled, so this node has no pod network";
  return networkConditionOf("True", networkReasons.removed, message);
}

/** Whether weave wrote the condition. False if another pod network wrote it, or if it is absent. */
export function isWeaveCondition(condition: Condition | undefined): boolean {
  return Object.values<string | undefined>(networkReasons).includes(condition?.reason);
}
