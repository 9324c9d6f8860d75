/**
 * Keeps the translation of service addresses in each client's network namespace, and knows where it is in force
 * (features/services/README.md#the-translation).
 */
import { isDeepStrictEqual } from "node:util";
import { type Cidr, cidrContains, formatCidr, parseIpv4 } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { ipProtocols } from "../../host/filter/tracked-connections.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable, ownProtocol } from "../../host/netlink/route.ts";
import type { Namespace } from "../containers/container-kernel.ts";
import type { Containers } from "../containers/containers.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { type Entered, interfaceOf, type NamespaceOwner, type WriteResult } from "../containers/namespaces.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { ServicesPlatform } from "./platform.ts";
import type { ServiceTable } from "./service-table.ts";
import { type ClientNetwork, servicesTable, type Target, translationTable } from "./translation-rules.ts";

interface Plan {
  /** The ports whose interfaces have arrived in the namespace. The route to the block needs one of them. */
  readonly arrived: readonly string[];
  readonly networks: readonly ClientNetwork[];
  /** Counts how often the container has removed the table, so that each removal changes the plan. */
  readonly losses: number;
}

/** A plan that the kernel has accepted. */
interface InForce extends Namespace {
  readonly plan: Plan;
}

interface Deps extends Pick<FeatureContext, "random"> {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly containers: Pick<Containers, "namespaces" | "lifeCycle" | "kernel">;
  readonly platform: ServicesPlatform;
}

/** The metric by which the route to the block is recognized, also after the block has been changed. */
const routeMetric = 6784;

/**
 * Whether the packets of this interface pass the rules of its namespace. Those of gVisor and Kata do not, and a CNI
 * call does not say which runtime it comes from.
 */
export function canTranslate({ runtime, networkStack, addresses }: EndpointRow): boolean {
  return runtime?.kind !== "cni" && networkStack !== "other-runtime" && addresses.length > 0;
}

export class Translation implements NamespaceOwner<Plan> {
  readonly name = "the service addresses";
  readonly #block: Cidr;
  readonly #deps: Deps;
  readonly #plansChanged: () => Promise<unknown>;
  /** The services of each network that has any. A list keeps its identity until it changes, so plans compare fast. */
  #targets: ReadonlyMap<number, readonly Target[]> = new Map();
  #hasHadServices = false;
  // The next three maps are keyed by port. All ports of a namespace have the same entries in the first two.
  readonly #inForce = new Map<string, InForce>();
  readonly #failures = new Map<string, string>();
  readonly #losses = new Map<string, number>();

  constructor(block: Cidr, deps: Deps) {
    this.#block = block;
    this.#deps = deps;
    this.#plansChanged = deps.containers.namespaces.declare(this);
    deps.endpoints.watch(({ put, removed }) => {
      const hasLeft = ({ hostInterface, inside }: EndpointRow) =>
        inside?.identity !== this.#inForce.get(hostInterface)?.identity;
      for (const { hostInterface } of [...removed, ...put.filter(hasLeft)]) this.#inForce.delete(hostInterface);
      for (const { hostInterface } of removed) {
        this.#failures.delete(hostInterface);
        this.#losses.delete(hostInterface);
      }
    });
  }

  /** Brings the clients in line with the table. The barrier tracks the writes, which continue in the background. */
  follow(table: ServiceTable): void {
    const targets = new Map<number, readonly Target[]>();
    for (const network of new Set(table.all.map((service) => service.network))) {
      const known = this.#targets.get(network);
      const wanted = table
        .on(network)
        .flatMap(({ address, ready, draining }) => (address === undefined ? [] : { address, ready, draining }));
      if (wanted.length > 0) targets.set(network, known && isDeepStrictEqual(known, wanted) ? known : wanted);
    }
    if (isDeepStrictEqual(targets, this.#targets)) return;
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
      losses: rows.reduce((sum, { hostInterface }) => sum + (this.#losses.get(hostInterface) ?? 0), 0),
    };
  }

  /** @throws if all of weave's interfaces in the container are down. The write is then retried. */
  states(plan: Plan | undefined, entered: Entered): readonly KernelState[] {
    const devices = Array.from(entered.interfaces.values(), ({ name }) => name);
    const claims = devices.map((device) => ({ device, protocol: ownProtocol, metric: routeMetric }));
    if (plan === undefined) return [{ tables: [servicesTable], sharedRoutes: { routes: [], claims } }];
    // The kernel needs a route before it runs the rules, and a container on internal networks has no default route.
    const port = plan.arrived.find((candidate) => entered.interfaces.has(candidate)) ?? plan.arrived[0];
    const device = port === undefined ? undefined : interfaceOf(entered, port).name;
    const route = { table: mainTable, destination: formatCidr(this.#block), device, metric: routeMetric };
    return [
      {
        tables: [translationTable(this.#block, plan.networks, this.#deps.random.uint32())],
        // A segment that conntrack takes to be outside the window would skip the NAT, and be dropped.
        sysctls: { "net/netfilter/nf_conntrack_tcp_be_liberal": "1" },
        sharedRoutes: { routes: device === undefined ? [] : [route], claims },
      },
    ];
  }

  /**
   * Moves the flows of replicas that have left, by deleting their conntrack entries. A UDP flow would otherwise stay
   * with its replica for as long as the client sends, and an unanswered SYN would be repeated there for two minutes.
   */
  async finish(plan: Plan | undefined, { netns, identity, interfaces }: Entered): Promise<void> {
    if (plan === undefined) return;
    const before = [...interfaces.keys()].map((port) => this.#inForce.get(port)).find((known) => known !== undefined);
    const servers = serversIn(plan);
    const hasLeft = ([address, replicas]: [string, readonly string[]]) =>
      new Set(replicas).difference(new Set(servers.get(address))).size > 0;
    // A dump of the conntrack table is the most expensive part of a visit, so it is skipped if no replica has left.
    if (before === undefined ? plan.arrived.length > 0 : [...serversIn(before.plan)].some(hasLeft))
      await this.#deps.platform.forgetFlows(
        ({ protocol, address = "", server = "", isAnswered }) =>
          !(protocol === ipProtocols.TCP && isAnswered) &&
          cidrContains(this.#block, parseIpv4(address) ?? -1) &&
          !servers.get(address)?.includes(server),
        netns,
      );
    for (const port of plan.arrived) this.#inForce.set(port, { plan, netns, identity });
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
   * Restores the table in containers that have removed it. Those with CAP_NET_ADMIN often run `nft flush ruleset` at
   * their start. Docker's and podman's other containers cannot, so they are not entered. Never rejects.
   */
  async repair(rows: readonly EndpointRow[]): Promise<void> {
    for (const { hostInterface: port, networkStack } of rows) {
      if (networkStack === "plain" || !this.#inForce.has(port)) continue;
      try {
        const netns = await this.namespaceOf(port);
        if (netns === undefined || (await this.#deps.platform.hasTable(servicesTable, netns))) continue;
        if (!this.#inForce.delete(port)) continue;
        this.#losses.set(port, (this.#losses.get(port) ?? 0) + 1);
        void this.#plansChanged();
      } catch {
        ignoreError("service-client-is-checked-again");
      }
    }
  }

  warnings(): readonly string[] {
    const texts = [...this.#failures].flatMap(([port, reason]) => {
      const row = this.#deps.endpoints.get(port);
      return row?.inside
        ? `service addresses do not work in the container ${row.name}, so DNS gives it the replicas' own addresses: ${reason}`
        : [];
    });
    return [...new Set(texts)];
  }
}

/** Returns the replicas that may keep their flows, by service address. */
function serversIn({ networks }: Plan): ReadonlyMap<string, readonly string[]> {
  const targets = networks.flatMap((network) => network.targets);
  return new Map(targets.map(({ address, ready, draining }) => [address, [...ready, ...draining]]));
}
