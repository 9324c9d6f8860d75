/** Counts which addresses communicate: `weave flows`. */
import type { FlowsView } from "../../api/mesh-map.ts";
import { event } from "../../base/machine.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { HostFlows } from "./host-flows.ts";

/** `known` returns the names of addresses, and the verdicts of policies. */
export function flowsFeature(
  context: FeatureContext,
  isCounting: boolean,
  known: () => Parameters<HostFlows["view"]>[0],
): HostFlows & Feature & { busiest(limit?: number): Promise<FlowsView> } {
  const flows = new HostFlows(isCounting, (reason) => context.event(event("warn", "flows-not-counted", { reason })));
  const busiest = (limit?: number) => flows.view(known(), limit);
  return Object.assign(flows, { busiest, handlers: { "GET /v1/flows": () => busiest() } });
}
