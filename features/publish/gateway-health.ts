/**
 * Finds the publishing hosts that have failed, so that their UDP flows may move to another one
 * (features/publish/README.md#moving-a-port-or-a-flow). A host counts as failed only if the datapath has no working
 * path to it. The datapath's heartbeats are authenticated from end to end, and need no router.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Input, Revision } from "../../base/input.ts";
import type { Millis } from "../../base/time.ts";
import type { DatapathPeerStatus } from "../../datapath/datapath-types.ts";
import type { FeatureContext } from "../feature.ts";

type HealthDeps = Pick<FeatureContext, "self" | "clock"> & {
  readonly datapath: { status(): { readonly peers: readonly Pick<DatapathPeerStatus, "key" | "candidates">[] } };
};

const roundMs: Millis = 500;
/**
 * A host has failed after more than this many rounds without a path. The datapath needs about 2 s to replace a dead
 * path with a relay. Rounds are counted instead of time, so that a stalled router declares no host failed.
 */
const silentRoundsMax = 5;
/**
 * For this time after the router's start, an unknown peer does not count as silent. A new router knows no peers yet,
 * although their packets still pass.
 */
const startMs: Millis = 30_000;

export class GatewayHealth {
  readonly #revision = new Revision();
  /** Advances when a watched host has failed or has recovered. */
  readonly revision: Input<number> = this.#revision;
  readonly #deps: HealthDeps;
  readonly #startedAt: Millis;
  /** For each watched host, the consecutive rounds without a path. */
  #silentRounds = new Map<PeerKey, number>();
  #cancelRound: (() => void) | undefined;

  constructor(deps: HealthDeps) {
    this.#deps = deps;
    this.#startedAt = deps.clock.now();
  }

  /** Replaces the set of watched hosts. An empty list stops the timer. */
  watch(hosts: readonly PeerKey[]): void {
    const others = hosts.filter((host) => host !== this.#deps.self);
    this.#silentRounds = new Map(others.map((host) => [host, this.#silentRounds.get(host) ?? 0]));
    if (others.length > 0) this.#cancelRound ??= this.#deps.clock.after(roundMs, () => this.#round());
    else {
      this.#cancelRound?.();
      this.#cancelRound = undefined;
    }
  }

  /** Whether the datapath has had no path to the host for about 3 s. Always false for a host that is not watched. */
  hasFailed(host: PeerKey): boolean {
    return (this.#silentRounds.get(host) ?? 0) > silentRoundsMax;
  }

  #round(): void {
    const { clock, datapath } = this.#deps;
    this.#cancelRound = clock.after(roundMs, () => this.#round());
    const { peers } = datapath.status();
    let hasChanged = false;
    for (const [host, rounds] of this.#silentRounds) {
      const peer = peers.find(({ key }) => key === host);
      const isSilent = peer === undefined ? clock.now() - this.#startedAt > startMs : !hasPath(peer);
      const hadFailed = this.hasFailed(host);
      this.#silentRounds.set(host, isSilent ? rounds + 1 : 0);
      hasChanged ||= hadFailed !== this.hasFailed(host);
    }
    if (hasChanged) this.#revision.advance();
  }
}

/**
 * Whether the datapath has a usable path to the peer. An idle path counts as usable, because the container's first
 * response to a client makes the datapath test that path.
 */
function hasPath({ candidates }: Pick<DatapathPeerStatus, "candidates">): boolean {
  return candidates.some(({ state, isSilent }) => ["in-use", "ready", "idle"].includes(state) && !isSilent);
}
