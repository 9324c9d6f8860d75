/**
 * Notices when an address passes between two containers that this host's policies tell apart. The containers' host
 * normally prevents that for a minute, but it may not have had the policy yet (ipam-crdt/README.md#leases). This host may
 * then have accepted connections of the new container by the labels of the old one, and must check them again. Pure.
 */
import type { Clock, Millis } from "../../base/time.ts";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import type { DirectoryChange } from "../containers/directory.ts";
import type { Labelled } from "../containers/endpoint-row.ts";
import { changedLabels } from "../containers/labelled.ts";

interface Holder {
  readonly id: string;
  readonly labelled: Labelled;
  readonly seenAt: Millis;
}

export class AddressHandovers {
  readonly #clock: Pick<Clock, "now">;
  readonly #isSelected: (key: string) => boolean;
  /** The containers that have come or gone within `quarantineMs`, by address, oldest first. */
  readonly #recent = new Map<string, Holder>();

  /** @param isSelected whether a policy that this host enforces tests the label with this key */
  constructor(clock: Pick<Clock, "now">, isSelected: (key: string) => boolean) {
    this.#clock = clock;
    this.#isSelected = isSelected;
  }

  /**
   * Returns true if the change completes such a handover. The two containers may be in different pages of their host's
   * record, so the new one can appear before the old one has gone.
   */
  read({ added, removed }: DirectoryChange): boolean {
    const now = this.#clock.now();
    for (const [address, { seenAt }] of this.#recent) {
      if (now - seenAt < quarantineMs) break;
      this.#recent.delete(address);
    }
    let isHandedOver = false;
    for (const { id, labelled, addresses } of [...removed, ...added]) {
      if (labelled === undefined) continue;
      for (const address of addresses) {
        const other = this.#recent.get(address);
        isHandedOver ||= other !== undefined && other.id !== id && this.#areToldApart(other.labelled, labelled);
        this.#recent.delete(address);
        this.#recent.set(address, { id, labelled, seenAt: now });
      }
    }
    return isHandedOver;
  }

  #areToldApart(first: Labelled, second: Labelled): boolean {
    return first.namespace !== second.namespace || changedLabels(first.labels, second.labels).some(this.#isSelected);
  }
}
