/**
 * Keeps the rules that open the gate (gate.ts): they mark each frame that all other rules have accepted. After another program has
 * deleted rules, they come back last. Before that, the connections that the kernel began to track without rules are ended: it takes
 * two dropped packets in opposite directions for a connection, and the rules would accept the rest of it.
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { namePrefix } from "../attachment.ts";
import { acceptedMark, overlayBridge } from "../bridge.ts";
import { dropWaitingPackets } from "../netlink/neighbour.ts";
import { egressBridge, networkOfBridge, separateBridgePrefix } from "../network-devices.ts";
import { check, commit, generation } from "../nftables/kernel.ts";
import { listRules } from "../nftables/listing.ts";
import {
  accept,
  addToMark,
  isLoopback,
  labelConnection,
  match,
  type NamedSet,
  type Rule,
  set,
} from "../nftables/rules.ts";
import { gateTableName as name } from "../nftables/transaction.ts";
import { assertProtected, recordProtection } from "../protections.ts";
import { oneAtATime } from "../serialize.ts";
import { forgetUnlabelled } from "../tracked-connections.ts";
import { separateStages } from "./stages.ts";
import { type ChainSpec, setOf, type TableSpec } from "./state.ts";
import { namesIn, tableChanges } from "./tables.ts";
import { type KernelWatch, linkSummaries, watchKernel } from "./watch.ts";

export interface GateDeps {
  /** Resolves when all other rules are in force. */
  readonly restore: () => Promise<void>;
  /** Returns a function that tells whether the rules judge the connections of an address. */
  readonly judged: () => (address: string) => boolean;
}

const protection = "the rules that open its ports";
/** One of the kernel's 128 labels for connections. Administrators count theirs from 0. */
const judgedLabel = 103;
/** Ports whose names we did not choose: LAN ports, and those of our containers on Docker's bridge. A set with a size is faster, and a bridge has at most 1,023 ports. */
const borrowed: NamedSet = { name: "borrowed", key: "ifname", size: 4_096 };

function gateChain(hook: keyof typeof separateStages.gate, rules: readonly Rule[]): ChainSpec {
  return { name: hook, hook: separateStages.gate[hook], rules };
}

/**
 * Labels the connections that the rules have judged. A connection that began while no rule asked for labels has no room for one, and
 * never gets it. It also marks frames again: br_netfilter runs this hook after those of the bridge, and other programs may set the mark in it.
 */
function labelling(hasLabels: boolean): TableSpec {
  const label = hasLabels ? [labelConnection(judgedLabel)] : [];
  const isElsewhere = [overlayBridge, `${separateBridgePrefix}*`, egressBridge].map((bridge) =>
    match("oifname", "!=", bridge),
  );
  const rules = [
    [isLoopback("meta oif"), accept],
    // This rule labels all packets, because its matches come later.
    [...label, ...isElsewhere, accept],
    [addToMark(acceptedMark)],
  ];
  return { family: "inet", name, chains: [gateChain("postrouting", rules)] };
}

/** The frames of other bridges keep their marks. */
function marking(borrowedPorts: readonly string[]): TableSpec {
  const marks = (port: "iifname" | "oifname") => [
    [...[`${namePrefix}*`, "weave-*", set(borrowed.name)].map((ports) => match(port, "!=", ports)), accept],
    [addToMark(acceptedMark)],
  ];
  const chains = [gateChain("input", marks("iifname")), gateChain("postrouting", marks("oifname"))];
  return { family: "bridge", name, sets: [setOf(borrowed, borrowedPorts)], chains };
}

export class GateKeeper {
  /** Why connections that began without rules may have survived. */
  problem: string | undefined;
  readonly #netns: string | undefined;
  #watch: KernelWatch | undefined;
  readonly #serialize = oneAtATime();
  #isLaunch = true;
  #egressPorts: readonly string[] = [];
  /** The marking table as we wrote it last. */
  #written: TableSpec | undefined;

  constructor(netns: string | undefined) {
    this.#netns = netns;
  }

  /** Opens the gate without a check of other rules. For a namespace that no router keeps. */
  open(): Promise<void> {
    return this.#serialize(async () => {
      this.#written = await this.#marking();
      await commit(tableChanges(await namesIn(this.#written, this.#netns), this.#written), this.#netns);
    });
  }

  /**
   * Opens the gate when all other rules are in force, or leaves it open. Call it at the launch, and after each foreign change of its
   * tables. Only in the process's own namespace.
   * @throws HOST_NOT_PROTECTED, and the errors of `restore`. The gate then stays as it is
   */
  async reconcile(deps: GateDeps): Promise<void> {
    this.#watch ??= watchKernel();
    try {
      while (!(await this.#attempt(deps, this.#watch)));
      recordProtection(protection, undefined);
    } catch (error) {
      recordProtection(
        protection,
        "the router writes them after all other rules, and no packet of a container passes until then",
      );
      throw error;
    }
  }

  /** False: another program has changed our tables meanwhile. */
  async #attempt(deps: GateDeps, watch: KernelWatch): Promise<boolean> {
    watch.take();
    // Only at the launch can it be open: it then stays so, even if a protection is missing.
    const isOpen = this.#isLaunch && (await listRules({ family: "bridge", name, chain: "input" })).length > 0;
    this.#isLaunch = false;
    if (!isOpen) {
      await deps.restore();
      assertProtected(protection);
      await this.#forgetGap(deps);
    }
    // On a kernel without labels, all connections count as unjudged.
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

  /** Removes what the kernel has kept from the time without rules. */
  async #forgetGap({ judged }: GateDeps): Promise<void> {
    this.problem = await forgetUnlabelled(judgedLabel, judged()).then(() => undefined, messageOf);
    const links = [...(await linkSummaries()).values()];
    const bridges = links.filter((one) => one.name === egressBridge || networkOfBridge(one.name) !== undefined);
    await dropWaitingPackets((index) => bridges.some((one) => one.index === index));
  }

  /** Call it after a LAN port has joined its bridge, and with new `egressPorts`. It does not open a gate that is shut. */
  update(egressPorts = this.#egressPorts): Promise<void> {
    this.#egressPorts = egressPorts;
    return this.#serialize(async () => {
      const [known, table] = [this.#written, await this.#marking()];
      if (known === undefined) return;
      this.#written = table;
      // The kernel refuses it if the table is gone. The watch then writes all of it.
      await commit(tableChanges(known, table), this.#netns).catch(() => ignoreError("kernel-state-is-retried"));
    });
  }

  async #marking(): Promise<TableSpec> {
    const links = await linkSummaries(this.#netns);
    const isBorrowed = (port: string, bridge = "") =>
      networkOfBridge(bridge) !== undefined && !port.startsWith(namePrefix) && !port.startsWith("weave-");
    const lanPorts = [...links.values()].filter((one) => isBorrowed(one.name, links.get(one.masterIndex)?.name));
    return marking([...lanPorts.map((one) => one.name), ...this.#egressPorts]);
  }
}

const messageOf = ({ message }: Error) => message;

/**
 * Writes a table, unless another program has changed one of ours since the last `take`. A restart of nftables flushes twice, so this
 * must be one step: the kernel refuses a transaction for an older generation of the rules.
 */
async function writeUnlessChanged(table: TableSpec, watch: KernelWatch): Promise<boolean> {
  for (;;) {
    const seen = await generation();
    try {
      // The table keeps its place as the oldest.
      const changes = tableChanges(await namesIn(table), table, seen);
      // It waits for a transaction that has raised the generation, but has not sent its notices yet.
      await check(changes);
      if (watch.take().ownTables) return false;
      await commit(changes);
      return true;
    } catch (error) {
      if ((await generation()) === seen) throw error;
    }
  }
}
