/**
 * Lists all objects of a kind page by page, then watches them from the list's version. A broken watch resumes at its
 * last version; if that is too old (410 Gone), the objects are listed again. While the API server is unreachable the
 * listener is not called.
 */
import { WeaveError } from "../base/error.ts";
import { pushAll } from "../base/lists.ts";
import { type Random, randomFraction } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { ApiServer } from "./api-server.ts";
import { apiServerError, kubeError } from "./error.ts";
import type { KubeList, KubeObject, Status, WatchEvent } from "./objects.ts";

export interface Collection<T, Kept> {
  /** The URL path of the collection, such as `/api/v1/nodes`. */
  readonly path: string;
  /** Further query parameters, such as `fieldSelector`. */
  readonly query?: Readonly<Record<string, string>>;
  /** Extracts the needed fields. Whole objects are large, so only one page of them is in memory at a time. */
  readonly keep: (object: T) => Kept;
}

/**
 * A custom resource, whose definition (CRD) may be installed and removed at any time. While the API server answers 404
 * at all of `paths`, the collection counts as empty, and is listed again when `mayAppear` resolves. No other failure
 * makes it count as empty.
 */
export interface CustomCollection<T, Kept> extends Omit<Collection<T, Kept>, "path"> {
  /** One URL path for each API version. The first path that the server serves is used. */
  readonly paths: readonly string[];
  readonly mayAppear: () => Promise<void>;
}

export interface CollectionListener<Kept> {
  /** Replaces all objects. */
  replace(objects: readonly Kept[]): void;
  set(object: Kept): void;
  remove(object: Kept): void;
}

export const onAnyChange = (noted: () => void): CollectionListener<unknown> => ({
  replace: noted,
  set: noted,
  remove: noted,
});

/** The sleep function and the source of jitter for retries. */
export interface RetryTiming {
  readonly sleep: (ms: Millis) => Promise<void>;
  readonly random: Random;
}

export interface CollectionDeps extends RetryTiming {
  /** Called for each failure. The retry is automatic. */
  readonly failed: (error: WeaveError) => void;
}

/** Objects per page of a list. A pod has about 10 KB, so a page takes some megabytes while it is parsed. */
const pageSizeMax = 100;
/** A larger page is requested again with fewer objects, because the owner of a pod can inflate it to megabytes. */
const pageCharactersMax = 4 * 1024 * 1024;
const backoffMsFirst: Millis = 500;
const backoffMsMax: Millis = 30_000;
/** Each watch asks for a random timeout of one to two times this value, so that agents do not reconnect together. */
const watchSeconds = 240;
const watchGraceMs: Millis = 15_000;

/** Returns the delay before a retry. It doubles with each consecutive failure, and has a jitter of 50 to 100%. */
export function watchBackoffMs(failures: number, random: Random): Millis {
  const full = Math.min(backoffMsMax, backoffMsFirst * 2 ** Math.min(failures, 10));
  return full * (0.5 + randomFraction(random) / 2);
}

/**
 * Lists all objects of the collection, page by page.
 * @throws KUBE_VERSION_GONE if the list expired between two pages, so that the caller must start again; the other
 * errors of `ApiServer`
 */
export async function listAll<T extends KubeObject, Kept>(
  server: ApiServer,
  collection: Collection<T, Kept>,
): Promise<KubeList<Kept>> {
  const items: Kept[] = [];
  let pageSize = pageSizeMax;
  for (let next: string | undefined; ;) {
    const path = pathOf(collection, { limit: `${pageSize}`, ...(next !== undefined && { continue: next }) });
    let page: KubeList<T>;
    try {
      page = await server.call("GET", path, undefined, pageSize > 1 ? pageCharactersMax : undefined);
    } catch (error) {
      if (pageSize === 1 || !(error instanceof WeaveError) || error.code !== "KUBE_ANSWER_TOO_LONG") throw error;
      pageSize = Math.ceil(pageSize / 10);
      continue;
    }
    pageSize = Math.min(2 * pageSize, pageSizeMax);
    pushAll(
      items,
      page.items.map((object) => naming(object, () => collection.keep(object))),
    );
    next = page.metadata.continue;
    if (next === undefined || next === "") return { metadata: page.metadata, items };
  }
}

/** Runs `read`, and adds the object's name to the message of any exception that it throws. */
function naming<Result>(object: KubeObject, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    const { namespace, name }: { readonly namespace?: string; readonly name: string } = object.metadata;
    (error as Error).message = `object ${namespace ? `${namespace}/` : ""}${name}: ${(error as Error).message}`;
    throw error;
  }
}

interface Position<T, Kept> {
  readonly collection: Collection<T, Kept>;
  version: string;
}

/** Lists and then watches a collection, and passes each change to `listener`. Runs until `signal` aborts. */
export async function follow<T extends KubeObject, Kept>(
  server: ApiServer,
  wanted: Collection<T, Kept> | CustomCollection<T, Kept>,
  listener: CollectionListener<Kept>,
  { sleep, random, failed }: CollectionDeps,
  signal: AbortSignal,
): Promise<void> {
  let position: Position<T, Kept> | undefined;
  let failures = 0;
  while (!signal.aborted) {
    try {
      position ??= await list(server, wanted, listener);
      if (position !== undefined)
        for await (const seen of watch(server, position, listener, { random, signal })) {
          position.version = seen;
          failures = 0;
        }
      else if ("paths" in wanted) await wanted.mayAppear();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof WeaveError)) {
        // Report the exception instead of throwing it. All nodes get the same objects, so one unreadable object would
        // crash every router.
        position = undefined;
        const path = "paths" in wanted ? wanted.paths.join(" or ") : wanted.path;
        failed(kubeError("KUBE_ANSWER_INVALID", `cannot read ${path}: ${(error as Error).message}`, { path }, error));
      } else if (error.code === "KUBE_VERSION_GONE" || isNotServed(wanted, error)) position = undefined;
      else failed(error);
    }
    // Wait after a normal end too, in case the server ends every watch at once.
    await sleep(watchBackoffMs(failures++, random));
  }
}

/**
 * Passes all objects to the listener, and returns the position from which to watch. Returns undefined for a custom
 * resource that the API server does not serve.
 */
async function list<T extends KubeObject, Kept>(
  server: ApiServer,
  wanted: Collection<T, Kept> | CustomCollection<T, Kept>,
  listener: CollectionListener<Kept>,
): Promise<Position<T, Kept> | undefined> {
  for (const path of "paths" in wanted ? wanted.paths : [wanted.path]) {
    const collection = { ...wanted, path };
    try {
      const { items, metadata } = await listAll(server, collection);
      listener.replace(items);
      return { collection, version: metadata.resourceVersion ?? "" };
    } catch (error) {
      if (!isNotServed(wanted, error)) throw error;
    }
  }
  listener.replace([]);
  return undefined;
}

/**
 * Whether the error means that a custom resource is not installed. A 404 is reliable: an API server that is starting
 * answers 503 until it has read the CRDs.
 */
function isNotServed(wanted: object, error: unknown): boolean {
  return "paths" in wanted && error instanceof WeaveError && error.facts["status"] === 404;
}

/** Passes events to the listener, and yields each version from which a later watch can resume. */
async function* watch<T extends KubeObject, Kept>(
  server: ApiServer,
  { collection, version }: Position<T, Kept>,
  listener: CollectionListener<Kept>,
  { random, signal }: { readonly random: Random; readonly signal: AbortSignal },
): AsyncGenerator<string> {
  const seconds = Math.round(watchSeconds * (1 + randomFraction(random)));
  const path = pathOf(collection, {
    watch: "1",
    allowWatchBookmarks: "true",
    resourceVersion: version,
    timeoutSeconds: `${seconds}`,
  });
  const limit = AbortSignal.any([signal, AbortSignal.timeout(seconds * 1_000 + watchGraceMs)]);
  for await (const { type, object } of server.stream<WatchEvent<T>>(path, limit)) {
    if (type === "ERROR") {
      const { code = 500, message = "the watch failed" } = object as Status;
      throw apiServerError(code, message, collection.path);
    }
    if (type === "DELETED") naming(object, () => listener.remove(collection.keep(object)));
    else if (type !== "BOOKMARK") naming(object, () => listener.set(collection.keep(object)));
    if (object.metadata.resourceVersion !== undefined) yield object.metadata.resourceVersion;
  }
}

function pathOf({ path, query }: Collection<never, unknown>, more: Readonly<Record<string, string>>): string {
  return `${path}?${new URLSearchParams({ ...query, ...more }).toString()}`;
}
