/**
 * Limits how many connections, or forwarded queries, each client has at once. A client may take as many as are still free, so one
 * that takes all it can gets half of them and the next one still finds some. After Choudhury and Hahne, "Dynamic Queue Length
 * Thresholds for Shared-Memory Packet Switches" (1998), with the factor 1.
 */
export class ClientQuota {
  /** By client: how many it has. */
  readonly #taken = new Map<string, number>();
  #free: number;

  /** `count`: of all clients. */
  constructor(count: number) {
    this.#free = count;
  }

  /** Takes one. Returns a function that gives it back, to be called once; undefined: the client has its share. */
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
