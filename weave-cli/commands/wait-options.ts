/** The flags of the commands that wait until the hosts enforce their change (../enforcement.ts). */
import { type Command, InvalidArgumentError } from "commander";

/** It is well above the 11 s after which a host that has lost its power counts as offline. */
export const defaultWaitMs = 30_000;
const waitMsMax = 86_400_000;
const unitMs: Readonly<Record<string, number>> = { "": 1_000, s: 1_000, m: 60_000, h: 3_600_000 };

export function withWaitOptions(made: Command): Command {
  return made
    .option(
      "--timeout <TIME>",
      `how long to wait until the hosts enforce the change, such as 10s or 5m (default: ${defaultWaitMs / 1_000}s)`,
      parseWaitMs,
    )
    .option("--wait-offline", "also wait for offline hosts, and fail without them");
}

function parseWaitMs(text: string): number {
  const [, count, unit = ""] = /^(\d{1,5})([smh]?)$/.exec(text) ?? [];
  const ms = Number(count) * (unitMs[unit] ?? 0);
  if (ms <= waitMsMax) return ms;
  throw new InvalidArgumentError("Use 0s to 24h, for example 30s or 5m.");
}
