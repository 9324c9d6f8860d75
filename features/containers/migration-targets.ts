/**
 * The ports of virtual machines that move to this host (decision 0049). The table exists only while there are such ports, and
 * stays while the router restarts.
 *
 * - A *target* is silent until the machine arrives. The pod has the guest's MAC and addresses before that, and any frame of its
 *   own would draw the guest's traffic. The hypervisor sends RARP when the guest resumes, and that frame opens the port without
 *   the router.
 * - A guest that has *arrived* still knows its former node's MAC as that of its gateway. Other hosts accept the guest's address
 *   only from this host, so this host takes the guest's packets that leave the mesh.
 */

import { familyOf } from "../../base/ip.ts";
import { setOf, type TableSpec } from "../../host/kernel/state.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { listElements } from "../../host/nftables/listing.ts";
import { deliverTo, drop, match, type NamedSet, type Rule, set, update } from "../../host/nftables/rules.ts";
import { type Table, Transaction } from "../../host/nftables/transaction.ts";
import { isRarp } from "../../host/spoof-rules.ts";
import { readSysctl, writeSysctls } from "../../host/sysctl.ts";

const table: Table = { family: "bridge", name: "weave_migration" };
/**
 * If the guest ran here before, this host still tracks its connections at old sequence numbers. Without this setting their
 * packets count as invalid, and policies drop them. Deleting the entries would end connections that this host translates.
 */
const liberalTracking = "net/netfilter/nf_conntrack_tcp_be_liberal";
const sets = {
  targets: { name: "targets", key: "ifname" },
  arrived: { name: "arrived", key: "ifname", size: 65_535, flags: ["dynamic"] },
} as const satisfies Record<string, NamedSet>;

/** `target`: it waits for its guest. `arrived`: the move has ended. `gone`: the port was removed. */
export type MigrationState = "target" | "arrived" | "gone";

export interface MigrationGateway {
  /** The bridge's. */
  readonly mac: string;
  /** The mesh's range in each family, as networks. */
  readonly ranges: readonly string[];
}

/** `targets`: the ports whose move has not ended. `arrived`: those whose guest has announced itself. */
export async function listMigrationPorts(which: keyof typeof sets): Promise<ReadonlySet<string>> {
  return new Set((await listElements(table, sets[which]))?.map(({ key }) => String(key[0])));
}

/** Sets whether the port's guest has arrived. The table exists. @throws HOST_NFTABLES_REFUSED */
export async function setArrived(port: string, hasArrived: boolean): Promise<void> {
  const to = new Transaction(table.family, table.name);
  // The kernel refuses to delete an element that is not there.
  to.addElements(sets.arrived, [{ key: port }]);
  if (!hasArrived) to.deleteElements(sets.arrived, [{ key: port }]);
  await commit(to);
}

/** Call it before a guest arrives. */
export async function trackLiberally(): Promise<void> {
  if ((await readSysctl(liberalTracking)) !== undefined) await writeSysctls({ [liberalTracking]: "1" });
}

export const noMigrations: TableSpec = { ...table, chains: [] };

/** Make a port a target before it exists. */
export function migrationTable(targets: ReadonlySet<string>, { mac, ranges }: MigrationGateway): TableSpec {
  const isTarget = match("iifname", "==", set(sets.targets.name));
  const hasArrived = match("iifname", "==", set(sets.arrived.name));
  const leaves = (range: string): Rule =>
    familyOf(range) === "IPv4" ? [match("ip daddr", "!=", range)] : [match("ip6 daddr", "!=", [range, "fe80::/10"])];
  const rules = [
    [isTarget, isRarp, update(sets.arrived.name, "iifname")],
    [isTarget, match("iifname", "!=", set(sets.arrived.name)), drop],
    ...ranges.map((range) => [hasArrived, match("meta pkttype", "==", "other"), ...leaves(range), deliverTo(mac)]),
  ];
  // Before the anti-spoofing rules, and before the bridge learns the frame's source.
  const hook = { type: "filter", hook: "prerouting", priority: -310 } as const;
  return { ...table, sets: [setOf(sets.targets, targets), sets.arrived], chains: [{ name: "arriving", hook, rules }] };
}
