/** Turns the outputs of the router's core into the inputs that features follow. */
import { type Input, Revision } from "../base/input.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { Clock, Millis } from "../base/time.ts";
import { isAboutNodeRoles } from "../features/cluster/node-roles.ts";
import type { MeshRevisions, SurveyContext } from "../features/feature.ts";
import type { FlowOutput, SettingsOutput } from "../gossip/survey/survey-types.ts";
import type { RouterOutput } from "./core/core-types.ts";

const surveyKinds = [
  "settings-wanted",
  "settings-received",
  "flow-page-wanted",
  "flow-page-received",
  "probe-announced",
] as const;
export const changeKinds = [
  "values-changed",
  "owners-changed",
  "present-changed",
  "members-changed",
  "contacts-changed",
  ...surveyKinds,
] as const;

function isOfSurvey(output: RouterOutput): output is FlowOutput | SettingsOutput {
  return (surveyKinds as readonly string[]).includes(output.kind);
}

/** The minimum time between two notices of new address owners. A busy ring changes with every allocation. */
const ownersPauseMs: Millis = 100;

export class MeshChanges {
  readonly revisions: MeshRevisions;
  readonly #members = new Revision();
  readonly #present = new Revision();
  readonly #contacts = new Revision();
  readonly #valueWatchers: ((names: ReadonlySet<string>) => void)[] = [];
  readonly #surveyWatchers: ((output: FlowOutput | SettingsOutput) => void)[] = [];
  readonly #ownerWatchers: (() => void)[] = [];
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #report: (event: EventOutput) => void;
  #ownersRevision = 0;
  #ownersNotBefore: Millis = Number.NEGATIVE_INFINITY;
  #isOwnersNoticeDue = false;

  constructor(clock: Pick<Clock, "now" | "after">, report: (event: EventOutput) => void) {
    this.#clock = clock;
    this.#report = report;
    const owners: Input<number> = {
      get: () => this.#ownersRevision,
      watch: (changed) => void this.#ownerWatchers.push(changed),
    };
    this.revisions = {
      members: this.#guarded(this.#members),
      present: this.#guarded(this.#present),
      owners: this.#guarded(owners),
      contacts: this.#guarded(this.#contacts),
    };
  }

  readonly watchValues = (changed: (names: ReadonlySet<string>) => void): void => {
    this.#valueWatchers.push((names) => this.#guard(() => changed(names)));
  };

  readonly watchSurvey: SurveyContext["watch"] = (received) => void this.#surveyWatchers.push(received);

  take(output: RouterOutput): void {
    if (isOfSurvey(output)) for (const received of this.#surveyWatchers) received(output);
    if (output.kind === "values-changed") {
      for (const changed of this.#valueWatchers) changed(output.names);
      if ([...output.names].some(isAboutNodeRoles)) this.#members.advance();
    }
    if (output.kind === "members-changed") this.#members.advance();
    if (output.kind === "present-changed") this.#present.advance();
    if (output.kind === "contacts-changed") this.#contacts.advance();
    if (output.kind === "owners-changed") this.#ownersChanged();
  }

  /** Only the notice is delayed. The revision is always current, so the barrier does not miss the change. */
  #ownersChanged(): void {
    this.#ownersRevision++;
    if (this.#isOwnersNoticeDue) return;
    const notify = () => {
      this.#isOwnersNoticeDue = false;
      this.#ownersNotBefore = this.#clock.now() + ownersPauseMs;
      for (const changed of this.#ownerWatchers) changed();
    };
    const waitMs = this.#ownersNotBefore - this.#clock.now();
    this.#isOwnersNoticeDue = true;
    if (waitMs > 0) this.#clock.after(waitMs, notify);
    else notify();
  }

  #guarded(input: Input<number>): Input<number> {
    return { get: () => input.get(), watch: (changed) => input.watch(() => this.#guard(changed)) };
  }

  /**
   * Only logs an exception. Features read stored data that other hosts wrote, so an exception that ended the router
   * would recur at every launch.
   */
  #guard(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#report(event("warn", "values-not-read", { reason: (error as Error).message }));
    }
  }
}
