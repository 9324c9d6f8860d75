/** Reads and blocks the sections of weave's shared nftables tables on a host of a lab. */
import type { MeshLab } from "../mesh-lab.ts";

/** The chains, sets and counters of a section, as nft prints them. Empty if the host has no such section. */
export async function sectionText(lab: MeshLab, host: string, family: "inet" | "bridge", section: string) {
  const { stdout } = await lab.exec(host, "nft", "list", "table", family, "weave");
  return (stdout.match(new RegExp(`^\\t\\w+ ${section}\\..*?^\\t\\}`, "gms")) ?? []).join("\n");
}

/**
 * Makes the kernel refuse sections of the table `inet weave`, and no others. The table is replaced by one in which a set of each section has
 * another type, and cannot be deleted because a foreign rule uses it.
 * @param sets full names, such as `ingress.opened`
 */
export async function blockSections(lab: MeshLab, host: string, sets: readonly string[]) {
  const commands = [
    "delete table inet weave; add table inet weave; add chain inet weave blocker.rules",
    ...sets.map(
      (set) => `add set inet weave ${set} { type mark; }; add rule inet weave blocker.rules meta mark @${set}`,
    ),
  ];
  await lab.ok(host, "nft", commands.join("; "));
  return {
    async stop(): Promise<void> {
      await lab.ok(host, "nft", "flush chain inet weave blocker.rules; delete chain inet weave blocker.rules");
    },
  };
}
