/**
 * Docker asks for a network's IPv4 pool, then for its IPv6 pool, and neither request names the network. So networks are created one
 * at a time: an IPv4 pool is given only when the network of the previous one is complete.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { oneAtATime } from "../../host/serialize.ts";

/** Docker may end during a creation, or give the pool to another network driver. It waits 30 seconds for its plugin. */
const lockMsMax: Millis = 5_000;

interface Pool {
  readonly id: string;
  /** Undefined: the network has no `--subnet`. */
  readonly subnet: Cidr | undefined;
}

export class PoolLock {
  /** The IPv4 pool that was given last. */
  latest: Pool | undefined;
  readonly #serialize = oneAtATime();
  #end = () => {};

  /** Returns when this pool has the lock. `signal`: Docker has hung up, so the lock is not taken. */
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

  /** Docker has all pools of the network, or has given up. `name`: the pool's id or subnet. A late call does not release the next pool's lock. */
  end(name: string | undefined): void {
    const { id, subnet } = this.latest ?? {};
    if (name === id || (subnet !== undefined && name === formatCidr(subnet))) this.#end();
  }
}
