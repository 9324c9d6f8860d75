/** The flags of the commands that wait until the hosts enforce their change (../enforcement.ts). */
import type { Command } from "commander";
import { durationOption } from "./duration-option.ts";

/** It is well above the 11 s after which a host that has lost its power counts as offline. */
export const defaultWaitMs = 30_000;

export function withWaitOptions(made: Command): Command {
  return made
    .addOption(
      durationOption(
        "--timeout",
        `how long to wait for hosts to enforce the change, such as 10s or 5m (default: ${defaultWaitMs / 1_000}s)`,
        { max: "24h" },
      ),
    )
    .option("--wait-offline", "also wait for offline hosts, and fail if they do not confirm the change in time");
}
