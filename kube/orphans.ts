/**
 * Containers whose pods no longer exist. Runtimes take a pod's containers off the mesh when they remove it; this is for those
 * that a runtime forgot.
 */
import type { Millis } from "../base/time.ts";

export interface PodContainer {
  readonly containerId: string;
  readonly interface: string;
  readonly pod: string;
}

/** Kubelet ends the containers of a pod that is gone within its grace, which is seldom longer. */
export const orphanedAfterMs: Millis = 15 * 60_000;

export class Orphans {
  /** For each container, the time since which its pod has been gone. */
  #since = new Map<string, Millis>();

  /** `pods`: all of this node. @returns the containers to be taken off the mesh */
  update<Container extends PodContainer>(
    now: Millis,
    containers: readonly Container[],
    pods: ReadonlySet<string>,
  ): readonly Container[] {
    const alone = containers.filter(({ pod }) => !pods.has(pod));
    this.#since = new Map(alone.map(nameOf).map((name) => [name, this.#since.get(name) ?? now]));
    return alone.filter((one) => now - (this.#since.get(nameOf(one)) ?? now) >= orphanedAfterMs);
  }

  /** While the node is not ready, its kubelet does not end containers, so a missing pod does not prove that its container is gone. */
  pause(): void {
    this.#since.clear();
  }
}

function nameOf({ containerId, interface: name }: PodContainer): string {
  return `${containerId} ${name}`;
}
