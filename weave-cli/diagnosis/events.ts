/** `weave events`: prints the router's events as they happen. */
import { watchEvents } from "../../api/client.ts";
import { formatLogLine, logLevels } from "../../api/log-line.ts";
import type { EventView } from "../../api/mesh-map.ts";
import { printLines } from "../output.ts";

/**
 * Prints events until the router ends or standard output is closed.
 * @param names if not empty, only events whose name contains one of these words are printed
 */
export async function events(names: readonly string[], { json = false }: { readonly json?: boolean }): Promise<void> {
  await watchEvents((event) => {
    if (names.length > 0 && !names.some((name) => event.name.includes(name))) return;
    printLines(json ? JSON.stringify(event) : textOf(event));
  });
}

function textOf({ time, level, name, facts }: EventView): string {
  return formatLogLine(JSON.stringify({ ...facts, time, level: logLevels[level], msg: name }));
}
