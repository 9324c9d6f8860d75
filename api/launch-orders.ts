/**
 * The orders of `weave launch` or `weave set` for the next start of the router. The router obeys them in place of weave.conf, and
 * deletes them when it is ready. So the command stores only settings that work, and a restart repeats no one-time flag (decision 0080).
 */
import { existsSync, readFileSync } from "node:fs";
import * as v from "valibot";
import { invalidSetting } from "./config-file.ts";
import type { Json } from "./schema.ts";

export type LaunchOrders = Json<typeof LaunchOrders>;
export const LaunchOrders = v.object({
  /** The text that weave.conf gets if the router accepts it. */
  configuration: v.string(),
  /** The user's flags and peers, including the flags that are not stored. Errors name these, and not a line of `configuration`. */
  arguments: v.array(v.string()),
});

/** `source` is for the message. @throws CONFIG_INVALID */
export function parseOrders(text: string, source: string): LaunchOrders {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), LaunchOrders), text);
  if (parsed.success) return parsed.output;
  throw invalidSetting(source, "the content is not valid. Run weave launch again");
}

/** Undefined: there is no such file. @throws CONFIG_INVALID */
export function readOrders(file: string): LaunchOrders | undefined {
  return existsSync(file) ? parseOrders(readFileSync(file, "utf8"), file) : undefined;
}
