/**
 * The targets that came from a token, and not from this host's user (docs/design/paths.md#a-hosts-addresses). A token
 * lists each address that may work, so some lead nowhere, to a stranger, or to this host itself. They are dialled in
 * parallel. A target that fails while the token's host is reached at another address is neither dialled nor reported
 * until that host is lost.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { DialDestination } from "./destination.ts";

/**
 * The number of failures after which a redundant target is suspended.
 * One is not enough, because the first dial may have begun before the host was reachable at all.
 */
const failuresMax = 2;

export class TokenTargets {
  /** For each target from a token, the host that answered there or announced the address, even before a restart. */
  readonly hosts = new Map<string, PeerKey | undefined>();
  /** The targets whose host was ejected, also those that the user named. */
  readonly ejected = new Set<string>();
  /** For each target, the number of consecutive failures while its host was reached at another address. */
  readonly #failures = new WeakMap<DialDestination, number>();
  readonly #isReached: (host: PeerKey) => boolean;
  readonly #hasNeighbour: () => boolean;
  readonly #self: PeerKey;

  constructor(self: PeerKey, isReached: (host: PeerKey) => boolean, hasNeighbour: () => boolean) {
    this.#self = self;
    this.#hasNeighbour = hasNeighbour;
    this.#isReached = isReached;
  }

  /**
   * Whether the target is one of several from tokens. A token's only address is treated as if the user had given it.
   */
  isOneOfSeveral(target: string): boolean {
    return this.hosts.size > 1 && this.hosts.has(target);
  }

  /**
   * Whether a token's target is unnecessary: no host but this one has answered there, and the host that the target
   * belongs to is reached at another address. If that host is unknown, it is enough to reach any host of the token. If
   * it is unknown and one of the token's hosts was ejected, such as a replaced server, any neighbour is enough.
   */
  isRedundant({ target, peer }: DialDestination): boolean {
    const isOther = (host: PeerKey | undefined): host is PeerKey => host !== undefined && host !== this.#self;
    if (target === undefined || isOther(peer) || !this.hosts.has(target)) return false;
    const known = this.hosts.get(target);
    if (isOther(known)) return this.#isReached(known);
    if ([...this.hosts.keys()].some((tokenTarget) => this.ejected.has(tokenTarget))) return this.#hasNeighbour();
    return [...this.hosts.values()].filter(isOther).some(this.#isReached);
  }

  failed(destination: DialDestination): void {
    if (this.isRedundant(destination)) this.#failures.set(destination, (this.#failures.get(destination) ?? 0) + 1);
  }

  /** Whether the target is suspended, because it keeps failing while its host is reached at another address. */
  rests(destination: DialDestination): boolean {
    if (!this.isRedundant(destination)) this.#failures.delete(destination);
    return (this.#failures.get(destination) ?? 0) >= failuresMax;
  }
}
