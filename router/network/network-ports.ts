/**
 * The devices of the separate networks (all but the default network) that this host has. Each network has a bridge, a
 * TAP device whose queues the datapath process holds, and VXLAN devices where the host has a fast path. The devices
 * outlive both the router and the datapath process: the next router adopts them, and hands them to the next process.
 * The caller decides when to add or remove a network.
 */

import { EventEmitter, once } from "node:events";
import type { Controller, Controllers } from "../../base/controller.ts";
import { WeaveError } from "../../base/error.ts";
import { Revision } from "../../base/input.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { KernelPath } from "../../datapath/kernel/kernel-path.ts";
import type { FromProcess, ToProcess } from "../../datapath/process-messages.ts";
import type { EndpointsView } from "../../features/feature.ts";
import {
  bridgeOf,
  defaultNetwork,
  networksPerHostMax,
  separateNetworks,
  tapOf,
} from "../../host/devices/network-devices.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { listLinks } from "../../host/netlink/link.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { type BridgeSettings, ensureSeparateDevices, removeSeparateDevices } from "./network.ts";

interface NetworkPortsParts {
  readonly kernel: Kernel;
  readonly controllers: Pick<Controllers, "add">;
  readonly bridge: BridgeSettings;
  readonly endpoints: EndpointsView;
  readonly kernelPath: KernelPath;
  send(message: ToProcess): void;
  /** Opens the TAP device and sends the file descriptors of its queues to the datapath process. */
  handOver(tap: string, network: number): void;
  event(event: EventOutput): void;
}

/** How long a handover waits for the datapath process. A process that is being replaced is back within this time. */
const processTimeoutMs = 15_000;

export class NetworkPorts {
  readonly name = "network ports";
  readonly #parts: NetworkPortsParts;
  readonly #present = new Set<number>();
  /** The networks whose TAP device the datapath process has open, or "down" if no process runs. */
  #process: Set<number> | "down" = "down";
  #isClosed = false;
  readonly #events = new EventEmitter<{ process: [] }>();
  readonly #serialize = oneAtATime();
  /** The networks of an earlier router whose devices have not been checked yet. */
  readonly #adopted = new Set<number>();
  /**
   * Advances when the datapath process reports that it lacks a TAP device. A new process has none, and a process loses
   * one when another program deletes the device.
   */
  readonly #losses = new Revision();
  readonly #controllers: readonly Controller[];

  constructor(parts: NetworkPortsParts) {
    this.#parts = parts;
    this.#controllers = [
      parts.controllers.add({
        name: "the separate-network devices left by the previous router",
        warningKind: "networks",
        inputs: {},
        apply: () => this.#checkAdopted(),
      }),
      parts.controllers.add({
        name: "the devices for separate networks",
        warningKind: "networks",
        inputs: { devices: parts.kernel.changes(({ devices }) => devices), losses: this.#losses },
        apply: () => this.#serialize(() => this.#restore()),
      }),
    ];
  }

  /** Adopts the devices of an earlier router. They keep forwarding, so the launch does not wait for their check. */
  async begin(): Promise<void> {
    for (const network of await separateNetworks()) {
      this.#present.add(network);
      this.#adopted.add(network);
    }
    for (const controller of this.#controllers) void controller.start();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Returns the numbers of the separate networks that have devices on this host, in ascending order. */
  present(): readonly number[] {
    return [...this.#present].toSorted((a, b) => a - b);
  }

  /**
   * Resolves when the network's frames pass between its bridge and other hosts. A failure leaves no new device.
   * @throws NETWORK_LIMIT_REACHED, NETWORK_NOT_CARRIED, HOST_INTERFACE_TAKEN, HOST_NETLINK_REFUSED
   */
  async ensure(network: number): Promise<void> {
    if (network === defaultNetwork) return;
    await this.#serialize(() => (this.#present.has(network) ? this.#connect(network) : this.#add(network)));
  }

  /** Removes the network's devices. The datapath process needs no message: it notices that the TAP device is gone. */
  async remove(network: number): Promise<void> {
    await this.#serialize(async () => {
      if (!this.#present.has(network)) return;
      await this.#removeDevices(network);
      this.#present.delete(network);
    });
  }

  processMessage(message: FromProcess): void {
    if (message.kind !== "state" && message.kind !== "networks") return;
    this.#process = new Set(message.networks);
    this.#events.emit("process");
    if (this.#cutOff().length > 0) this.#losses.advance();
  }

  processDown(): void {
    this.#process = "down";
    this.#events.emit("process");
  }

  /**
   * Checks the adopted devices. It takes the lock once per network, so that an attach need not wait for all of them.
   */
  #checkAdopted(): Promise<void> {
    return forEachNetwork([...this.#adopted], (network) =>
      this.#serialize(async () => {
        if (this.#present.has(network) && !this.#isClosed) await this.#ensureDevices(network);
        this.#adopted.delete(network);
      }),
    );
  }

  async #add(network: number): Promise<void> {
    if (this.#parts.kernelPath.isRouted) throw notCarried(network, "a routed mesh has only one network");
    if (this.#present.size >= networksPerHostMax) {
      const message = `this host has reached its limit of ${networksPerHostMax} separate networks. Detach all containers from one of them, or use another host`;
      throw new WeaveError("NETWORK_LIMIT_REACHED", message, { limit: networksPerHostMax });
    }
    try {
      await this.#ensureDevices(network);
      await this.#connect(network);
    } catch (error) {
      await this.#removeDevices(network);
      throw error;
    }
    this.#present.add(network);
  }

  /**
   * Creates the network's bridge, TAP and VXLAN devices. VXLAN must be ready before the first frame leaves, because a
   * peer that learns a MAC of this host may answer by VXLAN at once.
   */
  async #ensureDevices(network: number): Promise<void> {
    await ensureSeparateDevices(this.#parts.kernel, network, this.#parts.bridge, this.#parts.endpoints.all());
    await this.#parts.kernelPath.vxlan.addNetwork(network);
  }

  async #removeDevices(network: number): Promise<void> {
    await this.#parts.kernelPath.vxlan.removeNetwork(network);
    await removeSeparateDevices(this.#parts.kernel, network);
    // Forget the old TAP device, or the next `ensure` would assume that the process already has the new one.
    if (this.#process !== "down") this.#process.delete(network);
  }

  #cutOff(): readonly number[] {
    return this.present().filter((network) => !this.#isConnected(network));
  }

  #isConnected(network: number): boolean {
    return this.#process !== "down" && this.#process.has(network);
  }

  /** Hands the network's TAP device to the datapath process, if necessary, and waits until the process has it. */
  async #connect(network: number): Promise<void> {
    const signal = AbortSignal.timeout(processTimeoutMs);
    let isHandedOver = false;
    while (!this.#isConnected(network) && !this.#isClosed) {
      if (this.#process === "down") isHandedOver = false;
      else if (!isHandedOver) {
        this.#handOver(network);
        isHandedOver = true;
      }
      await once(this.#events, "process", { signal }).catch(() => {
        throw notCarried(network, "the datapath process did not open the network's TAP device. See datapath.log");
      });
    }
  }

  #handOver(network: number): void {
    try {
      this.#parts.handOver(tapOf(network), network);
    } catch (error) {
      throw notCarried(network, (error as Error).message);
    }
    this.#parts.send({ kind: "take-taps" });
  }

  /** Repairs the devices. Network managers remove unknown interfaces from bridges, take them down, or change MACs. */
  async #restore(): Promise<void> {
    if (this.#present.size === 0) return;
    const damaged = await this.#damaged();
    await forEachNetwork([...new Set([...damaged, ...this.#cutOff()])], async (network) => {
      if (this.#isClosed) return;
      if (damaged.includes(network)) {
        await this.#ensureDevices(network);
        this.#parts.event(event("warn", "bridge-restored", { bridge: bridgeOf(network) }));
      }
      // Do not wait while no datapath process runs. The next process triggers another attempt.
      if (this.#process !== "down") await this.#connect(network);
    });
  }

  async #damaged(): Promise<readonly number[]> {
    const lists = await Promise.all(["bridge", "tun"].map((kind) => listLinks(kind)));
    const links = new Map(
      lists
        .flat()
        .filter(({ isUp }) => isUp)
        .map((link) => [link.name, link]),
    );
    return this.present().filter(
      (network) =>
        links.get(bridgeOf(network))?.mac !== this.#parts.bridge.mac ||
        links.get(tapOf(network))?.master !== bridgeOf(network),
    );
  }
}

/** Runs `work` for one network after the other, even after a failure. @throws the first error */
async function forEachNetwork(networks: readonly number[], work: (network: number) => Promise<void>): Promise<void> {
  const errors: unknown[] = [];
  for (const network of networks) await work(network).catch((error) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}

function notCarried(network: number, why: string): WeaveError {
  const bridge = bridgeOf(network);
  return new WeaveError("NETWORK_NOT_CARRIED", `cannot connect bridge ${bridge} to other hosts: ${why}`, {
    bridge,
  });
}
