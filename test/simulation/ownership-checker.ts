/**
 * After every event: the spaces from which running hosts would allocate do not overlap, and all are of one mesh. Only
 * hosts whose ring changed are checked again, so such an event costs O(hosts) and others cost nothing.
 */
import { formatIpv4 } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { Millis } from "../../base/time.ts";
import type { Range } from "../../ipam-crdt/range.ts";
import type { Excuses } from "./excuses.ts";
import type { Host } from "./host.ts";

interface Owned {
  readonly at: Millis;
  readonly mesh: string | undefined;
  /** By its own ring. */
  readonly ranges: readonly Range[];
  /** False while it checks its store, and after its ejection. */
  readonly assigns: boolean;
}

/** The world's. */
interface OwnershipDeps {
  readonly time: { readonly now: Millis };
  readonly excuses: Excuses;
  violate(rule: string): void;
}

const nothing: Owned = { at: 0, mesh: undefined, ranges: [], assigns: false };

export class OwnershipChecker {
  /** How often one host's ranges were compared with all others. */
  looks = 0;
  readonly #deps: OwnershipDeps;
  readonly #owned = new Map<Host, Owned>();
  readonly #changed = new Set<Host>();
  /** Each host's earlier spaces, oldest first. */
  readonly #before = new Map<Host, Owned[]>();

  constructor(deps: OwnershipDeps) {
    this.#deps = deps;
  }

  changed(host: Host): void {
    this.#changed.add(host);
  }

  /**
   * All ranges that the host owned at some moment from then on. If it forgets that it gave a part away, it takes that
   * part for its own.
   */
  rangesSince(host: Host, at: Millis): readonly Range[] {
    const owned = [...(this.#before.get(host) ?? []), this.#owned.get(host) ?? nothing];
    const first = owned.findLastIndex((one) => one.at <= at);
    return owned.slice(Math.max(0, first)).flatMap(({ ranges }) => ranges);
  }

  check(): void {
    if (this.#changed.size === 0) return;
    for (const host of this.#changed) this.#note(host, ownedBy(host, this.#deps.time.now));
    for (const host of this.#changed) this.#compare(host);
    this.#changed.clear();
  }

  #note(host: Host, owned: Owned): void {
    const last = this.#owned.get(host);
    this.#owned.set(host, owned);
    // The original owns the same space, now or when it gets the records, and may never learn how its clone uses it.
    if (host.launch.spare && host.running && owned.ranges !== last?.ranges)
      this.#deps.excuses.excuse(host, owned.ranges);
    if (last && last.ranges !== owned.ranges) this.#before.set(host, [...(this.#before.get(host) ?? []), last]);
  }

  #compare(host: Host): void {
    const own = this.#owned.get(host) ?? nothing;
    if (own.mesh === undefined) return;
    this.looks++;
    for (const [other, theirs] of this.#owned) {
      if (other === host || theirs.mesh === undefined) continue;
      const pair = `${host.name} and ${other.name}`;
      if (theirs.mesh !== own.mesh) this.#deps.violate(`${pair} are of different meshes`);
      const shared = own.assigns && theirs.assigns ? overlapOf(own.ranges, theirs.ranges) : undefined;
      if (shared === undefined || this.#deps.excuses.covers(shared)) continue;
      this.#deps.violate(`${pair} both own ${formatIpv4(shared)}`);
    }
  }
}

function ownedBy(host: Host, at: Millis): Owned {
  const ipam = host.ipam;
  if (!ipam?.meshId) return { ...nothing, at };
  const mesh = toHex(ipam.meshId);
  const assigns = (ipam.state === "ready" || ipam.state === "unconfirmed") && !(host.ejected && host.leaving);
  return { at, mesh, ranges: ipam.owned, assigns };
}

/** The first address that is in both; both are sorted. */
function overlapOf(a: readonly Range[], b: readonly Range[]): number | undefined {
  for (let i = 0, j = 0; i < a.length && j < b.length; ) {
    const [left, right] = [a[i] as Range, b[j] as Range];
    const start = Math.max(left.start, right.start);
    if (start < Math.min(left.end, right.end)) return start;
    if (left.end <= right.end) i++;
    else j++;
  }
  return undefined;
}
