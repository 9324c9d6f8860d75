/**
 * Decides when this host may share its multicast groups again. Any container can change them at will, and must not use
 * up the budget that other hosts give this host (gossip/budgets.ts). Pure.
 */
import { Pacing } from "../../base/pacing.ts";
import type { Millis } from "../../base/time.ts";
import type { NetworkGroups } from "../../datapath/process-messages.ts";
import { Budgets, type Rate, rates, signatureCost } from "../../gossip/budgets.ts";

/** Enough for a list of the largest size every second. */
const rate: Rate = { burst: rates.smallAuthor.burst / 16, perSecond: (3 * rates.smallAuthor.perSecond) / 8 };
/** The longest IPv6 address in a JSON list, in bytes. */
const groupCost = 42;

export class SharePacing {
  /** Merges bursts. It does not limit the rate, because it never slows changes that are over 100 ms apart. */
  readonly #bursts = new Pacing({ leastMs: 50, mostMs: 1_000, mostPerPeerMs: 10 });
  readonly #budget = new Budgets<"own">();

  get notBefore(): Millis {
    return Math.max(this.#bursts.notBefore, this.#budget.exceededUntil("own"));
  }

  /** Records that these groups were shared at `now`. */
  took(now: Millis, networks: readonly NetworkGroups[] = [], peers = 0): void {
    const count = networks.reduce((sum, { groups = [] }) => sum + 1 + groups.length, 0);
    this.#bursts.took(now, peers);
    this.#budget.charge(now, "own", signatureCost + groupCost * count, rate);
  }
}
