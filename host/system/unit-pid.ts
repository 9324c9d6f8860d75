/** Finds the process of a systemd unit. */
import { fallBackTo } from "../../base/ignored-errors.ts";
import { run } from "../run.ts";

/** Returns the id of the unit's main process, or undefined if it has none or systemd does not answer. */
export function mainPidOf(unit: string): Promise<number | undefined> {
  return run("systemctl", ["show", "--property=MainPID", "--value", unit])
    .then(({ stdout }) => Number(stdout) || undefined)
    .catch(fallBackTo(undefined, "unit-process-is-asked-again"));
}
