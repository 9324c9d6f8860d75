/**
 * Referrals are addresses of other peers, which a peer at its connection limit sends with its refusal. They are used
 * while this host has no neighbour. Each is tried once, and not again for `triedForMs`, because two full peers may
 * refer to each other.
 */
import { type Endpoint, formatEndpoint, parseHostPort } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { alternativesMax } from "../wire.ts";
import { type DialDestination, destination, isLiteral } from "./destination.ts";

const keptMax = 16;
const triedForMs = 60_000;
const triedMax = 256;

export class Referrals {
  readonly #defaultPort: number;
  readonly #destinations = new Map<string, DialDestination>();
  readonly #triedAt = new Map<string, Millis>();

  constructor(defaultPort: number) {
    this.#defaultPort = defaultPort;
  }

  get destinations(): Iterable<DialDestination> {
    return this.#destinations.values();
  }

  /** Adds the referred addresses as destinations. `isOurs` tells whether an endpoint leads back to this router. */
  add(now: Millis, texts: readonly string[], isOurs: (endpoint: string) => boolean): void {
    for (const [text, at] of this.#triedAt) if (now >= at + triedForMs) this.#triedAt.delete(text);
    for (const text of texts.slice(0, alternativesMax)) {
      const endpoint = parseHostPort(text, this.#defaultPort);
      if (!endpoint || !isLiteral(endpoint.host) || this.#destinations.size >= keptMax) continue;
      const key = formatEndpoint(endpoint);
      if (isOurs(key) || this.#triedAt.has(key) || this.#triedAt.size >= triedMax) continue;
      this.#triedAt.set(key, now);
      this.#destinations.set(key, destinationAt(now, endpoint));
    }
  }

  forget(tried: DialDestination): void {
    for (const [key, known] of this.#destinations) if (known === tried) this.#destinations.delete(key);
  }

  /** Forgets all referrals. Call it when this host has gained a neighbour. */
  clear(): void {
    this.#destinations.clear();
    this.#triedAt.clear();
  }
}

function destinationAt(now: Millis, endpoint: Endpoint): DialDestination {
  const added = destination(now, undefined, undefined, now);
  added.candidates = [endpoint];
  return added;
}
