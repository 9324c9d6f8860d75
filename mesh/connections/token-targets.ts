/**
 * The targets that came from a token, and not from this host's user (decision 0171). A token lists each address that may work, so
 * some lead nowhere, to a stranger, or to this host itself. They are dialled side by side; one that fails while the token's host is
 * reached at another address is neither dialled nor reported until that host is lost.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Destination } from "./destination.ts";

/** The first failure may be that of a dial from before the host was reachable at all. */
const failuresMax = 2;

export class TokenTargets {
  /** Each target with the host that answered there or announced the address, also before this launch. */
  readonly hosts = new Map<string, PeerKey | undefined>();
  /** The targets whose host was ejected, also those that the user named. */
  readonly ejected = new Set<string>();
  /** Failures in a row while the host was reached. */
  readonly #failures = new WeakMap<Destination, number>();
  readonly #isReached: (host: PeerKey) => boolean;
  readonly #hasNeighbour: () => boolean;
  readonly #self: PeerKey;

  constructor(self: PeerKey, isReached: (host: PeerKey) => boolean, hasNeighbour: () => boolean) {
    this.#self = self;
    this.#hasNeighbour = hasNeighbour;
    this.#isReached = isReached;
  }

  /** A token's only address is as good as one that the user named. */
  isOneOfSeveral(target: string): boolean {
    return this.hosts.size > 1 && this.hosts.has(target);
  }

  /**
   * Whether no other host answered at this target, and its host is reached otherwise. Without a known host, any host of the token
   * counts. If one of them was ejected, as a replaced server is, any neighbour counts in its place.
   */
  isRedundant({ target, peer }: Destination): boolean {
    const isOther = (host: PeerKey | undefined): host is PeerKey => host !== undefined && host !== this.#self;
    if (target === undefined || isOther(peer) || !this.hosts.has(target)) return false;
    const known = this.hosts.get(target);
    if (isOther(known)) return this.#isReached(known);
    if ([...this.hosts.keys()].some((other) => this.ejected.has(other))) return this.#hasNeighbour();
    return [...this.hosts.values()].filter(isOther).some(this.#isReached);
  }

  failed(at: Destination): void {
    if (this.isRedundant(at)) this.#failures.set(at, (this.#failures.get(at) ?? 0) + 1);
  }

  rests(at: Destination): boolean {
    if (!this.isRedundant(at)) this.#failures.delete(at);
    return (this.#failures.get(at) ?? 0) >= failuresMax;
  }
}
