/**
 * The whole mesh as this router sees it: its own topology, ring and names, and the latest descriptions from the other
 * hosts (`gossip/survey/`). Pure, O(hosts + names + descriptions).
 */
import type { MapHostView, MapRingView, MapView } from "../../api/mesh-map.ts";
import type { NamesView } from "../../api/names.ts";
import { formatCidr, formatEndpoint, formatIpv4 } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import type { Description } from "../../gossip/survey/description.ts";
import type { SurveyStatus } from "../../gossip/survey/survey-types.ts";
import type { PeerView } from "../../mesh/mesh-types.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { type Named, namesIn } from "../status/status-view.ts";

export interface MapFacts {
  /** Wall time. */
  readonly time: number;
  /** On the machines' clock. */
  readonly now: Millis;
  /** Undefined if this host could not describe itself. */
  readonly own: Description | undefined;
  readonly descriptions: SurveyStatus["descriptions"];
  readonly names: NamesView["names"];
}

export function mapView(status: RouterStatus, { time, now, own, descriptions, names }: MapFacts): MapView {
  const { mesh } = status;
  const named = namesIn(status);
  const namesAt = namesByAddress(names);
  const hosts = [...mesh.peers.values()].map((peer): MapHostView => {
    const said = peer.key === mesh.key ? own && { at: now, description: own } : descriptions.get(peer.key);
    const { version, containers, paths, warnings, events, more } = said?.description ?? nothingSaid;
    return {
      name: peer.name,
      nickname: peer.nickname,
      state: peer.key === mesh.key ? "self" : stateOf(peer),
      underlay: peer.underlay ? formatEndpoint(peer.underlay) : null,
      describedMs: said ? Math.max(0, Math.round(now - said.at)) : null,
      version,
      connections: peer.connections.map(({ peer: other }) => named(other).name),
      containers: containers.map((one) => ({
        ...one,
        names: [...new Set(one.addresses.flatMap((address) => namesAt.get(address) ?? []))],
      })),
      paths,
      more,
      warnings,
      events: events.map(({ ageMs, ...event }) => ({
        ...event,
        time: Math.round(time - (now - (said?.at ?? now)) - ageMs),
      })),
    };
  });
  return { self: mesh.name, time, hosts: hosts.toSorted(inOrder), ring: ringView(status, named) };
}

const nothingSaid = {
  version: null,
  containers: [],
  paths: [],
  warnings: [],
  events: [],
  more: { containers: 0, paths: 0 },
};

/** A stale one counts as reached until its restart window ends. */
function stateOf({ reachable, stale }: PeerView): MapHostView["state"] {
  if (stale) return "stale";
  return reachable ? "reachable" : "away";
}

function namesByAddress(names: MapFacts["names"]): ReadonlyMap<string, readonly string[]> {
  const byAddress = new Map<string, string[]>();
  for (const { name, addresses } of names)
    for (const address of addresses) {
      const there = byAddress.get(address);
      if (there === undefined) byAddress.set(address, [name]);
      else there.push(name);
    }
  return byAddress;
}

function ringView({ ipam }: RouterStatus, named: (key: PeerView["key"]) => Named): MapRingView | null {
  if (ipam.range === undefined) return null;
  return {
    range: formatCidr(ipam.range),
    parts: ipam.parts().map(({ start, end, owner, isDisputed, free }) => ({
      first: formatIpv4(start),
      last: formatIpv4(end - 1),
      owner: owner === undefined ? "" : named(owner).name,
      free,
      disputed: isDisputed,
    })),
  };
}

/** A stable order, so that hosts do not move between refreshes. */
function inOrder(a: MapHostView, b: MapHostView): number {
  return a.name < b.name ? -1 : 1;
}
