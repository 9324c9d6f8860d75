/**
 * Adopts addresses that this host's containers use but that IPAM has not allocated to them. That happens if the router
 * lost its state, if the containers are older than the mesh, or if an admin reassigned this host's address space to
 * another host. Each address is claimed at launch and at every reconciliation until the claim succeeds. The host that
 * owns the address may be unreachable, or gone and not removed yet. In the latter case, the host that inherits the
 * space allocates nothing from it until the claim has had time to arrive (ipam-crdt/reconcile.ts). Meanwhile the
 * container keeps the address, and `weave status` shows the conflict.
 *
 * At most `claimsAtOnce` claims run at a time, to leave room for other callers. A reconciliation costs O(addresses).
 */

import { type Cidr, formatCidr, formatIpv4 } from "../../base/address.ts";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { atMost } from "../../host/serialize.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { FeatureContext } from "../feature.ts";

export type AdoptionDeps = Pick<FeatureContext, "request" | "ipam" | "event" | "clock" | "barrier">;

/**
 * The timeout is long because a claim waits for the ring, the record of which host owns which addresses. A router may
 * receive the ring long after its launch.
 */
export const claimTimeoutMs: Millis = 3_600_000;
/** How long the barrier waits for a claim. The answer may have to come from a host that is offline. */
export const claimWaitMs: Millis = 5_000;
const claimsAtOnce = 64;
const warningsMax = 3;

/** An address that a container uses, and that still has to be claimed for it. */
interface Wanted {
  readonly owner: AddressOwner;
  readonly address: Cidr;
  /** Cancels the pending claim when the container is detached. */
  readonly withdrawal: AbortController;
  /** Whether a claim is queued or waits for its result. */
  isClaimed: boolean;
  /** Why the last claim was refused. Empty if no claim has been refused yet. */
  reason: string;
}

export class Adoption {
  readonly #deps: AdoptionDeps;
  readonly #wanted = new Map<string, Wanted>();
  readonly #limited = atMost(claimsAtOnce);
  readonly #claims = new BackgroundJobs("the claims for addresses in use by containers");

  constructor(deps: AdoptionDeps) {
    this.#deps = deps;
    deps.barrier.track(this.#claims);
  }

  /**
   * Claims the addresses that these interfaces use but that are not allocated to them. Does not wait for the claims,
   * because they may have to wait for the address ring.
   */
  reconcile(attached: readonly Attachment[]): void {
    const held = this.#deps
      .ipam()
      .allocations.flatMap(({ owner, addresses }) => addresses.map((address) => nameOf(owner, address)));
    const inUse = attached.flatMap(({ containerId: container, interface: name, addresses }) =>
      addresses.map((address) => ({ owner: { container, interface: name }, address })),
    );
    const missing = new Map(inUse.map((used) => [nameOf(used.owner, used.address), used]));
    for (const name of held) missing.delete(name);
    for (const [name, { isClaimed }] of this.#wanted) if (!missing.has(name) && !isClaimed) this.#wanted.delete(name);
    const claims: Promise<void>[] = [];
    for (const [name, found] of missing) {
      const before = this.#wanted.get(name);
      if (before?.isClaimed) continue;
      const wanted = { ...found, withdrawal: new AbortController(), isClaimed: true, reason: before?.reason ?? "" };
      this.#wanted.set(name, wanted);
      claims.push(this.#limited(() => this.#claim(wanted)));
    }
    if (claims.length > 0) this.#claims.add(Promise.race([Promise.all(claims), this.#deps.clock.sleep(claimWaitMs)]));
  }

  /** Cancels the pending claims of an interface. Call it on a detach, so that no claim succeeds afterwards. */
  forget({ container, interface: name }: AddressOwner): void {
    for (const [key, { owner, withdrawal }] of this.#wanted) {
      if (owner.container !== container || owner.interface !== name) continue;
      withdrawal.abort();
      this.#wanted.delete(key);
    }
  }

  /** The reasons for refused claims, summarized in a few sentences. */
  warnings(): readonly string[] {
    const refused = [...this.#wanted.values()].filter(({ reason }) => reason !== "");
    const shown = refused
      .slice(0, warningsMax)
      .map(
        ({ owner, address, reason }) =>
          `container ${owner.container} is using ${formatIpv4(address.address)}, which this host has not assigned to it: ${reason}`,
      );
    const rest = refused.length - shown.length;
    return rest > 0
      ? [
          ...shown,
          `${rest} more addresses are in use by containers on this host but were not assigned to those containers`,
        ]
      : shown;
  }

  async #claim(wanted: Wanted): Promise<void> {
    const { owner, address, withdrawal } = wanted;
    try {
      await this.#deps.request({ kind: "claim", owner, address }, claimTimeoutMs, withdrawal.signal);
      this.#wanted.delete(nameOf(owner, address));
    } catch (error) {
      if (withdrawal.signal.aborted) return;
      const reason = (error as Error).message;
      if (reason !== wanted.reason) {
        const facts = { container: owner.container, address: formatCidr(address), reason };
        this.#deps.event(event("warn", "claim-refused", facts));
      }
      wanted.reason = reason;
    }
    wanted.isClaimed = false;
  }
}

/**
 * Claims the addresses that a container uses (`inUse`) but that are not allocated to it. Call it before attaching the
 * container again, or the container would get a second address. A refused claim is retried at the next reconciliation.
 */
export async function claimInUse(
  { request }: Pick<AdoptionDeps, "request">,
  owner: AddressOwner,
  inUse: readonly Cidr[],
  signal?: AbortSignal,
): Promise<void> {
  if (inUse.length === 0) return;
  const { addresses: held } = await request({ kind: "lookup", owner });
  for (const address of inUse) {
    if (held.some((cidr) => cidr.address === address.address)) continue;
    await request({ kind: "claim", owner, address }, undefined, signal).catch(() =>
      ignoreError("claim-is-left-to-sweep"),
    );
  }
}

function nameOf({ container, interface: name }: AddressOwner, { address }: Cidr): string {
  return `${container}\0${name}\0${address}`;
}
