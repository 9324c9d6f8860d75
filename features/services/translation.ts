/**
 * Keeps the translation of service addresses in each client's network namespace, and knows where it is in force
 * (features/services/README.md#the-translation).
 */
import { isDeepStrictEqual } from "node:util";
import { type Cidr, cidrContains, formatCidr, parseIpv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import { serviceRouteMetric } from "../../host/containers/service-rules.ts";
import { ipProtocols } from "../../host/filter/tracked-connections.ts";
import type { KernelState, TableSpec } from "../../host/kernel/state.ts";
import { succeeds } from "../../host/kernel/table-changes.ts";
import { mainTable, ownProtocol } from "../../host/netlink/route.ts";
import type { Namespace } from "../containers/container-kernel.ts";
import type { Containers } from "../containers/containers.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { containerInterfaceOf, type Entered, type NamespaceOwner, type WriteResult } from "../containers/namespaces.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { ServicesPlatform } from "./platform.ts";
import type { ServiceTable } from "./service-table.ts";
import { type ClientNetwork, type ServiceTarget, serviceNatTable, servicesTable } from "./translation-rules.ts";

interface Plan {
  /** The ports whose interfaces have arrived in the namespace. The route to the block needs one of them. */
  readonly arrived: readonly string[];
  readonly networks: readonly ClientNetwork[];
  /** See `serviceNatTable`. */
  readonly firstTurn: number;
  /** Counts how often the container has removed the rules, so that each removal changes the plan. */
  readonly losses: number;
}

/** A plan that the kernel has accepted. */
interface InForce extends Namespace {
  readonly plan: Plan;
}

interface Deps extends Pick<FeatureContext, "random" | "controllers"> {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly containers: Pick<Containers, "namespaces" | "lifeCycle" | "kernel">;
  readonly platform: ServicesPlatform;
}

/**
 * Whether the packets of this interface pass the rules of its namespace. Those of gVisor and Kata do not, and a CNI
 * call does not say which runtime it comes from.
 */
export function canTranslate({ runtime, networkStack, addresses }: EndpointRow): boolean {
  return runtime?.kind !== "cni" && networkStack !== "other-runtime" && addresses.length > 0;
}

export class ServiceTranslation implements NamespaceOwner<Plan> {
  readonly name = "the service addresses";
  readonly #block: Cidr;
  readonly #deps: Deps;
  readonly #plansChanged: () => Promise<unknown>;
  /** The services of each network that has any. A list keeps its identity until it changes, so plans compare fast. */
  #targets: ReadonlyMap<number, readonly ServiceTarget[]> = new Map();
  #hasHadServices = false;
  // The next four maps are keyed by port. All ports of a namespace have the same entries in the first two.
  readonly #inForce = new Map<string, InForce>();
  readonly #failures = new Map<string, string>();
  readonly #losses = new Map<string, number>();
  readonly #firstTurns = new Map<string, number>();
  /** One port of each namespace that may have flows to a replica that has left. */
  readonly #withStaleFlows = new Set<string>();
  readonly #departures = new Revision();
  /** Moves those flows. That takes much longer than writing the rules, so the other clients' rules do not wait for it. */
  readonly flowMover: Controller;

  constructor(block: Cidr, deps: Deps) {
    this.#block = block;
    this.#deps = deps;
    this.#plansChanged = deps.containers.namespaces.declare(this);
    this.flowMover = deps.controllers.add({
      name: "the flows to removed replicas",
      warningKind: "names",
      inputs: { departures: this.#departures },
      apply: () => this.#moveFlows(),
    });
    deps.endpoints.watch(({ put, removed }) => {
      const hasLeft = ({ hostInterface, inside }: EndpointRow) =>
        inside?.identity !== this.#inForce.get(hostInterface)?.identity;
      for (const { hostInterface } of [...removed, ...put.filter(hasLeft)]) this.#inForce.delete(hostInterface);
      for (const { hostInterface } of removed) {
        this.#failures.delete(hostInterface);
        this.#losses.delete(hostInterface);
        this.#firstTurns.delete(hostInterface);
      }
    });
  }

  /**
   * Brings the clients in line with the table. Call it only once the host has had a service. The barrier tracks the
   * writes, which continue in the background.
   */
  follow(table: ServiceTable): void {
    const targets = new Map<number, readonly ServiceTarget[]>();
    for (const network of new Set(table.all.map((service) => service.network))) {
      const known = this.#targets.get(network);
      const wanted = table
        .on(network)
        .flatMap(({ address, ready, draining }) => (address === undefined ? [] : { address, ready, draining }));
      if (wanted.length > 0) targets.set(network, known && isDeepStrictEqual(known, wanted) ? known : wanted);
    }
    if (this.#hasHadServices && isDeepStrictEqual(targets, this.#targets)) return;
    this.#targets = targets;
    this.#hasHadServices = true;
    void this.#plansChanged();
  }

  /** A host without services has no tables to remove either, so it never enters a namespace for them. */
  isReady(): boolean {
    return this.#hasHadServices;
  }

  plan(rows: readonly EndpointRow[]): Plan | undefined {
    if (!rows.some(({ network }) => this.#targets.has(network)) || !rows.every(canTranslate)) return undefined;
    const networks = [...Map.groupBy(rows, ({ network }) => network)].flatMap(([network, interfaces]) => {
      const targets = this.#targets.get(network);
      return targets === undefined ? [] : { sources: interfaces.flatMap(({ addresses }) => addresses), targets };
    });
    return {
      arrived: rows.flatMap(({ inside, hostInterface }) => (inside ? hostInterface : [])),
      networks,
      firstTurn: this.#firstTurns.getOrInsertComputed((rows[0] as EndpointRow).hostInterface, () =>
        this.#deps.random.uint32(),
      ),
      losses: rows.reduce((sum, { hostInterface }) => sum + (this.#losses.get(hostInterface) ?? 0), 0),
    };
  }

  /** @throws if all of weave's interfaces in the container are down. The write is then retried. */
  states(plan: Plan | undefined, entered: Entered): readonly KernelState[] {
    const devices = Array.from(entered.interfaces.values(), ({ name }) => name);
    const claims = devices.map((device) => ({ device, protocol: ownProtocol, metric: serviceRouteMetric }));
    if (plan === undefined) return [{ tables: [servicesTable], sharedRoutes: { routes: [], claims } }];
    // The kernel needs a route before it runs the rules, and a container on internal networks has no default route.
    const port = plan.arrived.find((candidate) => entered.interfaces.has(candidate)) ?? plan.arrived[0];
    const device = port === undefined ? undefined : containerInterfaceOf(entered, port).name;
    const route = { table: mainTable, destination: formatCidr(this.#block), device, metric: serviceRouteMetric };
    return [
      {
        tables: [this.#tableOf(plan)],
        // A segment that conntrack takes to be outside the window would skip the NAT, and be dropped.
        sysctls: { "net/netfilter/nf_conntrack_tcp_be_liberal": "1" },
        sharedRoutes: { routes: device === undefined ? [] : [route], claims },
      },
    ];
  }

  /** Changes only the chains whose replicas have changed, in one transaction. */
  async update(before: Plan, plan: Plan, namespace: Namespace): Promise<boolean> {
    if (before.losses !== plan.losses || !isDeepStrictEqual(before.arrived, plan.arrived)) return false;
    const change = this.#deps.platform.changeTable(this.#tableOf(before), this.#tableOf(plan), namespace.netns);
    if (!(await succeeds(change))) return false;
    this.#accepted(plan, namespace);
    return true;
  }

  async finish(plan: Plan | undefined, namespace: Namespace): Promise<void> {
    if (plan !== undefined) this.#accepted(plan, namespace);
  }

  #tableOf({ networks, firstTurn }: Plan): TableSpec {
    return serviceNatTable(this.#block, networks, firstTurn);
  }

  #accepted(plan: Plan, { netns, identity }: Namespace): void {
    const ports = plan.arrived.filter((port) => this.#deps.endpoints.get(port)?.inside?.identity === identity);
    const [first] = ports;
    if (first === undefined) return;
    const before = this.#inForce.get(first)?.plan;
    for (const port of ports) this.#inForce.set(port, { plan, netns, identity });
    if (before !== undefined && !hasLostReplica(before, plan)) return;
    this.#withStaleFlows.add(first);
    this.#departures.advance();
  }

  /**
   * Moves the flows of replicas that have left, by deleting their conntrack entries. A UDP flow would otherwise stay
   * with its replica for as long as the client sends, and an unanswered SYN would be repeated there for two minutes.
   * @throws HOST_NETLINK_REFUSED, after it has tried all namespaces
   */
  async #moveFlows(): Promise<void> {
    let failure: Error | undefined;
    // Iterate over a copy, because a failed port is added again.
    for (const port of new Set(this.#withStaleFlows)) {
      this.#withStaleFlows.delete(port);
      await this.#moveFlowsIn(port).catch((error: Error) => {
        this.#withStaleFlows.add(port);
        failure ??= error;
      });
    }
    if (failure !== undefined) throw failure;
  }

  async #moveFlowsIn(port: string): Promise<void> {
    const netns = await this.namespaceOf(port);
    if (netns === undefined) return;
    // Read the plan after the kernel has listed the flows, which may include flows to a replica that was just added.
    let servers: ReturnType<typeof serversIn> | undefined;
    await this.#deps.platform.forgetFlows(({ protocol, address = "", server = "", isAnswered }) => {
      if ((protocol === ipProtocols.TCP && isAnswered) || !cidrContains(this.#block, parseIpv4(address) ?? -1))
        return false;
      servers ??= serversIn(this.#inForce.get(port)?.plan.networks ?? []);
      return !servers.get(address)?.includes(server);
    }, netns);
  }

  written(plan: Plan | undefined, rows: readonly EndpointRow[], { isWritten, refusal = "" }: WriteResult): void {
    for (const { hostInterface: port } of rows) {
      if (plan === undefined || !isWritten) this.#inForce.delete(port);
      if (isWritten) this.#failures.delete(port);
      else if (this.#deps.endpoints.get(port) !== undefined) this.#failures.set(port, refusal);
    }
  }

  /** Whether this interface's namespace has the rules and the route for a service address. O(services). */
  isInForce(port: string, address: string): boolean {
    const networks = this.#inForce.get(port)?.plan.networks ?? [];
    return networks.some(({ targets }) => targets.some((target) => target.address === address));
  }

  /** Whether this interface's namespace has the rules, which reject all other addresses of the range. */
  hasRules(port: string): boolean {
    return this.#inForce.has(port);
  }

  /** Whether the last attempt to write the rules into this interface's namespace failed. */
  hasFailed(port: string): boolean {
    return this.#failures.has(port);
  }

  /** Resolves after an attempt to write the current rules into this interface's namespace, unless it has them. */
  write(port: string): Promise<void> {
    return this.#deps.containers.lifeCycle.run({ kind: "configure", port });
  }

  /** Returns a path to the namespace in which this interface's rules are in force, if there is one. */
  async namespaceOf(port: string): Promise<string | undefined> {
    const known = this.#inForce.get(port);
    // The path may name a process that has exited, and whose PID another process has now.
    const found = known && (await this.#deps.containers.kernel.namespaceAt(known.netns));
    return found?.identity === known?.identity ? found?.netns : undefined;
  }

  /**
   * Schedules a write if the container has removed the rules. Containers with CAP_NET_ADMIN often run
   * `nft flush ruleset` at their start. Never rejects.
   */
  async repair(port: string): Promise<void> {
    try {
      const netns = await this.namespaceOf(port);
      if (netns === undefined || (await this.#deps.platform.hasRules(netns))) return;
    } catch {
      return ignoreError("service-client-is-checked-again");
    }
    if (!this.#inForce.delete(port)) return;
    this.#losses.set(port, (this.#losses.get(port) ?? 0) + 1);
    void this.#plansChanged();
  }

  warnings(): readonly string[] {
    const texts = [...this.#failures].flatMap(([port, reason]) => {
      const row = this.#deps.endpoints.get(port);
      return row?.inside
        ? `service addresses do not work in container ${row.name}, so DNS returns the replicas' own addresses instead: ${reason}`
        : [];
    });
    return [...new Set(texts)];
  }
}

/** Returns the replicas that may keep their flows, by service address. */
function serversIn(networks: readonly ClientNetwork[]): ReadonlyMap<string, readonly string[]> {
  const targets = networks.flatMap((network) => network.targets);
  return new Map(targets.map(({ address, ready, draining }) => [address, [...ready, ...draining]]));
}

function hasLostReplica(before: Plan, after: Plan): boolean {
  const servers = serversIn(after.networks);
  return [...serversIn(before.networks)].some(
    ([address, replicas]) => !new Set(replicas).isSubsetOf(new Set(servers.get(address))),
  );
}
