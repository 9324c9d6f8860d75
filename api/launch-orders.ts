/**
 * Launch orders: the settings that `weave launch` or `weave set` passes to the next start of the router. The router
 * uses them instead of weave.conf, and deletes them when it is ready. So new settings are tried before they are stored
 * in weave.conf, and a restart does not repeat a one-time flag (docs/design/router.md#storing-launch-options).
 */
import { existsSync, readFileSync } from "node:fs";
import * as v from "valibot";
import { invalidSetting } from "./config-file.ts";
import type { Json } from "./schema.ts";

export type LaunchOrders = Json<typeof LaunchOrders>;
export const LaunchOrders = v.object({
  /** The new text of weave.conf, which is stored only if the router accepts it. */
  configuration: v.string(),
  /**
   * The flags and peers as the user typed them, including the flags that are not stored. An error message names the
   * wrong flag from this list, and not the corresponding line of `configuration`.
   */
  arguments: v.array(v.string()),
});

/** Parses launch orders from JSON. `source` appears only in the error message. @throws CONFIG_INVALID */
export function parseOrders(text: string, source: string): LaunchOrders {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), LaunchOrders), text);
  if (parsed.success) return parsed.output;
  throw invalidSetting(source, "the content is not valid. Run weave launch again");
}

/** Reads launch orders from a file. Returns undefined if the file does not exist. @throws CONFIG_INVALID */
export function readOrders(file: string): LaunchOrders | undefined {
  return existsSync(file) ? parseOrders(readFileSync(file, "utf8"), file) : undefined;
}
