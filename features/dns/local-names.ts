/**
 * The names that a container sees on networks of Docker's own drivers. These names take precedence over the mesh's
 * names, because any member could otherwise hijack a name such as `db` on a private network
 * (features/dns/README.md#the-owner-of-a-name). Docker reports a container's networks only after its first process has
 * started, so the first responses wait for that report.
 */
import type { Clock } from "../../base/time.ts";
import { ClientQuota } from "./client-quota.ts";

/**
 * Looks up a name on a container's own Docker networks. The name is in lower case, without the mesh's domain. Returns
 * the name's addresses, which are empty for a stopped container. Returns "link" if only Docker's resolver knows the
 * addresses, and undefined if the name is not on these networks.
 */
export type LocalLookUp = (name: string) => readonly string[] | "link" | undefined;

/** How long a query waits for Docker's report on its container. DNS clients give up after 5 seconds. */
const waitMsMax = 4_000;
/** The maximum number of queries, of all containers together, that wait for Docker's reports. */
const waitingMax = 1_024;

/** The local names of each container. Containers are identified by the id of their Docker sandbox. */
export class LocalNames {
  readonly #lookUps = new Map<string, LocalLookUp>();
  readonly #awaited = new Map<string, PromiseWithResolvers<void>>();
  readonly #waiting = new ClientQuota(waitingMax);
  readonly #clock: Pick<Clock, "after">;

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /** Returns the container's look-up function, or undefined if Docker has not reported the container yet. */
  of(sandbox: string): LocalLookUp | undefined {
    return this.#lookUps.get(sandbox);
  }

  /** Sets the container's look-up function, and wakes its waiting queries. Pass undefined to forget the container. */
  set(sandbox: string, lookUp: LocalLookUp | undefined): void {
    if (lookUp === undefined) this.#lookUps.delete(sandbox);
    else this.#lookUps.set(sandbox, lookUp);
    this.#awaited.get(sandbox)?.resolve();
  }

  /** Waits until Docker has reported the container. Returns false after a timeout, or if too many queries wait. */
  async areReported(sandbox: string): Promise<boolean> {
    const leave = this.#waiting.take(sandbox);
    if (leave === undefined) return false;
    const awaited = this.#awaited.get(sandbox) ?? Promise.withResolvers<void>();
    if (!this.#awaited.has(sandbox)) this.#clock.after(waitMsMax, awaited.resolve);
    this.#awaited.set(sandbox, awaited);
    await awaited.promise;
    this.#awaited.delete(sandbox);
    leave();
    return this.#lookUps.has(sandbox);
  }
}
