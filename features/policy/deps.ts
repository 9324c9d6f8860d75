/** The dependencies that the router passes to the policy feature. */
import { filterBridgedFrames } from "../../host/devices/bridged-frames.ts";
import { forgetConnections } from "../../host/filter/tracked-connections.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { HostRecord } from "../containers/host-record.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import { Enforcement } from "./enforcement.ts";
import { EstablishedConnections, type EstablishedDeps } from "./established.ts";
import type { PolicyTable } from "./listing.ts";

export interface PolicyDeps extends FeatureContext {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly directory: DirectoryView;
  readonly record: Pick<HostRecord, "annotate">;
}

/** The kernel operations that policies need in addition to `FeatureContext.kernel`. The simulator replaces them. */
export const realKernel = {
  enforcementOf: (table: PolicyTable): Pick<Enforcement, "enforce" | "align" | "doubt" | "counts"> =>
    new Enforcement(table),
  establishedOf: (deps: EstablishedDeps): Pick<EstablishedConnections, keyof EstablishedConnections> =>
    new EstablishedConnections(deps),
  filterBridgedFrames,
  forgetConnections,
};
export type PolicyKernel = typeof realKernel;
