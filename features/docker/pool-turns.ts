/**
 * Docker asks for a network's IPv4 pool, then for its IPv6 pool, and neither request names the network. So networks are created one
 * at a time: an IPv4 pool is given only when the network of the previous one is complete.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { oneAtATime } from "../../host/turns.ts";

/** Docker may end during a creation, or give the pool to another network driver. It waits 30 seconds for its plugin. */
const turnMsMax: Millis = 5_000;

interface Pool {
  readonly id: string;
  /** Undefined: the network has no `--subnet`. */
  readonly subnet: Cidr | undefined;
}

export class PoolTurns {
  /** The IPv4 pool that was given last. */
  latest: Pool | undefined;
  readonly #inTurn = oneAtATime();
  #end = () => {};

  /** Returns when it is this pool's turn. `signal`: Docker has hung up, so the turn is skipped. */
  begin(pool: Pool, signal: AbortSignal): Promise<void> {
    return new Promise((begun) => {
      void this.#inTurn(async () => {
        if (signal.aborted) return begun();
        const { promise, resolve } = Promise.withResolvers<void>();
        const timer = setTimeout(resolve, turnMsMax).unref();
        this.latest = pool;
        this.#end = resolve;
        begun();
        await promise;
        clearTimeout(timer);
      });
    });
  }

  /** Docker has all pools of the network, or has given up. `name`: the pool's id or subnet. A late call does not end the next turn. */
  end(name: string | undefined): void {
    const { id, subnet } = this.latest ?? {};
    if (name === id || (subnet !== undefined && name === formatCidr(subnet))) this.#end();
  }
}
