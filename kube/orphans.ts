/**
 * Finds containers whose pods no longer exist. A runtime normally detaches a pod's containers from the mesh when it
 * removes the pod. This file finds the containers that a runtime forgot.
 */
import type { Millis } from "../base/time.ts";

export interface PodContainer {
  readonly containerId: string;
  readonly interface: string;
  readonly pod: string;
}

/**
 * How long a pod must be gone before its containers are detached. Kubelet ends the containers of a deleted pod within
 * the pod's grace period, which is seldom longer than this.
 */
export const orphanedAfterMs: Millis = 15 * 60_000;

export class Orphans {
  /** For each container, the time since which its pod has been gone. */
  #since = new Map<string, Millis>();

  /** Returns the containers to detach from the mesh. `pods` must list all pods of this node. */
  update<Container extends PodContainer>(
    now: Millis,
    containers: readonly Container[],
    pods: ReadonlySet<string>,
  ): readonly Container[] {
    const alone = containers.filter(({ pod }) => !pods.has(pod));
    this.#since = new Map(alone.map(nameOf).map((name) => [name, this.#since.get(name) ?? now]));
    return alone.filter((container) => now - (this.#since.get(nameOf(container)) ?? now) >= orphanedAfterMs);
  }

  /**
   * Restarts all timers. Call it while the node is not ready: its kubelet then does not end containers, so a missing
   * pod does not prove that its container is gone.
   */
  pause(): void {
    this.#since.clear();
  }
}

function nameOf({ containerId, interface: name }: PodContainer): string {
  return `${containerId} ${name}`;
}
