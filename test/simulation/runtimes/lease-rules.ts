/** The rules for an address that passes from one container to the next. They compare the ports that have been open. */
import type { Millis } from "../../../base/time.ts";
import { quarantineMs } from "../../../ipam-crdt/assigned-addresses.ts";
import type { FeatureRouter } from "../features/router.ts";
import type { Site } from "../features/site.ts";
import type { World } from "../world.ts";
import { isOpen, vethsOf } from "./rules.ts";
import type { ModelContainer } from "./runtime.ts";

interface LastAddress {
  readonly id: string;
  readonly address: string;
  readonly hasChanged: boolean;
  /**
   * The container's previous address, if a start that failed has left a port with it behind. The router then sees the
   * change only at its next sweep, so it may never report a return to that address.
   */
  readonly leftOver?: LastAddress | undefined;
}

export class LeaseRules {
  readonly #world: World;
  readonly #site: Site;
  /** The container whose port was last open with each address, and when. */
  readonly #holders = new Map<string, { readonly container: ModelContainer; readonly openAt: Millis }>();
  /** The last address of each name, keyed by "NAME NETWORK". */
  readonly #last = new Map<string, LastAddress>();

  constructor(world: World, site: Site) {
    this.#world = world;
    this.#site = site;
  }

  /** Call it after every event. The policy selects the label `app`, and not the label `version`. */
  *brokenAlways(containers: readonly ModelContainer[]): Iterable<string> {
    const { now } = this.#world.time;
    for (const container of containers)
      for (const veth of vethsOf(this.#site.machine, container)) {
        if (veth.network === undefined || !isOpen(this.#site.machine, veth)) continue;
        const { container: before = container, openAt = now } = this.#holders.get(veth.address) ?? {};
        const isAlike = before.name === container.name && before.app === container.app;
        if (!isAlike && container.address === undefined && now - openAt < quarantineMs)
          yield `${container.name} (${container.app}) has ${veth.address} straight from ${before.name} (${before.app})`;
        this.#holders.set(veth.address, { container, openAt: now });
        this.#note(container, `${container.name} ${veth.network}`, veth.address);
      }
  }

  #note({ id, address: fixed }: ModelContainer, key: string, address: string): void {
    const last = this.#last.get(key);
    if (last?.id === id && last.address === address) return;
    const isKept = last?.address === address;
    if (last !== undefined) this.#world.count(isKept ? "address inherited" : "address changed");
    const hasChanged = isKept ? last.hasChanged : last !== undefined && fixed === undefined;
    const isLeftOver = [...this.#site.machine.veths.pairs.values()].some((veth) => veth.address === last?.address);
    const leftOver = isLeftOver && !isKept && last?.id === id ? last : undefined;
    const isBack = last?.leftOver?.id === id && last.leftOver.address === address;
    this.#last.set(key, (isBack && last.leftOver) || { id, address, hasChanged, leftOver });
  }

  /** The router reports each changed address. The model of CNI gives its containers no name, and so no lease. */
  *brokenAtRest(containers: readonly ModelContainer[], router: FeatureRouter): Iterable<string> {
    const notices = router.features.containers.stored.changeNotices({ networkName: String, defersStarts: true });
    for (const container of containers.filter(({ name }) => !name.startsWith("cni")))
      for (const { network, address } of vethsOf(this.#site.machine, container)) {
        const change = new RegExp(`container ${container.name} changed from \\S+ to ${address}[, ]`);
        const isReported = notices.some((text) => change.test(text));
        if (this.#last.get(`${container.name} ${network}`)?.hasChanged && !isReported)
          yield `no notice says that the address of ${container.name} has changed to ${address}`;
      }
  }
}
