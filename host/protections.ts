/**
 * The rules and settings that protect containers and the host, and that the kernel currently refuses. While there is one, the host
 * is not ready and attaches no container (decision 0061). Code that writes or restores a protection does so inside `protecting`.
 */
import { hostError } from "./error.ts";

/** The reason of the last failure, by protection. */
const failures = new Map<string, string>();

/**
 * Runs `write`, and counts the protection as missing from a failure until the next success. So the caller must retry,
 * and must also use this function to remove a protection that is no longer needed. @param protection its name for
 * users, such as "the anti-spoofing rules" @throws the errors of `write`
 */
export async function protecting<T>(protection: string, write: () => Promise<T>): Promise<T> {
  try {
    const result = await write();
    recordProtection(protection, undefined);
    return result;
  } catch (error) {
    recordProtection(protection, (error as Error).message);
    throw error;
  }
}

/** As `protecting`, for a caller that has the outcome already. `failure`: undefined if the protection is in force. */
export function recordProtection(protection: string, failure: string | undefined): void {
  if (failure === undefined) failures.delete(protection);
  else failures.set(protection, failure);
}

/** A sentence for each missing protection. */
export function missingProtections(): readonly string[] {
  return Array.from(failures, ([protection, reason]) => `this host lacks ${protection}: ${reason}`);
}

/** @throws HOST_NOT_PROTECTED */
export function assertProtected(): void {
  if (failures.size === 0) return;
  throw hostError("HOST_NOT_PROTECTED", `cannot attach a container, because ${missingProtections().join("; ")}`);
}
