/** Stores the ports that this host publishes, chooses a container for each, and keeps the kernel's rules up to date. */

import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { formatCidr, formatIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Variable } from "../../base/input.ts";
import type { Prefix } from "../../base/ip.ts";
import { isSameJson, jsonIn } from "../../base/json/values.ts";
import { nonPublicIpv4 } from "../../base/public-address.ts";
import { bridgeOf, defaultNetwork } from "../../host/devices/network-devices.ts";
import type { TrackedDestination } from "../../host/filter/tracked-connections.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import type { ListeningPorts } from "../../host/underlay/port-holder.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { nameFor } from "../containers/dns-name.ts";
import { addressesOn } from "../containers/endpoint-row.ts";
import type { Rows } from "../containers/endpoint-table.ts";
import type { NameIndex } from "../dns/name-index.ts";
import { type FeatureContext, rowsOf } from "../feature.ts";
import type { Ingress } from "../host-access/ingress.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import { validItems } from "../shared-value.ts";
import { approvalsIn, routeApprovals, useApprovals } from "../subnet-routes/approval.ts";
import { isDefaultRoute } from "../subnet-routes/destinations.ts";
import { hasServiceName, hostNameOf } from "./binding.ts";
import type { PublishFacts } from "./decision.ts";
import { forwardingTable, type PortClients, publishedConnections, publishTable } from "./forwarding-rules.ts";
import { ipv6Beside, ipv6NextHops } from "./ipv6.ts";
import type { PublishPlatform } from "./platform.ts";
import {
  addCommand,
  approvalsAmong,
  coversService,
  isIpv4,
  networkOption,
  type Ports,
  type Publication,
  PublicationSchema,
  type PublishApproval,
  type PublishedService,
  protocolNumbers,
  publishApprovals,
  publishedPortsText,
  returnRouteId,
} from "./ports.ts";
import type { PublishTarget } from "./reply-routing.ts";
import { PublishedUplinks } from "./uplinks.ts";

export interface PublishDeps extends FeatureContext {
  readonly table: Rows;
  readonly directory: DirectoryView;
  readonly ingress: Pick<Ingress, "apply" | "published" | "gatewayFor">;
  readonly networks: Pick<Networks, "get" | "allowBetween">;
  readonly names: NameIndex;
  readonly domain: string;
  readonly isNode: boolean;
  readonly platform: PublishPlatform;
}

const storeKey = "publish/ports";
const StoredSchema = v.fallback(validItems(PublicationSchema, Infinity), []);
const bridgeFor = ({ network }: Publication) => bridgeOf(numberOf(network));
const bridgesOf = (all: readonly Publication[]) => ({
  IPv4: all.map(bridgeFor),
  IPv6: all.filter(({ targetIpv6 }) => targetIpv6 !== undefined).map(bridgeFor),
});
/** Lists the addresses to which the publications lead, each once and in a stable order. */
function targetsOf(all: readonly Publication[]): readonly PublishTarget[] {
  const bridges = new Map<string, string>();
  for (const publication of all)
    for (const address of [publication.target, publication.targetIpv6])
      if (address !== undefined) bridges.set(address, bridgeFor(publication));
  return Array.from(bridges, ([address, bridge]) => ({ address, bridge })).toSorted((a, b) =>
    a.address < b.address ? -1 : 1,
  );
}
const forwardingOf = ({ network, name, hostPorts, ports, masquerade }: Publication) => [
  network,
  name,
  hostPorts,
  ports,
  masquerade,
];
/** Sorts publications by their first host port, and TCP before UDP. */
const orderOf = ({ hostPorts }: Publication) => 2 * hostPorts.first + (hostPorts.protocol === "udp" ? 1 : 0);

/**
 * Returns the networks that containers must not route through a publishing host: all that are not public, the mesh's
 * range, and the destinations of approved routes. Takes O(shared values).
 */
export function notClients({ values, settings }: PublishDeps): readonly string[] {
  const routes = approvalsIn(values, routeApprovals).map(({ network }) => network);
  return [...nonPublicIpv4, settings().range, ...routes.filter((network) => !isDefaultRoute(network))].map(formatCidr);
}

/** Returns the inputs on which the result of `notClients` depends. */
export function notClientsInputs(deps: PublishDeps) {
  return { owners: deps.revisions.owners, routes: routeApprovals.on(deps).entries };
}

/**
 * Returns the directory entry with a host's own address on a network. The entries are sorted, because all hosts must
 * choose the same entry although they list them in different orders. An address that serves as containers' gateway
 * comes last, because it appears only with the host's first CNI or podman container.
 */
export function hostEntryIn(directory: DirectoryView, host: PeerKey, network: number) {
  const rankOf = ({ isGateway, addresses }: DirectoryEntry) => `${isGateway ? 1 : 0} ${addresses[0]}`;
  return directory
    .of(host)
    .filter((entry) => entry.kind === "host" && entry.network === network && entry.addresses.length > 0)
    .toSorted((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1))[0];
}

export class Publisher {
  readonly approved: ReturnType<typeof publishApprovals.on>;
  /** Changes whenever `all` or the result of `granted` may have. */
  readonly revision: Input<unknown>;
  readonly #deps: PublishDeps;
  readonly #stored: Variable<readonly Publication[]>;
  readonly #controller: Controller;
  readonly #uplinks: PublishedUplinks;
  /** The publications for which all steps of `#apply` have succeeded. Undefined until this router has done them. */
  #applied: readonly Publication[] | undefined;
  /** The plan of the forwarding rules that the kernel has. */
  #forwarded: PortClients & { readonly all: readonly Publication[] } = { all: [], excluded: [], ofGateway: [] };
  /**
   * The publications whose flows conntrack may still translate. Besides the present ones, these are former targets on
   * which TCP connections may finish, and those of a run that failed halfway.
   */
  #served: readonly Publication[];
  /**
   * Why this host cannot forward IPv6 clients, or undefined if it can. `#apply` updates it while a port is
   * published.
   */
  #ipv6Obstacle: string | undefined = "this host has not checked its IPv6 settings yet";

  constructor(deps: PublishDeps) {
    this.#deps = deps;
    this.approved = publishApprovals.on(deps);
    this.#stored = new Variable(v.parse(StoredSchema, jsonIn(deps.store.get(storeKey))));
    this.#served = this.all;
    this.#uplinks = new PublishedUplinks(deps.kernel, deps.platform);
    this.revision = derived({ stored: this.#stored, approvals: this.approved.entries }, (values) => values);
    this.#controller = deps.controllers.add({
      name: "the published ports",
      warningKind: "networks",
      enforces: ["ports", "members"],
      inputs: {
        publications: this.revision,
        // These choose the targets.
        directory: deps.directory.revision,
        names: deps.names.revision,
        // These decide which clients a port serves.
        ...notClientsInputs(deps),
        rows: rowsOf(deps.table),
        gatewayFor: deps.ingress.gatewayFor,
        network: deps.kernel.changes(({ host, settings }) => host || settings),
      },
      apply: ({ network }) => this.#apply(network),
    });
    // Register the bridges before the host's ingress firewall starts. Otherwise a restart of the router would turn
    // forwarding off for a moment.
    deps.ingress.published.set(bridgesOf(this.all));
  }

  get all(): readonly Publication[] {
    return this.#stored.get();
  }

  /** Names an interface on which the ports refuse clients, if any. The text completes the sentence "the port ...". */
  get uplinkWarning(): string | undefined {
    return this.#uplinks.warning;
  }

  begin(): Promise<void> {
    // This watcher runs after the reconciler has restored the table. UDP flows that began without it are not translated.
    this.#deps.kernel.watch((changed) => (changed.table(publishTable.name) ? this.#forgetFlows([]) : undefined));
    return this.#controller.start();
  }

  /** Resolves when each port has its best target, and its rules. @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED */
  applied(): Promise<void> {
    return this.#controller.applied();
  }

  facts(): PublishFacts {
    const { all, excluded, ofGateway } = this.#forwarded;
    const ports = all.map((publication) => ({
      ...publication,
      whyWaiting: publication.target ? undefined : this.#problemOf(publication, { tcp: [], udp: [] }),
      whyIpv4Only: this.whyIpv4Only(publication),
    }));
    const gatewayClients = ofGateway.map(([bridge, source]) => ({ bridge, source }));
    return { ports, excluded: excluded as readonly Prefix[], gatewayClients };
  }

  /** Asks for a liveness check of the targets' hosts. */
  checkHosts(): void {
    const hosts = this.all.flatMap(({ target = "" }) => this.#deps.directory.at(target)?.host ?? []);
    if (hosts.length > 0) this.#deps.check(hosts);
  }

  /**
   * Chooses a container for each publication, and stores both, so that a restart chooses the same replicas. Returns
   * false if nothing has changed.
   */
  replace(wanted: readonly Publication[]): boolean {
    const all = wanted
      .map((publication) => ({ ...publication, target: this.#choose(publication) }))
      .map((publication) => ({
        ...publication,
        targetIpv6: this.whyIpv4Only(publication) ? undefined : this.#ipv6Of(publication.target),
      }))
      .toSorted((a, b) => orderOf(a) - orderOf(b));
    if (isSameJson(all, this.all)) return false;
    this.#deps.store.write([{ key: storeKey, value: utf8Encode(JSON.stringify(all)) }]);
    this.#stored.set(all);
    return true;
  }

  /** Chooses the containers again, and updates the kernel. `networkRevision` changes with the host's network. */
  async #apply(networkRevision: number): Promise<void> {
    const { kernel, networks, platform, mtu } = this.#deps;
    // Most hosts publish nothing, and every change of a container causes a run.
    if (this.#applied === this.all && this.all.length === 0) return;
    if (this.all.length > 0) this.#ipv6Obstacle = await platform.ipv6Obstacle(mtu);
    this.replace(this.all);
    const all = this.all;
    const served = [...all, ...this.#served.filter((old) => !all.some((now) => isSameJson(old, now)))];
    this.#served = served;
    // The kernel refuses the uplinks' routes to an IPv6 target until its bridge has IPv6.
    const prepared = bridgesOf(this.#applied ?? []).IPv6;
    if (bridgesOf(all).IPv6.some((bridge) => !prepared.includes(bridge))) await this.#prepareBridges(served);
    // A failure on a secondary uplink is thrown last, so that the ports still work on the first uplink.
    const routed = targetsOf(all.length > 0 ? served : []);
    const uplinkFailure = await this.#uplinks.update(routed, networkRevision).catch((error: Error) => error);
    const clients = all.length > 0 ? this.#clients() : { excluded: [], ofGateway: [] };
    await kernel.set("published ports", { tables: [forwardingTable(all, clients)] });
    this.#forwarded = { all, ...clients };
    await networks.allowBetween(publishedConnections(all, clients));
    const ended = served.filter((old) => !all.some((now) => this.#mayStay(old, now)));
    if (served.length > 0 && (all !== this.#applied || ended.length > 0)) {
      await this.#prepareBridges(all);
      await this.#deps.assureForwarding();
      await this.#forgetFlows(ended);
    }
    this.#served = served.filter((publication) => !ended.includes(publication));
    if (uplinkFailure instanceof Error) throw uplinkFailure;
    this.#applied = all;
  }

  /** Guards the targets' bridges, and then gives this host its IPv6 addresses on them. */
  async #prepareBridges(publications: readonly Publication[]): Promise<void> {
    const { ingress, kernel } = this.#deps;
    ingress.published.set(bridgesOf(publications));
    await ingress.apply();
    await kernel.set("next hops of published ports", this.#nextHops(publications));
  }

  /**
   * Whether the flows of `old` are kept now that its port is `now`. They are if the target is unchanged. TCP
   * connections may also finish on a replica that is no longer the target.
   */
  #mayStay(old: Publication, now: Publication): boolean {
    if (!isDeepStrictEqual(forwardingOf(old), forwardingOf(now))) return false;
    if (old.target === now.target && [undefined, now.targetIpv6].includes(old.targetIpv6)) return true;
    return old.ports.protocol === "tcp" && now.target !== undefined && this.#mayGet({ ...now, target: old.target });
  }

  /**
   * Deletes the conntrack entries of the `ended` publications, and of UDP flows that began before their port had a
   * rule. This is needed because the kernel applies NAT rules only to a flow's first packet.
   */
  async #forgetFlows(ended: readonly Publication[]): Promise<void> {
    const udp = this.all.filter(({ ports }) => ports.protocol === "udp");
    if (ended.length + udp.length === 0) return;
    const own = await this.#deps.platform.ownAddresses();
    const isFor = ({ hostPorts: ports }: Publication, { protocol, port = 0 }: TrackedDestination) =>
      protocol === protocolNumbers[ports.protocol] && ports.first <= port && port <= ports.last;
    await this.#deps.platform.forgetFlows((flow) => {
      const meant =
        flow.server === flow.address
          ? udp
          : ended.filter((publication) => [publication.target, publication.targetIpv6].includes(flow.server ?? ""));
      return own.includes(flow.address ?? "") && meant.some((publication) => isFor(publication, flow));
    });
  }

  /**
   * Returns the problem of each publication, or undefined where this host knows of none. Each text completes the
   * sentence "the port ...". The call reads the host's list of all sockets.
   */
  problems(): ReadonlyMap<Publication, string | undefined> {
    if (this.all.length === 0) return new Map();
    const listening = this.#deps.platform.listeningPorts();
    return new Map(this.all.map((publication) => [publication, this.#problemOf(publication, listening)]));
  }

  /**
   * Returns a text if the container's host reports that no program listens on the port (closed-ports.ts). The text
   * completes the sentence "the port ...".
   */
  whyClosed(publication: Publication): string | undefined {
    const closed = this.#deps.directory.at(publication.target ?? "")?.closedPorts;
    if (closed === undefined) return undefined;
    const services = [publication, ...this.approvalsOf(this.#deps.self, publication)];
    if (!services.some(({ ports }) => closed.includes(publishedPortsText(ports)))) return undefined;
    return `is waiting for a program in ${publication.name} to listen on port ${publishedPortsText(publication.ports)} on an address other than localhost`;
  }

  /** Returns why the port refuses IPv6 clients. Returns undefined if it serves them, or if it has no container. */
  whyIpv4Only(publication: Publication): string | undefined {
    const { name, target } = publication;
    const entry = this.#deps.directory.at(target ?? "");
    if (entry === undefined) return undefined;
    if (!entry.addresses.includes(this.#ipv6Of(target) ?? ""))
      return `${name} has no IPv6 address. Enable IPv6 on its network (see docs/guides/networks.md#ipv6) and restart the container`;
    if (this.#ipv6Obstacle !== undefined || publication.masquerade) return this.#ipv6Obstacle;
    if (this.#hasReturnRoute(publication, entry, this.#ipv6Of(this.#ownAddressFor(publication)))) return undefined;
    return `${name} cannot reply to IPv6 clients through this host. If this persists, run weave status on ${entry.hostName}`;
  }

  /**
   * Returns the approvals from which this host's containers get return routes. They include this host's own
   * publications, which need no admin's approval, because the host has root access to its containers anyway.
   */
  granted(): readonly PublishApproval[] {
    const own = this.all
      .filter((publication) => !this.#isApproved(publication))
      .map((publication) => ({ ...publication, host: this.#deps.self }));
    return [...approvalsAmong(this.approved), ...own];
  }

  /** The approvals that let `host` publish the service. */
  approvalsOf(host: PeerKey, service: PublishedService): readonly PublishApproval[] {
    return approvalsAmong(this.approved).filter(
      (approval) => approval.host === host && coversService(approval, service),
    );
  }

  /** Whether any host lists a container with the service's name on its network. Takes O(directory entries). */
  knows(service: PublishedService): boolean {
    const { directory, domain } = this.#deps;
    return directory.all().some((entry) => hasServiceName(entry, service, domain));
  }

  /** Whether a suitable container exists, but its host has not reported the container's return route yet. */
  awaitsReturnRoute(publication: Publication): boolean {
    return publication.target === undefined && this.#replicasOf(publication).length > 0;
  }

  #problemOf(publication: Publication, listening: ListeningPorts): string | undefined {
    const { self, directory, table, present } = this.#deps;
    const { name, network, ports, hostPorts, boundTo, target = "" } = publication;
    const own = hostEntryIn(directory, self, numberOf(network));
    const entry = directory.at(target);
    const waitsFor = (command: string) => `is waiting for approval. Run this command on an admin host: ${command}`;
    // First report a local server that the port hides, because the rules capture the port even without a container.
    const used = this.usedAmong(hostPorts, listening);
    if (used)
      return `is shadowing another server: ${used}. To reach that server, run weave publish rm ${publishedPortsText(hostPorts)}`;
    // On the default network, do not suggest `weave expose`: the host takes its address by itself, and that command
    // would open all of its ports.
    if (!own && network === defaultNetworkName)
      return "is waiting for this host to get its mesh address. If this persists, check the warnings in weave status";
    if (!own)
      return `is waiting for this host to get an address on network ${network}. Run weave expose --network ${network}`;
    if (boundTo !== self && !this.#isApproved(publication) && this.#replicasOf(publication).length === 0)
      return waitsFor(
        `weave publish approve ${own.hostName} ${name} ${publishedPortsText(ports)}${networkOption(publication)}`,
      );
    if (this.awaitsReturnRoute(publication)) {
      const host = directory.at(this.#replicasOf(publication)[0] ?? "")?.hostName;
      return `is waiting until ${name} can reply through this host. If this persists, run weave status on ${host}`;
    }
    if (!entry && boundTo !== null && !this.#deps.mayUseNetwork(boundTo, numberOf(network)))
      return `is bound to a host that is no longer on network ${network}. Run ${addCommand(publication)} --host HOST`;
    if (!entry && boundTo !== null)
      return `is waiting for a container named ${name} on ${hostNameOf(this.#deps, boundTo)}`;
    if (!entry && this.knows(publication))
      return `is waiting for a container: all containers named ${name} are stopped, or the name is taken. See weave dns ls`;
    if (!entry) return `is waiting for a container named ${name} on network ${network}`;
    if (entry.host !== self && !present().has(entry.host)) return `forwards to ${entry.hostName}, which is unreachable`;
    if (entry.host !== self && !publication.masquerade && this.#isClosed(entry))
      return waitsFor(`weave route approve --use ${entry.hostName} default`);
    const isRouted = table.all().some((row) => row.routes && addressesOn(row).includes(target));
    if (isRouted && !this.#hostsOfDefault(routeApprovals).includes(self))
      return "forwards to a container on this host whose weave.route label sends its replies to a gateway. Remove that label";
    return this.#uplinks.problemOf("IPv4") ?? (publication.targetIpv6 && this.#uplinks.problemOf("IPv6"));
  }

  /**
   * Returns a text that names a port of the range that weave or another program on this host uses. Returns undefined if
   * all are free.
   */
  usedAmong({ protocol, first, last }: Ports, listening: ListeningPorts): string | undefined {
    // Weave uses its control port and the next two ports, for the fast path and the tunnels.
    const own = [0, 1, 2].map((offset) => this.#deps.port + offset);
    const used = [...own, ...listening[protocol]].find((port) => first <= port && port <= last);
    if (used === undefined) return undefined;
    return own.includes(used)
      ? `weave is using port ${used}`
      : `port ${used}/${protocol} is in use on this host (see ss -tulpn)`;
  }

  /**
   * Whether the container cannot reply to public clients because its host is confined. If the mesh has the route
   * `default`, a confined host needs an approval to send to public addresses
   * (mesh/members/README.md#demoting-a-server).
   */
  #isClosed({ host, network }: DirectoryEntry): boolean {
    const isConfined = this.#deps.members().hosts.some(({ peer, terms }) => peer === host && terms.networks);
    const gateways = this.#hostsOfDefault(routeApprovals);
    if (!isConfined || network !== defaultNetwork || gateways.length === 0) return false;
    return ![...gateways, ...this.#hostsOfDefault(useApprovals)].includes(host);
  }

  #hostsOfDefault(kind: typeof routeApprovals | typeof useApprovals): readonly PeerKey[] {
    return approvalsIn(this.#deps.values, kind).flatMap(({ host, network }) => (isDefaultRoute(network) ? host : []));
  }

  #isApproved(publication: Publication): boolean {
    return publication.masquerade || this.approvalsOf(this.#deps.self, publication).length > 0;
  }

  /**
   * Returns the IPv4 address of the replica that gets new connections, and prefers the present target. Without
   * masquerading, a replica needs its return route, or its replies would come from the address of its own host.
   */
  #choose(publication: Publication): string | undefined {
    const gateway = this.#ownAddressFor(publication);
    const ready = this.#replicasOf(publication).filter(
      (address) =>
        publication.masquerade || this.#hasReturnRoute(publication, this.#deps.directory.at(address), gateway),
    );
    return ready.find((address) => address === publication.target) ?? ready[0];
  }

  /** Whether the container's host reports a return route via `gateway`, which is this host's IPv4 or IPv6 address. */
  #hasReturnRoute(publication: Publication, entry: DirectoryEntry | undefined, gateway = ""): boolean {
    const services = [publication, ...this.approvalsOf(this.#deps.self, publication)];
    return services.some(({ ports }) => entry?.returnRoutes?.includes(returnRouteId(gateway, ports)));
  }

  /** This host's IPv4 address on the service's network. */
  #ownAddressFor({ network }: PublishedService): string | undefined {
    return hostEntryIn(this.#deps.directory, this.#deps.self, numberOf(network))?.addresses[0];
  }

  #ipv6Of(ipv4: string | undefined): string | undefined {
    return ipv6Beside(this.#deps.ipam().ipv6Prefix, ipv4);
  }

  #nextHops(all: readonly Publication[]): KernelState {
    const { ipv6Prefix, allocations } = this.#deps.ipam();
    const held = allocations.flatMap(({ addresses }) => addresses);
    const targets = all.flatMap((publication) => {
      const own =
        publication.targetIpv6 && held.find(({ address }) => formatIpv4(address) === this.#ownAddressFor(publication));
      return own && publication.target ? { bridge: bridgeFor(publication), own, target: publication.target } : [];
    });
    return ipv6Prefix && targets.length > 0 ? ipv6NextHops(ipv6Prefix, this.#deps.mac, targets) : {};
  }

  /**
   * Returns which clients the forwarding rules serve, including the containers that use this host as their gateway. On
   * an exit gateway these are all containers of the default network. On any other host they are at most its own.
   */
  #clients(): PortClients {
    const { ingress, table, settings } = this.#deps;
    const { isExit, bridges } = ingress.gatewayFor.get();
    const own = table.all().flatMap(({ network, addresses }) => {
      const isServed = bridges.includes(bridgeOf(network)) && !(isExit && network === defaultNetwork);
      return isServed ? addresses.map(({ address }) => [bridgeOf(network), formatIpv4(address)] as const) : [];
    });
    const all = isExit ? [[bridgeOf(defaultNetwork), formatCidr(settings().range)] as const] : [];
    return { excluded: notClients(this.#deps), ofGateway: [...all, ...own], uplinks: this.#uplinks.inForce };
  }

  /**
   * Returns the sorted IPv4 addresses of the containers to which this host may forward the port. Unhealthy and
   * stopping replicas count only if there is no other.
   */
  #replicasOf(publication: Publication): readonly string[] {
    const { names, domain, directory, self } = this.#deps;
    const network = numberOf(publication.network);
    const name = nameFor(publication.name, domain);
    if (!hostEntryIn(directory, self, network)) return [];
    // A port that is bound to one host does not find its containers through DNS. There another host can take over the
    // name, for example while the container is unhealthy.
    const replicas =
      publication.boundTo === null
        ? (names.seenFrom([network]).named(name) ?? [])
        : healthiest(directory.of(publication.boundTo).filter((entry) => hasServiceName(entry, publication, domain)));
    const addresses = replicas.flatMap((replica) => replica.addresses.find(isIpv4) ?? []);
    return addresses.filter((target) => this.#mayGet({ ...publication, target })).toSorted();
  }

  /**
   * Whether the publication's target may get its connections. It must be a container with the right name on a permitted
   * host. A container on another host also needs an approval, unless the port is masqueraded.
   */
  #mayGet(publication: Publication): boolean {
    const { directory, domain, self } = this.#deps;
    const entry = directory.at(publication.target ?? "");
    if (
      !hasServiceName(entry, publication, domain) ||
      (publication.boundTo !== null && entry?.host !== publication.boundTo)
    )
      return false;
    return entry?.host === self || this.#isApproved(publication);
  }
}

/** Returns the replicas that DNS would prefer: healthy ones, or else unhealthy ones, or else those that are stopping. */
function healthiest(replicas: readonly DirectoryEntry[]): readonly DirectoryEntry[] {
  const running = replicas.filter(({ isStopping }) => !isStopping);
  const healthy = running.filter(({ isUnhealthy }) => !isUnhealthy);
  return [healthy, running].find((preferred) => preferred.length > 0) ?? replicas;
}
