/** Decides when established connections are checked against the mesh's policies (`established.ts`). */
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import type { Millis } from "../../base/time.ts";
import type { FeatureContext } from "../feature.ts";

/**
 * How long the policies must be unchanged before established connections are checked. The objects of one `weave policy
 * apply` arrive one by one, and so do the records that a returning host has missed. An intermediate state may forbid a
 * connection that the final state allows.
 */
const pauseMs: Millis = 2_000;
const name = "the check that ends forbidden connections";

interface Deps extends Pick<FeatureContext, "clock" | "controllers" | "barrier"> {
  /** Whether the rules in force deny any connection of this host's containers. */
  hasSubjects(): boolean;
  endForbidden(): Promise<void>;
}

export class ConnectionCheck {
  readonly controller: Controller;
  readonly #clock: Deps["clock"];
  readonly #due = new Revision();
  /** Cancels the timer of the pause. Undefined while no check is scheduled. */
  #cancelPause: (() => void) | undefined;
  /** Set while the barrier waits for the end of the pause. */
  #awaited: PromiseWithResolvers<void> | undefined;

  constructor({ clock, controllers, barrier, hasSubjects, endForbidden }: Deps) {
    this.#clock = clock;
    this.controller = controllers.add({
      name,
      warningKind: "policy",
      inputs: { due: this.#due },
      apply: ({ due }) => due > 0 && endForbidden(),
    });
    // The barrier waits for this pause instead of skipping it, because a check cannot be undone.
    const pending = () => {
      if (this.#cancelPause === undefined || !hasSubjects()) return undefined;
      this.#awaited ??= Promise.withResolvers();
      return this.#awaited.promise;
    };
    barrier.track({ name, problem: undefined, pending });
  }

  /**
   * Schedules a check for when the policies have stopped changing. A pause that the barrier waits for is not extended,
   * so that continuous changes cannot starve the barrier.
   */
  schedule(): void {
    if (this.#awaited !== undefined) return;
    this.#cancelPause?.();
    this.#cancelPause = this.#clock.after(pauseMs, () => this.#endPause());
  }

  /** Checks at once. It never rejects: the controller reports and retries a failure. */
  run(): Promise<void> {
    this.#endPause();
    return this.controller.applied().catch(() => ignoreError("policy-is-retried"));
  }

  #endPause(): void {
    this.#cancelPause?.();
    this.#cancelPause = undefined;
    this.#due.advance();
    this.#awaited?.resolve();
    this.#awaited = undefined;
  }
}
