/**
 * Lists all objects of a kind page by page, then watches them from the list's version. A broken watch resumes at its
 * last version; if that is too old (410 Gone), the objects are listed again. While the API server is unreachable the
 * listener is not called.
 */
import { WeaveError } from "../base/error.ts";
import { type Random, randomFraction } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { ApiServer } from "./api-server.ts";
import { kubeError, refusal } from "./error.ts";
import type { KubeList, KubeObject, Status, WatchEvent } from "./objects.ts";

export interface Collection<T, Kept> {
  /** `/api/v1/nodes`. */
  readonly path: string;
  /** `fieldSelector`, and so on. */
  readonly query?: Readonly<Record<string, string>>;
  /** Extracts the needed fields. Whole objects are large, so only one page of them is in memory at a time. */
  readonly keep: (object: T) => Kept;
}

/**
 * A custom resource, whose definition (CRD) may be installed and removed at any time. While the API server answers 404 at
 * all its paths it has no objects, and it is listed again after `mayAppear`. No other failure means that.
 */
export interface CustomCollection<T, Kept> extends Omit<Collection<T, Kept>, "path"> {
  /** One for each version; the first that is served counts. */
  readonly paths: readonly string[];
  readonly mayAppear: () => Promise<void>;
}

export interface Listener<Kept> {
  /** Replaces all objects. */
  replace(objects: readonly Kept[]): void;
  set(object: Kept): void;
  remove(object: Kept): void;
}

export const onAnyChange = (noted: () => void): Listener<unknown> => ({ replace: noted, set: noted, remove: noted });

/** How the agent waits. */
export interface Pacing {
  readonly sleep: (ms: Millis) => Promise<void>;
  readonly random: Random;
}

export interface Surroundings extends Pacing {
  /** Called for each failure. The retry is automatic. */
  readonly failed: (error: WeaveError) => void;
}

/** Pods of 10 KB each: a page is some megabytes while it is read. */
const pageSize = 100;
const backoffMsFirst: Millis = 500;
const backoffMsMax: Millis = 30_000;
/** The server ends a watch after one to two times this, so that agents do not all reconnect together. */
const watchSeconds = 240;
const watchGraceMs: Millis = 15_000;

/** Half of it to all of it is waited, doubled with each failure in a row. */
export function backoffMs(failures: number, random: Random): Millis {
  const full = Math.min(backoffMsMax, backoffMsFirst * 2 ** Math.min(failures, 10));
  return full * (0.5 + randomFraction(random) / 2);
}

/** Every object, by pages. A list that grew too old between two pages begins again with the caller. */
export async function listAll<T extends KubeObject, Kept>(
  server: ApiServer,
  collection: Collection<T, Kept>,
): Promise<KubeList<Kept>> {
  const items: Kept[] = [];
  for (let next: string | undefined; ; ) {
    const page = await server.call<KubeList<T>>(
      "GET",
      pathOf(collection, { limit: `${pageSize}`, ...(next !== undefined && { continue: next }) }),
    );
    items.push(...page.items.map((object) => naming(object, () => collection.keep(object))));
    next = page.metadata.continue;
    if (next === undefined || next === "") return { metadata: page.metadata, items };
  }
}

/** Adds the object's name to an exception of `read`. */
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

/** Runs until `signal` aborts. */
export async function follow<T extends KubeObject, Kept>(
  server: ApiServer,
  wanted: Collection<T, Kept> | CustomCollection<T, Kept>,
  listener: Listener<Kept>,
  { sleep, random, failed }: Surroundings,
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
        // All nodes get the same objects, so an exception would end all routers.
        position = undefined;
        const path = "paths" in wanted ? wanted.paths.join(" or ") : wanted.path;
        failed(kubeError("KUBE_ANSWER_INVALID", `cannot read ${path}: ${(error as Error).message}`, { path }, error));
      } else if (error.code === "KUBE_VERSION_GONE" || isNotServed(wanted, error)) position = undefined;
      else failed(error);
    }
    // Wait after a normal end too, in case the server ends every watch at once.
    await sleep(backoffMs(failures++, random));
  }
}

/** Gives the listener all objects. Undefined: a custom resource that is not served, so there is nothing to watch. */
async function list<T extends KubeObject, Kept>(
  server: ApiServer,
  wanted: Collection<T, Kept> | CustomCollection<T, Kept>,
  listener: Listener<Kept>,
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

/** An API server that starts answers 503, not 404, until it has read the definitions. */
function isNotServed(wanted: object, error: unknown): boolean {
  return "paths" in wanted && error instanceof WeaveError && error.facts["status"] === 404;
}

/** Passes events to the listener, and yields each version from which a later watch can resume. */
async function* watch<T extends KubeObject, Kept>(
  server: ApiServer,
  { collection, version }: Position<T, Kept>,
  listener: Listener<Kept>,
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
      throw refusal(code, message, collection.path);
    }
    if (type === "DELETED") naming(object, () => listener.remove(collection.keep(object)));
    else if (type !== "BOOKMARK") naming(object, () => listener.set(collection.keep(object)));
    if (object.metadata.resourceVersion !== undefined) yield object.metadata.resourceVersion;
  }
}

function pathOf({ path, query }: Collection<never, unknown>, more: Readonly<Record<string, string>>): string {
  return `${path}?${new URLSearchParams({ ...query, ...more }).toString()}`;
}
