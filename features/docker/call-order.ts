/**
 * Orders Docker's calls, so that a repeated or late call sees the complete result of the calls before it
 * (features/docker/README.md#repeated-and-late-calls).
 */
import type { Clock, Millis } from "../../base/time.ts";
import { queuesByName } from "../../host/serialize.ts";
import type { AddressOwner } from "../containers/owners.ts";

/**
 * How long a new address waits for its `CreateEndpoint`, which normally follows within milliseconds. A `ReleaseAddress`
 * may be delayed by this time, so it must stay below the 30 seconds that Docker waits for its plugin.
 */
const pendingMsMax: Millis = 5_000;

export class CallOrder {
  readonly #clock: Clock;
  readonly #onAbandoned: (owner: AddressOwner) => void;
  readonly #endpoints = queuesByName();
  readonly #addresses = queuesByName();
  /** The addresses for which Docker has not called `CreateEndpoint` yet, keyed by their owner's container id. */
  readonly #pending = new Map<string, { readonly ended: Promise<void>; readonly end: () => void }>();

  /** @param onAbandoned called with the owner of an address for which no `CreateEndpoint` came in time */
  constructor(clock: Clock, onAbandoned: (owner: AddressOwner) => void) {
    this.#clock = clock;
    this.#onAbandoned = onAbandoned;
  }

  /** Runs `work` after the earlier calls for this endpoint. `work` may call `forAddress`, but not the reverse. */
  forEndpoint<T>(endpoint: string, work: () => Promise<T>): Promise<T> {
    return this.#endpoints(endpoint, work);
  }

  /** Runs `work` after the earlier calls for this IPv4 address, or at once if there is no address. */
  forAddress<T>(address: number | undefined, work: () => Promise<T>): Promise<T> {
    return address === undefined ? work() : this.#addresses(String(address), work);
  }

  /** Marks the owner's address as *pending*: Docker has been given it, and its `CreateEndpoint` is due. */
  beginPending(owner: AddressOwner): void {
    if (this.isPending(owner)) return;
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const cancel = this.#clock.after(pendingMsMax, () => {
      this.endPending(owner);
      this.#onAbandoned(owner);
    });
    const end = () => {
      cancel();
      resolve();
    };
    this.#pending.set(owner.container, { ended, end });
  }

  endPending({ container }: AddressOwner): void {
    this.#pending.get(container)?.end();
    this.#pending.delete(container);
  }

  isPending({ container }: AddressOwner): boolean {
    return this.#pending.has(container);
  }

  /** Resolves when the owner's address is not pending. */
  async awaitPending({ container }: AddressOwner): Promise<void> {
    await this.#pending.get(container)?.ended;
  }
}
