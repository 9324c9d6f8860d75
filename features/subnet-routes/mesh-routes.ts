/**
 * The router's module for routes: derives the kernel's state from the announcements and the gateways that answer. A
 * host whose mesh has no routes starts no program, and has no rule for them.
 */

import { type Cidr, cidrContains, formatCidr, formatIpv4, type Ipv4, parseIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import { setOutsideNetworks } from "../../datapath/kernel/routed.ts";
import type { Attachment } from "../../host/attachment.ts";
import { overlayBridge } from "../../host/bridge.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import type { Task } from "../../host/periodic.ts";
import { ipv4NameServers } from "../../host/resolved.ts";
import { ownIpv4Addresses, ownNetworks } from "../../host/route.ts";
import { coalesced } from "../../host/serialize.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import type { HostAddress } from "../containers/host-address.ts";
import type { HostRoutes } from "../containers/host-routes.ts";
import type { Destinations, Ingress } from "../containers/ingress.ts";
import { isNetwork } from "../containers/ingress-rules.ts";
import type { FeatureContext } from "../feature.ts";
import { type AcceptanceReason, AcceptedRoutes, whyUnaccepted } from "./accepted-routes.ts";
import { Announcements, type HostRoute } from "./announcements.ts";
import { clientAddress, setAnonymousClient } from "./anonymous-client.ts";
import { destinationText, isDefault, overlap } from "./destinations.ts";
import { type Candidate, type Election, elect, limitWarnings, probedMax, termToClaim } from "./election.ts";
import { removeGatewayRoutes, setGatewayRoutes } from "./gateway-routes.ts";
import { isAccepted, problemOf } from "./offers.ts";
import { conflictOf, exitAddressesOf, forwardedBy, planOf, type Surroundings } from "./plan.ts";
import type { RoutedPod } from "./pod-routes.ts";
import { Probes, probeByTcp, probeEveryMs } from "./probes.ts";
import { hasRouteGuard, removeRouteGuard, routedGuard, setRouteGuard } from "./route-guard.ts";

/** The access to the kernel in a bridged mesh, beside `FeatureContext.kernel`. A simulator has its own. */
export const routesKernel = {
  hasRouteGuard,
  setGatewayRoutes,
  removeGatewayRoutes,
  setAnonymousClient,
  ownNetworks,
  ownIpv4Addresses,
  nameServers: ipv4NameServers,
  probe: probeByTcp,
};
export type RoutesKernel = typeof routesKernel;

export interface MeshRoutesDeps extends FeatureContext {
  /** Its guard reads `destinations`. */
  readonly ingress: Pick<Ingress, "apply" | "originsOf">;
  readonly hostAddress: Pick<HostAddress, "take" | "isNeededByRoutes">;
  readonly containerRoutes: Pick<HostRoutes, "offer">;
  readonly machine: RoutesKernel;
  /** Weave is the pod network of this Kubernetes node. */
  readonly isNode: boolean;
  /** The host is a Kubernetes node, also beside another pod network. */
  readonly hasServices: boolean;
}

/** The plan avoids the underlay addresses of peers. */
const peersEveryMs = 5_000;
/** A gateway that was cut off hears some hosts before others. It claims a route only after this many rounds of probes. */
const claimAfterRounds = 6;
/** Other hosts probe each gateway twice a second, and this host gets a report of it once a second. */
const heardWithinMs = 2_500;

/** Whether the host's root has yet to agree to an address on the mesh (host-address.ts). */
export const isAddressRefused = (error: unknown): boolean =>
  error instanceof WeaveError && error.code === "EXPOSE_REFUSED";

export class MeshRoutes {
  readonly name = "Routes";
  readonly warningKind = "networks";
  readonly tasks: readonly Task[] = [
    {
      everyMs: peersEveryMs,
      run: async () => {
        this.#peers = undefined;
        if (this.#isUsed !== false) await this.reconcile();
      },
    },
  ];
  readonly announcements: Announcements;
  readonly accepted: AcceptedRoutes;
  readonly #deps: MeshRoutesDeps;
  readonly #probes: Probes;
  #cancelProbe: (() => void) | undefined;
  #isRunning = false;
  /** Whether the kernel may have state for routes. Undefined: not checked yet. */
  #isUsed: boolean | undefined;
  /** The state in the kernel, as JSON. Undefined: unknown. */
  #applied: string | undefined;
  /** This host's address when other programs' firewalls were last opened for routes. */
  #address: Ipv4 | undefined;
  #networks: readonly Cidr[] | undefined;
  /** They are read together with `#networks`. */
  #addresses: readonly Ipv4[] = [];
  #peers: readonly Ipv4[] | undefined;
  /** By network, as of the last change of the kernel. */
  #gateways: ReadonlyMap<string, PeerKey> = new Map();
  /** By network, the consecutive rounds in which this host could have claimed it. */
  #claimRounds: ReadonlyMap<string, number> = new Map();
  #failure: string | undefined;
  /** The offers that this host and its containers use. */
  #offersUsed: readonly Candidate[] = [];
  /** As last logged. */
  #offerWarnings: readonly string[] = [];

  constructor(deps: MeshRoutesDeps) {
    this.#deps = deps;
    this.#probes = new Probes(deps.machine.probe);
    this.announcements = new Announcements(deps);
    this.accepted = new AcceptedRoutes(deps.store);
  }

  /** Brings the kernel up to date. @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED, the errors of an allocation */
  readonly apply = coalesced(async () => {
    const { range, mode } = this.#deps.ipam();
    if (!this.#isRunning || range === undefined) return;
    this.#isUsed ??= await this.#deps.machine.hasRouteGuard();
    await (mode === "routed" ? this.#applyRouted(range) : this.#applyBridged(range));
    this.#failure = undefined;
  });

  /** The same, but reports a failure. The task tries again. */
  reconcile(): Promise<void> {
    return this.apply().catch(({ message }: Error) => {
      if (message !== this.#failure) this.#deps.event(event("warn", "routes-not-applied", { reason: message }));
      this.#failure = message;
      this.#applied = undefined;
    });
  }

  /** Does not wait: the address may have to come from another host. */
  begin(): void {
    const usersNow = () => JSON.stringify([this.#users(), this.#pods()]);
    let users = usersNow();
    this.#deps.endpoints.watch(() => {
      const before = users;
      users = usersNow();
      if (users !== before) void this.reconcile();
    });
    this.#isRunning = true;
    void this.reconcile();
    this.#deps.kernel.watch((changed) => this.#hostChanged(changed));
  }

  /** The plan depends on the host's own networks. */
  async #hostChanged({ host, rules }: KernelChanges): Promise<void> {
    if (this.#isUsed === false || !(host || rules)) return;
    this.#applied = undefined;
    this.#networks = undefined;
    await this.reconcile();
  }

  update(names: ReadonlySet<string>): void {
    if (this.announcements.update(names)) void this.reconcile();
  }

  ownersChanged(): void {
    void this.reconcile();
  }

  /** An admin may have confined this host, or ejected a node. */
  membersChanged(): void {
    if (this.#isUsed || this.announcements.all(this.#deps.ipam().range).length > 0) void this.reconcile();
  }

  /** No packet of the container may take another way. @throws as `apply` */
  async prepare({ routes, podRoutes }: Attachment): Promise<void> {
    if (routes || podRoutes) await this.apply();
  }

  warnings(): readonly string[] {
    const failures = this.#failure === undefined ? [] : [`cannot apply the routes of weave route: ${this.#failure}`];
    return [...failures, ...this.#offerWarnings, ...limitWarnings(this.#candidates(), this.#deps.self)];
  }

  /** The addresses of the clusters' DNS servers, by zone. Only the zone of Services is forwarded: a node could name `printer.local`. */
  resolvers(): ReadonlyMap<string, string> {
    return new Map(
      this.#offersUsed.flatMap(({ network, services, offer }) =>
        services && offer && offer.domainRefusal === undefined && cidrContains(network, services.resolver)
          ? [[`svc.${offer.domain}`, formatIpv4(services.resolver)]]
          : [],
      ),
    );
  }

  /** The offers that count, and this node's anonymous client. */
  services() {
    const offers = this.announcements.offers(this.#deps.ipam().range).filter(isAccepted);
    return { offers, client: clientAddress(this.#deps) };
  }

  close(): void {
    this.#isRunning = false;
    this.#cancelProbe?.();
  }

  elections(): readonly Election[] {
    return elect(this.#candidates(), (candidate) => this.answers(candidate));
  }

  #candidates(): readonly Candidate[] {
    return this.announcements.candidates(this.#deps.ipam()).filter(({ network }) => this.mayUse(network));
  }

  /** Whether other hosts accept this host's packets for a part of the route (route-access.ts). */
  mayUse(route: Cidr): boolean {
    if (this.#deps.confinement() === undefined) return true;
    const approved = [
      ...this.announcements.uses().filter(({ host }) => host === this.#deps.self),
      ...this.announcements.own().routes,
    ];
    return approved.some(({ network }) => overlap(network, route) && (isDefault(route) || !isDefault(network)));
  }

  answers({ host, address }: Pick<Candidate, "host" | "address">): boolean {
    return host === this.#deps.self || this.#probes.answers(address);
  }

  /** The addresses to which this host forwards. A container can choose its next hop itself, so the gateway checks the approval too. */
  async destinations(): Promise<Destinations> {
    const routes = this.announcements.ownApproved();
    const { range } = this.#deps.ipam();
    if (routes.length === 0 || range === undefined)
      return { announced: [], twoWay: [], sites: [], approved: [], exitAddresses: [] };
    const place = { range, ...(await this.#surroundings()) };
    const twoWay = routes.filter((route) => route.twoWay);
    const approved = routes.filter(({ services }) => !services);
    const sites = routes.filter(({ network }) => !isDefault(network));
    return {
      announced: forwardedBy(routes, place),
      twoWay: forwardedBy(twoWay, place),
      sites: forwardedBy(sites, place),
      approved: forwardedBy(approved, place),
      exitAddresses: exitAddressesOf(routes, place),
    };
  }

  /** The host's own network, as last read, that keeps it from using a route. An offer must not draw its DNS queries either. */
  conflictOf(network: Cidr, isOffer: boolean): Cidr | undefined {
    const servers = isOffer ? this.#deps.machine.nameServers() : [];
    const own = servers.map((address) => ({ address, prefixLength: 32 }));
    return conflictOf(network, { networks: [...(this.#networks ?? []), ...own] });
  }

  /** Returns a function that says why a route waits for this host's root. It keeps the host's facts as they are now. */
  acceptanceCheck(): (route: Cidr) => AcceptanceReason | undefined {
    const { machine, confinement, members } = this.#deps;
    // Only a confined host can have a limit, and `members` costs O(hosts).
    const hasLimit = confinement() !== undefined && members().limit !== undefined;
    const facts = { accepted: this.accepted.all(), nameServers: machine.nameServers(), hasLimit };
    return (route) => whyUnaccepted(route, facts);
  }

  /** The addresses of the containers that use routes, floating ones too. */
  #users(): readonly Ipv4[] {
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

  async #applyBridged(range: Cidr): Promise<void> {
    const own = this.announcements.own();
    const isNeeded = own.routes.length + this.#electionsHere().length + this.#users().length + this.#pods().length > 0;
    const isAllowed = grantsDefaultNetwork(this.#deps.confinement());
    this.#deps.hostAddress.isNeededByRoutes = isNeeded;
    await this.#reviewOffers(range);
    if (!isNeeded || !isAllowed) return this.#removeBridged();
    this.#isUsed = true;
    const { address } = await this.#takeAddress();
    const surroundings = await this.#surroundings();
    const whyWaiting = this.acceptanceCheck();
    // All containers get the route of an offer without asking for it, so they follow their host.
    const elections = this.#electionsHere().filter(
      ({ network, gateway }) => !(gateway.offer && (this.conflictOf(network, true) || whyWaiting(network))),
    );
    const plan = planOf({
      ...surroundings,
      self: this.#deps.self,
      range,
      address,
      own: own.routes,
      elections,
      unaccepted: elections.flatMap(({ network }) => (whyWaiting(network) ? network : [])),
      containers: this.#users(),
      pods: this.#deps.isNode ? this.#pods() : undefined,
      // A routing rule for a network of `--from` would also take the host's own replies from its address in that network.
      origins: this.#deps.ingress.originsOf(overlayBridge).filter((origin) => !isNetwork(origin)),
    });
    await this.#change([plan, this.announcements.ownApproved()], async () => {
      await this.#deps.ingress.apply();
      await this.#deps.machine.setGatewayRoutes(this.#deps.kernel, plan);
      const offered = own.routes.flatMap(({ network, services }) => (services ? network : []));
      await this.#deps.machine.setAnonymousClient(this.#deps, offered);
    });
    this.#useOffers(elections);
    if (address !== this.#address) await this.#deps.allowForwarding();
    this.#address = address;
    this.#reportGateways(this.elections());
    if (own.routes.length > 0 && own.address !== address) await this.announcements.setAddress(address);
    this.#probeLater();
  }

  /** The routes need the address as their source. So they go when root no longer accepts the mesh's range. */
  async #takeAddress(): Promise<Cidr> {
    try {
      return await this.#deps.hostAddress.take();
    } catch (error) {
      if (isAddressRefused(error) && this.#address !== undefined) await this.#removeBridged();
      // The task must go on trying.
      this.#isUsed = true;
      throw error;
    }
  }

  /** A node leaves all Service addresses to its kube-proxy: its own cluster's range may be the same as an offered one. */
  #electionsHere(): readonly Election[] {
    return this.elections().filter(({ gateway }) => !(gateway.offer && this.#deps.hasServices));
  }

  #useOffers(elections: readonly Election[]): void {
    this.#offersUsed = elections.flatMap(({ gateway }) => (gateway.offer ? gateway : []));
    this.#deps.containerRoutes.offer(this.#offersUsed.map(({ network }) => formatCidr(network)));
  }

  /** A node reports the problems of its cluster's offer. An admin reports those of all clusters, and grants the offers in use. */
  async #reviewOffers(range: Cidr): Promise<void> {
    const { self, isAdmin, host } = this.#deps;
    const routes = this.announcements.all(range).filter((route) => route.host === self || isAdmin(self));
    const warnings = [...Map.groupBy(routes, ({ offer }) => offer)].flatMap(([offer, nodes]) => {
      const node = (nodes[0] as HostRoute).host;
      const problem = offer && problemOf(offer, host(node)?.id ?? node);
      return offer && problem
        ? `the cluster ${offer.cluster} offers Services at ${formatCidr(offer.network)}, but ${problem}`
        : [];
    });
    for (const reason of warnings)
      if (!this.#offerWarnings.includes(reason)) this.#deps.event(event("warn", "offer-refused", { reason }));
    this.#offerWarnings = warnings;
    if (isAdmin(self)) await this.announcements.grantOffersInUse(range).catch(() => ignoreError("grant-is-retried"));
  }

  async #removeBridged(): Promise<void> {
    this.#useOffers([]);
    if (this.#isUsed !== true) return;
    this.#applied = undefined;
    await this.#deps.machine.setAnonymousClient(this.#deps, []);
    await this.#deps.machine.removeGatewayRoutes(this.#deps.kernel);
    this.#address = undefined;
    await this.#deps.ingress.apply();
    this.#reportGateways([]);
    this.#networks = undefined;
    this.#peers = undefined;
    this.#isUsed = false;
  }

  /** In a routed mesh a host forwards only for its own containers, so no other host's announcement matters. */
  async #applyRouted(range: Cidr): Promise<void> {
    const { routes } = this.announcements.own();
    if (routes.length === 0 && this.#isUsed !== true) return;
    this.#isUsed = true;
    const forwarded = forwardedBy(routes, { range, ...(await this.#surroundings()) });
    // The control port, and those of the fast path and the tunnels. Containers must not reach them.
    const hostPorts = [0, 1, 2].map((offset) => this.#deps.port + offset).filter((port) => port <= 65_535);
    await this.#change(forwarded, async () => {
      if (routes.length > 0) await setRouteGuard(routedGuard(forwarded, formatCidr(range), hostPorts));
      await setOutsideNetworks(forwarded);
      if (routes.length === 0) await removeRouteGuard();
    });
    this.#isUsed = routes.length > 0;
    if (routes.length === 0) this.#networks = undefined;
  }

  async #change(wanted: unknown, change: () => Promise<void>): Promise<void> {
    const text = JSON.stringify(wanted);
    // After `close`, `weave reset` may be removing everything.
    if (text === this.#applied || !this.#isRunning) return;
    this.#applied = undefined;
    await change();
    this.#applied = text;
  }

  async #surroundings(): Promise<Surroundings> {
    if (this.#networks === undefined) this.#addresses = await this.#deps.machine.ownIpv4Addresses();
    this.#networks ??= await this.#deps.machine.ownNetworks();
    this.#peers ??= [...new Set(this.#deps.underlayPeers())].toSorted().flatMap((text) => parseIpv4(text) ?? []);
    return { networks: this.#networks, addresses: this.#addresses, peers: this.#peers };
  }

  #hearsPeers(): boolean {
    return this.#deps.datapath.status().peers.some(({ heardMs }) => heardMs !== undefined && heardMs < heardWithinMs);
  }

  #reportGateways(elections: readonly Election[]): void {
    const gateways = new Map(elections.map(({ network, gateway }) => [destinationText(network), gateway.host]));
    for (const [network, host] of gateways) {
      if (this.#gateways.get(network) === host) continue;
      this.#deps.event(event("info", "route-gateway", { network, peer: this.#deps.host(host)?.id ?? host }));
    }
    this.#gateways = gateways;
  }

  #probeLater(): void {
    if (this.#isRunning) this.#cancelProbe ??= this.#deps.clock.after(probeEveryMs, () => this.#probe());
  }

  /** One round. Only networks with several gateways need probes; without any, the rounds end until the next change. */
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
    const elections = contested();
    if (elections.some(({ network, gateway }) => this.#gateways.get(destinationText(network)) !== gateway.host))
      void this.reconcile();
    this.#claim(elections);
    this.#probeLater();
  }

  /** A host that hears no other host may be the one that failed. It claims nothing, so that the gateway stays. */
  #claim(elections: readonly Election[]): void {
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
