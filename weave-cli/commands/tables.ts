/** The tables (groups of command definitions, one per file). They load on demand, so that `weave` starts fast. */
import type { Command } from "commander";

interface Table {
  /** The table's commands that `weave --help` lists. `weave --help-all` also lists the others. */
  readonly everyday: readonly string[];
  load(): Promise<{ addCommands(program: Command): void }>;
}

/** All tables of commands, in the order in which the help lists them. */
const tables: readonly Table[] = [
  {
    everyday: ["launch", "join", "invite", "set", "restart", "stop", "reset"],
    load: () => import("./mesh.ts"),
  },
  { everyday: ["host"], load: () => import("./hosts.ts") },
  { everyday: ["admin"], load: () => import("./admins.ts") },
  { everyday: [], load: () => import("./cluster.ts") },
  { everyday: ["ps", "expose"], load: () => import("./containers.ts") },
  { everyday: ["network"], load: () => import("./networks.ts") },
  { everyday: ["route"], load: () => import("./routes.ts") },
  { everyday: ["publish"], load: () => import("./publish.ts") },
  { everyday: [], load: () => import("./discovery.ts") },
  { everyday: [], load: () => import("./lan.ts") },
  { everyday: ["dns"], load: () => import("./dns.ts") },
  { everyday: ["service"], load: () => import("./services.ts") },
  { everyday: ["policy"], load: () => import("./policy.ts") },
  { everyday: ["egress"], load: () => import("./egress.ts") },
  { everyday: ["apply"], load: () => import("./mesh-file.ts") },
  { everyday: ["status", "doctor", "trace", "flows", "logs"], load: () => import("./diagnosis.ts") },
  { everyday: [], load: () => import("./installation.ts") },
];

export const everydayCommands: ReadonlySet<string> = new Set([...tables.flatMap((table) => table.everyday), "lab"]);

/**
 * Loads only the table that contains `name`, if `name` is an everyday command. For any other word it loads all tables,
 * because the help, completion and "Did you mean" need all commands.
 */
export async function addCommandsFor(name: string, program: Command): Promise<void> {
  const own = tables.filter((table) => table.everyday.includes(name));
  for (const table of own.length > 0 ? own : tables) (await table.load()).addCommands(program);
}
