/** Previews of the operations on announced routes, their approvals, and this host's exposure. */
import { type Cidr, cidrContains, formatCidr, formatIpv4, isSameCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf, lengthOf, type Prefix } from "../../base/ip.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { bridgeOf } from "../../host/devices/network-devices.ts";
import { intervalsWithout } from "../decision/intervals.ts";
import { meshState } from "../decision/mesh.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import type { FeatureContext } from "../feature.ts";
import { accessFacts } from "../host-access/decision.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { publishedPortsIn, publishersIn } from "../publish/ports.ts";
import { routeApprovals, useApprovals } from "../subnet-routes/approval.ts";
import { routeFacts } from "../subnet-routes/decision.ts";
import { isDefaultRoute } from "../subnet-routes/destinations.ts";
import { parseDestination } from "../subnet-routes/handlers.ts";
import { routeAccessOf } from "../subnet-routes/route-access.ts";
import { announcedRoutes } from "../subnet-routes/route-denials.ts";
import { type Prediction, type Previews, type State, withApproval } from "./preview.ts";

export type RouteDeps = Pick<FeatureContext, "self" | "peerKeyOf" | "settings">;

export function routePreviews(deps: RouteDeps): Previews {
  const { self, peerKeyOf } = deps;
  const approval =
    (exists: boolean): Required<Previews>["DELETE /v1/routes/approvals"] =>
    (request, state) => {
      const [host, network] = [peerKeyOf(request.host), parseDestination(request.network)];
      const name = (request.use ? useApprovals : routeApprovals).nameOf({ host, id: formatCidr(network) });
      const values = withApproval(state.values, name, exists);
      const snapshot = withRouteAccess(state.snapshot, values, deps);
      // A repeated approval changes only the route's names.
      if (request.use || (exists && routeOf(state.snapshot, host, network)?.isApproved)) return { snapshot, values };
      if (exists) return { snapshot, values, mayAllow: leadsThrough(network) };
      // An approval inside the mesh's range is for containers that forward, which decisions do not describe.
      const isIncomplete = !isDefaultRoute(network) && cidrContains(deps.settings().range, network.address);
      return { snapshot: withoutGateway(snapshot, host, network), values, isIncomplete };
    };
  return {
    "PUT /v1/routes/approvals": approval(true),
    "DELETE /v1/routes/approvals": approval(false),
    "PUT /v1/routes": ({ network: text, twoWay }, { snapshot }) => {
      const network = parseDestination(text);
      if (twoWay || routeOf(snapshot, self, network) === undefined) return { mayAllow: leadsThrough(network) };
      return { snapshot: withoutForwarding(snapshot, self, network, ["twoWay"]) };
    },
    "DELETE /v1/routes": ({ network: text }, { snapshot }) => {
      const network = parseDestination(text);
      return { snapshot: withoutForwarding(withoutGateway(snapshot, self, network), self, network, ["announced"]) };
    },
    "PUT /v1/routes/accepted": ({ network }) => ({ mayAllow: leadsThrough(parseDestination(network, "accept")) }),
    // The facts have the routes that a host uses, but not which of them needed its acceptance.
    "DELETE /v1/routes/accepted": () => ({ isIncomplete: true }),
    "POST /v1/expose": ({ network, from }, state) => withExposure(state, self, network, { isExposed: true, from }),
    "POST /v1/hide": ({ network }, state) => withExposure(state, self, network, { isExposed: false, from: [] }),
  };
}

/** Returns a snapshot with the limits of confined hosts that follow from these approvals. */
export function withRouteAccess(snapshot: Snapshot, values: SharedValuesView, { settings }: RouteDeps): Snapshot {
  const access = routeAccessOf(values, undefined, settings().range, publishersIn(values), () =>
    publishedPortsIn(values),
  );
  return snapshot.with(announcedRoutes, { ...snapshot.get(announcedRoutes), access });
}

function routeOf(snapshot: Snapshot, host: PeerKey, network: Cidr) {
  return snapshot
    .get(announcedRoutes)
    .routes.find((route) => route.host === host && isSameCidr(route.network, network));
}

/** Each host works out its use of a new route from its own networks, so a preview cannot tell the result. */
function leadsThrough(network: Cidr): Required<Prediction>["mayAllow"] {
  return ({ from, to }, reason) =>
    !reason.startsWith("policy_") &&
    [from, to].some(({ address, isInRange, type }) => {
      const ipv4 = parseIpv4(address ?? "");
      return ipv4 !== undefined && !isInRange && type !== "container" && cidrContains(network, ipv4);
    });
}

/** Returns a snapshot in which all hosts send the traffic for `network` to another gateway than `host`, or to none. */
function withoutGateway(snapshot: Snapshot, host: PeerKey, network: Cidr): Snapshot {
  const shared = snapshot.get(announcedRoutes);
  const lost = routeOf(snapshot, host, network);
  if (lost?.address === undefined) return snapshot;
  const routes = shared.routes.map((route) => (route === lost ? { ...route, isApproved: false } : route));
  const former = formatIpv4(lost.address);
  const nextHopTo = (destination: Prefix) => {
    const covers = (wide: Cidr) =>
      wide.prefixLength <= lengthOf(destination) && cidrContains(wide, parseIpv4(ipOf(destination)) ?? 0);
    const [best] = routes
      .filter(
        (route) =>
          route.isApproved && covers(route.network) && (isDefaultRoute(network) || !isDefaultRoute(route.network)),
      )
      .toSorted((a, b) => b.network.prefixLength - a.network.prefixLength);
    if (!covers(network)) return former;
    return best?.address === undefined ? "unreachable" : formatIpv4(best.address);
  };
  let changed = withoutForwarding(snapshot, host, network, ["twoWay"]).with(announcedRoutes, { ...shared, routes });
  for (const key of snapshot.get(meshState).hosts.keys()) {
    const facts = changed.facts(key, routeFacts);
    if (facts?.plan === undefined) continue;
    const { plan } = facts;
    const rerouted = (table: typeof plan.hostRoutes) =>
      table.map((route) => (route.nextHop === former ? { ...route, nextHop: nextHopTo(route.destination) } : route));
    const tables = { hostRoutes: rerouted(plan.hostRoutes), containerRoutes: rerouted(plan.containerRoutes) };
    changed = changed.withFacts(key, routeFacts, { ...facts, plan: { ...plan, ...tables } });
  }
  return changed;
}

/** Removes a network from those to which a gateway forwards (`announced`), or from which it does (`twoWay`). */
function withoutForwarding(
  snapshot: Snapshot,
  host: PeerKey,
  network: Cidr,
  sets: readonly ("announced" | "twoWay")[],
): Snapshot {
  const facts = snapshot.facts(host, accessFacts);
  if (facts?.guard === undefined) return snapshot;
  const guard = { ...facts.guard };
  for (const set of sets) guard[set] = intervalsWithout(guard[set], network);
  return snapshot.withFacts(host, accessFacts, { ...facts, guard });
}

/** @param from the new list of origins, or undefined if it stays */
function withExposure(
  { snapshot }: State,
  self: PeerKey,
  name: string | undefined,
  { isExposed, from }: { readonly isExposed: boolean; readonly from: readonly string[] | undefined },
): Prediction {
  const mesh = snapshot.get(meshState);
  const number = mesh.networks.find((network) => network.name === (name ?? defaultNetworkName))?.number;
  const facts = snapshot.facts(self, accessFacts);
  const addresses = mesh.addressesOf(self).flatMap((own) => (own.network === number ? own.address : []));
  // The host gets its address on the network only when it is exposed there.
  if (number === undefined || facts?.guard === undefined || addresses.length === 0)
    return {
      mayAllow: ({ to }, reason) => isExposed && reason === "not_exposed" && to.host === mesh.hosts.get(self)?.id,
    };
  const { exposed, hidden, origins } = facts.guard;
  const bridge = bridgeOf(number);
  const elsewhere = exposed.filter((own) => own.bridge !== bridge);
  const guard = isExposed
    ? {
        exposed: [...elsewhere, ...addresses.map((address) => ({ bridge, address }))],
        hidden: hidden.filter((address) => !addresses.includes(address)),
      }
    : { exposed: elsewhere, hidden: [...hidden, ...addresses] };
  return {
    snapshot: snapshot.withFacts(self, accessFacts, { ...facts, guard: { ...facts.guard, ...guard } }),
    // The machines of an origin are masqueraded, so the records show them as this host.
    isIncomplete: origins.some((named) => named.bridge === bridge && from?.includes(named.origin) === false),
  };
}
