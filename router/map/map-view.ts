/**
 * The whole mesh as this router sees it: its own topology, ring and directory, and the latest descriptions from the other
 * hosts (`gossip/survey/`). Pure, O(hosts + descriptions).
 */

import type {
  EventView,
  FlowEndView,
  MapEventView,
  MapFlowView,
  MapHostView,
  MapRingView,
  MapView,
} from "../../api/mesh-map.ts";
import { formatCidr, formatEndpoint, formatIpv4 } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import type { Description } from "../../gossip/survey/description.ts";
import type { SurveyStatus } from "../../gossip/survey/survey-types.ts";
import type { PeerView } from "../../mesh/mesh-types.ts";
import type { ContainersByHost } from "../status/directory-view.ts";
import type { Named } from "../status/peer-lookup.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { namesIn } from "../status/status-view.ts";
import { aboutMesh, inSentences } from "./event-sentences.ts";

export interface MapFacts {
  /** Wall time. */
  readonly time: number;
  /** On the machines' clock. */
  readonly now: Millis;
  /** Undefined if this host could not describe itself. */
  readonly own: Description | undefined;
  readonly descriptions: SurveyStatus["descriptions"];
  readonly containers: ContainersByHost;
  readonly endOf: (address: string) => FlowEndView;
  /** This host's events of the last hour. */
  readonly events: readonly EventView[];
}

/** A host's description, and when it arrived. */
interface Report {
  readonly host: string;
  readonly at: Millis;
  readonly description: Description;
}

/** The limit of events and of flows. */
const listedMax = 500;

export function mapView(status: RouterStatus, facts: MapFacts): MapView {
  const { time, now, own, descriptions, containers } = facts;
  const reports: Report[] = [];
  const { mesh } = status;
  const named = namesIn(status);
  // The topology forgets a host that is away, and the directory does not.
  const hosts = [...new Set([...mesh.peers.keys(), ...containers.keys()])].map((key): MapHostView => {
    const [peer, { id, name }] = [mesh.peers.get(key), named(key)];
    const said = key === mesh.key ? own && { at: now, description: own } : descriptions.get(key);
    if (said) reports.push({ ...said, host: id });
    const { version, cutOff, paths, warnings, address, exposed, behindNat, morePaths } =
      said?.description ?? nothingSaid;
    return {
      id,
      name,
      state: key === mesh.key ? "self" : stateOf(peer),
      underlay: peer?.underlay ? formatEndpoint(peer.underlay) : null,
      describedMs: said ? Math.max(0, Math.round(now - said.at)) : null,
      version,
      connections: peer?.connections.map(({ peer: other }) => named(other).id) ?? [],
      containers: containers.get(key) ?? [],
      cutOff,
      paths,
      morePaths,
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
    ring: ringView(status, named),
    events: eventsIn(reports, status, facts),
    flows: flowsIn(reports, status, facts),
  };
}

function eventsIn(reports: readonly Report[], status: RouterStatus, facts: MapFacts): readonly MapEventView[] {
  const { time, now } = facts;
  const common = { host: status.mesh.id, at: now, description: { events: inSentences(aboutMesh, facts, status) } };
  const events = [common, ...reports].flatMap(({ host, at, description }) =>
    description.events.map(({ ageMs, ...event }) => ({ ...event, host, time: Math.round(time - (now - at) - ageMs) })),
  );
  return events.toSorted((a, b) => b.time - a.time).slice(0, listedMax);
}

/** The hosts of both ends report a flow, and it is listed once. A report about two other hosts is ignored. */
function flowsIn(reports: readonly Report[], status: RouterStatus, { endOf }: MapFacts): readonly MapFlowView[] {
  const reported = reports.flatMap(({ host, description }) => description.flows.map((flow) => ({ host, flow })));
  const bytesOf = ({ flow }: (typeof reported)[number]) => flow.bytesOut + flow.bytesIn;
  const flows = new Map<string, MapFlowView>();
  for (const { host, flow } of reported.toSorted((a, b) => bytesOf(b) - bytesOf(a))) {
    if (flows.size === listedMax) break;
    const key = [flow.from, flow.to, flow.protocol, flow.port].join();
    const [from, to] = [endOf(flow.from), endOf(flow.to)];
    if (!flows.has(key) && [from.host, to.host, status.mesh.id].includes(host)) flows.set(key, { ...flow, from, to });
  }
  return [...flows.values()];
}

const nothingSaid = {
  version: null,
  cutOff: [],
  paths: [],
  warnings: [],
  address: null,
  exposed: false,
  behindNat: false,
  morePaths: 0,
};

/** A stale one counts as reached until its restart window ends. */
function stateOf(peer: PeerView | undefined): MapHostView["state"] {
  if (peer?.stale) return "stale";
  return peer?.reachable ? "reachable" : "away";
}

function ringView({ ipam }: RouterStatus, named: (key: PeerView["key"]) => Named): MapRingView | null {
  if (ipam.range === undefined) return null;
  return {
    range: formatCidr(ipam.range),
    parts: ipam.parts().map(({ start, end, owner, isDisputed, used }) => ({
      first: formatIpv4(start),
      last: formatIpv4(end - 1),
      owner: named(owner).id,
      used,
      disputed: isDisputed,
    })),
  };
}

/** A stable order, so that hosts do not move between refreshes. */
function inOrder(a: MapHostView, b: MapHostView): number {
  return a.id < b.id ? -1 : 1;
}
