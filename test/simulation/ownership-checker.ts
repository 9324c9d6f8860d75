/**
 * After every event: the spaces from which running hosts would allocate do not overlap, and all are of one mesh. Only
 * hosts whose ring changed are checked again, so such an event costs O(hosts) and others cost nothing.
 */
import { formatIpv4 } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { Millis } from "../../base/time.ts";
import { declaredNetworks } from "../../features/networks/mesh-networks.ts";
import { usableRanges } from "../../ipam-crdt/address-rights.ts";
import { mergeRanges, type Range, rangeOfCidr, without } from "../../ipam-crdt/range.ts";
import { common, type Excuses } from "./excuses.ts";
import type { Host } from "./host.ts";

interface Owned {
  readonly mesh: string | undefined;
  /** By its own ring. */
  readonly ranges: readonly Range[];
  /** False while it checks its store or is fenced, and after its ejection. */
  readonly assigns: boolean;
}

/** The world's. */
interface OwnershipDeps {
  readonly time: { readonly now: Millis };
  readonly excuses: Excuses;
  readonly operator: { hasDismissedAdmitterOf(host: Host): boolean };
  excuseForgotten(host: Host): void;
  violate(rule: string): void;
}

const nothing: Owned = { mesh: undefined, ranges: [], assigns: false };

export class OwnershipChecker {
  readonly #deps: OwnershipDeps;
  readonly #owned = new Map<Host, Owned>();
  readonly #changed = new Set<Host>();
  /** Each host's ranges when its router last ran. */
  readonly #last = new Map<Host, readonly Range[]>();
  readonly #losses: { readonly host: Host; readonly at: Millis; readonly ranges: readonly Range[] }[] = [];

  constructor(deps: OwnershipDeps) {
    this.#deps = deps;
  }

  changed(host: Host): void {
    this.#changed.add(host);
  }

  /** The ranges that the host lost from then on, and those of `stored` that it does not own any more. */
  lostSince(host: Host, at: Millis, stored: readonly Range[]): readonly Range[] {
    const losses = this.#losses.filter((one) => one.host === host && one.at >= at);
    return [...losses.flatMap(({ ranges }) => ranges), ...minus(stored, this.#last.get(host) ?? [])];
  }

  check(): void {
    if (this.#changed.size === 0) return;
    for (const host of this.#changed) this.#note(host, ownedBy(host));
    for (const host of this.#changed) this.#compare(host);
    this.#changed.clear();
  }

  #note(host: Host, owned: Owned): void {
    const { excuses, time } = this.#deps;
    this.#owned.set(host, owned);
    // The event `store-unconfirmed` can come later than this state, because outputs wait for writes to the disk.
    if (host.ipam?.state === "unconfirmed") this.#deps.excuseForgotten(host);
    const last = this.#last.get(host) ?? [];
    if (owned.mesh === undefined || owned.ranges === last) return;
    this.#last.set(host, owned.ranges);
    const lost = minus(last, owned.ranges);
    if (lost.length > 0) this.#losses.push({ host, at: time.now, ranges: lost });
    // A host that does not know of its ejection may hand its addresses over when it leaves.
    if (host.ejected && host.leaving) excuses.add("takeover", host, lost);
    if (host.launch.spare) excuses.add("clone", host, owned.ranges);
    else excuses.passOn(host, minus(owned.ranges, last));
  }

  #compare(host: Host): void {
    const own = this.#owned.get(host) ?? nothing;
    if (own.mesh === undefined) return;
    for (const [other, theirs] of this.#owned) {
      if (other === host || theirs.mesh === undefined) continue;
      const pair = `${host.name} and ${other.name}`;
      if (theirs.mesh !== own.mesh) this.#deps.violate(`${pair} are of different meshes`);
      const shared = own.assigns && theirs.assigns ? common(own.ranges, theirs.ranges) : [];
      if (shared.length === 0) continue;
      this.#excuseTaken(shared, host, other);
      this.#excuseTaken(shared, other, host);
      const first = this.#deps.excuses.firstUncovered("two owners", [host, other], shared);
      if (first !== undefined) this.#deps.violate(`${pair} both own ${formatIpv4(first)}`);
    }
  }

  /** Excuses the `ranges` that `host` has lost without being asked, as far as `witness` knows. */
  #excuseTaken(ranges: readonly Range[], host: Host, witness: Host): void {
    const { excuses, operator } = this.#deps;
    // A dismissal voids the transfers to hosts that the successor has not heard of (mesh/members/README.md#demoting-a-server).
    const isStranger = !host.ejected && witness.router?.machines.members.isMember(host.identity.key) === false;
    if (isStranger && operator.hasDismissedAdmitterOf(host)) excuses.add("takeover", host, ranges);
    // An admin did not take those addresses that the host has given away itself.
    excuses.add("takeover", host, minus(hoarded(ranges, host, witness), mergeRanges(this.lostSince(host, 0, []))));
  }
}

function ownedBy(host: Host): Owned {
  const ipam = host.ipam;
  if (!ipam?.meshId) return nothing;
  const mesh = toHex(ipam.meshId);
  // `workload.ts` checks that a fenced host assigns nothing. It checks its store when the fence lifts, and is compared again then.
  const mayAssign = !host.fenced && !(host.ejected && host.leaving);
  const assigns = mayAssign && (ipam.state === "ready" || ipam.state === "unconfirmed");
  return { mesh, ranges: ipam.owned, assigns };
}

/**
 * Returns those of the `ranges` that `host` may not use because it is confined, as far as `witness` knows. An admin takes
 * them back without asking (ipam-crdt/README.md#hoarded-addresses).
 */
function hoarded(ranges: readonly Range[], host: Host, { router, identity }: Host): readonly Range[] {
  if (!router) return [];
  const separate = declaredNetworks(router.values, identity.key);
  const usable = usableRanges(router.machines.members.termsOf(host.identity.key), separate);
  const inSeparate = common(mergeRanges(separate.map(({ subnet }) => rangeOfCidr(subnet))), ranges);
  return usable === undefined ? [] : minus(inSeparate, usable);
}

function minus(ranges: readonly Range[], holes: readonly Range[]): readonly Range[] {
  return ranges.flatMap((range) => without(range, holes));
}
