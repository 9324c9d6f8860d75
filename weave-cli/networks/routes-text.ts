/** Routes as text: those that hosts announce, and those between the hosts of a routed mesh. */
import { type RoutesView, type RouteView, unacceptedReasons } from "../../api/announced-routes.ts";
import { hostLabel, hostLabels } from "../../api/host-label.ts";
import type { DatapathView } from "../../api/status.ts";
import { table } from "../render.ts";

/** Formats the output of `weave route ls`. `datapath` is given only in a routed mesh, for the routes between hosts. */
export function routesText(
  { routes, approvals, uses, accepted, exported }: RoutesView,
  datapath: DatapathView | undefined,
): string {
  const direct = datapath && directRoutesText(datapath);
  const tunnels = (datapath?.peers ?? []).flatMap(({ id, name, candidates }) =>
    candidates.filter(({ carrier = "route" }) => carrier !== "route").map(({ why }) => [hostLabel({ id, name }), why]),
  );
  const label = hostLabels([...routes, ...approvals, ...uses].map(({ host }) => host));
  const rows = routes.map((route) => [route.network, label(route.host), route.state, noteOf(route)]);
  const unannounced = approvals.filter(
    ({ network, host, names }) =>
      names.length > 0 && !routes.some((route) => route.network === network && route.host.id === host.id),
  );
  return [
    rows.length > 0 ? table([["NETWORK", "HOST", "STATE", ""], ...rows]) : "No host announces a route.",
    ...unannounced.map(
      ({ network, host, names }) =>
        `${label(host)} does not announce ${network}, but its approval includes names for that subnet: ${namesText(names)}.`,
    ),
    ...uses.map(({ host, network }) => `${label(host)} may use the route to ${network}.`),
    ...(accepted.length > 0 ? [`This host accepts routes within ${accepted.join(", ")}.`] : []),
    ...(exported.length > 0 ? [`Subnets with two-way routes reach ${exported.join(", ")} through this host.`] : []),
    ...(direct === undefined ? [] : [`Routes between hosts: ${direct}.`]),
    ...(tunnels.length > 0 ? [table(tunnels, "  ")] : []),
  ].join("\n");
}

/**
 * Explains why this host's root must accept a route, and gives the command. Returns null if no acceptance is missing.
 */
function unacceptedText({ network, unaccepted }: RouteView): string | null {
  return unaccepted && `${unacceptedReasons[unaccepted]}. To use it anyway, run weave route accept ${network}`;
}

function namesText(names: RouteView["names"]): string {
  return names.map(({ name, address }) => `${name}=${address}`).join(", ");
}

function noteOf(route: RouteView): string {
  const { twoWay, conflict, services } = route;
  const waiting = unacceptedText(route);
  if (services !== null) {
    const reason = conflict === null ? waiting : `this host reaches ${conflict} outside the mesh`;
    const problem = services.refusal ?? (reason && `not used here, because ${reason}`);
    return `Services of ${services.cluster} (${services.domain})${problem === null ? "" : `: ${problem}`}`;
  }
  const conflicts = conflict === null ? [] : [`only for containers: this host has its own route to ${conflict}`];
  return [
    ...(twoWay ? ["two-way"] : []),
    ...(route.names.length > 0 ? [namesText(route.names)] : []),
    ...conflicts,
    ...(waiting === null ? [] : [`only for containers: ${waiting}`]),
  ].join("; ");
}

const hostsShown = 3;

export const carrierNames = { route: "route", ipip: "IPIP", vxlan: "VXLAN" } as const;

/**
 * Summarizes which hosts of a routed mesh the kernel reaches directly. Returns undefined if no other host has traffic.
 * @example "2 of 3 hosts directly, 1 by VXLAN; not h4: this host does not trust the underlay of 10.1.0.4"
 */
export function directRoutesText({ peers }: DatapathView): string | undefined {
  const fastPaths = peers.flatMap(({ id, name, candidates }) => {
    const fastPath = candidates.find(({ path }) => path === "fast");
    // Skip idle hosts. Without traffic the routers have not negotiated a path yet, which is not a problem.
    return fastPath === undefined || fastPath.state === "idle" ? [] : [{ host: hostLabel({ id, name }), ...fastPath }];
  });
  if (fastPaths.length === 0) return undefined;
  const leftOut = fastPaths.filter(({ state }) => state !== "in-use");
  const reasons = leftOut.slice(0, hostsShown).map(({ host, why }) => `not ${host}: ${why}`);
  const more = leftOut.length - hostsShown;
  if (more > 0) reasons.push(`and ${more} more (see weave status datapath)`);
  const tunnelled = (["ipip", "vxlan"] as const).flatMap((tunnel) => {
    const count = fastPaths.filter(({ carrier }) => carrier === tunnel).length;
    return count === 0 ? [] : [`, ${count} by ${carrierNames[tunnel]}`];
  });
  return [
    `${fastPaths.length - leftOut.length} of ${fastPaths.length} hosts directly${tunnelled.join("")}`,
    ...reasons,
  ].join("; ");
}
