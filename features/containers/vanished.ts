/**
 * Notices containers that ended without a detach. Their rows go within seconds, and their addresses after `goneAfterMs` or when
 * another container wants them, unless another owner keeps them (`isKept`).
 */
import type { Ipv4 } from "../../base/address.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { isWaiting } from "../../host/attachment.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { getLink } from "../../host/netlink/link.ts";
import { coalesced } from "../../host/serialize.ts";
import type { FeatureContext } from "../feature.ts";
import type { Attacher } from "./attach.ts";
import type { EndpointTable } from "./endpoint-table.ts";
import { type AddressOwner, isDockers, isKept, ownerBy, portOf } from "./owners.ts";

type Deps = Pick<FeatureContext, "ipam" | "clock" | "request" | "event"> & {
  readonly table: EndpointTable;
  readonly attacher: Pick<Attacher, "withLock" | "unplugAll">;
};

/** Docker asks for an address before the container has the interface. */
export const goneAfterMs: Millis = 60_000;
/** Each release is a request, and the router accepts 1,024 at a time. */
const releasesAtOnce = 256;

export class VanishedContainers {
  readonly #deps: Deps;
  /** By port. */
  #missingSince: ReadonlyMap<string, Millis> = new Map();
  /** The holders of addresses at the launch. Docker releases later ones itself. */
  readonly #older: ReadonlySet<string>;
  /** Each waits for `#unplugDue` with its container's lock held. */
  readonly #due: AddressOwner[] = [];
  /** One run for many, because a change of the rules takes time for each container. The networks' own sweep prunes. */
  readonly #unplugDue = coalesced(async () => {
    if (this.#due.length > 0) await this.#deps.attacher.unplugAll(this.#due.splice(0));
  });

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#older = new Set(deps.ipam().allocations.map(({ owner }) => owner.container));
  }

  /** Makes the table agree with the kernel's interfaces. */
  async reconcileRows(): Promise<void> {
    const { table, attacher } = this.#deps;
    const rows = table.all().filter(({ isNew }) => !isNew);
    if (rows.length === 0) return;
    // An interface loses its carrier when its other end leaves the container.
    const working = new Set(Array.from((await linkSummaries()).values(), (link) => link.hasCarrier && link.name));
    const doubtful = rows.filter(({ hostInterface, waits }) => waits || !working.has(hostInterface));
    const check = async (owner: AddressOwner) => {
      // The list may be older than an attach that has ended since.
      const port = await getLink(portOf(owner));
      if (port !== undefined) table.change(port.name, { waits: isWaiting(port) || undefined });
      else if (table.get(portOf(owner)) !== undefined) await this.#unplug(owner);
    };
    await Promise.all(doubtful.map(ownerBy).map((owner) => attacher.withLock(owner.container, () => check(owner))));
  }

  /** Releases the addresses that have had no interface in a container for `goneAfterMs`. */
  async reconcileAddresses(): Promise<void> {
    const { table, ipam, clock } = this.#deps;
    const now = clock.now();
    const isInside = (port: string) => table.get(port) !== undefined && table.get(port)?.waits !== true;
    const missing = ipam().allocations.flatMap(({ owner }) => (isKept(owner) || isInside(portOf(owner)) ? [] : owner));
    const since = new Map(missing.map(portOf).map((port) => [port, this.#missingSince.get(port) ?? now]));
    this.#missingSince = since;
    const due = missing.filter((owner) => now - (since.get(portOf(owner)) ?? now) >= goneAfterMs);
    while (due.length > 0) await Promise.all(due.splice(0, releasesAtOnce).map((owner) => this.#releaseIfGone(owner)));
  }

  /** Releases these addresses now if their holders are gone, as after a power failure. Call it without any container's lock. */
  async makeRoom(claimant: AddressOwner, wanted: readonly Ipv4[]): Promise<void> {
    for (const address of wanted) {
      const { state } = this.#deps.ipam().explainAddress(address);
      if (state.kind !== "here" || state.owner.container === claimant.container || isKept(state.owner)) continue;
      if (!isDockers(state.owner) || this.#older.has(state.owner.container)) await this.#releaseIfGone(state.owner);
    }
  }

  /** Releases the addresses now, unless the container has the interface. */
  #releaseIfGone(owner: AddressOwner): Promise<void> {
    return this.#deps.attacher.withLock(owner.container, async () => {
      const port = await getLink(portOf(owner));
      if (port !== undefined && !isWaiting(port)) return;
      if (port !== undefined || this.#deps.table.get(portOf(owner)) !== undefined) await this.#unplug(owner);
      await this.#deps.request({ kind: "release", owner, address: undefined });
      this.#deps.event(event("info", "container-gone", { container: owner.container, interface: owner.interface }));
    });
  }

  #unplug(owner: AddressOwner): Promise<void> {
    this.#due.push(owner);
    return this.#unplugDue();
  }
}
