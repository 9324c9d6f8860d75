/** Restores the sysctls that this process has set (host/devices/sysctl.ts), and logs each change and failure. */
import { type EventOutput, event } from "../../base/machine.ts";
import { restoreSysctls } from "../devices/sysctl.ts";
import { recordProtection } from "../filter/protections.ts";

/** The sysctls that could not be written in the last attempt. They are remembered so that each is logged only once. */
let refusedBefore: ReadonlySet<string> = new Set();

const dotted = (path: string) => path.replaceAll("/", ".");

/** Restores the sysctls that another program has changed. Returns false if the kernel refused any of the writes. */
export async function reconcileSysctls(report: (event: EventOutput) => void): Promise<boolean> {
  const refused = new Set<string>();
  const restored = await restoreSysctls((path, { message: reason }) => {
    refused.add(path);
    if (!refusedBefore.has(path)) report(event("warn", "setting-not-restored", { setting: dotted(path), reason }));
  });
  refusedBefore = refused;
  const names = Array.from(refused, dotted).join(", ");
  recordProtection("kernel settings", refused.size === 0 ? undefined : `cannot restore ${names}; see weave logs`);
  for (const [path, found] of restored) report(event("warn", "setting-restored", { setting: dotted(path), found }));
  return refused.size === 0;
}
