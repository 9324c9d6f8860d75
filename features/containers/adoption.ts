/**
 * Adopts addresses that this host's containers have but that address management does not list as theirs. That happens
 * if the router lost its state, if the containers are older than the mesh, or if a decision gave this host's space to
 * another. Each address is claimed at launch and at every reconciliation until the claim succeeds: its owner may be
 * unreachable, or gone and not removed yet, in which case the heir quarantines it long enough (ipam-crdt/reconcile.ts).
 * Meanwhile the container keeps the address, and `weave status` shows the conflict.
 *
 * At most `claimsAtOnce` claims run at a time, to leave room for other callers. Cost: O(addresses) a reconciliation.
 */

import { type Cidr, formatCidr, formatIpv4 } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/attachment.ts";
import { atMost } from "../../host/serialize.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { FeatureContext } from "../feature.ts";

export type AdoptionDeps = Pick<FeatureContext, "request" | "ipam" | "event">;

/** A launch may wait long for a ring; the claims wait with it. */
const claimTimeoutMs: Millis = 3_600_000;
const claimsAtOnce = 64;
const warningsMax = 3;

interface Wanted {
  readonly owner: AddressOwner;
  readonly address: Cidr;
  /** Aborted when it is forgotten. */
  readonly withdrawal: AbortController;
  /** Is queued, or waits for its answer. */
  isClaimed: boolean;
  /** Why the last claim was refused; empty: it was not yet. */
  reason: string;
}

export class Adoption {
  readonly #deps: AdoptionDeps;
  readonly #wanted = new Map<string, Wanted>();
  readonly #limited = atMost(claimsAtOnce);

  constructor(deps: AdoptionDeps) {
    this.#deps = deps;
  }

  /** Claims the addresses that these use but do not hold. Does not wait for the claims, which may need a ring. */
  reconcile(attached: readonly Attachment[]): void {
    const held = this.#deps
      .ipam()
      .allocations.flatMap(({ owner, addresses }) => addresses.map((one) => nameOf(owner, one)));
    const borne = attached.flatMap(({ containerId: container, interface: name, addresses }) =>
      addresses.map((address) => ({ owner: { container, interface: name }, address })),
    );
    const missing = new Map(borne.map((one) => [nameOf(one.owner, one.address), one]));
    for (const name of held) missing.delete(name);
    for (const [name, { isClaimed }] of this.#wanted) if (!missing.has(name) && !isClaimed) this.#wanted.delete(name);
    for (const [name, found] of missing) {
      const before = this.#wanted.get(name);
      if (before?.isClaimed) continue;
      const one = { ...found, withdrawal: new AbortController(), isClaimed: true, reason: before?.reason ?? "" };
      this.#wanted.set(name, one);
      void this.#limited(() => this.#claim(one));
    }
  }

  /** Call it on a detach, so that the owner's waiting claims no longer succeed. */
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
          `container ${owner.container} uses ${formatIpv4(address.address)}, which this host has not assigned to it: ${reason}`,
      );
    const rest = refused.length - shown.length;
    return rest > 0
      ? [...shown, `${rest} more addresses are used by containers of this host, but not assigned to them`]
      : shown;
  }

  async #claim(one: Wanted): Promise<void> {
    const { owner, address, withdrawal } = one;
    try {
      await this.#deps.request({ kind: "claim", owner, address }, claimTimeoutMs, withdrawal.signal);
      this.#wanted.delete(nameOf(owner, address));
    } catch (error) {
      if (withdrawal.signal.aborted) return;
      const reason = (error as Error).message;
      if (reason !== one.reason) {
        const facts = { container: owner.container, address: formatCidr(address), reason };
        this.#deps.event(event("warn", "claim-refused", facts));
      }
      one.reason = reason;
    }
    one.isClaimed = false;
  }
}

/**
 * Before a container is attached again, claims the addresses that it uses but does not hold, or it would get another
 * address as well. A refused claim is retried at the next reconciliation.
 */
export async function claimBorne(
  { request }: Pick<AdoptionDeps, "request">,
  owner: AddressOwner,
  borne: readonly Cidr[],
  signal?: AbortSignal,
): Promise<void> {
  if (borne.length === 0) return;
  const { addresses: held } = await request({ kind: "lookup", owner });
  for (const address of borne) {
    if (held.some((one) => one.address === address.address)) continue;
    await request({ kind: "claim", owner, address }, undefined, signal).catch(() =>
      ignoreError("claim-is-left-to-sweep"),
    );
  }
}

function nameOf({ container, interface: name }: AddressOwner, { address }: Cidr): string {
  return `${container}\0${name}\0${address}`;
}
