/** Restores the sysctls that the router has set (host/devices/sysctl.ts), and logs each change and failure. */
import { type EventOutput, event } from "../../base/machine.ts";
import type { KeptSysctls } from "../devices/sysctl.ts";
import type { Protections } from "../filter/protections.ts";

const dotted = (path: string) => path.replaceAll("/", ".");

/**
 * Returns a function that restores the sysctls that another program has changed. It resolves to false if the kernel
 * refused any of the writes.
 */
export function sysctlRestorer(
  sysctls: KeptSysctls,
  protections: Protections,
  report: (event: EventOutput) => void,
): () => Promise<boolean> {
  /** The sysctls that could not be written in the last attempt. They are remembered so that each is logged once. */
  let refusedBefore: ReadonlySet<string> = new Set();
  return async () => {
    const refused = new Set<string>();
    const restored = await sysctls.restore((path, { message: reason }) => {
      refused.add(path);
      if (!refusedBefore.has(path)) report(event("warn", "setting-not-restored", { setting: dotted(path), reason }));
    });
    refusedBefore = refused;
    const names = Array.from(refused, dotted).join(", ");
    protections.record("kernel settings", refused.size === 0 ? undefined : `cannot restore ${names}; see weave logs`);
    for (const [path, found] of restored) report(event("warn", "setting-restored", { setting: dotted(path), found }));
    return refused.size === 0;
  };
}
