/** Makes a host's kernel refuse weave's nftables tables. */
import { type LabProgram, type MeshLab, until } from "../mesh-lab.ts";

/** Replaces the tables, such as `inet weave`, by empty ones that only their owner may change. They go when it is stopped. */
export async function lockTables(lab: MeshLab, host: string, tables: readonly string[]): Promise<LabProgram> {
  const commands = tables.map(
    (table) => `add table ${table}; delete table ${table}; add table ${table} { flags owner; }`,
  );
  const script = 'pipe=$(mktemp -u); mkfifo $pipe; exec 3<>$pipe; rm $pipe; echo "$0" >&3; exec nft -i <&3';
  const owner = lab.start(host, "sh", "-ec", script, commands.join("; "));
  const areLocked = async () => (await lab.ok(host, "nft", "list", "ruleset")).includes("flags owner");
  await until(areLocked, { what: "the tables to be locked" });
  return owner;
}
