/** Decides when established connections are checked against the mesh's policies (`established.ts`). */
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import { type Millis, never } from "../../base/time.ts";
import type { FeatureContext } from "../feature.ts";

/**
 * How long the policies must be unchanged before established connections are checked. The objects of one `weave policy
 * apply` arrive one by one, and so do the records that a returning host has missed. An intermediate state may forbid a
 * connection that the final state allows.
 */
const pauseMs: Millis = 2_000;
/** The longest wait for such a pause. Continuous changes must not keep a forbidden connection alive. */
const delayMsMax: Millis = 10_000;
const name = "the check that closes denied connections";

interface Deps extends Pick<FeatureContext, "clock" | "controllers" | "barrier"> {
  /** Whether the rules in force deny any connection of this host's containers. */
  readonly hasSubjects: () => boolean;
  readonly endForbidden: () => Promise<void>;
}

export class ConnectionCheck {
  readonly controller: Controller;
  readonly #clock: Deps["clock"];
  readonly #due = new Revision();
  /** Cancels the timer of the pause. Undefined while no check is scheduled. */
  #cancelPause: (() => void) | undefined;
  /** The time by which the scheduled check must begin. */
  #latestAt: Millis = never;
  /** Set while the barrier waits for the end of the pause. */
  #awaited: PromiseWithResolvers<void> | undefined;

  constructor({ clock, controllers, barrier, hasSubjects, endForbidden }: Deps) {
    this.#clock = clock;
    this.controller = controllers.add({
      name,
      warningKind: "policy",
      enforces: ["policies"],
      inputs: { due: this.#due },
      apply: ({ due }) => due > 0 && endForbidden(),
    });
    // The barrier waits for this pause instead of skipping it, because a check cannot be undone. A record schedules
    // the check when it reaches the disk, in the barrier's first round at the latest. Later pauses are for newer records.
    const pending = (round: number) => {
      if (round > 1 || this.#cancelPause === undefined || !hasSubjects()) return undefined;
      this.#awaited ??= Promise.withResolvers();
      return this.#awaited.promise;
    };
    // A command that has finished its change says so, and need not wait for the pause.
    const endPause = () => this.#cancelPause !== undefined && this.#endPause();
    barrier.track({ name, problem: undefined, enforces: ["policies"], pending, endPause });
  }

  /** Schedules a check for when the policies have stopped changing. */
  schedule(): void {
    const now = this.#clock.now();
    this.#latestAt = Math.min(this.#latestAt, now + delayMsMax);
    this.#cancelPause?.();
    this.#cancelPause = this.#clock.after(Math.min(pauseMs, this.#latestAt - now), () => this.#endPause());
  }

  /** Checks at once. It never rejects: the controller reports and retries a failure. */
  run(): Promise<void> {
    this.#endPause();
    return this.controller.applied().catch(() => ignoreError("policy-is-retried"));
  }

  #endPause(): void {
    this.#cancelPause?.();
    this.#cancelPause = undefined;
    this.#latestAt = never;
    this.#due.advance();
    this.#awaited?.resolve();
    this.#awaited = undefined;
  }
}
