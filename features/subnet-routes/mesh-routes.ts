/**
 * The router's module for routes. It derives the kernel's state from the hosts' announcements and from which gateways
 * answer probes. While the mesh has no routes, the module starts no program and writes no rules.
 */

import { isDeepStrictEqual } from "node:util";
import { unacceptedReasons } from "../../api/announced-routes.ts";
import { type Cidr, cidrContains, formatCidr, formatIpv4, type Ipv4, parseIpv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Variable } from "../../base/input.ts";
import type { Prefix } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import type { Task } from "../../host/system/periodic.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import type { ContainerRoutes } from "../containers/host-routes.ts";
import { type FeatureContext, rowsOf } from "../feature.ts";
import type { HostAddress } from "../host-access/host-address.ts";
import type { Destinations, Ingress } from "../host-access/ingress.ts";
import { isNetwork } from "../host-access/ingress-rules.ts";
import { type AcceptanceReason, type AcceptedRoutes, whyUnaccepted } from "./accepted-routes.ts";
import { Announcements } from "./announcements.ts";
import { clientAddress } from "./anonymous-client.ts";
import type { RouteFacts } from "./decision.ts";
import { destinationsOverlap, destinationText, isDefaultRoute } from "./destinations.ts";
import { type Candidate, elect, type GatewayElection, limitWarnings, probedMax, termToClaim } from "./election.ts";
import type { GatewayRoutes } from "./gateway-routes.ts";
import { OfferReview } from "./offer-review.ts";
import { isAccepted } from "./offers.ts";
import { conflictOf, exitAddressesOf, forwardedBy, type HostEnvironment, planSubnetRoutes } from "./plan.ts";
import type { RoutesPlatform } from "./platform.ts";
import type { RoutedPod } from "./pod-routes.ts";
import { GatewayProbes, probeEveryMs } from "./probes.ts";
import { removeRouteGuard, routedSubnetGuard, setRouteGuard } from "./route-guard.ts";

export interface MeshRoutesDeps extends FeatureContext {
  /** The host's ingress firewall, which reads `MeshRoutes.destinations` to decide what the host forwards. */
  readonly ingress: Pick<Ingress, "apply" | "originsOf" | "originsRevision">;
  readonly accepted: AcceptedRoutes;
  readonly hostAddress: Pick<HostAddress, "take" | "setNeededByRoutes">;
  readonly containerRoutes: Pick<ContainerRoutes, "offer">;
  readonly platform: RoutesPlatform;
  /** True if this host is a Kubernetes node whose pod network is weave. */
  readonly isNode: boolean;
  /** True if this host is a Kubernetes node, whether its pod network is weave or another one. */
  readonly hasServices: boolean;
}

/** How often the `Underlay` is read again while routes are in use. Nothing announces its changes. */
const underlayEveryMs = 5_000;
/** The minimum time between two updates. Each container that starts changes the kernel several times. */
const pauseMs = 100;
/**
 * A gateway claims a route only after this many rounds of probes. After being cut off it hears some hosts before
 * others, and could wrongly conclude that the present gateway has failed.
 */
const claimAfterRounds = 6;
/**
 * A peer counts as heard if it was heard within this time. Other hosts probe each gateway twice a second, and the
 * datapath reports received packets to the router once a second.
 */
const heardWithinMs = 2_500;

/** The addresses whose traffic the host's routes must not capture: those of other hosts, and of its name servers. */
type Underlay = Readonly<Record<"peers" | "nameServers", readonly Ipv4[]>>;

/** This host's containers that use routes. */
interface Users {
  readonly containers: readonly Ipv4[];
  readonly pods: readonly RoutedPod[];
}

export class MeshRoutes {
  readonly name = "Routes";
  readonly warningKind = "networks";
  readonly tasks: readonly Task[] = [
    {
      everyMs: underlayEveryMs,
      run: async () => {
        if (this.#isUsed) this.#readUnderlay();
      },
    },
  ];
  readonly announcements: Announcements;
  readonly accepted: AcceptedRoutes;
  readonly #deps: MeshRoutesDeps;
  readonly #probes: GatewayProbes;
  readonly #controller: Controller;
  readonly #offers: OfferReview;
  /** Advances when the host's own networks may have changed, or another program may have removed weave's rules. */
  readonly #kernelChanges: Input<number>;
  /** Undefined while no routes are in use. */
  readonly #underlay = new Variable<Underlay | undefined>(undefined, isDeepStrictEqual);
  #cancelProbe: (() => void) | undefined;
  #isClosed = false;
  /** Whether the kernel may have state for routes. Undefined until the first run has checked. */
  #isUsed: boolean | undefined;
  /** The JSON text of the state that was last written to the kernel. Undefined if the kernel's state is unknown. */
  #applied: string | undefined;
  /** The tables and rules that the kernel has. Undefined while it has none, and in a routed mesh. */
  #plan: GatewayRoutes | undefined;
  /** This host's address on the mesh at the time when other programs' firewalls were last opened for routes. */
  #address: Ipv4 | undefined;
  /** The destinations of the host's own routes and its IPv4 addresses, as of a value of `#kernelChanges`. */
  #own: (Omit<HostEnvironment, "peers"> & { readonly asOf: number }) | undefined;
  /** The gateway of each network, as it was last written to the kernel. */
  #gateways: ReadonlyMap<string, PeerKey> = new Map();
  /** For each network, the number of consecutive probe rounds in which this host could have claimed the route. */
  #claimRounds: ReadonlyMap<string, number> = new Map();
  /**
   * Why the host has no routes although it needs some: its root user has not agreed to an address on the mesh
   * (host-address.ts). That is root's choice and not a failure, so the controller waits for its inputs to change.
   */
  #refusal: Error | undefined;
  /** The Service ranges of Kubernetes clusters to which this host and its containers have routes. */
  #offersUsed: readonly Candidate[] = [];

  constructor(deps: MeshRoutesDeps) {
    this.#deps = deps;
    this.#probes = new GatewayProbes(deps.platform.probe);
    this.announcements = new Announcements(deps);
    this.accepted = deps.accepted;
    this.#offers = new OfferReview(deps, this.announcements);
    this.#kernelChanges = deps.kernel.changes(({ host, rules }) => this.#isUsed !== false && (host || rules));
    const readUsers = (): Users => ({ containers: this.#containers(), pods: this.#pods() });
    this.#controller = deps.controllers.add({
      name: "the subnet routes",
      warningKind: this.warningKind,
      enforces: ["routes", "names", "members"],
      inputs: {
        users: derived({ rows: rowsOf(deps.endpoints) }, readUsers, isDeepStrictEqual),
        announcements: this.announcements.revision,
        accepted: this.accepted.revision,
        origins: deps.ingress.originsRevision,
        owners: deps.revisions.owners,
        // An admin may confine this host, or eject a Kubernetes node.
        members: deps.revisions.members,
        down: this.#probes.down,
        underlay: this.#underlay,
        kernel: this.#kernelChanges,
      },
      apply: ({ users }) => this.#apply(users),
      pauseMs,
    });
  }

  async begin(): Promise<void> {
    await this.#offers.controller.start();
    // The launch does not wait for the routes, because the host's address may have to come from another host.
    void this.#controller.start();
  }

  /**
   * Resolves when the kernel has the routes, or when they wait for root to agree to an address on the mesh.
   * @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED, the errors of an allocation
   */
  applied(): Promise<void> {
    return this.#controller.applied();
  }

  /** Resolves when the kernel has the routes. @throws EXPOSE_REFUSED, the errors of `applied` */
  async inForce(): Promise<void> {
    await this.applied();
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  /**
   * Applies the routes before a container that uses them is connected, so that none of its packets takes another route.
   * @throws the errors of `inForce`
   */
  async prepare({ routes, podRoutes }: Attachment): Promise<void> {
    // Containers that are adopted before this feature begins still have the previous router's routes.
    if (this.#controller.isStarted && (routes || podRoutes)) await this.inForce();
  }

  warnings(): readonly string[] {
    const refusals = this.#refusal ? [`cannot apply the subnet routes: ${this.#refusal.message}`] : [];
    return [...refusals, ...this.#offers.warnings, ...limitWarnings(this.#candidates(), this.#deps.self)];
  }

  /**
   * Returns the address of each cluster's DNS server, by zone. Only the zone `svc.DOMAIN` is forwarded, because a
   * hostile node could otherwise choose a domain such as `printer.local`.
   */
  resolvers(): ReadonlyMap<string, string> {
    return new Map(
      this.#offersUsed.flatMap(({ network, services, offer }) =>
        services && offer && offer.domainRefusal === undefined && cidrContains(network, services.resolver)
          ? [[`svc.${offer.domain}`, formatIpv4(services.resolver)]]
          : [],
      ),
    );
  }

  /** Returns the accepted Service offers of all clusters, and this node's client address (anonymous-client.ts). */
  services() {
    const offers = this.announcements.offers(this.#deps.ipam().range).filter(isAccepted);
    return { offers, client: clientAddress(this.#deps) };
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelProbe?.();
  }

  elections(): readonly GatewayElection[] {
    return elect(this.#candidates(), (candidate) => this.answers(candidate));
  }

  #candidates(): readonly Candidate[] {
    return this.announcements.candidates(this.#deps.ipam()).filter(({ network }) => this.mayUse(network));
  }

  /**
   * Whether this host may use at least a part of the route. Other hosts drop a confined host's packets unless it is the
   * gateway or has an approval (route-access.ts).
   */
  mayUse(route: Cidr): boolean {
    if (this.#deps.confinement() === undefined) return true;
    const approved = [
      ...this.announcements.uses().filter(({ host }) => host === this.#deps.self),
      ...this.announcements.own().routes,
    ];
    return approved.some(
      ({ network }) => destinationsOverlap(network, route) && (isDefaultRoute(route) || !isDefaultRoute(network)),
    );
  }

  answers({ host, address }: Pick<Candidate, "host" | "address">): boolean {
    return host === this.#deps.self || this.#probes.answers(address);
  }

  /**
   * Returns the addresses to which this host forwards as a gateway. Unapproved routes are left out, because a container
   * could otherwise use them by setting its own next hop.
   */
  async destinations(): Promise<Destinations> {
    const routes = this.announcements.ownApproved();
    const { range } = this.#deps.ipam();
    if (routes.length === 0 || range === undefined)
      return { announced: [], twoWay: [], sites: [], approved: [], exitAddresses: [] };
    const place = { range, ...(await this.#surroundings()) };
    const twoWay = routes.filter((route) => route.twoWay);
    const approved = routes.filter(({ services }) => !services);
    const sites = routes.filter(({ network }) => !isDefaultRoute(network));
    return {
      announced: forwardedBy(routes, place),
      twoWay: forwardedBy(twoWay, place),
      sites: forwardedBy(sites, place),
      approved: forwardedBy(approved, place),
      exitAddresses: exitAddressesOf(routes, place),
    };
  }

  /**
   * Returns a network of this host that overlaps `network`, or undefined. The host does not use a route with such a
   * conflict. The host's networks come from a cache. If the route is a cluster's Service range (`isOffer`), the host's
   * name servers count too, so that a cluster cannot capture the host's DNS queries.
   */
  conflictOf(network: Cidr, isOffer: boolean): Cidr | undefined {
    const servers = isOffer ? this.#deps.platform.nameServers() : [];
    const own = servers.map((address) => ({ address, prefixLength: 32 }));
    return conflictOf(network, { networks: [...(this.#own?.networks ?? []), ...own] });
  }

  /**
   * Returns a function that says why a route needs `weave route accept`. The function uses a snapshot of the host's
   * present settings.
   */
  acceptanceCheck(): (route: Cidr) => AcceptanceReason | undefined {
    const { platform, confinement, members } = this.#deps;
    // Skip `members`, which costs O(hosts), unless the host is confined. Only then can it have limited its networks.
    const hasLimit = confinement() !== undefined && members().limit !== undefined;
    const facts = { accepted: this.accepted.all(), nameServers: platform.nameServers(), hasLimit };
    return (route) => whyUnaccepted(route, facts);
  }

  facts(): RouteFacts {
    if (this.#plan === undefined) return { networks: [], unused: [] };
    const tableOf = (routes: GatewayRoutes["hostRoutes"]) =>
      Object.entries(routes).map(([destination, nextHop]) => ({ destination: destination as Prefix, nextHop }));
    const { hostRoutes, containerRoutes } = this.#plan;
    const plan = { ...this.#plan, hostRoutes: tableOf(hostRoutes), containerRoutes: tableOf(containerRoutes) };
    const whyWaiting = this.acceptanceCheck();
    const unused = this.#electionsHere().flatMap(({ network: route, gateway }): RouteFacts["unused"] => {
      const network = formatCidr(route) as Prefix;
      const conflict = this.conflictOf(route, gateway.offer !== undefined);
      if (conflict !== undefined)
        return [{ network, reason: `it overlaps the host's own subnet ${formatCidr(conflict)}` }];
      const waiting = whyWaiting(route);
      const remedy = `To accept it, run weave route accept ${network}`;
      return waiting === undefined ? [] : [{ network, reason: unacceptedReasons[waiting], remedy }];
    });
    return { plan, networks: this.#own?.networks.map(formatCidr) ?? [], unused } as RouteFacts;
  }

  /** Returns the addresses of the containers that use routes, including their floating addresses. */
  #containers(): readonly Ipv4[] {
    const rows = this.#deps.endpoints.all().filter(({ routes }) => routes);
    return rows.flatMap(({ addresses, allowed = [] }) => [
      ...addresses.map(({ address }) => address),
      ...allowed.flatMap((text) => parseIpv4(text.replace(/\/32$/, "")) ?? []),
    ]);
  }

  #pods(): readonly RoutedPod[] {
    return this.#deps.endpoints
      .all()
      .flatMap(({ addresses, podRoutes: networks }) =>
        networks === undefined ? [] : addresses.map(({ address }) => ({ address: formatIpv4(address), networks })),
      );
  }

  async #apply(users: Users): Promise<void> {
    const { range, mode } = this.#deps.ipam();
    if (range === undefined) return;
    this.#isUsed ??= await this.#deps.platform.hasRouteGuard();
    await (mode === "routed" ? this.#applyRouted(range) : this.#applyBridged(range, users));
    if (this.#isUsed) return;
    this.#own = undefined;
    this.#underlay.set(undefined);
  }

  async #applyBridged(range: Cidr, { containers, pods }: Users): Promise<void> {
    const own = this.announcements.own();
    const isNeeded = own.routes.length + this.#electionsHere().length + containers.length + pods.length > 0;
    const isAllowed = grantsDefaultNetwork(this.#deps.confinement());
    this.#deps.hostAddress.setNeededByRoutes(isNeeded);
    if (!isNeeded || !isAllowed) {
      this.#refusal = undefined;
      return this.#removeBridged();
    }
    this.#isUsed = true;
    const address = await this.#takeAddress();
    if (address === undefined) return;
    const surroundings = await this.#surroundings();
    const whyWaiting = this.acceptanceCheck();
    // All containers get the route to an offered Service range without asking for it. So an offer that the host itself
    // does not use is left out for its containers too.
    const elections = this.#electionsHere().filter(
      ({ network, gateway }) => !(gateway.offer && (this.conflictOf(network, true) || whyWaiting(network))),
    );
    const hasNodeRole = this.#deps.hasNodeRole(this.#deps.self);
    const plan = planSubnetRoutes({
      ...surroundings,
      self: this.#deps.self,
      range,
      address,
      own: own.routes,
      // The host gets no route to its own cluster's Services. Such a route would give connections a source address on
      // the mesh, even those to an API server outside the mesh.
      elections: elections.filter(({ gateway }) => !gateway.offer || !this.#isOwnCluster(gateway.offer.cluster)),
      unaccepted: elections.flatMap(({ network }) => (whyWaiting(network) ? network : [])),
      containers,
      pods: this.#deps.isNode || (hasNodeRole && pods.length > 0) ? pods : undefined,
      hasNodeRole,
      // Only the interfaces of `weave expose --from` get a routing rule. A rule for a source network would also capture
      // the host's own replies from its address in that network.
      origins: this.#deps.ingress.originsOf(overlayBridge).filter((origin) => !isNetwork(origin)),
    });
    await this.#change([plan, this.announcements.ownApproved()], async () => {
      await this.#deps.ingress.apply();
      await this.#deps.platform.setGatewayRoutes(this.#deps.kernel, plan);
      this.#plan = plan;
      const offered = own.routes.flatMap(({ network, services }) => (services ? network : []));
      await this.#deps.platform.setAnonymousClient(this.#deps, offered);
    });
    this.#useOffers(elections);
    if (address !== this.#address) await this.#deps.allowForwarding();
    this.#address = address;
    this.#reportGateways(this.elections());
    if (own.routes.length > 0 && own.address !== address) await this.announcements.setAddress(address);
    this.#probeLater();
  }

  /**
   * Takes this host's address on the mesh, or returns undefined if the host's root user has not agreed to that. The
   * routes need the address as their source, so they are removed if root no longer accepts the mesh's range.
   */
  async #takeAddress(): Promise<Ipv4 | undefined> {
    try {
      const { address } = await this.#deps.hostAddress.take();
      this.#refusal = undefined;
      return address;
    } catch (error) {
      if (!(error instanceof WeaveError && error.code === "EXPOSE_REFUSED")) throw error;
      this.#refusal = error;
      if (this.#address !== undefined) await this.#removeBridged();
      // The refusal depends on the kernel and on the underlay, which are followed only while this flag is set.
      this.#isUsed = true;
      return undefined;
    }
  }

  #isOwnCluster(cluster: string): boolean {
    return cluster === this.#deps.clusterOf(this.#deps.self);
  }

  /**
   * Returns the gateway elections of the routes that this host uses. A dedicated Kubernetes node uses no Service range
   * that a cluster offers, because its own cluster may have the same range. It leaves all Service addresses to its
   * kube-proxy. A host with the node role does the same, unless its own cluster's offer is accepted. That proves that
   * no other accepted offer overlaps its cluster's range.
   */
  #electionsHere(): readonly GatewayElection[] {
    const { self, hasServices, hasNodeRole } = this.#deps;
    const all = this.elections();
    const hasOwnOffer = () => all.some(({ gateway }) => gateway.offer && this.#isOwnCluster(gateway.offer.cluster));
    const usesOffers = !hasServices && (!hasNodeRole(self) || hasOwnOffer());
    return all.filter(({ gateway }) => usesOffers || !gateway.offer);
  }

  #useOffers(elections: readonly GatewayElection[]): void {
    this.#offersUsed = elections.flatMap(({ gateway }) => (gateway.offer ? gateway : []));
    this.#deps.containerRoutes.offer(this.#offersUsed.map(({ network }) => formatCidr(network)));
  }

  async #removeBridged(): Promise<void> {
    this.#useOffers([]);
    if (this.#isUsed !== true) return;
    this.#applied = undefined;
    await this.#deps.platform.setAnonymousClient(this.#deps, []);
    await this.#deps.platform.removeGatewayRoutes(this.#deps.kernel);
    this.#plan = undefined;
    this.#address = undefined;
    await this.#deps.ingress.apply();
    this.#reportGateways([]);
    this.#isUsed = false;
  }

  /** In a routed mesh a host forwards only for its own containers, so no other host's announcement matters. */
  async #applyRouted(range: Cidr): Promise<void> {
    const { routes } = this.announcements.own();
    if (routes.length === 0 && this.#isUsed !== true) return;
    this.#isUsed = true;
    const forwarded = forwardedBy(routes, { range, ...(await this.#surroundings()) });
    // Containers must not reach weave's ports on other hosts: the control port, and the next two for the fast path and
    // the tunnels.
    const hostPorts = [0, 1, 2].map((offset) => this.#deps.port + offset).filter((port) => port <= 65_535);
    await this.#change(forwarded, async () => {
      if (routes.length > 0)
        await setRouteGuard(this.#deps.kernel, routedSubnetGuard(forwarded, formatCidr(range), hostPorts));
      await this.#deps.platform.setOutsideNetworks(forwarded);
      if (routes.length === 0) await removeRouteGuard(this.#deps.kernel);
    });
    this.#isUsed = routes.length > 0;
  }

  async #change(wanted: unknown, change: () => Promise<void>): Promise<void> {
    const text = JSON.stringify([wanted, this.#own?.asOf]);
    // Write nothing after `close`, because `weave reset` may be removing all of weave's state.
    if (text === this.#applied || this.#isClosed) return;
    this.#applied = undefined;
    await change();
    this.#applied = text;
  }

  async #surroundings(): Promise<HostEnvironment> {
    const { platform } = this.#deps;
    const asOf = this.#kernelChanges.get();
    const own =
      this.#own?.asOf === asOf
        ? this.#own
        : { asOf, addresses: await platform.ownIpv4Addresses(), networks: await platform.ownNetworks() };
    this.#own = own;
    const { peers } = this.#underlay.get() ?? this.#readUnderlay();
    return { networks: own.networks, addresses: own.addresses, peers };
  }

  #readUnderlay(): Underlay {
    const peers = [...new Set(this.#deps.underlayPeers())].toSorted().flatMap((text) => parseIpv4(text) ?? []);
    const underlay = { peers, nameServers: this.#deps.platform.nameServers() };
    this.#underlay.set(underlay);
    return underlay;
  }

  #hearsPeers(): boolean {
    return this.#deps.datapath.status().peers.some(({ heardMs }) => heardMs !== undefined && heardMs < heardWithinMs);
  }

  #reportGateways(elections: readonly GatewayElection[]): void {
    const gateways = new Map(elections.map(({ network, gateway }) => [destinationText(network), gateway.host]));
    for (const [network, host] of gateways) {
      if (this.#gateways.get(network) === host) continue;
      this.#deps.event(event("info", "route-gateway", { network, peer: this.#deps.host(host)?.id ?? host }));
    }
    this.#gateways = gateways;
  }

  #probeLater(): void {
    if (!this.#isClosed) this.#cancelProbe ??= this.#deps.clock.after(probeEveryMs, () => this.#probe());
  }

  /**
   * Runs one round of probes. Only networks with several gateways are probed. If there are none, the rounds stop until
   * the routes change.
   */
  #probe(): void {
    this.#cancelProbe = undefined;
    const contested = () => this.elections().filter(({ candidates }) => candidates.length > 1);
    const gateways = new Map<Ipv4, { isPresent: boolean }>();
    for (const { host, address } of contested().flatMap(({ candidates }) => candidates)) {
      if (host === this.#deps.self || gateways.size >= probedMax) continue;
      gateways.set(address, { isPresent: this.#deps.host(host)?.isAway === false });
    }
    this.#probes.send(gateways);
    if (gateways.size === 0) return;
    this.#claim(contested());
    this.#probeLater();
  }

  /**
   * Raises this host's term, which is its rank among gateways, for the routes that it has taken over. A host that hears
   * no other host claims nothing: it may itself be the one that failed, and the present gateway should then stay.
   */
  #claim(elections: readonly GatewayElection[]): void {
    const claims = elections.flatMap((election) => {
      const term = termToClaim(election, this.#deps.self, (host) => isPresent(this.#deps.peers()?.get(host)));
      return term === undefined ? [] : [{ network: election.network, term }];
    });
    const rounds = new Map<string, number>();
    for (const { network, term } of claims.length > 0 && this.#hearsPeers() ? claims : []) {
      const count = (this.#claimRounds.get(formatCidr(network)) ?? 0) + 1;
      if (count < claimAfterRounds) rounds.set(formatCidr(network), count);
      else
        this.announcements.setTerm(network, term).catch(({ message }: Error) => {
          this.#deps.event(event("warn", "route-not-claimed", { network: destinationText(network), reason: message }));
        });
    }
    this.#claimRounds = rounds;
  }
}
