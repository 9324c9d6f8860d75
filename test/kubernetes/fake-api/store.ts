/**
 * The store of a Kubernetes API server: objects by path, one count of versions for all of them, and the changes since
 * the last compaction. Knows no kinds; a node's conditions are merged by type, as its schema asks for.
 */
export interface StoredObject {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string; readonly [key: string]: unknown };
  readonly [key: string]: unknown;
}

export interface Change {
  readonly version: number;
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  /** The collection's path. */
  readonly path: string;
  readonly object: StoredObject;
}

/** An answer with a status other than 200. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export class ObjectStore {
  readonly #objects = new Map<string, StoredObject>();
  #changes: Change[] = [];
  #version = 1_000;
  /** Changes up to this one are forgotten. */
  #compacted = 1_000;
  readonly #listeners = new Set<(change: Change) => void>();

  get version(): number {
    return this.#version;
  }

  get(path: string): StoredObject {
    const object = this.#objects.get(path);
    if (object === undefined) throw new Refusal(404, `${path} not found`);
    return object;
  }

  list(collection: string): readonly StoredObject[] {
    return [...this.#objects]
      .filter(([path]) => isOf(collection, parentOf(path)))
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([, object]) => object);
  }

  create(collection: string, object: StoredObject): StoredObject {
    const path = `${collection}/${object.metadata.name}`;
    if (this.#objects.has(path)) throw new Refusal(409, `${path} already exists`);
    const [, namespace] = /\/namespaces\/([^/]+)\/[^/]+$/.exec(collection) ?? [];
    const metadata = { ...object.metadata, ...(namespace !== undefined && { namespace }) };
    return this.#write("ADDED", path, { ...object, metadata });
  }

  replace(path: string, object: StoredObject): StoredObject {
    const { resourceVersion } = this.get(path).metadata;
    const from = object.metadata.resourceVersion;
    if (from !== undefined && from !== resourceVersion)
      throw new Refusal(409, `${path}: the object has been modified; apply your changes to the latest version`);
    return this.#write("MODIFIED", path, object);
  }

  patch(path: string, patch: object, isStrategic: boolean): StoredObject {
    return this.replace(path, merged(this.get(path), patch, isStrategic) as StoredObject);
  }

  delete(path: string): StoredObject {
    const object = this.get(path);
    this.#objects.delete(path);
    return this.#note("DELETED", path, object);
  }

  /** @throws Refusal 410 when some of them are forgotten */
  since(version: number): readonly Change[] {
    if (version < this.#compacted) throw new Refusal(410, `too old resource version: ${version} (${this.#compacted})`);
    return this.#changes.filter((change) => change.version > version);
  }

  compact(): void {
    this.#version++;
    this.#compacted = this.#version;
    this.#changes = [];
  }

  /** @returns a function that removes the listener */
  listen(listener: (change: Change) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #write(type: Change["type"], path: string, object: StoredObject): StoredObject {
    const written = this.#note(type, path, object);
    this.#objects.set(path, written);
    return written;
  }

  #note(type: Change["type"], path: string, object: StoredObject): StoredObject {
    const version = ++this.#version;
    const noted = { ...object, metadata: { ...object.metadata, resourceVersion: `${version}` } };
    const change = { version, type, path: parentOf(path), object: noted };
    this.#changes.push(change);
    for (const listener of this.#listeners) listener(change);
    return noted;
  }
}

/** Whether objects of the collection `own` are in `collection`: the same, or that of all namespaces. */
export function isOf(collection: string, own: string): boolean {
  return own === collection || own.replace(/\/namespaces\/[^/]+\//, "/") === collection;
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}

/** RFC 7396; `isStrategic`: lists of objects with a `type` are merged by it, unless they have the directive to replace. */
function merged(target: unknown, patch: unknown, isStrategic: boolean): unknown {
  if (isStrategic && Array.isArray(patch)) {
    if (!patch.some(({ type }) => type) || patch.some(({ $patch }) => $patch === "replace"))
      return patch.filter(({ $patch }) => $patch === undefined);
    const types = new Set(patch.map(({ type }: { type: string }) => type));
    const others = Array.isArray(target) ? target.filter(({ type }: { type: string }) => !types.has(type)) : [];
    return [...others, ...patch];
  }
  if (typeof patch !== "object" || patch === null || Array.isArray(patch)) return patch;
  const result: Record<string, unknown> = { ...(typeof target === "object" ? target : {}) };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else result[key] = merged(result[key], value, isStrategic);
  }
  return result;
}
