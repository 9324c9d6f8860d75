/**
 * Groups of pods with the same namespace, labels and ports, which all policies treat alike. Thousands of pods form
 * hundreds of groups, and a change concerns one or two of them, so the compiler keeps its results by group. Changes are
 * applied when the groups are read, because a whole cluster may arrive at once.
 */
import type { Pod } from "./pod.ts";
import { PodGroup } from "./pod-group.ts";

export class PodGroups {
  /** The pods of each group. The key is the JSON text of their namespace, labels and ports. */
  readonly #pods = new Map<string, Set<Pod>>();
  readonly #all: PodGroup[] = [];
  /** The index of each group in `#all`, by the group's key. `#names` has the keys in the order of `#all`. */
  readonly #indexes = new Map<string, number>();
  readonly #names: string[] = [];
  readonly #changed = new Set<string>();
  readonly #owners = new Map<string, number>();
  readonly #several = new Set<string>();
  #shared: ReadonlySet<string> | undefined;

  /** The addresses that several pods have, for example while one of them terminates. Every change creates a new set. */
  get shared(): ReadonlySet<string> {
    this.#shared ??= new Set(this.#several);
    return this.#shared;
  }

  /** The current groups. A group keeps its index in the list, unless it is moved into the place of a removed group. */
  get all(): readonly PodGroup[] {
    for (const name of this.#changed) {
      const pods = this.#pods.get(name);
      if (pods === undefined) this.#leave(name);
      else this.#put(name, this.#indexes.get(name) ?? this.#all.length, new PodGroup([...pods]));
    }
    this.#changed.clear();
    return this.#all;
  }

  #put(name: string, index: number, group: PodGroup): void {
    this.#indexes.set(name, index);
    this.#names[index] = name;
    this.#all[index] = group;
  }

  #leave(name: string): void {
    const index = this.#indexes.get(name);
    if (index === undefined) return;
    this.#indexes.delete(name);
    const last = this.#names.pop();
    const group = this.#all.pop();
    if (last !== undefined && group !== undefined && last !== name) this.#put(last, index, group);
  }

  add(pod: Pod): void {
    const name = nameOf(pod);
    this.#pods.set(name, (this.#pods.get(name) ?? new Set()).add(pod));
    this.#changed.add(name);
    this.#count(pod, 1);
  }

  remove(pod: Pod): void {
    const name = nameOf(pod);
    const pods = this.#pods.get(name);
    pods?.delete(pod);
    if (pods?.size === 0) this.#pods.delete(name);
    // Drop the pending change of a group that was never read. A host on which no policy selects a pod never reads the
    // groups, so its pending changes would otherwise accumulate.
    if (this.#pods.has(name) || this.#indexes.has(name)) this.#changed.add(name);
    else this.#changed.delete(name);
    this.#count(pod, -1);
  }

  #count({ peerAddresses }: Pod, by: 1 | -1): void {
    for (const { text } of peerAddresses) {
      const owners = (this.#owners.get(text) ?? 0) + by;
      if (owners === 0) this.#owners.delete(text);
      else this.#owners.set(text, owners);
      const isShared = owners > 1;
      if (isShared === this.#several.has(text)) continue;
      if (isShared) this.#several.add(text);
      else this.#several.delete(text);
      this.#shared = undefined;
    }
  }
}

function nameOf({ namespace, labels, ports, otherDomain }: Pod): string {
  return JSON.stringify([namespace, labels, ports, otherDomain]);
}
