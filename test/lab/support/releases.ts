/** Upgrades and downgrades a host of a lab. */
import { awaitRouter, startLabRouter } from "../../../weave-cli/lab/host-process.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { hostNamed, readLab, writeLab } from "../../../weave-cli/lab/state.ts";

/**
 * Replaces the host's router with that of the release whose `weave` is `launcher`. The host keeps its state and its
 * containers. The `weave` on the host's PATH stays the one with which the lab was built.
 */
export async function switchRelease(labName: string, hostName: string, launcher: string): Promise<void> {
  const before = await readLab(labName);
  const lab = { ...before, launchers: { ...before.launchers, [hostName]: launcher } };
  await writeLab(lab);
  await labKill(labName, hostName, "router");
  await startLabRouter(lab, hostNamed(lab, hostName));
  await awaitRouter(lab, hostNamed(lab, hostName));
}
