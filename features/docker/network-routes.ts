/**
 * Lets a container be on `weave` and on separate networks, whose subnets lie inside that of `weave`. Docker refuses an
 * address whose subnet overlaps a route of the container. So the routes of `weave` leave the other subnets out
 * (features/docker/README.md#routes-beside-separate-networks).
 */
import { type Cidr, formatCidr, subnetOf } from "../../base/address.ts";
import type { Prefix } from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { sandboxOf } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { alignedBlocks } from "../../ipam-crdt/range.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { containerInterfaceOf, type Entered, type NamespaceOwner } from "../containers/namespaces.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { KnownNetworks } from "./known-networks.ts";

interface Plan {
  /** The bridge port of the container's interface on `weave`. */
  readonly port: string;
  readonly isInside: boolean;
  /** The subnet of the network `weave`, in each family. */
  readonly whole: readonly Prefix[];
  /** The same subnet as prefixes that leave out the subnets of the container's other networks. */
  readonly parts: readonly Prefix[];
}

export class NetworkRoutes implements NamespaceOwner<Plan> {
  readonly name = "the routes for the weave network";
  readonly #overlay: ContainerOverlay;
  readonly #networks: Pick<KnownNetworks, "names">;
  /** The containers (by sandbox key) for which Docker is waiting for the response to its call `Join`. */
  readonly #waiting = new Set<string | undefined>();

  constructor(overlay: ContainerOverlay, networks: Pick<KnownNetworks, "names">) {
    this.#overlay = overlay;
    this.#networks = networks;
  }

  /**
   * The subnets of the separate networks that this host's Docker has. A container that starts may be on any of them.
   */
  separateSubnets(): readonly Cidr[] {
    const names = this.#networks.names();
    return this.#overlay.networks.separate().flatMap(({ name, subnet }) => (names.includes(name) ? [subnet] : []));
  }

  /**
   * Returns the routes that Docker must add to a new interface. None are needed if its address has the subnet's prefix
   * length, which implies the route.
   */
  firstRoutesOf(row: EndpointRow): readonly Prefix[] {
    const others = row.network === defaultNetwork ? this.separateSubnets() : [];
    return others.length === 0 ? [] : this.#routesAround(others, row);
  }

  /**
   * Runs `configure` while Docker waits in `Join`. Only then may the routes of a container that is still starting
   * change, because Docker fails if a route that it wants to add exists already.
   */
  async whileDockerWaits(sandbox: string, configure: () => Promise<void>): Promise<void> {
    this.#waiting.add(sandbox);
    await configure().finally(() => this.#waiting.delete(sandbox));
  }

  plan(rows: readonly EndpointRow[]): Plan | undefined {
    const ofDocker = rows.filter(sandboxOf);
    const own = ofDocker.find(({ network }) => network === defaultNetwork);
    const mayChange = own?.inside || (ofDocker.length > 1 && this.#waiting.has(own && sandboxOf(own)));
    if (own === undefined || !mayChange || this.#overlay.networks.separate().length === 0) return undefined;
    const others = ofDocker.flatMap(({ network, addresses }) => (network === defaultNetwork ? [] : addresses));
    return {
      port: own.hostInterface,
      isInside: own.inside !== undefined,
      whole: this.#routesAround([], own),
      parts: this.#routesAround(others.map(subnetOf), own),
    };
  }

  /** @throws if the interface is in the container but down. The write is then retried. */
  states(plan: Plan | undefined, entered: Entered): readonly KernelState[] {
    // The plan changes when the interface arrives, so nothing is lost by skipping one that has not.
    if (plan === undefined || !(plan.isInside || entered.interfaces.has(plan.port))) return [];
    const device = containerInterfaceOf(entered, plan.port).name;
    const routes = plan.parts.map((destination) => ({ table: mainTable, destination, device }));
    return [{ sharedRoutes: { routes, claims: [{ device, within: plan.whole }], yields: true } }];
  }

  /** The subnet of `weave` without `others`, in each family that the interface has. */
  #routesAround(others: readonly Cidr[], { ipv6 }: EndpointRow): readonly Prefix[] {
    const blocks = IpSet.of([this.#overlay.subnet()]).without(IpSet.of(others)).ipv4Ranges().flatMap(alignedBlocks);
    const prefix = ipv6.length > 0 ? this.#overlay.ipv6Prefix() : undefined;
    return [...blocks.map(formatCidr), ...(prefix === undefined ? [] : blocks.map((block) => ipv6Of(prefix, block)))];
  }
}
