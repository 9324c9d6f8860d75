/**
 * Decides which offers of Kubernetes Services hosts use (features/subnet-routes/README.md#routes-to-services). An
 * *offer* is a route that the nodes of a cluster announce for its Service range. A *grant* is an admin's record that
 * reserves ranges and a DNS domain for a cluster. Nodes may be hostile, so offers are ranked only by their grants and
 * by the cluster's signed name. All hosts get the same result. Pure.
 */

import * as v from "valibot";
import { serviceRangesMax, usualServiceRanges } from "../../api/announced-routes.ts";
import { type Parsed, subnet } from "../../api/schema.ts";
import { type Cidr, formatCidr, isSameCidr, parseCidr } from "../../base/address.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import { compare } from "../../base/lists.ts";
import { covers, rangeOfCidr } from "../../ipam-crdt/range.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { destinationsOverlap } from "./destinations.ts";

const usualRanges = usualServiceRanges.map((text) => parseCidr(text) as Cidr);

/**
 * The Service ranges and DNS domain of a cluster that an admin has approved, or has seen in use. If two grants
 * conflict, the one with the higher `order` wins.
 */
export type Grant = Parsed<typeof Grant>;
const Grant = v.object({
  order: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  ranges: validItems(subnet, serviceRangesMax),
  domain: v.optional(v.string()),
});

/** For each cluster, the Service ranges and DNS domain that admins have reserved for it. NAME is the cluster's name. */
export const grants = new SharedValue({
  name: "services/NAME",
  restricts: "routes",
  schema: Grant,
  toJson: (grant) => ({ ...grant, ranges: grant.ranges.map(formatCidr) }),
});

/** A cluster's Service range and DNS domain, as one of its nodes announces them. */
export interface Offer {
  readonly cluster: string;
  readonly network: Cidr;
  readonly domain: string;
}

export interface EvaluatedOffer extends Offer {
  readonly needsApproval: boolean;
  /** Why hosts do not use the range, with the remedy. Undefined if the range has no conflict. */
  readonly refusal: string | undefined;
  /**
   * Why hosts do not forward DNS queries for the domain, even if they use the range. Undefined if it has no conflict.
   */
  readonly domainRefusal: string | undefined;
}

/**
 * Resolves conflicts between offers, and returns one result for each cluster and range. `all` must be in the same order
 * on all hosts, because each cluster gets the domain of its first offer. `granted` holds the grants by cluster, and
 * `routes` the approved routes except `default`.
 */
export function evaluateOffers(
  all: readonly Offer[],
  granted: ReadonlyMap<string, Grant>,
  routes: readonly Cidr[],
): readonly EvaluatedOffer[] {
  const offers = [...Map.groupBy(all, ({ cluster }) => cluster).values()].flatMap(distinctRanges);
  const ranked = <Item extends Offer>(items: readonly Item[], has: (grant: Grant, offer: Offer) => boolean) => {
    const rank = (offer: Offer) => {
      const grant = granted.get(offer.cluster);
      return grant && has(grant, offer) ? grant.order : -1;
    };
    return items.toSorted((a, b) => rank(b) - rank(a) || compare(a.cluster, b.cluster));
  };
  const accepted: Offer[] = [];
  const evaluated = ranked(offers, hasRange).map((offer) => {
    const needsApproval = !isUsual(offer.network) && !hasRange(granted.get(offer.cluster), offer);
    const refusal = refusalOf(offer, accepted, routes);
    if (refusal === undefined && !needsApproval) accepted.push(offer);
    return { ...offer, needsApproval, refusal };
  });
  const byDomain = ranked(accepted, (grant, { domain }) => grant.domain === domain);
  return evaluated.map((offer) => {
    const { cluster } = byDomain.find(({ domain }) => domain === offer.domain) ?? offer;
    const reason = `names in ${offer.domain} belong to cluster ${cluster}. Set services.domain in the Helm chart, and configure the cluster's DNS to serve that domain`;
    return { ...offer, domainRefusal: cluster === offer.cluster ? undefined : reason };
  });
}

export const isAccepted = ({ needsApproval, refusal }: EvaluatedOffer): boolean =>
  !needsApproval && refusal === undefined;

/**
 * Returns why hosts do not use the offer's range or domain, with the remedy, or undefined if they use both. `node` is
 * the id of a host that announces the offer.
 */
export function offerProblem(offer: EvaluatedOffer, node: string): string | undefined {
  const approval = `an admin must approve the range: weave route approve ${node} ${formatCidr(offer.network)}`;
  return offer.refusal ?? (offer.needsApproval ? approval : offer.domainRefusal);
}

/** Returns the ranges and the domain of a cluster's offer that hosts use now. */
export function partsInUse(evaluated: readonly EvaluatedOffer[], cluster: string): Omit<Grant, "order"> {
  const accepted = evaluated.filter((offer) => offer.cluster === cluster && isAccepted(offer));
  const domain = accepted.find(({ domainRefusal }) => domainRefusal === undefined)?.domain;
  return { ranges: accepted.map(({ network }) => network), domain };
}

/**
 * Whether the cluster uses a range or a domain that no admin has reserved for it, so that a later offer could displace
 * it.
 */
export function lacksGrant(offer: EvaluatedOffer, grant: Grant | undefined): boolean {
  const lacksDomain = offer.domainRefusal === undefined && grant?.domain !== offer.domain;
  return isAccepted(offer) && (!hasRange(grant, offer) || lacksDomain);
}

export function hasRange(grant: Grant | undefined, { network }: Pick<Offer, "network">): boolean {
  return grant?.ranges.some((range) => isSameCidr(range, network)) === true;
}

/** Whether the network is within a default Service range of kubeadm or k3s. Such an offer needs no approval. */
export function isUsual(network: Cidr): boolean {
  return usualRanges.some((usual) => covers(rangeOfCidr(usual), rangeOfCidr(network)));
}

/** Removes duplicate ranges from the offers of one cluster, and gives all of them the first offer's domain. */
function distinctRanges(offers: readonly Offer[]): readonly Offer[] {
  const { cluster, domain } = offers[0] as Offer;
  const networks = new Map(offers.map(({ network }) => [formatCidr(network), network]));
  return [...networks.values()].slice(0, serviceRangesMax).map((network) => ({ cluster, network, domain }));
}

function refusalOf({ cluster, network }: Offer, accepted: readonly Offer[], routes: readonly Cidr[]) {
  const route = routes.find((destination) => destinationsOverlap(destination, network));
  if (route !== undefined) return `it overlaps the route to ${formatCidr(route)}. Remove that route or make it smaller`;
  const rival = accepted.find((offer) => offer.cluster !== cluster && destinationsOverlap(offer.network, network));
  if (rival === undefined) return undefined;
  return `it overlaps the Services of cluster ${rival.cluster} at ${formatCidr(rival.network)}. Only one of the two clusters can offer its Services`;
}
