/** The dependencies that the router passes to the policy feature. */
import type { PendingRecord } from "../../api/feature-level.ts";
import type { Cidr } from "../../base/address.ts";
import type { Input } from "../../base/input.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { HostRecord } from "../containers/host-record.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { Closure } from "../requirement.ts";
import type { PolicyPlatform } from "./platform.ts";
import type { Responses } from "./resolved-addresses.ts";
import type { OfferedServices } from "./viewpoint.ts";

export interface PolicyDeps extends FeatureContext {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly directory: DirectoryView;
  readonly record: Pick<HostRecord, "annotate">;
  readonly levels: {
    readonly closures: Input<readonly Closure[]>;
    /** @throws HOSTS_OUTDATED */
    refuseOutdated(needs: readonly PendingRecord[]): void;
  };
  readonly platform: PolicyPlatform;
  readonly responses: Responses;
  /** The range of this host's service addresses, which containers translate to replicas (features/services). */
  readonly serviceRange: Cidr;
  /**
   * Returns what verdicts need to know about Kubernetes Services: the ranges that clusters offer, and the source
   * address that this node gives to other hosts' connections to Services.
   */
  readonly services: () => OfferedServices;
  /** Throws if this host accepts no pods at present, and so must refuse a cluster's objects too. */
  assertTakesPods(): void;
  /** Called when new rules are in force. */
  enforced(): void;
}
