/** Names of containers that hosts without Kubernetes report: `namespace/name`. Nothing enforces that they are unique. */
import type { PodObject } from "../../api/policy-types.ts";
import { recordTag } from "../../host/attachment.ts";

/** Display names of pods. Containers that share a name each get a part of their uid's hash. The result is never a key. */
export class PodNames {
  readonly #sharing = new Map<string, Map<string, PodObject>>();
  /** By `namespace/name`, the uids that `take` returned. */
  readonly #taken = new Map<string, readonly string[]>();
  readonly #inNamespace = new Map<string, number>();
  readonly #byUid = new Map<string, PodObject>();

  /** Sets a pod, or removes it. Returns its former and its new object; none if they are the same. */
  replace(uid: string, pod: PodObject | undefined): readonly PodObject[] {
    const before = this.#byUid.get(uid);
    if (JSON.stringify(before) === JSON.stringify(pod)) return [];
    if (before !== undefined) {
      this.#byUid.delete(uid);
      const sharing = this.#sharing.get(idOf(before));
      if (sharing?.delete(uid) && sharing.size === 0) this.#sharing.delete(idOf(before));
      this.#count(before, -1);
    }
    if (pod !== undefined) {
      this.#byUid.set(uid, pod);
      this.#sharing.set(idOf(pod), (this.#sharing.get(idOf(pod)) ?? new Map<string, PodObject>()).set(uid, pod));
      this.#count(pod, 1);
    }
    return [before ?? [], pod ?? []].flat();
  }

  isInUse(namespace: string): boolean {
    return this.#inNamespace.has(namespace);
  }

  /** The pods that have these names now, and the uids of those that no longer have them. */
  take(ids: Iterable<string>): { readonly set: readonly PodObject[]; readonly removed: readonly string[] } {
    const set: PodObject[] = [];
    const removed: string[] = [];
    for (const id of ids) {
      const pods = [...(this.#sharing.get(id)?.values() ?? [])];
      const named =
        pods.length === 1 ? pods : pods.map((pod) => ({ ...pod, name: `${pod.name}@${recordTag(pod.uid)}` }));
      const now = pods.map(({ uid }) => uid);
      removed.push(...(this.#taken.get(id) ?? []).filter((before) => !now.includes(before)));
      if (now.length > 0) this.#taken.set(id, now);
      else this.#taken.delete(id);
      set.push(...named);
    }
    return { set, removed };
  }

  #count({ namespace }: PodObject, by: number): void {
    const count = (this.#inNamespace.get(namespace) ?? 0) + by;
    if (count > 0) this.#inNamespace.set(namespace, count);
    else this.#inNamespace.delete(namespace);
  }
}

function idOf({ namespace, name }: Pick<PodObject, "namespace" | "name">): string {
  return `${namespace}/${name}`;
}
