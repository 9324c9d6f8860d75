/**
 * Docker asks for a network's IPv4 pool, then for its IPv6 pool, and neither request names the network. So networks are created one
 * at a time: an IPv4 pool is given only when the network of the previous one is complete.
 */
import type { Cidr } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { oneAtATime } from "../../host/turns.ts";

/** Docker may end in the middle of a creation. It waits 30 seconds for its plugin. */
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

  /** Returns when it is this pool's turn. */
  begin(pool: Pool): Promise<void> {
    return new Promise((begun) => {
      void this.#inTurn(async () => {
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

  /** Docker has all pools of the network, or has given up. */
  end(): void {
    this.#end();
  }
}
