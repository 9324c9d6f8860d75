/**
 * Maintains the tunnel devices of a host in a routed mesh, and their guard: the nftables rules that let tunnel packets
 * pass only with agreed peers (routed-tunnels.ts). If the kernel lacks a device type or its port is taken, that tunnel
 * is not tried again until the next launch. An earlier router's devices are kept.
 */

import { tunnelDevices } from "../../host/devices/network-devices.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { deleteLinkOfKind } from "../../host/netlink/link.ts";
import { errnoOf } from "../../host/netlink/rtnetlink.ts";
import { guardTunnels } from "./routed.ts";
import { ensureTunnel, findIpipDevices, type Tunnel, tunnelChains, tunnels } from "./routed-tunnels.ts";
import { allowsKernelPath, type KernelSettings } from "./settings.ts";

export class HostTunnels {
  readonly #kernel: Kernel;
  readonly #settings: KernelSettings;
  readonly #refused = new Map<Tunnel, string>();
  /** For each tunnel that this host lacks, the reason. */
  #lacking: ReadonlyMap<Tunnel, string> = new Map(tunnels.map((tunnel) => [tunnel, "it is being set up"]));

  constructor(kernel: Kernel, settings: KernelSettings) {
    this.#kernel = kernel;
    this.#settings = settings;
    if (!allowsKernelPath(settings))
      for (const tunnel of tunnels) this.#refused.set(tunnel, "the fast path is disabled");
  }

  get present(): readonly Tunnel[] {
    return tunnels.filter((tunnel) => !this.#lacking.has(tunnel));
  }

  /** Returns why this host lacks the tunnel, or undefined if it has the tunnel. */
  whyLacking(tunnel: Tunnel): string | undefined {
    return this.#lacking.get(tunnel);
  }

  /**
   * Creates, repairs or removes the tunnel devices and their guard. Calls must not overlap.
   * `sources` are this host's underlay addresses from which it reaches peers. IPIP can use only one of them.
   */
  async repair(sources: readonly string[]): Promise<void> {
    const lacking = new Map(this.#refused);
    let local: string | undefined;
    if (!lacking.has("ipip")) {
      const found = await findIpipDevices();
      local = sources.find((source) => source === found.local) ?? sources[0] ?? found.local;
      if (found.foreign !== undefined)
        lacking.set("ipip", `another program is using IPIP on this host (${found.foreign})`);
      else if (local === undefined) lacking.set("ipip", "it is being set up");
    }
    await this.#keepAllBut(lacking);
    for (const tunnel of tunnels) {
      if (lacking.has(tunnel)) continue;
      try {
        await ensureTunnel(this.#kernel, tunnel, this.#settings, local);
      } catch (error) {
        const { message } = error as Error;
        const lasting = this.#lastingReason(errnoOf(error));
        if (lasting !== undefined) this.#refused.set(tunnel, lasting);
        lacking.set(tunnel, lasting ?? message);
        await this.#keepAllBut(lacking);
      }
    }
    this.#lacking = lacking;
  }

  /**
   * Deletes the devices of the `lacking` tunnels, then installs the guard's rules for the other tunnels only. In this
   * order, no device ever exists without its rules.
   */
  async #keepAllBut(lacking: ReadonlyMap<Tunnel, string>): Promise<void> {
    const kept = tunnels.filter((tunnel) => !lacking.has(tunnel));
    for (const tunnel of lacking.keys()) await deleteLinkOfKind(tunnelDevices[tunnel], tunnel);
    const { port, range, tunnelPort } = this.#settings;
    await guardTunnels(this.#kernel, port, tunnelChains(kept, range, tunnelPort));
  }

  #lastingReason(errno: string | undefined): string | undefined {
    if (errno === "ENOTSUP") return "this host's kernel does not support it";
    if (errno === "EADDRINUSE") return `another program on this host is using UDP port ${this.#settings.tunnelPort}`;
    return undefined;
  }
}
