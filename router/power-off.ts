/** An ephemeral host leaves the mesh when its machine powers off, and at no other end of its router (decision 0185). */
import { type EventOutput, event } from "../base/machine.ts";
import { run } from "../host/run.ts";
import type { Drive } from "./drive.ts";

/** With these limits a shutdown waits 4 s at most for other hosts. */
const handOverMsMax = 2_000;
const departureMsMax = 2_000;
const systemctlMsMax = 5_000;

export interface PowerOffParts {
  readonly drive: Pick<Drive<unknown>, "request">;
  /** Whether this host is an ephemeral member. */
  readonly leavesAtPowerOff: () => boolean;
  readonly environment: NodeJS.ProcessEnv;
  readonly report: (event: EventOutput) => void;
}

/**
 * Gives this host's addresses to a peer and asks an admin to free its place, if the signal means a power-off. SIGPWR always does.
 * Never fails: an admin ejects a host that could not leave when its time is over.
 */
export async function leaveAtPowerOff(parts: PowerOffParts, signal: NodeJS.Signals): Promise<void> {
  if (!parts.leavesAtPowerOff()) return;
  try {
    const isUnit = Boolean(parts.environment["WEAVE_DATAPATH_UNIT"]);
    if (signal !== "SIGPWR" && !(isUnit && (await isSystemdPoweringOff()))) return;
    await parts.drive.request({ kind: "leave" }, handOverMsMax);
    await parts.drive.request({ kind: "depart" }, departureMsMax);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === "IPAM_TIMEOUT" ? "no peer or no admin answered in time" : message;
    parts.report(event("warn", "leaving-failed", { reason }));
  }
}

/** systemd stops a unit in the same way for every reason. Only its queue of jobs shows the target of a shutdown. */
async function isSystemdPoweringOff(): Promise<boolean> {
  const { stdout } = await run("systemctl", ["list-jobs", "--no-legend", "--full"], { timeoutMs: systemctlMsMax });
  return /\s(poweroff|halt)\.target\s+start\s/.test(stdout);
}
