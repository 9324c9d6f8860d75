/**
 * Routes a running container's multicast through the first of its networks. If the container was created on a network
 * of another driver (a *foreign* container), its multicast stays on that network.
 */
import { sandboxOf } from "../../host/containers/attachment.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { containerInterfaceOf, type Entered, type NamespaceOwner } from "../containers/namespaces.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { inNetworkOrder } from "../networks/network-order.ts";

/**
 * All multicast groups, and the limited broadcast address. Without routes for them, both would leave by the default
 * route.
 */
export const groupDestinations: readonly string[] = ["224.0.0.0/4", "255.255.255.255/32"];

interface Plan {
  /** The ports of the interfaces that Docker gave the container. */
  readonly ports: readonly string[];
  /** The port whose interface gets the routes. Undefined for a foreign container. */
  readonly first: string | undefined;
}

export class MulticastRoutes implements NamespaceOwner<Plan> {
  readonly name = "the multicast routes";
  readonly #networks: Pick<Networks, "find">;

  constructor(networks: Pick<Networks, "find">) {
    this.#networks = networks;
  }

  /**
   * Returns no plan until all interfaces are in the container, because Docker fails if a route that it wants to add
   * exists already.
   */
  plan(rows: readonly EndpointRow[]): Plan | undefined {
    const ofDocker = rows.filter(sandboxOf);
    if (ofDocker.length === 0 || !ofDocker.every(({ inside }) => inside)) return undefined;
    const [first] = inNetworkOrder(ofDocker, ({ network }) => this.#networks.find(network)?.name ?? defaultNetworkName);
    const ports = ofDocker.map(({ hostInterface }) => hostInterface);
    return { ports, first: first?.isForeign ? undefined : first?.hostInterface };
  }

  /**
   * @throws if the first interface is down, as it is for a moment while Docker connects it. The write is then retried;
   * otherwise the plan would count as written, and the routes would stay missing.
   */
  states(plan: Plan | undefined, entered: Entered): readonly KernelState[] {
    if (plan === undefined) return [];
    const devices = plan.ports.flatMap((port) => entered.interfaces.get(port)?.name ?? []);
    const claims = devices.map((device) => ({ device, only: groupDestinations }));
    const device = plan.first === undefined ? undefined : containerInterfaceOf(entered, plan.first).name;
    const routes = groupDestinations.map((destination) => ({ table: mainTable, destination, device }));
    return [{ sharedRoutes: { routes: device === undefined ? [] : routes, claims, yields: true } }];
  }
}
