/** The flags of the commands that wait until the hosts enforce their change (../enforcement.ts). */
import type { Command } from "commander";
import { durationOption } from "./duration-option.ts";

/**
 * Must be well above the time after which a host without power counts as offline, or that host would fail the command.
 * This is normally 11 s, but a router that has just started gives its former peers 30 s (mesh/own-record.ts).
 */
export const defaultWaitMs = 40_000;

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
