/** Plans a change of policies for recorded flows, in a mesh whose only rules are the policies, and optionally the source checks. */

import type { RecordedFlowView } from "../../api/mesh-map.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Prefix } from "../../base/ip.ts";
import { interfaceFacts } from "../../features/decision/interface-facts.ts";
import { type MeshModel, meshState } from "../../features/decision/mesh.ts";
import { models } from "../../features/decision/model.ts";
import { Snapshot } from "../../features/decision/snapshot.ts";
import { effectsOf, type PlanEffect } from "../../features/plan/effect.ts";
import { policyContribution } from "../../features/policy/decision.ts";
import type { Objects } from "../../features/policy/objects/objects.ts";
import { sourcesContribution } from "../../features/sources/decision.ts";
import { announcedRoutes } from "../../features/subnet-routes/route-denials.ts";
import { connectionsIn } from "../../features/suggest/connections.ts";
import { confinedHosts, inForce, recordOf } from "./suggestions.ts";

const domain = "weave.internal";
const uplink = ["203.0.113.1/24", "2001:db8:f::1/64"].map((prefix) => ({
  interface: "eth0",
  prefix: prefix as Prefix,
}));

interface MeshOptions {
  /** Whether the hosts have reported their addresses. The default is true. */
  readonly hasFacts?: boolean;
  /** The host that now owns the whole ring. With this option, hosts also check the sources of packets. */
  readonly ringOwner?: string;
}

function snapshotOf(objects: Objects, { hasFacts = true, ringOwner }: MeshOptions): Snapshot {
  const { model, readings = [] } = policyContribution(() => ({ mesh: objects, cluster: undefined }), {
    domain,
    replicasOf: () => [],
  });
  const mesh: MeshModel = {
    self: "1" as PeerKey,
    isRouted: false,
    controlPort: 6_783,
    ranges: objects.podRanges as readonly Prefix[],
    hosts: new Map(),
    networks: [],
    endpointAt: () => undefined,
    endpointsAt: () => [],
    interfacesOf: (endpoint) => [endpoint],
    hostAddressAt: () => undefined,
    addressesOf: () => [],
    isOwner: (host) => (ringOwner === undefined ? undefined : host === ringOwner),
  };
  const sourceChecks = ringOwner === undefined ? undefined : sourcesContribution(() => undefined).model;
  const empty = new Snapshot(() => undefined);
  const parts = new Map(readings.map(({ part, read }) => [part, read(empty)]))
    .set(models, [sourceChecks ?? [], model ?? []].flat())
    .set(meshState, mesh)
    .set(announcedRoutes, { routes: [] })
    .set(interfaceFacts, hasFacts ? { addresses: uplink, containers: [] } : undefined);
  return new Snapshot((part) => parts.get(part));
}

export function effectsOn(
  flows: readonly RecordedFlowView[],
  before: Objects,
  after: Objects,
  options: MeshOptions = {},
): readonly PlanEffect[] {
  const change = {
    before: snapshotOf(before, options),
    after: snapshotOf(after, options),
    isOfPolicies: true,
    mayAllow: () => false,
  };
  const connections = connectionsIn([recordOf(flows)], { ranges: after.podRanges, running: [], confinedHosts });
  return connections.flatMap(effectsOf(change, { domain, of: () => [] }));
}

/** Lists the flows that these policies deny. */
export function refusedBy(after: Objects, flows: readonly RecordedFlowView[]): readonly PlanEffect["view"][] {
  const effects = effectsOn(flows, inForce({}, after.podRanges), after);
  return effects.flatMap(({ kind, view }) => (kind === "denied" ? view : []));
}
