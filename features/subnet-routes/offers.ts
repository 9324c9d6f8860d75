/**
 * Decides which offers of Services count (decision 0128). An *offer* is a route that the nodes of a cluster announce for its Service
 * range. Nodes may be hostile, so only an admin's *grant* and the cluster's signed name rank it. All hosts get the same result. Pure.
 */
import * as v from "valibot";
import { serviceRangesMax, usualServiceRanges } from "../../api/announced-routes.ts";
import { type Parsed, subnet, wholeNumber } from "../../api/schema.ts";
import { type Cidr, formatCidr, isSameCidr, parseCidr } from "../../base/address.ts";
import { covers, rangeOf } from "../../ipam-crdt/range.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { overlap } from "./destinations.ts";

const usualRanges = usualServiceRanges.map((text) => parseCidr(text) as Cidr);

/** The parts of a cluster's offer that an admin has approved, or has seen in use. Of two grants that conflict, the later one holds. */
export type Grant = Parsed<typeof Grant>;
const Grant = v.object({
  order: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  ranges: validItems(subnet, serviceRangesMax),
  domain: v.optional(v.string()),
});

/** By the cluster's name. */
export const grants = new SharedValue({
  name: "services/NAME",
  schema: Grant,
  toJson: (grant) => ({ ...grant, ranges: grant.ranges.map(formatCidr) }),
});

/** A range as one node announces it. */
export interface Offer {
  readonly cluster: string;
  readonly network: Cidr;
  readonly domain: string;
}

export interface JudgedOffer extends Offer {
  readonly needsApproval: boolean;
  /** Why hosts do not use the range, with the remedy. */
  readonly refusal: string | undefined;
  /** Why hosts use the range, but do not forward the domain. */
  readonly domainRefusal: string | undefined;
}

/**
 * Returns one result for each cluster and range. `all`: in an order on which all hosts agree; a cluster's first domain counts.
 * `routes`: the approved routes, without `default`.
 */
export function judgeOffers(
  all: readonly Offer[],
  granted: ReadonlyMap<string, Grant>,
  routes: readonly Cidr[],
): readonly JudgedOffer[] {
  const offers = [...Map.groupBy(all, ({ cluster }) => cluster).values()].flatMap(distinctRanges);
  const ranked = <One extends Offer>(some: readonly One[], has: (grant: Grant, offer: Offer) => boolean) => {
    const rank = (offer: Offer, grant = granted.get(offer.cluster)) => (grant && has(grant, offer) ? grant.order : -1);
    return some.toSorted((a, b) => rank(b) - rank(a) || Number(a.cluster > b.cluster) - Number(a.cluster < b.cluster));
  };
  const accepted: Offer[] = [];
  const judged = ranked(offers, hasRange).map((offer) => {
    const needsApproval = !isUsual(offer.network) && !hasRange(granted.get(offer.cluster), offer);
    const refusal = refusalOf(offer, accepted, routes);
    if (refusal === undefined && !needsApproval) accepted.push(offer);
    return { ...offer, needsApproval, refusal };
  });
  const byDomain = ranked(accepted, (grant, { domain }) => grant.domain === domain);
  return judged.map((offer) => {
    const { cluster } = byDomain.find(({ domain }) => domain === offer.domain) ?? offer;
    const reason = `names in ${offer.domain} belong to the cluster ${cluster}. Set the chart's services.domain, and let the cluster's DNS serve that domain`;
    return { ...offer, domainRefusal: cluster === offer.cluster ? undefined : reason };
  });
}

export const isAccepted = ({ needsApproval, refusal }: JudgedOffer): boolean => !needsApproval && refusal === undefined;

/** Why hosts do not use a part of the offer, with the remedy. `node`: the id of one that announces it. */
export function problemOf(offer: JudgedOffer, node: string): string | undefined {
  const approval = `an admin must approve the range: weave route approve ${formatCidr(offer.network)} ${node}`;
  return offer.refusal ?? (offer.needsApproval ? approval : offer.domainRefusal);
}

/** The parts of a cluster's offer that hosts use now. */
export function partsInUse(judged: readonly JudgedOffer[], cluster: string): Omit<Grant, "order"> {
  const accepted = judged.filter((offer) => offer.cluster === cluster && isAccepted(offer));
  const domain = accepted.find(({ domainRefusal }) => domainRefusal === undefined)?.domain;
  return { ranges: accepted.map(({ network }) => network), domain };
}

/** Whether the cluster uses a range or a domain that its grant lacks, so that a later offer could displace it. */
export function lacksGrant(offer: JudgedOffer, grant: Grant | undefined): boolean {
  const lacksDomain = offer.domainRefusal === undefined && grant?.domain !== offer.domain;
  return isAccepted(offer) && (!hasRange(grant, offer) || lacksDomain);
}

export function hasRange(grant: Grant | undefined, { network }: Pick<Offer, "network">): boolean {
  return grant?.ranges.some((one) => isSameCidr(one, network)) === true;
}

export function isUsual(network: Cidr): boolean {
  return usualRanges.some((usual) => covers(rangeOf(usual), rangeOf(network)));
}

/** `offers`: of one cluster. */
function distinctRanges(offers: readonly Offer[]): readonly Offer[] {
  const { cluster, domain } = offers[0] as Offer;
  const networks = new Map(offers.map(({ network }) => [formatCidr(network), network]));
  return [...networks.values()].slice(0, serviceRangesMax).map((network) => ({ cluster, network, domain }));
}

function refusalOf({ cluster, network }: Offer, accepted: readonly Offer[], routes: readonly Cidr[]) {
  const route = routes.find((one) => overlap(one, network));
  if (route !== undefined)
    return `it overlaps the route to ${formatCidr(route)}. Remove that route, or make it smaller`;
  const rival = accepted.find((one) => one.cluster !== cluster && overlap(one.network, network));
  if (rival === undefined) return undefined;
  return `it overlaps the Services of the cluster ${rival.cluster} at ${formatCidr(rival.network)}. Only one of the two can offer its Services`;
}
