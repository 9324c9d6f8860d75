/**
 * An ephemeral host leaves the mesh when its machine powers off, and at no other end of its router
 * (mesh/members/README.md#ephemeral-hosts).
 */
import { type EventOutput, event } from "../../base/machine.ts";
import { run } from "../../host/run.ts";
import type { Drive } from "../drive.ts";

/** The timeouts for handing over addresses and for departing. Together they delay a shutdown by at most 4 s. */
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
 * On an ephemeral host that is powering off, gives this host's addresses to a peer and asks an admin to end its
 * membership. SIGPWR always means a power-off; for other signals systemd is asked. Never throws: if the host cannot
 * leave, an admin ejects it after its ephemeral timeout.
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
    const reason = code === "IPAM_TIMEOUT" ? "timed out waiting for a peer or an admin" : message;
    parts.report(event("warn", "leaving-failed", { reason }));
  }
}

/** systemd stops a unit in the same way for every reason. Only its queue of jobs shows the target of a shutdown. */
async function isSystemdPoweringOff(): Promise<boolean> {
  const { stdout } = await run("systemctl", ["list-jobs", "--no-legend", "--full"], { timeoutMs: systemctlMsMax });
  return /\s(poweroff|halt)\.target\s+start\s/.test(stdout);
}
