/**
 * Docker asks for a network's IPv4 pool, then for its IPv6 pool, and neither request names the network. So networks are
 * created one at a time: an IPv4 pool is given only when the network of the previous one is complete.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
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
  readonly #serialize = oneAtATime();
  #end = () => {};

  /**
   * Resolves when this pool holds the lock. If `signal` has aborted by then, because Docker hung up, it resolves
   * without the lock.
   */
  begin(pool: Pool, signal: AbortSignal): Promise<void> {
    return new Promise((begun) => {
      void this.#serialize(async () => {
        if (signal.aborted) return begun();
        const { promise, resolve } = Promise.withResolvers<void>();
        const timer = setTimeout(resolve, lockMsMax).unref();
        this.latest = pool;
        this.#end = resolve;
        begun();
        await promise;
        clearTimeout(timer);
      });
    });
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
