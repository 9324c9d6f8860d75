/** Counts which addresses communicate: `weave flows`. */
import { event } from "../../base/machine.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { HostFlows } from "./host-flows.ts";

/** `known` returns the names of addresses, and the verdicts of policies. */
export function flowsFeature(
  context: FeatureContext,
  isCounting: boolean,
  known: () => Promise<Parameters<HostFlows["view"]>[0]>,
): HostFlows & Feature {
  const flows = new HostFlows(isCounting, (reason) => context.event(event("warn", "flows-not-counted", { reason })));
  return Object.assign(flows, { handlers: { "GET /v1/flows": async () => flows.view(await known()) } });
}
