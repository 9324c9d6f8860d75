/** Service addresses: one address for all replicas of a name, translated inside each client (README.md). */
import { type Cidr, cidrsOverlap, formatCidr } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Revision, Variable } from "../../base/input.ts";
import type { Prefix } from "../../base/ip.ts";
import { withReading } from "../../base/metric.ts";
import { shuffled } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { everyMsWhile, type Task } from "../../host/system/periodic.ts";
import type { Containers } from "../containers/containers.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import { withoutDomain } from "../dns/answer.ts";
import { type NameIndex, replicaStateOf } from "../dns/name-index.ts";
import type { NamesOverlay } from "../dns/responder.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import { ServiceAddresses, serviceKey } from "./addresses.ts";
import { ServiceClients } from "./clients.ts";
import type { ServiceFacts } from "./decision.ts";
import type { ServicesPlatform } from "./platform.ts";
import { type IgnoredIn, replicaAddressesMax, withinReplicaLimit } from "./replica-limit.ts";
import { ServiceNames, type ServiceNamesDeps } from "./service-names.ts";
import { buildServiceTable, declaredIn, ServiceTable } from "./service-table.ts";
import { type ServiceViewDeps, serviceMetrics, serviceViewsOf, statusLineOf } from "./service-views.ts";
import { canTranslate, ServiceTranslation } from "./translation.ts";

interface ServicesDeps extends FeatureContext, ServiceViewDeps {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly containers: Containers;
  readonly index: NameIndex;
  readonly platform: ServicesPlatform;
  /** Returns the networks of the mesh's subnet routes. */
  routedNetworks(): readonly Cidr[];
}

const remedy = "Choose a different range with weave set --service-range CIDR";
/**
 * The interval of the liveness checks. A dead host can take 12.25 s from a check to become unreachable
 * (mesh/README.md#pings-and-roll-calls), and new connections must avoid it within 15 s.
 */
export const checkHostsEveryMs: Millis = 2_000;
const repairEveryMs: Millis = 3_000;
const expireEveryMs: Millis = 600_000;

export class Services implements Feature {
  readonly name = "Services";
  readonly warningKind = "names";
  readonly #table = new Variable(new ServiceTable([]));
  readonly #hasServices = derived({ table: this.#table }, ({ table }) => table.all.length > 0);
  readonly tasks: readonly Task[] = [
    { everyMs: everyMsWhile(checkHostsEveryMs, this.#hasServices), run: async () => this.#checkHosts() },
    { everyMs: everyMsWhile(repairEveryMs, this.#hasServices), run: () => this.#repairClients() },
    { everyMs: expireEveryMs, run: async () => this.#expire() },
  ];
  readonly handlers = { "GET /v1/services": () => serviceViewsOf(this.#table.get(), this.#deps) };
  /** The range from which this host takes service addresses. */
  readonly block: Cidr;
  /** All services that this host knows. Clients' rules follow it in the background, within the barrier. */
  readonly table: Input<ServiceTable> = this.#table;
  readonly #deps: ServicesDeps;
  readonly #addresses: ServiceAddresses;
  readonly #translation: ServiceTranslation;
  readonly #clients: ServiceClients;
  readonly #namesDeps: ServiceNamesDeps;
  readonly #expiries = new Revision();
  readonly #controllers: readonly Controller[];
  /** The host's routes that overlap the block, as text. They are read only while there are services. */
  #overlappingRoutes: readonly string[] = [];
  /** The hosts that have too many replicas. */
  #ignoredHosts: ReadonlyMap<PeerKey, IgnoredIn> = new Map();

  constructor(block: Cidr, deps: ServicesDeps) {
    this.block = block;
    this.#deps = deps;
    this.#addresses = new ServiceAddresses(deps.store, block);
    this.#translation = new ServiceTranslation(block, deps);
    const stored = Array.from(this.#addresses.all.values(), ({ address }) => address);
    this.#clients = new ServiceClients(this.#translation, stored, deps);
    this.#namesDeps = {
      self: deps.self,
      clients: this.#clients,
      networkName: deps.networkName,
      isOfConfinedHost: (service) =>
        !deps.mayUseNetwork(this.#addresses.all.get(serviceKey(service))?.host ?? deps.self, defaultNetwork),
    };
    // A joining host learns the mesh's range together with the owners of addresses.
    const rangeProblem = derived({ owners: deps.revisions.owners }, () => this.#rangeProblem());
    this.#controllers = [
      this.#translation.flowMover,
      deps.controllers.add({
        name: "the service address assignments",
        warningKind: this.warningKind,
        inputs: { names: deps.index.revision, rangeProblem, expiries: this.#expiries },
        apply: (values) => this.#update(values.rangeProblem),
      }),
      deps.controllers.add({
        name: "the check of the service range against the host's routes",
        warningKind: this.warningKind,
        enforces: [],
        inputs: { hasServices: this.#hasServices, routes: deps.kernel.changes(({ host }) => host) },
        apply: async (values) => {
          const routes = values.hasServices ? await deps.platform.routesOverlapping(block) : [];
          this.#overlappingRoutes = routes.map(({ destination, device }) => `${destination} on ${device}`);
        },
      }),
    ];
  }

  /** The directory must be complete by now. Otherwise the clients would lose replicas for a moment. */
  async begin(): Promise<void> {
    for (const controller of this.#controllers) await controller.start();
  }

  /** Whether this interface's container is to get service addresses because of it: its network has services. */
  concerns(row: EndpointRow): boolean {
    return canTranslate(row) && this.#table.get().on(row.network).length > 0;
  }

  /** Whether the rules for this service address are in force in the container that has this port. */
  isTranslated(port: string, address: string): boolean {
    return this.#translation.isInForce(port, address);
  }

  /** Returns the services as the sender of a DNS query sees them, or undefined if there are none. */
  namesFor(port: string | undefined, networks: readonly number[]): NamesOverlay | undefined {
    const table = this.#table.get();
    return table.all.length === 0 ? undefined : new ServiceNames(table, port, networks, this.#namesDeps);
  }

  facts(): ServiceFacts {
    const services = this.#table
      .get()
      .all.flatMap(({ name, network, address, ready }) =>
        address === undefined ? [] : { name: withoutDomain(name, this.#deps), network, address, ready },
      );
    const clients = this.#deps.endpoints.all().filter(({ hostInterface }) => this.#translation.hasRules(hostInterface));
    return { range: formatCidr(this.block) as Prefix, services, clients: clients.map(visibleContainerId) };
  }

  statusLine(): string | undefined {
    return statusLineOf(this.#table.get(), this.#deps);
  }

  async metrics() {
    return withReading(serviceMetrics, this.#table.get());
  }

  warnings(): readonly string[] {
    const { all } = this.#table.get();
    const ignored = Array.from(
      this.#ignoredHosts,
      ([host, ignoredIn]) =>
        `${ignoredIn === "all" ? "service addresses" : "the addresses of services that are labelled only on other hosts"} do not forward to host ${this.#deps.host(host)?.name ?? host}, because that host's replicas have more than ${replicaAddressesMax} addresses. Remove containers or services on that host`,
    );
    if (all.length === 0) return ignored;
    const refused = Map.groupBy(
      all.filter(({ problem }) => problem !== undefined),
      ({ problem }) => problem,
    );
    const withoutAddress = Array.from(refused, ([problem, [first, ...others]]) => {
      const more = others.length === 0 ? "" : ` and ${others.length} more`;
      return `clients of service ${first?.name}${more} receive the replicas' own addresses, because ${problem}`;
    });
    const routed = this.#deps
      .routedNetworks()
      .filter((network) => network.prefixLength > 1 && cidrsOverlap(this.block, network));
    const overlaps = [
      ...this.#overlappingRoutes.map((route) => `this host's network ${route}`),
      ...routed.map((network) => `the route ${formatCidr(network)}`),
    ].map((other) => `${this.#overlapText(other)}. Service clients cannot reach the overlapping addresses. ${remedy}`);
    return [...ignored, ...withoutAddress, ...overlaps, ...this.#translation.warnings()];
  }

  /** @throws STORE_FULL, after it has updated the services that have an address already */
  #update(rangeProblem: string | undefined): void {
    const { platform } = this.#deps;
    const { index, ignoredHosts } = withinReplicaLimit(this.#deps.index, this.#addresses.all.values());
    this.#ignoredHosts = ignoredHosts;
    const declared = declaredIn(index);
    if (rangeProblem !== undefined) {
      this.#publish(buildServiceTable(index, declared, new Map(), () => rangeProblem));
      return;
    }
    let refusals: ReadonlyMap<string, string> | undefined;
    try {
      refusals = this.#addresses.update(declared, platform.unixMs(), ({ address }) => this.#clients.isHeld(address));
    } finally {
      const problemOf = (key: string) => refusals?.get(key) ?? "this host cannot store the address. Free up disk space";
      this.#publish(buildServiceTable(index, declared, this.#addresses.all, problemOf));
    }
  }

  #publish(table: ServiceTable): void {
    if (table.all.length === 0 && this.#table.get().all.length === 0) return;
    this.#table.set(table);
    this.#translation.follow(table);
  }

  /**
   * Asks for a liveness check of the hosts to which local clients may send new connections. DNS queries trigger
   * such checks too, but a client such as nginx asks only once.
   */
  #checkHosts(): void {
    const used = this.#table.get().all.filter(({ address }) => address !== undefined && this.#clients.isHeld(address));
    const replicas = used
      .flatMap((service) => service.replicas)
      .filter((replica) => replicaStateOf(replica) === "ready");
    const hosts = new Set(replicas.map(({ host }) => host).filter((host) => host !== this.#deps.self));
    if (hosts.size > 0) this.#deps.check(shuffled(this.#deps.random, [...hosts]));
  }

  /** Restores the rules in the containers that can remove them. */
  async #repairClients(): Promise<void> {
    if (!this.#hasServices.get()) return;
    for (const { hostInterface, networkStack } of this.#deps.endpoints.all())
      if (networkStack !== "plain") await this.#translation.repair(hostInterface);
  }

  #expire(): void {
    this.#clients.prune();
    if (this.#table.get().all.some(({ isRetired, problem }) => isRetired || problem)) this.#expiries.advance();
  }

  /** The rules would reject the containers' own traffic if the block overlapped the mesh's range. */
  #rangeProblem(): string | undefined {
    const { range } = this.#deps.settings();
    return cidrsOverlap(this.block, range)
      ? `${this.#overlapText(`the mesh range ${formatCidr(range)}`)}. ${remedy}`
      : undefined;
  }

  #overlapText(other: string): string {
    return `the service range ${formatCidr(this.block)} overlaps ${other}`;
  }
}
