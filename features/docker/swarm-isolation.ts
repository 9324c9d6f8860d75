/**
 * Keeps containers on docker_gwbridge that are not weave's, such as Swarm's, apart from each other, if the router has
 * created that bridge without Docker's own isolation (docs/design/kernel.md#br_netfilter). It does what Docker's option
 * `enable_icc=false` does, but switches br_netfilter on only for this bridge. The rule names no port, so it also holds
 * for containers that start while no router runs.
 */

import type { BackgroundJobs } from "../../base/background-jobs.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import { type Kernel, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { drop, match } from "../../host/nftables/rules.ts";
import { splitFullName } from "../../host/nftables/transaction.ts";
import { coalesced } from "../../host/serialize.ts";

const section = sectionOf("inet", "swarm");

export function swarmIsolationTable(isNeeded: boolean): TableSpec {
  const betweenPorts = [
    match("iifname", "==", egressBridge),
    match("oifname", "==", egressBridge),
    // Exempt translated connections, so that a container may still connect to another container's published port.
    match("ct status", "!=", "dnat"),
    drop("isolated"),
  ];
  return { ...section, chains: stageChains({ forward_isolation: isNeeded ? [betweenPorts] : [] }) };
}

export interface SwarmKernel {
  /** Returns the names of all nftables chains. */
  chainNames(): Promise<readonly string[]>;
  /** Whether the router has created docker_gwbridge without Docker's isolation. Undefined if Docker does not answer. */
  isEgressBridgeUnisolated(): Promise<boolean | undefined>;
  /** Switches br_netfilter on for this bridge. */
  filterForeignBridge(bridge: string): Promise<unknown>;
}

export class SwarmIsolation {
  /** Why the last attempt failed. */
  problem: string | undefined;
  readonly #kernel: Kernel;
  readonly #platform: SwarmKernel;
  readonly #jobs: BackgroundJobs;
  /**
   * The interface index of the last docker_gwbridge that had a foreign port. The index changes, because Docker
   * recreates the bridge at each boot.
   */
  #wantedFor: number | undefined;
  #doneFor: number | undefined;

  constructor(kernel: Kernel, platform: SwarmKernel, jobs: BackgroundJobs) {
    this.#jobs = jobs;
    this.#platform = platform;
    this.#kernel = kernel;
  }

  /**
   * Declares the isolation rules again if an earlier router has left them in the kernel. Until they are declared, their
   * base chain lacks its early exit, the first rule that lets unrelated packets skip the chain.
   */
  async begin(): Promise<void> {
    const isInKernel = (await this.#platform.chainNames()).some(
      (name) => splitFullName(name).section === section.section,
    );
    if (isInKernel) await this.#declare(true);
  }

  #declare(isNeeded: boolean): Promise<void> {
    return this.#kernel.set("Swarm's isolation", { tables: [swarmIsolationTable(isNeeded)] });
  }

  /**
   * Whether the isolation is not yet set up for the current bridge. While this is true, the caller must keep calling
   * `update`.
   */
  get isPending(): boolean {
    return this.#wantedFor !== this.#doneFor;
  }

  /**
   * Starts setting up the isolation. It does not wait, because Docker may be waiting for the caller.
   * @param bridge the interface index of docker_gwbridge, or undefined if the bridge has no foreign port
   */
  update(bridge: number | undefined): void {
    this.#wantedFor = bridge ?? this.#doneFor;
    if (this.isPending) this.#jobs.add(this.#attempt());
    else this.problem = undefined;
  }

  readonly #attempt = coalesced(async () => {
    const bridge = this.#wantedFor;
    if (!this.isPending) return;
    try {
      const isUnisolated = await this.#platform.isEgressBridgeUnisolated();
      // Docker does not answer while it starts its containers. Isolate them until it does, to be safe.
      const isNeeded = isUnisolated ?? true;
      await this.#declare(isNeeded);
      if (isNeeded) await this.#platform.filterForeignBridge(egressBridge);
      if (isUnisolated !== undefined) this.#doneFor = bridge;
      this.problem = undefined;
    } catch (error) {
      this.problem = `Swarm containers on ${egressBridge} can reach each other: ${(error as Error).message}`;
    }
  });
}
