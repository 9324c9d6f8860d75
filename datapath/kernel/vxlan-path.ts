/**
 * Runs the fast path of a bridged mesh. It applies the control machine's wanted state to the kernel, restores that
 * state when other programs flush the host's rules, and reports which peers the kernel sent frames to. One change runs
 * at a time, with the newest state. After a failure it lists the kernel's state and retries. Entries of an earlier
 * router are kept if they are still wanted.
 */

import { cached } from "../../base/cached.ts";
import type { Controller } from "../../base/controller.ts";
import { Revision, Variable } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { FastPathKernel } from "../fast-path-types.ts";
import {
  damagedNetworks,
  ensureFastPath,
  ensureNetworkDevices,
  type FastPathDevices,
  type FastPathFound,
  hasDevices,
  removeFastPath,
  removeNetworkDevices,
} from "./fast-path.ts";
import {
  changeFastPathEntries,
  countFastPath,
  countSteered,
  type FastPathCounters,
  type FastPathEntries,
  listFastPathEntries,
  noFastPathEntries,
} from "./fast-path-entries.ts";
import { guardTable, steeringTable } from "./fast-path-rules.ts";
import { splitMac } from "./network-mac.ts";
import type { KernelPathParts } from "./settings.ts";

/**
 * Up to this many packets to a peer between two polls do not count as traffic. The reason is that the peer's counter in
 * the nftables set `live` also counts the control frames that renew its element, one every five seconds.
 */
const renewalsMax = 3;
/**
 * How long the kernel's counters are cached. It is below half a second, so that a client that reads them twice to
 * compute a rate does not get the same cached values.
 */
const countersFreshMs = 400;

export class FastPathShell {
  readonly #parts: KernelPathParts;
  readonly #controller: Controller;
  readonly #wanted = new Variable<FastPathKernel | undefined>(undefined);
  /** Advances when the kernel's entries may have changed without us. */
  readonly #invalidations = new Revision();
  /** The entries in the kernel. Undefined if they are unknown, and must be listed before the next change. */
  #present: FastPathEntries | undefined;
  /** Serializes changes of the host's rules. */
  readonly #serialize = oneAtATime();
  #counted = new Map<number, number>();
  readonly #counters = cached(countersFreshMs, () => performance.now(), countFastPath);
  /** The default network's devices. Undefined if the fast path is disabled, or this host cannot use it. */
  #devices: FastPathDevices | undefined;
  /** The separate networks of this host. */
  readonly #networks = new Set<number>();
  #isUnusable = false;
  #isRetired = false;

  constructor(parts: KernelPathParts) {
    this.#parts = parts;
    this.#controller = parts.controllers.add({
      name: "the fast path",
      warningKind: "connections",
      inputs: { wanted: this.#wanted, invalidations: this.#invalidations },
      apply: () => this.#serialize(() => this.#change()),
    });
  }

  start(): void {
    void this.#controller.start();
  }

  want(kernel: FastPathKernel): void {
    this.#wanted.set(kernel);
  }

  /**
   * Restores the VXLAN devices and the kernel's entries after another program changed them. The reconciler
   * has already restored the nftables rules, unless the kernel refuses them.
   */
  restore(changed: KernelChanges): Promise<void> {
    const { settings } = this.#parts;
    const isTableChanged = changed.table(guardTable.name) || changed.table(steeringTable.name);
    return this.#serialize(async () => {
      const devices = this.#devices;
      if (this.#isRetired || devices === undefined || !(isTableChanged || changed.devices)) return;
      const isIntact = await hasDevices(devices);
      if (isTableChanged || !isIntact) this.report(await ensureFastPath(this.#parts.kernel, settings));
      const damaged = this.#devices ? await damagedNetworks([...this.#networks], this.#devices) : [];
      if (!isIntact || damaged.length > 0) this.#parts.event(event("warn", "kernel-restored", { owner: "fast path" }));
      // The kernel sends no event when forwarding entries change, so they are compared at the reconciler's periodic
      // check.
      else if (!isTableChanged && !(changed.routes && changed.rules)) return;
      this.#listAgain();
      for (const network of damaged) await ensureNetworkDevices(this.#parts.kernel, network, settings);
    });
  }

  /** Creates a separate network's VXLAN devices if the fast path is in use. Its bridge and TAP device must exist. */
  addNetwork(network: number): Promise<void> {
    return this.#serialize(async () => {
      this.#networks.add(network);
      if (this.#devices === undefined || this.#isRetired) return;
      await ensureNetworkDevices(this.#parts.kernel, network, this.#parts.settings);
      this.#listAgain();
    });
  }

  removeNetwork(network: number): Promise<void> {
    return this.#serialize(async () => {
      this.#networks.delete(network);
      if (this.#devices === undefined) return;
      this.#listAgain();
      await removeNetworkDevices(this.#parts.kernel, network);
    });
  }

  /** Makes the next change list the kernel's entries first. Creating or deleting a device changes these entries. */
  #listAgain(): void {
    this.#present = undefined;
    this.#invalidations.advance();
  }

  /** Reads from the kernel to which peers it sent frames, and reports them. */
  async poll(): Promise<void> {
    if (!this.#wanted.get()?.peers.length) return;
    const steered = await countSteered();
    const used: number[] = [];
    for (const [mark, { packets }] of steered) {
      const before = this.#counted.get(mark) ?? 0;
      if (packets - (packets < before ? 0 : before) > renewalsMax) used.push(mark);
    }
    this.#counted = new Map([...steered].map(([mark, { packets }]) => [mark, packets]));
    this.#parts.feed({ kind: "fast-path-used", peers: used });
  }

  /** Removes all entries from the kernel, so that the fast path neither sends nor accepts frames any more. */
  end(): Promise<void> {
    this.#wanted.set(undefined);
    this.#isRetired = true;
    if (this.#parts.settings.mode === "off") return Promise.resolve();
    return this.#serialize(async () => changeFastPathEntries(await listFastPathEntries(), noFastPathEntries));
  }

  /** Removes devices and rules permanently. */
  retire(): Promise<void> {
    this.#wanted.set(undefined);
    this.#isUnusable = true;
    this.#isRetired = true;
    return this.#serialize(() => removeFastPath(this.#parts.kernel));
  }

  /** Returns the kernel's VXLAN counters for each peer, or undefined if the guard's rules are not installed. */
  counters(): Promise<FastPathCounters | undefined> {
    return this.#parts.settings.mode === "off" ? Promise.resolve(undefined) : this.#counters();
  }

  /**
   * Reports the VXLAN devices to the control machine, which may call `want` at once.
   * The first call reports the devices that the launch created.
   */
  report(found: FastPathFound): void {
    const { mtu, mac } = this.#parts.settings;
    const unusable = found !== undefined && "unusable" in found ? found.unusable : undefined;
    this.#isUnusable = unusable !== undefined;
    this.#devices = found === undefined || "unusable" in found ? undefined : found;
    if (found === undefined) return;
    const indexes = this.#devices ?? { vxlan: 0, vxlan6: 0, tap: 0 };
    this.#parts.feed({ kind: "fast-path-kernel", devices: { ...indexes, mtu, mac }, unusable });
  }

  #hasNetwork(network: number): boolean {
    return network === defaultNetwork || this.#networks.has(network);
  }

  async #change(): Promise<void> {
    if (!this.#wanted.get() || this.#isUnusable) return;
    const present = this.#present ?? (await listFastPathEntries());
    // Read the input again, because `end` or `retire` may have been called while the entries were listed.
    const newest = this.#wanted.get();
    if (!newest) return;
    const macs = new Map([...newest.macs].filter(([mac]) => this.#hasNetwork(splitMac(mac).network)));
    const wanted = nextVxlanEntries({ ...newest, macs }, present);
    this.#present = undefined;
    await changeFastPathEntries(present, wanted);
    this.#present = wanted;
  }
}

/** Computes the kernel's next entries from its present ones. */
export function nextVxlanEntries(
  { peers, macs, inherited }: FastPathKernel,
  present: FastPathEntries,
): FastPathEntries {
  const addressOf = new Map(peers.map(({ shortId, address }) => [shortId, address]));
  const addresses = new Set(peers.map(({ address }) => address));
  const steered = new Map(macs);
  const forwarded = new Map(peers.map(({ mac, address }) => [mac, address]));
  for (const [mac, shortId] of macs) forwarded.set(mac, addressOf.get(shortId) as string);
  if (!inherited) return { addresses, steered, forwarded };
  const ofEjected = [...inherited.ejected].flatMap((name) => present.forwarded.get(name) ?? []);
  const refused = new Set([...inherited.refused, ...ofEjected]);
  // Drop the old address of a host that has moved. If the host were ejected later, nothing would show that the old
  // address was its own, and VXLAN from that address would still be accepted.
  for (const { mac, address } of peers) {
    const before = present.forwarded.get(mac);
    if (before !== undefined && before !== address) refused.add(before);
  }
  for (const address of present.addresses) if (!refused.has(address)) addresses.add(address);
  for (const [mac, address] of present.forwarded) {
    if (forwarded.has(mac) || refused.has(address)) continue;
    if ((inherited.endpoints.get(mac) ?? address) !== address) continue;
    forwarded.set(mac, address);
    const mark = present.steered.get(mac);
    if (mark !== undefined) steered.set(mac, mark);
  }
  return { addresses, steered, forwarded };
}
