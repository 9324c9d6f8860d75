/** What uplink failover needs from the machine: the kernel's routes, the resolver and sockets. */
import { lookup } from "node:dns/promises";
import type { Input } from "../../base/input.ts";
import { watchKernel } from "../../host/kernel/watch.ts";
import { readUplinks } from "../../host/underlay/uplinks.ts";
import { probeWitnesses, socketOn } from "./probe.ts";

export interface UplinksPlatform {
  /**
   * Returns an input that advances when the host's devices, addresses or routes change. Unlike `Kernel.changes`, it
   * notifies its watchers without a pause, because sockets that are bound to an uplink would bypass a new VPN.
   */
  hostChanges(): Input<number>;
  readonly readUplinks: typeof readUplinks;
  /** Resolves a DNS name to all its addresses. @throws if the name does not resolve */
  lookup(name: string): Promise<readonly string[]>;
  readonly socketOn: typeof socketOn;
  readonly probeWitnesses: typeof probeWitnesses;
}

export const realUplinksPlatform: UplinksPlatform = {
  hostChanges() {
    const watchers: (() => void)[] = [];
    const watch = watchKernel(() => {
      for (const changed of watchers) changed();
    });
    let revision = 0;
    return { get: () => (watch.take().host ? ++revision : revision), watch: (changed) => void watchers.push(changed) };
  },
  readUplinks,
  lookup: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  socketOn,
  probeWitnesses,
};
