/** Restores the kernel settings that this process keeps (host/sysctl.ts), and reports what it did. */
import { type EventOutput, event } from "../../base/machine.ts";
import { recordProtection } from "../protections.ts";
import { restoreSysctls } from "../sysctl.ts";

/** The settings that could not be written at the last try. Each is reported once. */
let refusedBefore: ReadonlySet<string> = new Set();

const dotted = (path: string) => path.replaceAll("/", ".");

/** False if the kernel refused one. */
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
