/**
 * The whole mesh as this router sees it: its own topology and directory, and the latest descriptions from the other
 * hosts (`gossip/survey/`). This file does no I/O. Cost: O(hosts + descriptions + containers).
 */

import type { MapFlowView, MapHostView, MappedContainerView, MapView, ProtectionView } from "../../api/mesh-map.ts";
import { formatEndpoint, formatIpv4 } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import type { DirectoryView } from "../../features/containers/directory.ts";
import { selectFlows } from "../../features/flows/flow-view.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import type { SurveyStatus } from "../../gossip/survey/survey-types.ts";
import type { MeshPeerView } from "../../mesh/mesh-types.ts";
import type { Overview, OverviewHost } from "../status/overview.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { pairsRoundRobin } from "./folded-flows.ts";
import { workloadOf } from "./workload.ts";

export interface MapFacts {
  /** The wall-clock time, in milliseconds since 1970. */
  readonly time: number;
  /** The current time on the monotonic clock of the router's state machines. */
  readonly now: Millis;
  /** Undefined if this host could not describe itself. */
  readonly own: HostDescription | undefined;
  readonly descriptions: SurveyStatus["descriptions"];
  readonly overview: Pick<Overview, "hosts" | "containers">;
  readonly directory: Pick<DirectoryView, "of">;
  /** Returns how the policies that this host knows protect the container with an address. Undefined: not asked for. */
  readonly protectionAt: ((address: string) => ProtectionView) | undefined;
}

/** A host's id, with that host's description of itself. */
interface Report {
  readonly host: string;
  readonly description: HostDescription;
}

/** The maximum number of flows on the map. */
const listedMax = 500;

export function mapView(status: RouterStatus, facts: MapFacts): MapView {
  const { time, now, own, descriptions, overview } = facts;
  const reports: Report[] = [];
  const { mesh } = status;
  const hosts = overview.hosts().map((host): MapHostView => {
    const { key, id, name, downSince, ephemeral, confined } = host;
    const peer = mesh.peers.get(key);
    const said = key === mesh.key ? own && { at: now, description: own } : descriptions.get(key);
    if (said) reports.push({ host: id, description: said.description });
    const { version, cutOff, paths, published, warnings, address, exposed, behindNat } =
      said?.description ?? nothingSaid;
    return {
      id,
      name,
      state: key === mesh.key ? "self" : stateOf(peer),
      downSince,
      ephemeral,
      confined,
      underlay: peer?.underlay ? formatEndpoint(peer.underlay) : null,
      describedMs: said ? Math.max(0, Math.round(now - said.at)) : null,
      version,
      containers: containersOf(host, said?.description, facts),
      cutOff,
      paths,
      published,
      warnings,
      address: address === null ? null : formatIpv4(address),
      exposed,
      behindNat,
    };
  });
  return {
    self: mesh.id,
    time,
    hosts: hosts.toSorted(inOrder),
    flows: flowsIn(reports, status),
  };
}

function containersOf(
  host: OverviewHost,
  said: HostDescription | undefined,
  facts: MapFacts,
): readonly MappedContainerView[] {
  const entries = Map.groupBy(
    facts.directory.of(host.key).filter(({ kind }) => kind === "container"),
    ({ id }) => id,
  );
  return facts.overview.containers(host, said).map((container) => {
    // The directory has only the addresses that the host owns, so a host cannot claim another container's protection.
    const entry = entries.get(container.id)?.find(({ addresses }) => addresses.length > 0);
    const workload = workloadOf(container.name ?? "", entry?.labelled?.labels);
    const protection = facts.protectionAt?.(entry?.addresses[0] ?? "");
    if (protection === undefined) return { ...container, workload };
    // A host that is not ready may have failed to enforce the policies, and one that is down may have older ones.
    const isCertain = host.downSince === null && (said?.ready === true || protection.state === "unprotected");
    return { ...container, workload, protection: isCertain ? protection : { ...protection, state: "unknown" } };
  });
}

/**
 * Merges the flows of all reports. A flow that the hosts of both ends report is listed once. A flow that another host
 * reports without being one of its ends is ignored, so that it cannot displace the true report.
 */
function flowsIn(reports: readonly Report[], status: RouterStatus): readonly MapFlowView[] {
  const reported = reports.flatMap(({ host, description }) => description.flows.map((flow) => ({ host, flow })));
  const bytesOf = ({ flow }: (typeof reported)[number]) => flow.bytesOut + flow.bytesIn;
  const flows = new Map<string, MapFlowView>();
  for (const { host, flow } of reported.toSorted((a, b) => bytesOf(b) - bytesOf(a))) {
    const { from, to, protocol, port, verdict } = flow;
    const key = [
      from.type,
      from.host,
      from.address,
      from.name,
      to.type,
      to.host,
      to.address,
      to.name,
      protocol,
      port,
      verdict === "denied",
    ].join();
    // The server's host knows whether a packet without an answer has passed, and the client's host may not.
    const isNews = !flows.has(key) || (flows.get(key)?.verdict === "unknown" && verdict === "allowed");
    if (isNews && [from.host, to.host, status.mesh.id].includes(host)) flows.set(key, flow);
  }
  const kept = new Set(selectFlows(pairsRoundRobin([...flows.values()]), listedMax));
  return [...flows.values()].filter((flow) => kept.has(flow));
}

const nothingSaid = {
  version: null,
  cutOff: [],
  paths: [],
  warnings: [],
  address: null,
  exposed: false,
  published: [],
  behindNat: false,
};

/** Returns a host's state on the map. A peer whose router is down but may be restarting is `stale`, not yet `away`. */
function stateOf(peer: MeshPeerView | undefined): MapHostView["state"] {
  if (peer?.stale) return "stale";
  return peer?.reachable ? "reachable" : "away";
}

/** A stable order, so that hosts do not move between refreshes. */
function inOrder(a: MapHostView, b: MapHostView): number {
  return a.id < b.id ? -1 : 1;
}
