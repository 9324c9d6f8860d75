/**
 * Keeps foreign containers on docker_gwbridge, such as Swarm's, apart from each other, if the router has created that bridge without
 * Docker's own isolation (decision 0158). It does what Docker's option `enable_icc=false` does, but switches br_netfilter on only for
 * this bridge. The rule names no port, so it also holds for containers that start while no router runs.
 */
import { filterForeignBridge } from "../../host/bridged-frames.ts";
import { isEgressBridgeUnisolated } from "../../host/docker-network.ts";
import { type Kernel, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { egressBridge } from "../../host/network-devices.ts";
import { listChains } from "../../host/nftables/listing.ts";
import { drop, match } from "../../host/nftables/rules.ts";
import { splitFullName } from "../../host/nftables/transaction.ts";
import { coalesced } from "../../host/serialize.ts";

const section = sectionOf("inet", "swarm");

export function swarmIsolationTable(isNeeded: boolean): TableSpec {
  const betweenPorts = [
    match("iifname", "==", egressBridge),
    match("oifname", "==", egressBridge),
    // A container may connect to another one's published port.
    match("ct status", "!=", "dnat"),
    drop("isolated"),
  ];
  return { ...section, chains: stageChains({ forward_isolation: isNeeded ? [betweenPorts] : [] }) };
}

export class SwarmIsolation {
  /** Why the last attempt failed. */
  problem: string | undefined;
  readonly #kernel: Kernel;
  /** The interface index of the last bridge that had a foreign port. Docker creates the bridge again at each boot. */
  #wantedFor: number | undefined;
  #doneFor: number | undefined;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** Takes over the section of an earlier router. Until a section is declared, its base chain has no early exit. */
  async begin(): Promise<void> {
    const isInKernel = (await listChains()).some(({ name }) => splitFullName(name).section === section.section);
    if (isInKernel) await this.#declare(true);
  }

  #declare(isNeeded: boolean): Promise<void> {
    return this.#kernel.set("Swarm's isolation", { tables: [swarmIsolationTable(isNeeded)] });
  }

  /** While this is true, call `update` again. */
  get isPending(): boolean {
    return this.#wantedFor !== this.#doneFor;
  }

  /** Does not wait, because Docker may be waiting for the caller. `bridge`: the interface index; undefined: there is no foreign port. */
  update(bridge: number | undefined): void {
    this.#wantedFor = bridge ?? this.#doneFor;
    if (this.isPending) void this.#attempt();
    else this.problem = undefined;
  }

  readonly #attempt = coalesced(async () => {
    const bridge = this.#wantedFor;
    if (!this.isPending) return;
    try {
      const isUnisolated = await isEgressBridgeUnisolated();
      // Docker does not answer while it starts its containers. Until it does, they are isolated.
      const isNeeded = isUnisolated ?? true;
      await this.#declare(isNeeded);
      if (isNeeded) await filterForeignBridge(egressBridge);
      if (isUnisolated !== undefined) this.#doneFor = bridge;
      this.problem = undefined;
    } catch (error) {
      this.problem = `Swarm's containers on ${egressBridge} can reach each other: ${(error as Error).message}`;
    }
  });
}
