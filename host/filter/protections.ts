/**
 * Tracks the *protections* that the kernel currently refuses: rules and settings that protect containers and the host.
 * While any is missing, the host is not ready and attaches no container (docs/design/kernel.md#refused-protections).
 * The reconciler records them (`KernelState.protection`).
 */
import { hostError } from "../error.ts";

export class Protections {
  /** The reason of the last failure, by protection. */
  readonly #failures = new Map<string, string>();

  /**
   * Records whether a protection is in force.
   * @param protection the protection's name for users, such as "the anti-spoofing rules"
   * @param failure why it is missing; undefined if the protection is in force, or is no longer needed
   */
  record(protection: string, failure: string | undefined): void {
    if (failure === undefined) this.#failures.delete(protection);
    else this.#failures.set(protection, failure);
  }

  /** Returns a sentence for each missing protection. */
  missing(): readonly string[] {
    return Array.from(this.#failures, ([protection, reason]) => `this host is missing ${protection}: ${reason}`);
  }

  /** @throws HOST_NOT_PROTECTED if any protection other than `except` is missing */
  assertInForce(except?: string): void {
    if ([...this.#failures.keys()].every((protection) => protection === except)) return;
    throw hostError("HOST_NOT_PROTECTED", `cannot attach a container, because ${this.missing().join("; ")}`);
  }
}
