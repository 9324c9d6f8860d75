/**
 * Maintains the routes by which a container of the default network sends packets via its host: the routes of its label
 * `weave.route`, and those to the Kubernetes Services that clusters offer (features/subnet-routes/offers.ts). These
 * routes make the packets leave by the container's interface on the mesh, where its policies apply.
 */
import { isDeepStrictEqual } from "node:util";
import { formatCidr } from "../../base/address.ts";
import { dockerPartOf } from "../../host/containers/attachment.ts";
import { halvesOfDefault } from "../../host/containers/container-route.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { KernelState, RouteClaim, RoutingState } from "../../host/kernel/state.ts";
import { mainTable, ownProtocol, type Route } from "../../host/netlink/route.ts";
import type { FeatureContext } from "../feature.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { containerInterfaceOf, type Entered, type NamespaceOwner, type Namespaces } from "./namespaces.ts";

interface Plan {
  readonly ports: readonly { readonly port: string; readonly isInside: boolean; readonly routes: readonly string[] }[];
  readonly offered: readonly string[] | undefined;
}

/** The metric of routes to offered Services. It is high, so that the container's own route to the same network wins. */
const offerMetric = 6783;
const defaultRoute = "0.0.0.0/0";
/**
 * The routing table that holds a container's pinned default route (see `isPinned`). The number is from
 * `routingNumbers`, whose first six belong to return routes (features/publish).
 */
const pinnedTable = 6791;
/**
 * The routing rules for the pinned default route. They come just before the main table's rule, so that the rules of a
 * VPN in the container come earlier and take precedence.
 */
const pinningRules = [
  { priority: 32_700, table: mainTable, suppressPrefixLength: 0 },
  { priority: 32_701, table: pinnedTable },
];

export class ContainerRoutes implements NamespaceOwner<Plan> {
  readonly name = "the routes to the host";
  readonly #settings: FeatureContext["settings"];
  readonly #changed: () => Promise<unknown>;
  /** The networks of the Services that clusters offer. Undefined until `offer` is first called after a launch. */
  #offers: readonly string[] | undefined;

  constructor(settings: FeatureContext["settings"], namespaces: Pick<Namespaces, "declare">) {
    this.#settings = settings;
    this.#changed = namespaces.declare(this);
  }

  /** Replaces the list of offered Service networks. Running containers get the new routes in the background. */
  offer(networks: readonly string[]): void {
    if (isDeepStrictEqual(networks, this.#offers)) return;
    this.#offers = networks;
    void this.#changed();
  }

  /**
   * Returns the networks that a new Docker interface routes via the host. If the container's labels are not known yet,
   * the routes of `weave.route` are missing here, and are added later.
   */
  firstRoutesOf({ network, routes = [] }: EndpointRow): readonly string[] {
    return network === defaultNetwork ? [...new Set([...routes, ...(this.#offered() ?? [])])] : [];
  }

  /**
   * The routes of the label `weave.route` are required: without them, the container's packets could leave by another
   * interface.
   */
  isRequiredBy({ routes }: EndpointRow): boolean {
    return routes !== undefined;
  }

  isReady(): boolean {
    return this.#offered() !== undefined;
  }

  plan(rows: readonly EndpointRow[]): Plan | undefined {
    const offered = this.#offered();
    const ports = rows
      .filter(({ network, routes }) => network === defaultNetwork && (routes !== undefined || offered?.length))
      .map(({ hostInterface: port, inside, routes = [] }) => ({ port, isInside: inside !== undefined, routes }));
    return ports.length === 0 ? undefined : { ports, offered };
  }

  states(plan: Plan | undefined, entered: Entered): readonly KernelState[] {
    // `containerInterfaceOf` throws if an interface that needs routes is down.
    for (const { port, isInside } of plan?.ports ?? []) if (isInside) containerInterfaceOf(entered, port);
    // Skip an interface until Docker has reported its container. Docker is still adding routes then, and fails if one
    // of them exists.
    const links = [...entered.interfaces.values()].filter(
      ({ attachment: row }) => row.network === defaultNetwork && row.inside,
    );
    const [first] = links;
    if (first === undefined) return [];
    const routes = links.flatMap(({ attachment: row, name }) => mainRoutesOf(row).map((to) => toHost(to, name)));
    const offers = (plan?.offered ?? []).map((to) => ({ ...toHost(to, first.name), metric: offerMetric }));
    const claims = this.isReady() ? links.flatMap(({ attachment: row, name }) => this.#claimsOf(row, name)) : [];
    const docker = links.find(({ attachment }) => attachment.runtime?.kind === "docker");
    const pinning = docker && pinningOf(isPinned(docker.attachment) ? docker.name : undefined);
    return [{ ...pinning, sharedRoutes: { routes: [...routes, ...offers], claims } }];
  }

  /** Returns the offered Service networks, or undefined if they are not known yet. A routed mesh has none. */
  #offered(): readonly string[] | undefined {
    return this.#settings().isRouted ? [] : this.#offers;
  }

  /**
   * Returns which routes of the interface the reconciler may remove. This excludes the container's own routes, and
   * those that a routed mesh or a CNI configuration added.
   */
  #claimsOf(row: EndpointRow, device: string): readonly RouteClaim[] {
    const { isRouted, range } = this.#settings();
    const except = [
      ...(isRouted ? [formatCidr(range)] : []),
      ...(row.runtime?.kind === "cni" ? row.runtime.configuredRoutes : []),
      ...(isPinned(row) ? [defaultRoute] : []),
    ];
    const toTheHost = { device, gateway: linkLocalAddress, except };
    // Docker itself adds the routes from our response to `Join`, under its own route protocol. If the response has both
    // halves of the default route (0.0.0.0/1 and 128.0.0.0/1), Docker adds them as one default route.
    const answered = dockerPartOf(row)?.sandbox?.routes ?? [];
    const only = halvesOfDefault.every((half) => answered.includes(half)) ? [...answered, defaultRoute] : answered;
    return [
      { ...toTheHost, protocol: ownProtocol },
      { ...toTheHost, only },
    ];
  }
}

/**
 * Whether the container's default route via the mesh is *pinned*, that is, kept in a routing table of its own. The main
 * table is unsuitable, because Docker replaces its default route when a running container joins or leaves a network.
 * Two /1 routes are no alternative, because Docker refuses to connect a network to a container that has them.
 */
export function isPinned({ runtime, routes = [] }: EndpointRow): boolean {
  return runtime?.kind === "docker" && halvesOfDefault.every((half) => routes.includes(half));
}

/** Returns the destinations whose routes belong in the container's main table: all but a pinned default route. */
export function mainRoutesOf(row: EndpointRow, destinations = row.routes ?? []): readonly string[] {
  return destinations.filter((destination) => !(isPinned(row) && halvesOfDefault.includes(destination)));
}

function toHost(destination: string, device: string): Route {
  return { table: mainTable, destination, device, gateway: linkLocalAddress, isOnLink: true };
}

/**
 * Pins the default route to `device`. If that device disappears, the container has no default route at all. If `device`
 * is undefined, the main table's default route applies again.
 */
function pinningOf(device: string | undefined): RoutingState {
  const claims = { routingNumbers: [pinnedTable], rules: pinningRules };
  if (device === undefined) return { claims };
  const routes: readonly Route[] = [
    { ...toHost(defaultRoute, device), table: pinnedTable },
    { table: pinnedTable, destination: defaultRoute, type: "unreachable", metric: 1 },
  ];
  return { claims, routes, routingRules: pinningRules };
}
