/** The ports that this host publishes: stores them, chooses a container for each, and keeps the kernel in step. */
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { formatCidr, formatIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { jsonIn } from "../../base/fields.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf, type IpFamily, ipOf } from "../../base/ip.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { bridgeOf, defaultNetwork } from "../../host/network-devices.ts";
import { type ListeningPorts, listeningPorts } from "../../host/port-holder.ts";
import { type Destination, forgetByDestination } from "../../host/tracked-connections.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { nameFor } from "../containers/dns-name.ts";
import { addressesOn } from "../containers/endpoint-row.ts";
import type { Rows } from "../containers/endpoint-table.ts";
import type { Ingress } from "../containers/ingress.ts";
import type { NameIndex } from "../dns/name-index.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import { validItems } from "../shared-value.ts";
import { approvalsIn, routeApprovals, useApprovals } from "../subnet-routes/approval.ts";
import { isDefault, notPublic } from "../subnet-routes/destinations.ts";
import { hasName, hostNameOf } from "./binding.ts";
import { type Clients, forwardingTable, publishedConnections } from "./forwarding-rules.ts";
import { ipv6Beside, ipv6NextHops, ipv6ObstacleOfHost } from "./ipv6.ts";
import {
  type Approval,
  addCommand,
  approvalsAmong,
  covers,
  isIpv4,
  networkOption,
  type Ports,
  type Publication,
  PublicationSchema,
  portsText,
  protocolNumbers,
  publishApprovals,
  returnRouteId,
  type Service,
} from "./ports.ts";

export interface PublishDeps extends FeatureContext {
  readonly table: Rows;
  readonly directory: DirectoryView;
  readonly ingress: Pick<Ingress, "apply" | "published" | "gatewayFor">;
  readonly networks: Pick<Networks, "get" | "allowBetween">;
  readonly names: NameIndex;
  readonly domain: string;
  readonly isNode: boolean;
}

const storeKey = "publish/ports";
const StoredSchema = v.fallback(validItems(PublicationSchema, Infinity), []);
const bridgeFor = ({ network }: Publication) => bridgeOf(numberOf(network));
const bridgesOf = (all: readonly Publication[]) => ({
  IPv4: all.map(bridgeFor),
  IPv6: all.filter(({ targetIpv6 }) => targetIpv6 !== undefined).map(bridgeFor),
});
const forwardingOf = (one: Publication) => [one.network, one.name, one.hostPorts, one.ports, one.masquerade];
const orderOf = ({ hostPorts }: Publication) => 2 * hostPorts.first + Number(hostPorts.protocol === "udp");

/** This host's addresses, without prefix lengths. `family` absent: of both families. */
export async function ownAddresses(family?: IpFamily): Promise<readonly string[]> {
  const all = (await listAddresses()).map(({ address }) => ipOf(address));
  return family === undefined ? all : all.filter((address) => familyOf(address) === family);
}

/** The networks that are not those of clients: private ones, the mesh's range, and those of routes. O(values). */
export function notClients({ values, settings }: PublishDeps): readonly string[] {
  const routes = approvalsIn(values, routeApprovals).map(({ network }) => network);
  return [...notPublic, settings().range, ...routes.filter((network) => !isDefault(network))].map(formatCidr);
}

/**
 * The entry with a host's own address on a network. All hosts must choose the same one, although they list the entries in different orders.
 * A gateway's address comes last, because it appears with the host's first container of CNI or podman.
 */
export function hostEntryIn(directory: DirectoryView, host: PeerKey, network: number) {
  const rankOf = ({ isGateway, addresses }: DirectoryEntry) => `${isGateway ? 1 : 0} ${addresses[0]}`;
  return directory
    .of(host)
    .filter((one) => one.kind === "host" && one.network === network && one.addresses.length > 0)
    .toSorted((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1))[0];
}

export class Publisher {
  readonly approved: ReturnType<typeof publishApprovals.on>;
  all: readonly Publication[];
  readonly #deps: PublishDeps;
  /** As the kernel has them. At first it is a copy, so that the first `reconcile` does all. */
  #applied: readonly Publication[];
  /** As `ipv6ObstacleOfHost` returned it in the last `reconcile` with a publication. */
  #ipv6Obstacle: string | undefined = "this host has not checked its IPv6 settings yet";

  constructor(deps: PublishDeps) {
    this.#deps = deps;
    this.approved = publishApprovals.on(deps);
    this.all = v.parse(StoredSchema, jsonIn(deps.store.get(storeKey)));
    this.#applied = [...this.all];
    // Before the ingress guard begins, or a restart would turn forwarding off for a moment.
    deps.ingress.published = bridgesOf(this.all);
  }

  /** Stores the publications with their containers, so that a restart chooses the same replicas. False: nothing has changed. */
  replace(wanted: readonly Publication[]): boolean {
    const all = wanted
      .map((one) => ({ ...one, target: this.#choose(one) }))
      .map((one) => ({ ...one, targetIpv6: this.whyIpv4Only(one) ? undefined : this.#ipv6Of(one.target) }))
      .toSorted((a, b) => orderOf(a) - orderOf(b));
    if (JSON.stringify(all) === JSON.stringify(this.all)) return false;
    this.#deps.store.write([{ key: storeKey, value: utf8Encode(JSON.stringify(all)) }]);
    this.all = all;
    return true;
  }

  /** @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED */
  async reconcile(): Promise<void> {
    const { ingress, kernel, directory, networks, mtu } = this.#deps;
    if (this.all.length > 0) this.#ipv6Obstacle = await ipv6ObstacleOfHost(mtu);
    this.replace(this.all);
    const [all, before] = [this.all, this.#applied];
    this.#deps.check(all.flatMap(({ target = "" }) => directory.at(target)?.host ?? []));
    const clients = all.length > 0 ? this.#clients() : { excluded: [], ofGateway: [] };
    await kernel.set("published ports", { tables: [forwardingTable(all, clients)] });
    await networks.allowBetween(publishedConnections(all, clients));
    if (all === before || all.length + before.length === 0) return;
    ingress.published = bridgesOf(all);
    await ingress.apply();
    await kernel.set("next hops of published ports", this.#nextHops(all));
    await this.#deps.assureForwarding();
    // A TCP connection may finish on a replica that is no longer chosen.
    const mayStay = (old: Publication, now: Publication) =>
      isDeepStrictEqual(forwardingOf(old), forwardingOf(now)) &&
      ((old.target === now.target && [undefined, now.targetIpv6].includes(old.targetIpv6)) ||
        (old.ports.protocol === "tcp" && now.target !== undefined && this.#mayGet({ ...now, target: old.target })));
    await this.forgetFlows(before.filter((old) => !all.some((now) => mayStay(old, now))));
    this.#applied = all;
  }

  /** The kernel translates only a flow's first packet. So this ends the flows of `ended`, and UDP flows that began without a rule. */
  async forgetFlows(ended: readonly Publication[]): Promise<void> {
    const udp = this.all.filter(({ ports }) => ports.protocol === "udp");
    if (ended.length + udp.length === 0) return;
    const own = await ownAddresses();
    const isFor = ({ hostPorts: ports }: Publication, { protocol, port = 0 }: Destination) =>
      protocol === protocolNumbers[ports.protocol] && ports.first <= port && port <= ports.last;
    await forgetByDestination((flow) => {
      const meant =
        flow.server === flow.address
          ? udp
          : ended.filter((one) => [one.target, one.targetIpv6].includes(flow.server ?? ""));
      return own.includes(flow.address ?? "") && meant.some((one) => isFor(one, flow));
    });
  }

  /** Each problem completes the sentence "the port ...". Undefined: this host knows of none. Reads the list of all sockets. */
  problems(): ReadonlyMap<Publication, string | undefined> {
    if (this.all.length === 0) return new Map();
    const listening = listeningPorts();
    return new Map(this.all.map((one) => [one, this.#problemOf(one, listening)]));
  }

  /** Completes the sentence "the port ...", if the container's host reports that no program listens (closed-ports.ts). */
  whyClosed(publication: Publication): string | undefined {
    const closed = this.#deps.directory.at(publication.target ?? "")?.closedPorts;
    if (closed === undefined) return undefined;
    const services = [publication, ...this.approvalsOf(this.#deps.self, publication)];
    if (!services.some(({ ports }) => closed.includes(portsText(ports)))) return undefined;
    return `waits for a program in ${publication.name} to listen on ${portsText(publication.ports)}, at an address other than localhost`;
  }

  /** Why the port refuses IPv6 clients. Undefined: it serves them, or it has no target. */
  whyIpv4Only(publication: Publication): string | undefined {
    const { name, target } = publication;
    const entry = this.#deps.directory.at(target ?? "");
    if (entry === undefined) return undefined;
    if (!entry.addresses.includes(this.#ipv6Of(target) ?? ""))
      return `${name} has no IPv6 address. Give its network IPv6 (docs/guides/networks.md#ipv6), and restart it`;
    if (this.#ipv6Obstacle !== undefined || publication.masquerade) return this.#ipv6Obstacle;
    if (this.#hasReturnRoute(publication, entry, this.#ipv6Of(this.#ownAddressFor(publication)))) return undefined;
    return `${name} cannot answer IPv6 through this host. If this stays, run weave status on ${entry.hostName}`;
  }

  /** The return routes that this host's containers get. It needs no approval for its own: it is their root anyway. */
  granted(): readonly Approval[] {
    const own = this.all.filter((one) => !this.#isApproved(one)).map((one) => ({ ...one, host: this.#deps.self }));
    return [...approvalsAmong(this.approved), ...own];
  }

  /** The approvals that let `host` publish the service. */
  approvalsOf(host: PeerKey, service: Service): readonly Approval[] {
    return approvalsAmong(this.approved).filter((one) => one.host === host && covers(one, service));
  }

  /** Whether any host lists a container with the name. O(directory). */
  knows(service: Service): boolean {
    const { directory, domain } = this.#deps;
    return directory.all().some((one) => hasName(one, service, domain));
  }

  /** A container has the name, but its host has not reported the return route yet. */
  awaitsReturnRoute(publication: Publication): boolean {
    return publication.target === undefined && this.#replicasOf(publication).length > 0;
  }

  #problemOf(publication: Publication, listening: ListeningPorts): string | undefined {
    const { self, directory, table, present } = this.#deps;
    const { name, network, ports, hostPorts, boundTo, target = "" } = publication;
    const [own, entry] = [hostEntryIn(directory, self, numberOf(network)), directory.at(target)];
    const waitsFor = (command: string) => `waits for an approval. Run this on an admin: ${command}`;
    // First, because the rules take the port also while it has no container.
    const used = this.usedAmong(hostPorts, listening);
    if (used)
      return `hides another server: ${used}. To reach that server, run weave publish rm ${portsText(hostPorts)}`;
    // On the default network a host takes its address by itself, and `weave expose` would open all of its ports.
    if (!own && network === defaultNetworkName)
      return "waits until this host has its address on the mesh. If this stays, a warning of weave status says why";
    if (!own) return `waits for an address of this host on ${network}. Run weave expose --network ${network}`;
    if (boundTo !== self && !this.#isApproved(publication) && this.#replicasOf(publication).length === 0)
      return waitsFor(`weave publish approve ${own.hostName} ${name} ${portsText(ports)}${networkOption(publication)}`);
    if (this.awaitsReturnRoute(publication)) {
      const host = directory.at(this.#replicasOf(publication)[0] ?? "")?.hostName;
      return `waits until ${name} can answer through this host. If this stays, run weave status on ${host}`;
    }
    if (!entry && boundTo !== null && !this.#deps.mayUseNetwork(boundTo, numberOf(network)))
      return `stays with a host that is no longer on the network ${network}. Run ${addCommand(publication)} --host HOST`;
    if (!entry && boundTo !== null)
      return `waits for a container with the name ${name} on ${hostNameOf(this.#deps, boundTo)}`;
    if (!entry && this.knows(publication))
      return `waits for a container: those called ${name} are stopped, or the name is taken. See weave dns ls`;
    if (!entry) return `waits for a container with the name ${name} on the network ${network}`;
    if (entry.host !== self && !present().has(entry.host)) return `leads to ${entry.hostName}, which is unreachable`;
    if (entry.host !== self && !publication.masquerade && this.#isClosed(entry))
      return waitsFor(`weave route approve --use default ${entry.hostName}`);
    const isRouted = table.all().some((row) => row.routes && addressesOn(row).includes(target));
    if (isRouted && !this.#hostsOfDefault(routeApprovals).includes(self))
      return "leads to a container of this host that answers by its weave.route. Remove that label";
    return undefined;
  }

  /** Why the ports are not free; undefined: they are. */
  usedAmong({ protocol, first, last }: Ports, listening: ListeningPorts): string | undefined {
    // The control port, and those of the fast path and the tunnels.
    const own = [0, 1, 2].map((offset) => this.#deps.port + offset);
    const used = [...own, ...listening[protocol]].find((port) => first <= port && port <= last);
    if (used === undefined) return undefined;
    return own.includes(used) ? `weave uses port ${used}` : `this host uses port ${used}/${protocol} (see ss -tulpn)`;
  }

  /** If the mesh has the route `default`, a confined host sends packets to public addresses only with an approval (decision 0120). */
  #isClosed({ host, network }: DirectoryEntry): boolean {
    const isConfined = this.#deps.members().hosts.some(({ peer, terms }) => peer === host && terms.networks);
    const gateways = this.#hostsOfDefault(routeApprovals);
    if (!isConfined || network !== defaultNetwork || gateways.length === 0) return false;
    return ![...gateways, ...this.#hostsOfDefault(useApprovals)].includes(host);
  }

  #hostsOfDefault(kind: typeof routeApprovals | typeof useApprovals): readonly PeerKey[] {
    return approvalsIn(this.#deps.values, kind).flatMap(({ host, network }) => (isDefault(network) ? host : []));
  }

  #isApproved(one: Publication): boolean {
    return one.masquerade || this.approvalsOf(this.#deps.self, one).length > 0;
  }

  /** A replica without its return route would answer from the address of its own host. The present target stays while it can. */
  #choose(publication: Publication): string | undefined {
    const gateway = this.#ownAddressFor(publication);
    const ready = this.#replicasOf(publication).filter(
      (address) =>
        publication.masquerade || this.#hasReturnRoute(publication, this.#deps.directory.at(address), gateway),
    );
    return ready.find((one) => one === publication.target) ?? ready[0];
  }

  /** `gateway`: this host's address, in the family that is asked for. */
  #hasReturnRoute(publication: Publication, entry: DirectoryEntry | undefined, gateway = ""): boolean {
    const services = [publication, ...this.approvalsOf(this.#deps.self, publication)];
    return services.some(({ ports }) => entry?.returnRoutes?.includes(returnRouteId(gateway, ports)));
  }

  /** This host's IPv4 address on the service's network. */
  #ownAddressFor({ network }: Service): string | undefined {
    return hostEntryIn(this.#deps.directory, this.#deps.self, numberOf(network))?.addresses[0];
  }

  #ipv6Of(ipv4: string | undefined): string | undefined {
    return ipv6Beside(this.#deps.ipam().ipv6Prefix, ipv4);
  }

  #nextHops(all: readonly Publication[]): KernelState {
    const { ipv6Prefix, allocations } = this.#deps.ipam();
    const held = allocations.flatMap(({ addresses }) => addresses);
    const targets = all.flatMap((one) => {
      const own = one.targetIpv6 && held.find(({ address }) => formatIpv4(address) === this.#ownAddressFor(one));
      return own && one.target ? { bridge: bridgeFor(one), own, target: one.target } : [];
    });
    return ipv6Prefix && targets.length > 0 ? ipv6NextHops(ipv6Prefix, this.#deps.mac, targets) : {};
  }

  /** An exit gateway serves the whole default network. Any other gateway serves only this host's own containers. */
  #clients(): Clients {
    const { ingress, table, settings } = this.#deps;
    const { isExit, bridges } = ingress.gatewayFor;
    const own = table.all().flatMap(({ network, addresses }) => {
      const isServed = bridges.includes(bridgeOf(network)) && !(isExit && network === defaultNetwork);
      return isServed ? addresses.map(({ address }) => [bridgeOf(network), formatIpv4(address)] as const) : [];
    });
    const all = isExit ? [[bridgeOf(defaultNetwork), formatCidr(settings().range)] as const] : [];
    return { excluded: notClients(this.#deps), ofGateway: [...all, ...own] };
  }

  /** The sorted IPv4 addresses of the best containers to which this host may forward. */
  #replicasOf(publication: Publication): readonly string[] {
    const { names, domain, directory, self } = this.#deps;
    const [network, name] = [numberOf(publication.network), nameFor(publication.name, domain)];
    if (!hostEntryIn(directory, self, network)) return [];
    // Another host can win the name in DNS, for example while the container is unhealthy. That must not stop a bound port.
    const replicas =
      publication.boundTo === null
        ? (names.seenFrom([network]).named(name) ?? [])
        : healthiest(directory.of(publication.boundTo).filter((entry) => hasName(entry, publication, domain)));
    const addresses = replicas.flatMap((one) => one.addresses.find(isIpv4) ?? []);
    return addresses.filter((target) => this.#mayGet({ ...publication, target })).toSorted();
  }

  /** Whether the target is a container with the name on a permitted host. Another host's container needs the approval. */
  #mayGet(one: Publication): boolean {
    const { directory, domain, self } = this.#deps;
    const entry = directory.at(one.target ?? "");
    if (!hasName(entry, one, domain) || (one.boundTo !== null && entry?.host !== one.boundTo)) return false;
    return entry?.host === self || this.#isApproved(one);
  }
}

function healthiest(replicas: readonly DirectoryEntry[]): readonly DirectoryEntry[] {
  const healthy = replicas.filter(({ isUnhealthy }) => !isUnhealthy);
  return healthy.length > 0 ? healthy : replicas;
}
