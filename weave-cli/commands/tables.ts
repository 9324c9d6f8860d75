/** The tables of commands, which are loaded on demand so that the command starts fast. */
import type { Command } from "commander";

interface Table {
  /** The table's commands that `weave --help` lists. `weave --help-all` also lists the others. */
  readonly everyday: readonly string[];
  load(): Promise<{ addCommands(program: Command): void }>;
}

/** In the order of the help. */
const tables: readonly Table[] = [
  {
    everyday: ["launch", "join", "invite", "connect", "set", "stop", "reset", "recover"],
    load: () => import("./mesh.ts"),
  },
  { everyday: ["host"], load: () => import("./hosts.ts") },
  { everyday: ["ps", "attach", "expose"], load: () => import("./containers.ts") },
  { everyday: ["network"], load: () => import("./networks.ts") },
  { everyday: ["route"], load: () => import("./routes.ts") },
  { everyday: ["publish"], load: () => import("./publish.ts") },
  { everyday: [], load: () => import("./lan.ts") },
  { everyday: ["dns"], load: () => import("./dns.ts") },
  { everyday: ["policy"], load: () => import("./policy.ts") },
  { everyday: ["apply"], load: () => import("./mesh-file.ts") },
  { everyday: ["status", "doctor", "trace", "flows", "map", "logs"], load: () => import("./diagnosis.ts") },
  { everyday: [], load: () => import("./installation.ts") },
];

export const everydayCommands: ReadonlySet<string> = new Set([...tables.flatMap((table) => table.everyday), "lab"]);

/** Adds the table of the everyday command `name`. Any other word gets all tables, for help, completion and "Did you mean". */
export async function addCommandsFor(name: string, program: Command): Promise<void> {
  const own = tables.filter((table) => table.everyday.includes(name));
  for (const table of own.length > 0 ? own : tables) (await table.load()).addCommands(program);
}
