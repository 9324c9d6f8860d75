/**
 * Adds the endpoints of other policy domains to a domain's objects, from the container directory
 * (features/policy/README.md#selecting-another-policy-domain). A policy domain is one cluster, or all containers that
 * belong to no cluster. Rules can match these endpoints as peers, but no policy selects them as subjects. The hosts of
 * other domains are left out, so their addresses count as unknown.
 */
import type { DirectoryChange, DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { buildPodObject, isContainer, uidOf } from "./mesh-objects.ts";
import type { Cluster } from "./objects/cluster.ts";
import type { Objects } from "./objects/objects.ts";
import { buildNamespaceObject } from "./objects/read-objects.ts";

const isEndpoint = (entry: DirectoryEntry) =>
  isContainer(entry) || (entry.kind === "container" && entry.asPod !== undefined);

/**
 * Whether a directory entry belongs to the given policy domain. A cluster whose nodes no admin has signed, as in a mesh
 * with a password, has no name. Only `isPod` then distinguishes its entries from those of the mesh's domain.
 */
export function belongsTo(
  { cluster, appliesToHost }: Pick<Objects, "cluster" | "appliesToHost">,
  entry: DirectoryEntry,
): boolean {
  const isUnnamedCluster = !appliesToHost && cluster === undefined;
  return entry.cluster === cluster && (!isUnnamedCluster || entry.isPod === true);
}

export class OtherDomains {
  readonly #objects: Objects;
  readonly #directory: Pick<DirectoryView, "all" | "of">;
  readonly #mesh: Pick<Cluster, "namespaces">;
  readonly #uids = new Set<string>();
  /** Whether the directory has had an entry of another policy domain since the last `readAll`. */
  hasMet = false;

  /** @param mesh the objects of the mesh's policy domain, which supply the labels of containers' namespaces */
  constructor(objects: Objects, directory: Pick<DirectoryView, "all" | "of">, mesh: Pick<Cluster, "namespaces">) {
    this.#objects = objects;
    this.#directory = directory;
    this.#mesh = mesh;
  }

  /**
   * Reads the whole directory, in O(entries). Call this method at the start, and after the cluster's name or the mesh's
   * namespaces have changed.
   */
  readAll(): void {
    for (const uid of this.#uids) this.#objects.setOther(uid, undefined);
    this.#uids.clear();
    this.hasMet = false;
    for (const [host, added] of Map.groupBy(this.#directory.all(), (entry) => entry.host))
      this.read({ host, added, removed: [] });
  }

  /** Applies a change of the directory. Returns false if the change concerns only this policy domain. */
  read({ host, added, removed }: DirectoryChange): boolean {
    const isOther = (entry: DirectoryEntry) => !belongsTo(this.#objects, entry);
    const ids = new Set([...added, ...removed].filter(isOther).map(({ id }) => id));
    const hadMet = this.hasMet;
    // A container on a node that is not a pod also counts as another domain: the directory lists it under the node's
    // cluster, but it follows the mesh's policies.
    const isOnNode = ({ kind, cluster, isPod }: DirectoryEntry) =>
      kind === "container" && cluster !== undefined && !isPod;
    this.hasMet ||= added.some((entry) => isOther(entry) || isOnNode(entry));
    if (ids.size === 0) return this.hasMet !== hadMet;
    const entries = this.#directory
      .of(host)
      .filter((entry) => ids.has(entry.id) && isOther(entry) && isEndpoint(entry));
    const byId = Map.groupBy(entries, ({ id }) => id);
    for (const id of ids) this.#set(uidOf(host, id), byId.get(id) ?? []);
    return true;
  }

  #set(uid: string, interfaces: readonly DirectoryEntry[]): void {
    const [first] = interfaces;
    const object = buildPodObject(interfaces);
    if (first === undefined || object === undefined) {
      if (this.#uids.delete(uid)) this.#objects.setOther(uid, undefined);
      return;
    }
    const { namespace, name } = object;
    const given = first.asPod?.namespaceLabels ?? this.#mesh.namespaces.get(namespace);
    this.#uids.add(uid);
    this.#objects.setOther(uid, {
      ...object,
      name: `${name}@${first.cluster ?? first.hostName}`,
      namespaceLabels: buildNamespaceObject(namespace, given).labels,
    });
  }
}
