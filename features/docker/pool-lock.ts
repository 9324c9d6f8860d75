/**
 * Docker asks for a network's IPv4 pool, then for its IPv6 pool, and neither request names the network. So networks are
 * created one at a time: an IPv4 pool is given only when the network of the previous one is complete.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { oneAtATime } from "../../host/serialize.ts";

/**
 * The lock expires after this time, because it may never be released: Docker may exit during a creation, or give the
 * pool to another network driver. The time must stay below the 30 seconds that Docker waits for its plugin.
 */
const lockMsMax: Millis = 5_000;

interface Pool {
  readonly id: string;
  /** The pool's subnet, or undefined if the network has no `--subnet`. */
  readonly subnet: Cidr | undefined;
}

export class PoolLock {
  /** The IPv4 pool that was given last. */
  latest: Pool | undefined;
  readonly #clock: Pick<Clock, "after">;
  readonly #serialize = oneAtATime();
  #end = () => {};
  /** The results of `begin` for the pools that hold the lock or wait for it, keyed by the pool's id. */
  readonly #begun = new Map<string, Promise<void>>();

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /**
   * Resolves when this pool holds the lock. If `signal` has aborted by then, because Docker hung up, it resolves
   * without the lock. A repeated request shares the lock of the first.
   */
  async begin(pool: Pool, signal: AbortSignal): Promise<void> {
    const earlier = this.#begun.get(pool.id);
    if (earlier !== undefined) {
      await earlier;
      // The first request has no lock if Docker hung up on it.
      return this.#begun.get(pool.id) === earlier ? undefined : this.begin(pool, signal);
    }
    const begun = Promise.withResolvers<void>();
    this.#begun.set(pool.id, begun.promise);
    void this.#serialize(async () => {
      if (!signal.aborted) {
        const { promise, resolve } = Promise.withResolvers<void>();
        const cancel = this.#clock.after(lockMsMax, resolve);
        this.latest = pool;
        this.#end = resolve;
        begun.resolve();
        await promise;
        cancel();
      }
      this.#begun.delete(pool.id);
      begun.resolve();
    });
    return begun.promise;
  }

  /**
   * Releases the lock when Docker has all pools of the network, or has given up. `name` is the pool's id or subnet, so
   * that a late call cannot release the next pool's lock.
   */
  end(name: string | undefined): void {
    const { id, subnet } = this.latest ?? {};
    if (name === id || (subnet !== undefined && name === formatCidr(subnet))) this.#end();
  }
}
