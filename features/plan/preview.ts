/** How an operation of the API changes a snapshot, without running it. */
import type { DenialReason } from "../../api/decision.ts";
import type { Handlers, RouteName } from "../../api/routes.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import type { ObservedConnection } from "../suggest/connections.ts";

/** The state before an operation. */
export interface State {
  /** The snapshot with the effects of all earlier operations. */
  readonly snapshot: Snapshot;
  /** The snapshot before the first operation. */
  readonly original: Snapshot;
  /** The mesh's shared values, with the approvals that earlier operations have given or revoked. */
  readonly values: SharedValuesView;
}

/** The parts of the state that an operation changes, and the limits of this prediction. */
export interface Prediction extends Partial<Pick<State, "snapshot" | "values">> {
  /** The operation changes nothing but the mesh's policies. */
  readonly isOfPolicies?: boolean;
  /** The operation may deny connections that the new snapshot allows, or that the records do not tell from others. */
  readonly isIncomplete?: boolean;
  /** Whether the operation may allow a connection that the new snapshot denies for this reason. */
  readonly mayAllow?: (connection: ObservedConnection, reason: DenialReason) => boolean;
}

export type Previews = {
  readonly [Name in RouteName]?: (request: Parameters<Handlers[Name]>[0], state: State) => Prediction;
};

/** Returns shared values in which an approval, a value without content, exists or not. */
export function withApproval(values: SharedValuesView, name: string, exists: boolean): SharedValuesView {
  const all = new Map(values.all()).set(name, exists ? Buffer.from("{}") : undefined);
  return { get: (wanted) => all.get(wanted), all: () => all };
}
