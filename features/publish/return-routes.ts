/**
 * Declares the return routes (return-route-rules.ts) in this host's containers. They are derived from admins'
 * approvals, so a publishing host cannot add a return route by itself.
 */

import { isDeepStrictEqual } from "node:util";
import { formatIpv4, parseIpv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision } from "../../base/input.ts";
import { familyOf } from "../../base/ip.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { nameFor } from "../containers/dns-name.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import type { HostRecord } from "../containers/host-record.ts";
import {
  containerInterfaceOf,
  type Entered,
  type NamespaceOwner,
  type Namespaces,
  type WriteResult,
} from "../containers/namespaces.ts";
import { rowsOf } from "../feature.ts";
import { numberOf } from "../networks/network.ts";
import { GatewayHealth } from "./gateway-health.ts";
import { ipv6Beside } from "./ipv6.ts";
import { type PublishApproval, type PublishedService, returnRouteId } from "./ports.ts";
import { hostEntryIn, notClients, notClientsInputs, type PublishDeps, type Publisher } from "./publisher.ts";
import { type ReturnRoute, returnRoutesState } from "./return-route-rules.ts";

/** Whether the container has the service's name on the service's network. */
export function serves({ network, names }: EndpointRow, service: PublishedService, domain: string): boolean {
  return numberOf(service.network) === network && names.some(({ name }) => name === nameFor(service.name, domain));
}

/**
 * Returns the hosts that may publish UDP ports of one container, or none if there is only one. Only these hosts need
 * health checks, because only UDP flows can move to another publishing host.
 */
function alternativesAmong(approvals: readonly PublishApproval[]): readonly PeerKey[] {
  const hosts = new Set(approvals.flatMap(({ host, ports }) => (ports.protocol === "udp" ? host : [])));
  return hosts.size > 1 ? [...hosts] : [];
}

/**
 * Returns the networks that return routes leave out. `foreign` applies to every return route. `local` has this host's
 * own addresses and networks, and applies only to routes through other hosts.
 */
async function exclusionsOf(deps: PublishDeps): Promise<Record<"foreign" | "local", readonly string[]>> {
  return { foreign: notClients(deps), local: await deps.platform.localNetworks() };
}

function withoutIpv6(routes: readonly ReturnRoute[]): readonly ReturnRoute[] {
  return routes.filter(({ address }) => familyOf(address) === "IPv4");
}

function idsOf(routes: readonly ReturnRoute[]): readonly string[] {
  return routes.map(({ nextHop, ports }) => returnRouteId(nextHop, ports));
}

export interface ReturnRoutesDeps extends PublishDeps {
  readonly record: Pick<HostRecord, "annotate">;
  readonly namespaces: Pick<Namespaces, "declare">;
}

/** The return routes of each container interface that has any, by its bridge port (`EndpointRow.hostInterface`). */
type Plan = ReadonlyMap<string, readonly ReturnRoute[]>;

export class ReturnRoutes implements NamespaceOwner<Plan> {
  readonly name = "the return routes";
  readonly warningKind = "networks";
  readonly retriesAfterFallback = true;
  /** Advances when the result of `inForce` has changed for a container's bridge port. */
  readonly revision = new Revision();
  readonly #deps: ReturnRoutesDeps;
  readonly #publisher: Publisher;
  readonly #closedPorts: Controller;
  readonly #controller: Controller;
  readonly #health: GatewayHealth;
  readonly #plansChanged: () => Promise<unknown>;
  /** The approvals as `#refresh` last read them. Undefined until `#refresh` has succeeded. */
  #approvals: readonly PublishApproval[] | undefined;
  #isAssuming = false;
  /** The networks that return routes leave out. Undefined while no container of this host is published. */
  #exclusions: Awaited<ReturnType<typeof exclusionsOf>> | undefined;
  /**
   * The bridge ports of containers that ran before this router started, and whose namespaces it has not written yet.
   */
  readonly #inherited: Set<string>;
  /** For each container's bridge port, the ids (`returnRouteId`) of the return routes that the container has. */
  readonly #inForce = new Map<string, readonly string[]>();
  /** For each container's bridge port, why its return routes are missing: only those for IPv6, or all. */
  readonly #failures = new Map<string, { readonly isIpv4InForce: boolean; readonly reason: string }>();
  /**
   * For each plan, the interfaces that have no IPv6 address, as a map from bridge port to name inside the container.
   */
  readonly #withoutIpv6 = new WeakMap<Plan, ReadonlyMap<string, string>>();

  constructor(deps: ReturnRoutesDeps, publisher: Publisher, closedPorts: Controller) {
    this.#deps = deps;
    this.#publisher = publisher;
    this.#closedPorts = closedPorts;
    this.#health = new GatewayHealth(deps);
    this.#controller = deps.controllers.add({
      name: "the return routes for published ports",
      warningKind: this.warningKind,
      enforces: ["ports", "members"],
      inputs: {
        granted: publisher.revision,
        rows: rowsOf(deps.table),
        // The directory has the publishing hosts' addresses.
        directory: deps.directory.revision,
        health: this.#health.revision,
        ...notClientsInputs(deps),
        localNetworks: deps.kernel.changes(({ host }) => host),
      },
      apply: () => this.#refresh(),
    });
    this.#inherited = new Set(deps.table.all().map(({ hostInterface }) => hostInterface));
    this.#plansChanged = deps.namespaces.declare(this);
    deps.table.watch(({ removed }) => {
      for (const { hostInterface } of removed)
        for (const byPort of [this.#inherited, this.#inForce, this.#failures]) byPort.delete(hostInterface);
    });
  }

  /**
   * Reads the approvals and starts to maintain the return routes. Call it before the features for the host's record and
   * for the source address check begin, so that a restart of the router withdraws no return route.
   */
  async begin(): Promise<void> {
    // Return routes through this host need its own addresses, which enter the directory only after this method has run,
    // when the feature for the host's record begins.
    this.#deps.directory.watch(() => this.#assumeInherited());
    await this.#controller.start();
  }

  close(): void {
    this.#health.watch([]);
  }

  /**
   * Returns the ids (`returnRouteId`) of the return routes in the container at this bridge port, or undefined if it has
   * none.
   */
  inForce(port: string): readonly string[] | undefined {
    return this.#inForce.get(port);
  }

  /** Reads the approvals and the host's networks again. Changes are written into the containers in the background. */
  async #refresh(): Promise<void> {
    const { table, domain } = this.#deps;
    const approvals = this.#publisher.granted();
    // Return early if there is nothing to do. Most hosts publish nothing, and every change of a container calls this
    // method.
    if (approvals.length === 0 && this.#approvals?.length === 0) return;
    // `weave publish add` waits for the return routes. If the ports are checked first, it also knows by then whether a
    // program listens.
    if (this.#closedPorts.isStarted) await this.#closedPorts.applied();
    const isPublished = table.all().some((row) => approvals.some((approval) => serves(row, approval, domain)));
    this.#exclusions = isPublished ? await exclusionsOf(this.#deps) : undefined;
    this.#approvals = approvals;
    this.#health.watch(table.all().flatMap((row) => alternativesAmong(this.#approvalsOf(row))));
    this.#assumeInherited();
    void this.#plansChanged();
  }

  /** Resolves when the router has tried to write the routes of each container whose routes have changed. */
  async tried(): Promise<void> {
    await this.#controller.applied();
    await this.#plansChanged();
  }

  isReady(): boolean {
    return this.#approvals !== undefined;
  }

  warnings(): readonly string[] {
    return Array.from(this.#failures, ([port, { isIpv4InForce, reason }]) => {
      const clients = isIpv4InForce ? " to IPv6 clients" : "";
      return `${this.#deps.table.get(port)?.name} cannot reply${clients} through the host that publishes its ports: ${reason}`;
    });
  }

  plan(rows: readonly EndpointRow[]): Plan | undefined {
    const all = rows.map((row) => [row.hostInterface, this.#routesOf(row)] as const);
    const plan = new Map(all.filter(([, routes]) => routes.length > 0));
    return plan.size === 0 ? undefined : plan;
  }

  async states(plan: Plan | undefined, entered: Entered): Promise<readonly KernelState[]> {
    const { platform } = this.#deps;
    // Without a plan, clean up only if the nftables table exists. It is written first and removed last, so without it
    // no return route is left.
    if (plan === undefined) return (await platform.hasReturnRoutes(entered.netns)) ? [returnRoutesState([])] : [];
    const lacking = new Map<string, string>();
    for (const port of plan.keys()) {
      const { name } = containerInterfaceOf(entered, port);
      if (!(await platform.hasIpv6Address(name, entered.netns))) lacking.set(port, name);
    }
    this.#withoutIpv6.set(plan, lacking);
    // The second state has only the IPv4 routes. It is the fallback, so that an IPv6 failure does not cut off IPv4
    // clients.
    return [false, true].map((isIpv4Only) => {
      const inside = [...plan].flatMap(([port, routes]) => {
        const { name, mtu } = containerInterfaceOf(entered, port);
        return (isIpv4Only || lacking.has(port) ? withoutIpv6(routes) : routes).map((route) => ({
          ...route,
          name,
          mtu,
        }));
      });
      return returnRoutesState(inside);
    });
  }

  written(plan: Plan | undefined, rows: readonly EndpointRow[], { isWritten, refusal }: WriteResult): void {
    for (const { hostInterface: port } of rows) {
      const wanted = plan?.get(port) ?? [];
      const device = plan && this.#withoutIpv6.get(plan)?.get(port);
      const reason = refusal ?? (device && `${device} has no IPv6 address. Enable IPv6 and restart the container`);
      const wasAssumed = this.#inherited.delete(port);
      // If the kernel refused the write, the container keeps its earlier routes. Report those that are still approved.
      const kept = idsOf(wanted).filter((id) => !wasAssumed && this.#inForce.get(port)?.includes(id));
      const ids = isWritten ? idsOf(reason ? withoutIpv6(wanted) : wanted) : kept;
      this.#setInForce(port, ids);
      const isLacking = isWritten ? ids.length < wanted.length : wanted.length > 0;
      if (reason && isLacking) this.#failures.set(port, { isIpv4InForce: isWritten, reason });
      else this.#failures.delete(port);
    }
  }

  /**
   * Assumes that a container that ran before this router started still has its return routes, until its namespace has
   * been written again.
   */
  #assumeInherited(): void {
    // Prevent recursion: `#setInForce` changes the directory, whose watcher calls this method.
    if (this.#isAssuming) return;
    this.#isAssuming = true;
    for (const port of this.#inherited) {
      const row = this.#deps.table.get(port);
      if (row?.inside) this.#setInForce(port, idsOf(this.#routesOf(row)));
      else this.#inherited.delete(port);
    }
    this.#isAssuming = false;
  }

  #setInForce(port: string, ids: readonly string[]): void {
    if (isDeepStrictEqual(ids, this.#inForce.get(port) ?? [])) return;
    if (ids.length === 0) this.#inForce.delete(port);
    else this.#inForce.set(port, ids);
    this.revision.advance();
    this.#deps.record.annotate(port, { returnRoutes: this.#inForce.get(port) });
  }

  #approvalsOf(row: EndpointRow): readonly PublishApproval[] {
    return (this.#approvals ?? []).filter((approval) => serves(row, approval, this.#deps.domain));
  }

  #routesOf(row: EndpointRow): readonly ReturnRoute[] {
    if (row.inside === undefined || this.#exclusions === undefined) return [];
    const { self, directory, ipam } = this.#deps;
    const { foreign, local } = this.#exclusions;
    return this.#approvalsOf(row).flatMap(({ host, ports }) => {
      // `entry` is undefined if the publishing host is confined to other networks, because the directory omits that
      // host.
      const entry = hostEntryIn(directory, host, row.network);
      const gateway = parseIpv4(entry?.addresses[0] ?? "");
      const address = addressesOn(row)[0];
      if (!entry || !gateway || !address) return [];
      const excluded = host === self ? foreign : [...foreign, ...local];
      const common = { gateway, gatewayMac: entry.hostId, hasFailed: this.#health.hasFailed(host), ports };
      const routeOf = (own: string, nextHop: string) => ({
        ...common,
        address: own,
        nextHop,
        excluded: excluded.filter((network) => familyOf(network) === familyOf(own)),
      });
      const ipv4 = routeOf(address, formatIpv4(gateway));
      const own = ipv6Beside(ipam().ipv6Prefix, ipv4.address);
      const nextHop = ipv6Beside(ipam().ipv6Prefix, ipv4.nextHop);
      return own && nextHop && addressesOn(row).includes(own) ? [ipv4, routeOf(own, nextHop)] : [ipv4];
    });
  }
}
