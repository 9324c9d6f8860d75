/**
 * The shell of the fast path: applies the control machine's wanted state to the kernel, restores it when other programs flush the
 * host's rules, and reports which peers the kernel sent frames to. One change runs at a time, with the newest state. After a
 * failure it lists the kernel's state and retries. Entries of an earlier router are kept if they are still wanted.
 */

import { cached } from "../../base/cached.ts";
import { event } from "../../base/machine.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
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

/** Frames that renew an element are counted by it as well, one in five seconds. */
const renewalsMax = 3;
const retryMs = 1_000;
/** Less than half a second, because a rate needs two different readings. */
const countersFreshMs = 400;

export class FastPathShell {
  readonly #parts: KernelPathParts;
  #wanted: FastPathKernel | undefined;
  /** The entries in the kernel; undefined: they must be listed first. */
  #present: FastPathEntries | undefined;
  #isChanging = false;
  /** Serializes changes of the host's rules. */
  readonly #serialize = oneAtATime();
  #counted = new Map<number, number>();
  readonly #counters = cached(countersFreshMs, () => performance.now(), countFastPath);
  /** Undefined: there are none, by choice or since the host cannot. */
  #devices: FastPathDevices | undefined;
  /** The separate networks of this host. */
  readonly #networks = new Set<number>();
  #isUnusable = false;
  #isRetired = false;

  constructor(parts: KernelPathParts) {
    this.#parts = parts;
  }

  want(kernel: FastPathKernel): void {
    this.#wanted = kernel;
    if (this.#isChanging) return;
    this.#isChanging = true;
    void this.#serialize(() => this.#change());
  }

  /** Restores the devices and the entries. The reconciler has restored the rules, unless the kernel refuses them. */
  restore(changed: KernelChanges): Promise<void> {
    const { settings } = this.#parts;
    const isTableChanged = changed.table(guardTable.name) || changed.table(steeringTable.name);
    return this.#serialize(async () => {
      const devices = this.#devices;
      if (this.#isRetired || devices === undefined || !(isTableChanged || changed.devices)) return;
      const isIntact = await hasDevices(devices);
      if (isTableChanged || !isIntact) this.report(await ensureFastPath(settings));
      const damaged = this.#devices ? await damagedNetworks([...this.#networks], this.#devices) : [];
      if (!isIntact || damaged.length > 0) this.#parts.event(event("warn", "kernel-restored", { owner: "fast path" }));
      // No event announces forwarding entries, so the reconciler's timer must lead to a comparison.
      else if (!isTableChanged && !(changed.routes && changed.rules)) return;
      this.#listAgain();
      for (const network of damaged) await ensureNetworkDevices(network, settings);
    });
  }

  /** Gives a separate network its VXLAN devices, if the default network has some. Its bridge and TAP device exist. */
  addNetwork(network: number): Promise<void> {
    return this.#serialize(async () => {
      this.#networks.add(network);
      if (this.#devices === undefined || this.#isRetired) return;
      await ensureNetworkDevices(network, this.#parts.settings);
      this.#listAgain();
    });
  }

  removeNetwork(network: number): Promise<void> {
    return this.#serialize(async () => {
      this.#networks.delete(network);
      if (this.#devices === undefined) return;
      this.#listAgain();
      await removeNetworkDevices(network);
    });
  }

  /** Devices come or go with their entries, so the next run compares with the kernel. */
  #listAgain(): void {
    this.#present = undefined;
    if (this.#wanted) this.want(this.#wanted);
  }

  /** Reads from the kernel to which peers it sent frames, and reports them. */
  async poll(): Promise<void> {
    if (!this.#wanted || this.#wanted.peers.length === 0) return;
    const steered = await countSteered();
    const used: number[] = [];
    for (const [mark, { packets }] of steered) {
      const before = this.#counted.get(mark) ?? 0;
      if (packets - (packets < before ? 0 : before) > renewalsMax) used.push(mark);
    }
    this.#counted = new Map([...steered].map(([mark, { packets }]) => [mark, packets]));
    this.#parts.feed({ kind: "fast-path-used", peers: used });
  }

  /** From now on no frame takes the kernel's path, and none is let in. */
  end(): Promise<void> {
    this.#wanted = undefined;
    this.#isRetired = true;
    if (this.#parts.settings.mode === "off") return Promise.resolve();
    return this.#serialize(async () => changeFastPathEntries(await listFastPathEntries(), noFastPathEntries));
  }

  /** Removes devices and rules permanently. */
  retire(): Promise<void> {
    this.#wanted = undefined;
    this.#isUnusable = true;
    this.#isRetired = true;
    return this.#serialize(removeFastPath);
  }

  /** The kernel's counters; undefined without a guard. */
  counters(): Promise<FastPathCounters | undefined> {
    return this.#parts.settings.mode === "off" ? Promise.resolve(undefined) : this.#counters();
  }

  /** Reports the devices, first those that the launch created. The machine may answer with the desired state at once. */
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
    this.#isChanging = false;
    if (!this.#wanted || this.#isUnusable) return;
    try {
      const present = this.#present ?? (await listFastPathEntries());
      // It may have ended meanwhile.
      if (!this.#wanted) return;
      const macs = new Map([...this.#wanted.macs].filter(([mac]) => this.#hasNetwork(splitMac(mac).network)));
      const wanted = entriesOf({ ...this.#wanted, macs }, present);
      this.#present = undefined;
      await changeFastPathEntries(present, wanted);
      this.#present = wanted;
    } catch (error) {
      this.#parts.event(event("warn", "fast-path-not-changed", { reason: (error as Error).message }));
      setTimeout(() => this.#wanted && this.want(this.#wanted), retryMs).unref();
    }
  }
}

/** Computes the kernel's next entries from its present ones. */
export function entriesOf({ peers, macs, inherited }: FastPathKernel, present: FastPathEntries): FastPathEntries {
  const addressOf = new Map(peers.map(({ shortId, address }) => [shortId, address]));
  const addresses = new Set(peers.map(({ address }) => address));
  const steered = new Map(macs);
  const forwarded = new Map(peers.map(({ mac, address }) => [mac, address]));
  for (const [mac, shortId] of macs) forwarded.set(mac, addressOf.get(shortId) as string);
  if (!inherited) return { addresses, steered, forwarded };
  const ofEjected = [...inherited.ejected].flatMap((name) => present.forwarded.get(name) ?? []);
  const refused = new Set([...inherited.refused, ...ofEjected]);
  // A host that moved leaves no address behind: nothing would show whose it was when the host is ejected.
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
