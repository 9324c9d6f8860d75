/**
 * Finds the publishing hosts that have failed, so that their UDP flows may move to another one (decision 0162). A host counts as failed
 * only if the datapath has no working path to it. The datapath's heartbeats are authenticated from end to end, and need no router.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { DatapathPeerStatus } from "../../datapath/datapath-types.ts";
import type { FeatureContext } from "../feature.ts";

type HealthDeps = Pick<FeatureContext, "self" | "clock"> & {
  readonly datapath: { status(): { readonly peers: readonly Pick<DatapathPeerStatus, "key" | "candidates">[] } };
};

const roundMs: Millis = 500;
/** The datapath needs about 2 s to replace a dead path by a relay. It is a count, so that a stalled router blames no host. */
const silentRoundsMax = 5;
/** A router that has just started knows no peers, although their packets pass. */
const startMs: Millis = 30_000;

export class GatewayHealth {
  readonly #deps: HealthDeps;
  readonly #changed: () => void;
  readonly #startedAt: Millis;
  /** For each watched host, the consecutive rounds without a path. */
  #silentRounds = new Map<PeerKey, number>();
  #cancelRound: (() => void) | undefined;

  /** `changed` is called when a watched host has failed or is back. */
  constructor(deps: HealthDeps, changed: () => void) {
    this.#deps = deps;
    this.#changed = changed;
    this.#startedAt = deps.clock.now();
  }

  /** Replaces the watched hosts. Without any there is no timer. */
  watch(hosts: readonly PeerKey[]): void {
    const others = hosts.filter((host) => host !== this.#deps.self);
    this.#silentRounds = new Map(others.map((host) => [host, this.#silentRounds.get(host) ?? 0]));
    if (others.length > 0) this.#cancelRound ??= this.#deps.clock.after(roundMs, () => this.#round());
    else {
      this.#cancelRound?.();
      this.#cancelRound = undefined;
    }
  }

  /** False for a host that is not watched. */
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
    if (hasChanged) this.#changed();
  }
}

/** An idle path counts, because the container's first response to a client makes the datapath test it. */
function hasPath({ candidates }: Pick<DatapathPeerStatus, "candidates">): boolean {
  return candidates.some(({ state, isSilent }) => ["in-use", "ready", "idle"].includes(state) && !isSilent);
}
