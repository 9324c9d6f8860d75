/**
 * Notices containers that ended without a detach, and has the endpoint machine sweep them. Their rows are removed
 * within seconds. Their addresses are released after `goneAfterMs`, or earlier if another container wants them.
 * Addresses that need no interface (`isKept`) stay.
 */
import type { Ipv4 } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { atMost } from "../../host/serialize.ts";
import type { FeatureContext } from "../feature.ts";
import type { ContainerKernel } from "./container-kernel.ts";
import { hasVeth } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import type { LifeCycle } from "./life-cycle/shell.ts";
import { type AddressOwner, isDockers, isKept, ownerBy, portOf } from "./owners.ts";

type Deps = Pick<FeatureContext, "ipam" | "clock"> & {
  readonly table: Rows;
  readonly lifeCycle: LifeCycle;
  readonly containerKernel: Pick<ContainerKernel, "workingLinks" | "locatePort">;
};

/**
 * How long an address may lack an interface before it is released. The delay is needed because Docker allocates an
 * address before the interface.
 */
export const goneAfterMs: Millis = 60_000;
/**
 * How many addresses are released concurrently. Each needs an IPAM request, and the router accepts 1,024 requests at a
 * time.
 */
const releasesAtOnce = 256;

export class VanishedContainers {
  readonly #deps: Deps;
  /** For each port that has addresses but no interface in a container, the time at which that was first noticed. */
  #missingSince: ReadonlyMap<string, Millis> = new Map();
  /**
   * The owners whose addresses Docker may never release: those from before the router's launch, and those passed to
   * `markAbandoned`. Among Docker's addresses, `makeRoom` releases only theirs, because any other may be for a container
   * that is starting. The set is first filled just before this router's first allocation, when IPAM has surely read
   * its store.
   */
  #abandoned: Set<string> | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Lets `makeRoom` release the addresses of this owner of Docker's, unless its interface is in a container. */
  markAbandoned({ container }: AddressOwner): void {
    const holders = this.#holders();
    this.#abandoned = holders.intersection(this.#abandoned?.add(container) ?? holders);
  }

  #holders(): Set<string> {
    return new Set(this.#deps.ipam().allocations.map(({ owner }) => owner.container));
  }

  /** Makes the table agree with the kernel's interfaces. */
  async reconcileRows(): Promise<void> {
    const { table, lifeCycle, containerKernel: kernel } = this.#deps;
    const rows = table.all().filter(hasVeth);
    if (rows.length === 0) return;
    const working = await kernel.workingLinks();
    const owners: AddressOwner[] = [];
    for (const row of rows) {
      // The sweep repeats this check. Checking here too keeps the sweep out of the queues of containers that are
      // starting.
      const location = working.has(row.hostInterface) ? "in a container" : await kernel.locatePort(row.hostInterface);
      const hasLeft = location === "gone" || (location === "in the host" && row.inside !== undefined);
      if (hasLeft || row.phase === "leaving") owners.push(ownerBy(row));
    }
    // Sweep all containers in one request, because a separate change of the nftables rules for each would be slow.
    if (owners.length > 0) await lifeCycle.run({ kind: "sweep", owners, releasesAddresses: false });
  }

  /**
   * Releases the addresses that have had no interface in a container for `goneAfterMs`. Also removes interfaces that
   * have waited in the host for that long.
   */
  async reconcileAddresses(): Promise<void> {
    const { table, ipam, clock } = this.#deps;
    const now = clock.now();
    const owners = [...ipam().allocations.map(({ owner }) => owner), ...table.all().map(ownerBy)];
    const missing = new Map(
      owners
        .filter((owner) => !isKept(owner) && table.get(portOf(owner))?.inside === undefined)
        .map((owner) => [portOf(owner), owner]),
    );
    const since = new Map([...missing.keys()].map((port) => [port, this.#missingSince.get(port) ?? now]));
    this.#missingSince = since;
    const due = [...missing].filter(([port]) => now - (since.get(port) ?? now) >= goneAfterMs);
    const limited = atMost(releasesAtOnce);
    // Owners with a row are swept in one request, so that they share one change of the rules. The other addresses are
    // released concurrently.
    const { withRow = [], others = [] } = Object.groupBy(due, ([port]) => (table.get(port) ? "withRow" : "others"));
    await Promise.all([
      this.#releaseIfGone(withRow.map(([, owner]) => owner)),
      ...others.map(([, owner]) => limited(() => this.#releaseIfGone([owner]))),
    ]);
  }

  /** Releases these addresses now if their holders are gone, as after a power failure. */
  async makeRoom(claimant: AddressOwner, wanted: readonly Ipv4[]): Promise<void> {
    this.#abandoned ??= this.#holders();
    for (const address of wanted) {
      const { state } = this.#deps.ipam().explainAddress(address);
      if (state.kind !== "here" || state.owner.container === claimant.container || isKept(state.owner)) continue;
      if (!isDockers(state.owner) || this.#abandoned.has(state.owner.container))
        await this.#releaseIfGone([state.owner]);
    }
  }

  #releaseIfGone(owners: readonly AddressOwner[]): Promise<void> {
    return this.#deps.lifeCycle.run({ kind: "sweep", owners, releasesAddresses: true });
  }
}
