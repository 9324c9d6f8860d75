/**
 * Tracks the *protections* that the kernel currently refuses: rules and settings that protect containers and the host.
 * While any is missing, the host is not ready and attaches no container (docs/design/kernel.md#refused-protections).
 * The reconciler records them (`KernelState.protection`).
 */
import { hostError } from "../error.ts";

/** The reason of the last failure, by protection. */
const failures = new Map<string, string>();

/**
 * Records whether a protection is in force.
 * @param protection the protection's name for users, such as "the anti-spoofing rules"
 * @param failure why it is missing; undefined if the protection is in force, or is no longer needed
 */
export function recordProtection(protection: string, failure: string | undefined): void {
  if (failure === undefined) failures.delete(protection);
  else failures.set(protection, failure);
}

/** A sentence for each missing protection. */
export function missingProtections(): readonly string[] {
  return Array.from(failures, ([protection, reason]) => `this host lacks ${protection}: ${reason}`);
}

/** @throws HOST_NOT_PROTECTED if any protection other than `except` is missing */
export function assertProtected(except?: string): void {
  if ([...failures.keys()].every((protection) => protection === except)) return;
  throw hostError("HOST_NOT_PROTECTED", `cannot attach a container, because ${missingProtections().join("; ")}`);
}
