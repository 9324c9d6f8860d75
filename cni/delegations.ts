/**
 * The containers for which another plugin was asked for addresses. `host-local` and similar plugins keep the addresses
 * of an ADD that was killed until they are asked to release them, and the runtime no longer knows the container: GC
 * releases them (`collect.ts`). The list is lost when the router ends.
 */

import type { Overlay } from "../features/containers/overlay.ts";
import type { AddressOwner } from "../features/containers/owners.ts";

/** The router as the CNI plugins use it. */
export interface CniOverlay extends Overlay {
  readonly delegations: Delegations;
}

interface Delegation {
  readonly network: string;
  readonly owner: AddressOwner;
}

export class Delegations {
  readonly #all = new Map<string, Delegation>();

  note(network: string, owner: AddressOwner): void {
    this.#all.set(nameOf(network, owner), { network, owner });
  }

  remove(network: string, owner: AddressOwner): void {
    this.#all.delete(nameOf(network, owner));
  }

  /** Removes and returns the next delegation of a network that is not valid any more; undefined: there is none. */
  takeStale(network: string, valid: { has(owner: AddressOwner): boolean }): AddressOwner | undefined {
    const stale = [...this.#all.values()].find((one) => one.network === network && !valid.has(one.owner));
    if (stale !== undefined) this.remove(network, stale.owner);
    return stale?.owner;
  }
}

function nameOf(network: string, { container, interface: name }: AddressOwner): string {
  return `${network}/${container}/${name}`;
}
