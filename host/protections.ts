/**
 * The rules and settings that protect containers and the host, and that the kernel currently refuses. While there is one, the host
 * is not ready and attaches no container (decision 0061). The reconciler records them (`KernelState.protection`).
 */
import { hostError } from "./error.ts";

/** The reason of the last failure, by protection. */
const failures = new Map<string, string>();

/**
 * @param protection its name for users, such as "the anti-spoofing rules"
 * @param failure the reason; undefined if the protection is in force, or not needed any more
 */
export function recordProtection(protection: string, failure: string | undefined): void {
  if (failure === undefined) failures.delete(protection);
  else failures.set(protection, failure);
}

/** A sentence for each missing protection. */
export function missingProtections(): readonly string[] {
  return Array.from(failures, ([protection, reason]) => `this host lacks ${protection}: ${reason}`);
}

/** @throws HOST_NOT_PROTECTED if a protection is missing that is not `except` */
export function assertProtected(except?: string): void {
  if ([...failures.keys()].every((protection) => protection === except)) return;
  throw hostError("HOST_NOT_PROTECTED", `cannot attach a container, because ${missingProtections().join("; ")}`);
}
