/**
 * Keeps the port of a migration's target silent until the virtual machine arrives. The pod has the guest's MAC and addresses
 * before that, and any frame of its own would draw the guest's traffic. The hypervisor sends RARP when the guest resumes, and
 * that frame opens the port without the router. The table exists only during migrations, and stays while the router restarts.
 */
import { commit } from "./nftables/kernel.ts";
import { listElements } from "./nftables/listing.ts";
import { removeTable } from "./nftables/remove-table.ts";
import { drop, match, type NamedSet, set, update } from "./nftables/rules.ts";
import { type Table, Transaction } from "./nftables/transaction.ts";
import { isRarp } from "./spoof-rules.ts";

const table: Table = { family: "bridge", name: "weave_migration" };
const sets = {
  targets: { name: "targets", key: "ifname" },
  arrived: { name: "arrived", key: "ifname", size: 65_535, flags: ["dynamic"] },
} as const satisfies Record<string, NamedSet>;

/** `targets`: the ports that wait or waited for a guest. `arrived`: those whose guest has announced itself. */
export async function listMigrationPorts(which: keyof typeof sets): Promise<ReadonlySet<string>> {
  return new Set((await listElements(table, sets[which]))?.map(({ key }) => String(key[0])));
}

/** Call it before the port exists. @throws HOST_NFTABLES_REFUSED */
export async function addMigrationTarget(port: string): Promise<void> {
  const to = ensuredTable();
  to.addElements(sets.targets, [{ key: port }]);
  await commit(to);
}

/** The port is an ordinary one from now on. @throws HOST_NFTABLES_REFUSED */
export async function removeMigrationTarget(port: string): Promise<void> {
  const to = ensuredTable();
  for (const one of Object.values(sets)) {
    // The kernel refuses to delete an element that is not there.
    to.addElements(one, [{ key: port }]);
    to.deleteElements(one, [{ key: port }]);
  }
  await commit(to);
  if ((await listMigrationPorts("targets")).size === 0) await removeMigrationTargets();
}

export async function removeMigrationTargets(): Promise<void> {
  await removeTable(table);
}

function ensuredTable(): Transaction {
  const to = new Transaction(table.family, table.name);
  const isTarget = match("iifname", "==", set(sets.targets.name));
  to.addTable();
  for (const one of Object.values(sets)) to.addSet(one);
  // Before the anti-spoofing rules, and before the bridge learns the frame's source.
  to.addChain("arriving", { type: "filter", hook: "prerouting", priority: -310 });
  to.replaceRules("arriving", [
    [isTarget, isRarp, update(sets.arrived.name, "iifname")],
    [isTarget, match("iifname", "!=", set(sets.arrived.name)), drop],
  ]);
  return to;
}
