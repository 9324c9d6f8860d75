/**
 * Reads the routes that all hosts announce, and changes this host's routes and approvals. Each method that makes a
 * change returns false if there was nothing to change.
 */

import type { AnnouncedRouteName } from "../../api/announced-routes.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, formatCidr, formatIpv4, type Ipv4, isSameCidr } from "../../base/address.ts";
import { ignoring } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input } from "../../base/input.ts";
import { compare, maxOf } from "../../base/lists.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { covers, rangeOfCidr } from "../../ipam-crdt/range.ts";
import type { FeatureContext } from "../feature.ts";
import { type AnnouncedRoute, type Announcement, announcements, routesPerHostMax } from "./announcement.ts";
import { approvalsIn, type RouteApproval, routeApprovals, useApprovals } from "./approval.ts";
import { destinationsOverlap, destinationText, isDefaultRoute } from "./destinations.ts";
import type { Candidate } from "./election.ts";
import {
  type EvaluatedOffer,
  evaluateOffers,
  type Grant,
  grants,
  hasRange,
  isAccepted,
  isUsual,
  lacksGrant,
  partsInUse,
} from "./offers.ts";

type AnnouncementsDeps = Pick<FeatureContext, "self" | "values" | "watchValues" | "share" | "clusterOf">;

export interface HostRoute extends AnnouncedRoute {
  readonly host: PeerKey;
  readonly address: Ipv4 | undefined;
  /** Whether an admin has approved the route. For an offered Service range, whether hosts accept the offer. */
  readonly isApproved: boolean;
  readonly offer?: EvaluatedOffer;
}

export class Announcements {
  /** Changes whenever a shared value about routes does. */
  readonly revision: Input<unknown>;
  readonly #deps: AnnouncementsDeps;
  readonly #announced: ReturnType<typeof announcements.on>;
  readonly #approvals: ReturnType<typeof routeApprovals.on>;
  readonly #uses: ReturnType<typeof useApprovals.on>;
  readonly #grants: ReturnType<typeof grants.on>;
  /** Serializes changes, because each is a read-modify-write of this host's announcement. */
  readonly #serialize = oneAtATime();

  constructor(deps: AnnouncementsDeps) {
    this.#deps = deps;
    this.#announced = announcements.on(deps);
    this.#approvals = routeApprovals.on(deps);
    this.#uses = useApprovals.on(deps);
    this.#grants = grants.on(deps);
    const inputs = {
      announced: this.#announced.entries,
      approvals: this.#approvals.entries,
      uses: this.#uses.entries,
      grants: this.#grants.entries,
    };
    this.revision = derived(inputs, (values) => values);
  }

  own(): Announcement {
    return this.#announced.get({ host: this.#deps.self }) ?? { address: undefined, routes: [] };
  }

  /**
   * Returns this host's approved routes, and all Service ranges that it offers. A Service range needs no approval here,
   * because it gives access only to the cluster's Services.
   */
  ownApproved(): Announcement["routes"] {
    return this.own().routes.filter(({ network, services }) => services || this.#isApproved(this.#deps.self, network));
  }

  /**
   * Returns the routes of all hosts, except those that overlap the mesh's range. Returns none while the range is
   * unknown.
   */
  all(range: Cidr | undefined): readonly HostRoute[] {
    if (range === undefined) return [];
    const offers = this.offers(range);
    return this.#outside(range).flatMap((route): readonly HostRoute[] => {
      const { host, network, services } = route;
      if (services === undefined) return [{ ...route, isApproved: this.#isApproved(host, network) }];
      const offer = offers.find(
        (evaluated) => evaluated.cluster === this.#deps.clusterOf(host) && isTo(network)(evaluated),
      );
      return offer === undefined ? [] : [{ ...route, twoWay: false, isApproved: isAccepted(offer), offer }];
    });
  }

  /**
   * Returns the Service ranges that clusters offer, including refused ones. Offers of hosts that are not Kubernetes
   * nodes are ignored.
   */
  offers(range: Cidr | undefined): readonly EvaluatedOffer[] {
    const all = range === undefined ? [] : this.#outside(range).filter(({ network }) => !isDefaultRoute(network));
    const offered = all
      .toSorted((a, b) => compare(a.host, b.host))
      .flatMap(({ host, network, services }) => {
        const cluster = this.#deps.clusterOf(host);
        return services && cluster !== undefined ? { cluster, network, domain: services.domain } : [];
      });
    const routes = all.filter(({ host, network, services }) => !services && this.#isApproved(host, network));
    const granted = new Map(this.#grants.all().map(([{ id }, grant]) => [id, grant]));
    return evaluateOffers(
      offered,
      granted,
      routes.map(({ network }) => network),
    );
  }

  /** Replaces the Service ranges that this host offers for its Kubernetes cluster. */
  offer(ranges: readonly Cidr[], services: AnnouncedRoute["services"]): Promise<boolean> {
    return this.#change(({ address, routes }) => {
      const others = routes.filter((route) => !route.services && !ranges.some((range) => isTo(range)(route)));
      const termOf = (network: Cidr) => routes.find(isTo(network))?.term ?? 0;
      const offers = ranges.map((network) => ({ network, twoWay: false, term: termOf(network), services }));
      return { address, routes: [...offers, ...others] };
    });
  }

  /**
   * Records a grant for each Service range that hosts use now. A grant is an admin's record that reserves the range for
   * its cluster, so that another cluster's later offer cannot displace it.
   * @throws NOT_AN_ADMIN
   */
  async grantOffersInUse(range: Cidr): Promise<void> {
    const offers = this.offers(range);
    for (const offer of offers)
      if (lacksGrant(offer, this.#grants.get({ id: offer.cluster })))
        await this.#grant(offer.cluster, partsInUse(offers, offer.cluster));
  }

  /**
   * Approves an offered Service range for all nodes of its cluster, or revokes that approval. The approved range wins
   * over an overlapping range of another cluster.
   * @throws NOT_AN_ADMIN, ROUTE_REFUSED
   */
  async approveOffer(offer: EvaluatedOffer, range: Cidr | undefined, isApproved: boolean): Promise<boolean> {
    const { cluster, network } = offer;
    const facts = { network: formatCidr(network) };
    if (!isApproved && isUsual(network))
      throw apiError(
        "ROUTE_REFUSED",
        `${facts.network} does not require approval. Set services.offer=false in the cluster's Helm chart`,
        facts,
      );
    const wasApproved = hasRange(this.#grants.get({ id: cluster }), offer);
    // Another cluster's later approval may have displaced an approved range. Approving it again then makes it win.
    if (isApproved ? wasApproved && isAccepted(offer) : !wasApproved) return false;
    const { ranges, domain } = partsInUse(this.offers(range), cluster);
    const others = ranges.filter((granted) => !isSameCidr(granted, network));
    await this.#grant(cluster, { ranges: isApproved ? [network, ...others] : others, domain });
    return true;
  }

  async #grant(cluster: string, parts: Omit<Grant, "order">): Promise<void> {
    const order =
      maxOf(
        this.#grants.all().map(([, grant]) => grant.order),
        0,
      ) + 1;
    await this.#grants.set({ id: cluster }, { ...parts, order });
  }

  #outside(range: Cidr): readonly Omit<HostRoute, "isApproved">[] {
    return this.#announced
      .all()
      .flatMap(([{ host }, { address, routes }]) =>
        routes
          .filter(({ network }) => isDefaultRoute(network) || !destinationsOverlap(network, range))
          .map((route) => ({ ...route, host, address })),
      );
  }

  /**
   * Returns the approvals for subnets inside the mesh's range, which let a host's containers route for such a subnet.
   * No host announces these subnets.
   */
  approvedWithin(range: Cidr): readonly RouteApproval[] {
    return this.approvals().filter(({ network }) => covers(rangeOfCidr(range), rangeOfCidr(network)));
  }

  /** Returns all approvals by which an admin lets a host be the gateway of a network. */
  approvals(): readonly RouteApproval[] {
    return approvalsIn(this.#deps.values, routeApprovals);
  }

  /** Returns the DNS names that an approval gives to machines of its network, or none if the route is not approved. */
  namesOf({ host, network }: RouteApproval): readonly AnnouncedRouteName[] {
    return this.#approvals.get({ host, id: formatCidr(network) })?.names ?? [];
  }

  /** Returns all approvals by which an admin lets a confined host use the routes to a network. */
  uses(): readonly RouteApproval[] {
    return approvalsIn(this.#deps.values, useApprovals);
  }

  /**
   * Returns the routes that can be elected: those that are approved, and whose next hop belongs to the announcing host.
   */
  candidates({ range, addressOwners }: Pick<IpamStatus, "range" | "addressOwners">): readonly Candidate[] {
    return this.all(range).flatMap(({ isApproved, address, ...route }) =>
      isApproved && address !== undefined && addressOwners?.isOwner(route.host, formatIpv4(address)) === true
        ? [{ ...route, address }]
        : [],
    );
  }

  /** Announces a route of this host, and also approves it if this host is an admin. @throws ROUTE_REFUSED */
  async add(network: Cidr, twoWay: boolean): Promise<boolean> {
    const isFirst = !this.#isAnnounced(network);
    const isNew = await this.#change(({ address, routes }) => {
      if (routes.some((route) => isTo(network)(route) && route.twoWay === twoWay && !route.services))
        return { address, routes };
      const others = routes.filter((route) => !isTo(network)(route));
      const term = routes.find(isTo(network))?.term ?? (isFirst ? 1 : 0);
      return { address, routes: [...others, { network, twoWay, term }] };
    });
    return (await this.approve(this.#deps.self, network).catch(ignoring("NOT_AN_ADMIN"))) || isNew;
  }

  /**
   * Withdraws a route of this host, and also its approval if this host is an admin.
   * @throws ROUTE_UNKNOWN if this host has no record of the route, and the user probably means another route or host
   */
  async remove(network: Cidr): Promise<boolean> {
    const { self } = this.#deps;
    const isKnown =
      this.own().routes.some(isTo(network)) || this.#approvals.hasRecord({ host: self, id: formatCidr(network) });
    const hasSimilar = this.own().routes.length > 0 || this.#isAnnounced(network);
    if (!isKnown && hasSimilar) {
      const text = `this host does not announce ${destinationText(network)}. Run weave route ls to find the host that does, and run this command there`;
      throw apiError("ROUTE_UNKNOWN", text, { network: destinationText(network) });
    }
    if (!this.own().routes.some(isTo(network))) return false;
    await this.#change(({ address, routes }) => ({ address, routes: routes.filter((route) => !isTo(network)(route)) }));
    await this.revoke(self, network).catch(ignoring("NOT_AN_ADMIN")).catch(ignoring("ROUTE_UNKNOWN"));
    return true;
  }

  /**
   * Lets a host be the gateway of a network, even before it announces the route. If `names` is omitted, the approval
   * keeps its DNS names.
   * @throws NOT_AN_ADMIN
   */
  approve(host: PeerKey, network: Cidr, names = this.namesOf({ host, network })): Promise<boolean> {
    return this.#approvals.change({ host, id: formatCidr(network) }, names.length > 0 ? { names } : {});
  }

  /** Lets a confined host use the routes to a network. @throws NOT_AN_ADMIN */
  approveUse(host: PeerKey, network: Cidr): Promise<boolean> {
    return this.#uses.change({ host, id: formatCidr(network) }, {});
  }

  /**
   * Revokes a host's approval as a gateway, or with `isForUse` its approval to use the route.
   * @throws NOT_AN_ADMIN, ROUTE_UNKNOWN
   */
  async revoke(host: PeerKey, network: Cidr, isForUse = false): Promise<boolean> {
    const approvals = isForUse ? this.#uses : this.#approvals;
    const key = { host, id: formatCidr(network) };
    if (approvals.hasRecord(key)) return approvals.change(key, undefined);
    const text = `${destinationText(network)} is not approved for that host. See weave route ls`;
    throw apiError("ROUTE_UNKNOWN", text, { network: destinationText(network) });
  }

  /**
   * Announces this host's address on the mesh. Other hosts need it as the next hop before they can use this host's
   * routes.
   */
  setAddress(address: Ipv4): Promise<boolean> {
    return this.#change(({ routes }) => ({ address, routes }));
  }

  setTerm(network: Cidr, term: number): Promise<boolean> {
    return this.#change(({ address, routes }) => ({
      address,
      routes: routes.map((route) => (isTo(network)(route) ? { ...route, term } : route)),
    }));
  }

  #isAnnounced(network: Cidr): boolean {
    return this.#announced.all().some(([, { routes }]) => routes.some(isTo(network)));
  }

  #isApproved(host: PeerKey, network: Cidr): boolean {
    return this.#approvals.get({ host, id: formatCidr(network) }) !== undefined;
  }

  /** @throws ROUTE_REFUSED */
  #change(changed: (own: Announcement) => Announcement): Promise<boolean> {
    return this.#serialize(async () => {
      const key = { host: this.#deps.self };
      const value = changed(this.own());
      const surplus = value.routes[routesPerHostMax];
      if (surplus !== undefined) {
        const text = `this host can announce at most ${routesPerHostMax} routes. Combine some of them into a larger range`;
        throw apiError("ROUTE_REFUSED", text, { network: destinationText(surplus.network) });
      }
      return !this.#announced.has(key, value) && this.#announced.change(key, value);
    });
  }
}

function isTo(network: Cidr): (route: Pick<AnnouncedRoute, "network">) => boolean {
  return (route) => isSameCidr(route.network, network);
}
