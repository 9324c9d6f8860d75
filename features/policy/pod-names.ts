/** Names of containers that hosts without Kubernetes report: `namespace/name`. Nothing enforces that they are unique. */
import type { PodObject } from "../../api/policy-types.ts";
import { recordTag } from "../../host/attachment.ts";

/** Display names of pods. Containers that share a name each get a part of their uid's hash. The result is never a key. */
export class PodNames {
  readonly #sharing = new Map<string, Map<string, PodObject>>();
  /** By `namespace/name`, the uids that `take` returned. */
  readonly #taken = new Map<string, readonly string[]>();
  readonly #inNamespace = new Map<string, number>();

  add(pod: PodObject): void {
    const id = idOf(pod);
    const sharing = this.#sharing.get(id) ?? new Map<string, PodObject>();
    this.#sharing.set(id, sharing);
    if (!sharing.has(pod.uid)) this.#count(pod, 1);
    sharing.set(pod.uid, pod);
  }

  delete(pod: PodObject): void {
    const sharing = this.#sharing.get(idOf(pod));
    if (sharing?.delete(pod.uid)) this.#count(pod, -1);
    if (sharing?.size === 0) this.#sharing.delete(idOf(pod));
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
