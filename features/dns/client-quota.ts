/**
 * Limits how many connections, or forwarded queries, each client has at once. A client may hold as many slots as are
 * still free. So a client that takes all it can gets half of the slots, and the next client still finds some. Source:
 * Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches" (1998), with the factor 1.
 */
export class ClientQuota {
  /** The number of slots that each client holds. */
  readonly #taken = new Map<string, number>();
  #free: number;

  /** @param count the number of slots for all clients together */
  constructor(count: number) {
    this.#free = count;
  }

  /**
   * Takes one slot for the client, and returns a function that releases it and must be called exactly once. Returns
   * undefined if the client has used up its share.
   */
  take(client: string): (() => void) | undefined {
    const own = this.#taken.get(client) ?? 0;
    if (own >= this.#free) return undefined;
    this.#taken.set(client, own + 1);
    this.#free--;
    return () => {
      const left = (this.#taken.get(client) ?? 0) - 1;
      if (left > 0) this.#taken.set(client, left);
      else this.#taken.delete(client);
      this.#free++;
    };
  }
}
