/** Turns the outputs of the router's core into the inputs that features follow. */
import { type Input, PacedRevision, Revision } from "../base/input.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { Clock, Millis } from "../base/time.ts";
import { isAboutNodeRoles } from "../features/cluster/node-roles.ts";
import type { MeshRevisions, SurveyContext } from "../features/feature.ts";
import type { FeatureOutput } from "../gossip/survey/survey-types.ts";
import type { RouterOutput } from "./core/core-types.ts";

const surveyKinds = [
  "settings-wanted",
  "settings-received",
  "labels-wanted",
  "labels-received",
  "facts-wanted",
  "facts-received",
  "flow-page-wanted",
  "flow-page-received",
  "probe-announced",
] as const;
export const changeKinds = [
  "values-changed",
  "owners-changed",
  "ipam-changed",
  "present-changed",
  "members-changed",
  "contacts-changed",
  ...surveyKinds,
] as const;

function isOfSurvey(output: RouterOutput): output is FeatureOutput {
  return (surveyKinds as readonly string[]).includes(output.kind);
}

/** The minimum time between two notices of a change in IPAM. A busy ring changes with every allocation. */
const ipamPauseMs: Millis = 100;

export class MeshChanges {
  readonly revisions: MeshRevisions;
  readonly #members = new Revision();
  readonly #present = new Revision();
  readonly #contacts = new Revision();
  readonly #owners: PacedRevision;
  readonly #ipam: PacedRevision;
  readonly #valueWatchers: ((names: ReadonlySet<string>) => void)[] = [];
  readonly #surveyWatchers: ((output: FeatureOutput) => void)[] = [];
  readonly #report: (event: EventOutput) => void;

  constructor(clock: Pick<Clock, "now" | "after">, report: (event: EventOutput) => void) {
    this.#report = report;
    this.#owners = new PacedRevision(clock, ipamPauseMs);
    this.#ipam = new PacedRevision(clock, ipamPauseMs);
    this.revisions = {
      members: this.#guarded(this.#members),
      present: this.#guarded(this.#present),
      contacts: this.#guarded(this.#contacts),
      owners: this.#guarded(this.#owners),
      ipam: this.#guarded(this.#ipam),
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
    if (output.kind === "owners-changed") this.#owners.advance();
    if (output.kind === "ipam-changed") this.#ipam.advance();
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
