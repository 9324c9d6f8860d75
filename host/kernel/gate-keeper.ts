/**
 * Maintains the rules that open the gate, the BPF programs that drop unmarked frames (gate.ts). These rules mark each
 * frame that all other rules have accepted. After another program has deleted weave's rules, the gate's rules are
 * restored last. Before that, the conntrack entries from the time without rules are deleted. Conntrack treats two
 * packets in opposite directions as an established connection even if the gate dropped both, and the rules would
 * accept the rest of that connection.
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { namePrefix } from "../containers/attachment.ts";
import { acceptedMark, overlayBridge } from "../devices/bridge.ts";
import { egressBridge, networkOfBridge, separateBridgePrefix } from "../devices/network-devices.ts";
import type { Protections } from "../filter/protections.ts";
import { forgetUnlabelled } from "../filter/tracked-connections.ts";
import { dropWaitingPackets } from "../netlink/neighbour.ts";
import { check, commit, generation } from "../nftables/kernel.ts";
import { listRules } from "../nftables/listing.ts";
import {
  accept,
  addToMark,
  isLoopbackInterface,
  labelConnection,
  match,
  type NamedSet,
  type Rule,
  set,
} from "../nftables/rules.ts";
import { gateTableName as name } from "../nftables/transaction.ts";
import { oneAtATime } from "../serialize.ts";
import { separateStages } from "./stages.ts";
import { type ChainSpec, setOf, type TableSpec } from "./state.ts";
import { objectNamesIn, tableChanges } from "./tables.ts";
import { type KernelWatch, linkSummaries, watchKernel } from "./watch.ts";

export interface GateDeps {
  /** Resolves when all other rules are in force. */
  readonly restore: () => Promise<void>;
  /** Returns a predicate that tells whether weave's rules filter the connections of an address. */
  readonly filtered: () => (address: string) => boolean;
}

const protection = "the rules that open its ports";
/**
 * The conntrack label (one of 128) of connections that passed the rules. The number is high to avoid conflicts, because
 * administrators number their labels from 0.
 */
const filteredLabel = 103;
/**
 * The set of ports whose names weave did not choose: LAN ports, and the ports of weave's containers on Docker's bridge.
 * It declares a size, because that makes lookups faster. The size is ample, as a bridge has at most 1,023 ports.
 */
const borrowed: NamedSet = { name: "borrowed", key: "ifname", size: 4_096 };

function gateChain(hook: keyof typeof separateStages.gate, rules: readonly Rule[]): ChainSpec {
  return { name: hook, hook: separateStages.gate[hook], rules };
}

/**
 * Returns the table that sets `filteredLabel` on connections that passed the rules. A connection that began while no rule
 * used labels has no space for a label, and never gets one. The table also sets `acceptedMark` again: br_netfilter runs
 * the IP hook `postrouting` after the bridge's hooks, and other programs' rules there may overwrite the mark.
 */
function labelling(hasLabels: boolean): TableSpec {
  const label = hasLabels ? [labelConnection(filteredLabel)] : [];
  const isElsewhere = [overlayBridge, `${separateBridgePrefix}*`, egressBridge].map((bridge) =>
    match("oifname", "!=", bridge),
  );
  const rules = [
    [isLoopbackInterface("meta oif"), accept],
    // This rule labels every packet's connection, because the label statement precedes the matches.
    [...label, ...isElsewhere, accept],
    [addToMark(acceptedMark)],
  ];
  return { family: "inet", name, chains: [gateChain("postrouting", rules)] };
}

/** Returns the table that sets `acceptedMark` on frames at weave's ports. Frames of other bridges keep their marks. */
function marking(borrowedPorts: readonly string[]): TableSpec {
  const marks = (port: "iifname" | "oifname") => [
    [...[`${namePrefix}*`, "weave-*", set(borrowed.name)].map((ports) => match(port, "!=", ports)), accept],
    [addToMark(acceptedMark)],
  ];
  const chains = [gateChain("input", marks("iifname")), gateChain("postrouting", marks("oifname"))];
  return { family: "bridge", name, sets: [setOf(borrowed, borrowedPorts)], chains };
}

export class GateKeeper {
  /** The error message if conntrack entries from the time without rules could not be deleted. */
  problem: string | undefined;
  readonly #netns: string | undefined;
  readonly #protections: Protections;
  #watch: KernelWatch | undefined;
  readonly #serialize = oneAtATime();
  #isLaunch = true;
  #egressPorts: readonly string[] = [];
  /** The marking table as we wrote it last. */
  #written: TableSpec | undefined;

  constructor(netns: string | undefined, protections: Protections) {
    this.#netns = netns;
    this.#protections = protections;
  }

  /** Opens the gate without checking that the other rules are in force. For a namespace that has no router. */
  open(): Promise<void> {
    return this.#serialize(async () => {
      this.#written = await this.#marking();
      await commit(tableChanges(await objectNamesIn(this.#written, this.#netns), this.#written), this.#netns);
    });
  }

  /**
   * Opens the gate once all other rules are in force, or leaves it open. Call it at launch, and whenever another
   * program has changed the gate's tables. It works only in the process's own network namespace.
   * @throws HOST_NOT_PROTECTED, and the errors of `restore`. The gate then stays as it is
   */
  async reconcile(deps: GateDeps): Promise<void> {
    this.#watch ??= watchKernel();
    try {
      while (!(await this.#attempt(deps, this.#watch)));
      this.#protections.record(protection, undefined);
    } catch (error) {
      this.#protections.record(
        protection,
        "the router installs them after all other rules, and container traffic is blocked until then",
      );
      throw error;
    }
  }

  /** Makes one attempt to open the gate. Returns false if another program has changed weave's tables meanwhile. */
  async #attempt(deps: GateDeps, watch: KernelWatch): Promise<boolean> {
    watch.take();
    // Only at launch can the gate be open already. It then stays open, even if some protective rules are missing.
    const isOpen = this.#isLaunch && (await listRules({ family: "bridge", name, chain: "input" })).length > 0;
    this.#isLaunch = false;
    if (!isOpen) {
      await deps.restore();
      this.#protections.assertInForce(protection);
      await this.#forgetGap(deps);
    }
    // If the kernel lacks conntrack labels, write the table without them. All connections then count as unchecked.
    const isWritten = await writeUnlessChanged(labelling(true), watch).catch(() =>
      writeUnlessChanged(labelling(false), watch),
    );
    if (!isWritten) return false;
    return this.#serialize(async () => {
      const table = await this.#marking();
      if (!(await writeUnlessChanged(table, watch))) return false;
      this.#written = table;
      return true;
    });
  }

  /** Deletes the conntrack entries, and the packets queued for neighbour resolution, from the time without rules. */
  async #forgetGap({ filtered }: GateDeps): Promise<void> {
    this.problem = await forgetUnlabelled(filteredLabel, filtered()).then(() => undefined, messageOf);
    const links = [...(await linkSummaries()).values()];
    const bridges = links.filter((link) => link.name === egressBridge || networkOfBridge(link.name) !== undefined);
    await dropWaitingPackets((index) => bridges.some((link) => link.index === index));
  }

  /**
   * Updates the set of ports whose frames the gate's rules mark. Call it after a LAN port has joined its bridge, and
   * when `egressPorts` change. It does not open a gate that is shut.
   */
  update(egressPorts = this.#egressPorts): Promise<void> {
    this.#egressPorts = egressPorts;
    return this.#serialize(async () => {
      const known = this.#written;
      const table = await this.#marking();
      if (known === undefined) return;
      this.#written = table;
      // The commit fails if the table was deleted. The kernel watch notices that, and the whole table is rewritten.
      await commit(tableChanges(known, table), this.#netns).catch(() => ignoreError("kernel-state-is-retried"));
    });
  }

  async #marking(): Promise<TableSpec> {
    const links = await linkSummaries(this.#netns);
    const isBorrowed = (port: string, bridge = "") =>
      networkOfBridge(bridge) !== undefined && !port.startsWith(namePrefix) && !port.startsWith("weave-");
    const lanPorts = [...links.values()].filter((link) => isBorrowed(link.name, links.get(link.masterIndex)?.name));
    return marking([...lanPorts.map((link) => link.name), ...this.#egressPorts]);
  }
}

const messageOf = ({ message }: Error) => message;

/**
 * Writes a table, unless another program has changed one of weave's tables since the last `watch.take()`. A restart of
 * the nftables service flushes the ruleset twice, and the second flush could fall between the check and the write. To
 * make both atomic, the transaction names the ruleset's generation, and the kernel refuses it if that has changed.
 * @returns whether the table was written
 */
async function writeUnlessChanged(table: TableSpec, watch: KernelWatch): Promise<boolean> {
  for (;;) {
    const seen = await generation();
    try {
      // Change the table in place instead of recreating it, so that it remains the oldest table. A flush of the ruleset
      // removes the oldest tables first, so the gate then shuts before other rules disappear.
      const changes = tableChanges(await objectNamesIn(table), table, seen);
      // Another program's transaction may have raised the generation, but not have sent its notifications yet. This dry
      // run blocks until that transaction has finished, so that `watch` sees it.
      await check(changes);
      if (watch.take().ownTables) return false;
      await commit(changes);
      return true;
    } catch (error) {
      if ((await generation()) === seen) throw error;
    }
  }
}
