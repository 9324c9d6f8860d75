/**
 * Reviews the Service ranges that Kubernetes clusters offer (features/subnet-routes/README.md#routes-to-services). A
 * node warns if hosts do not use its own cluster's offer. An admin warns for all clusters, and also reserves the ranges
 * in use for their clusters.
 */
import { isDeepStrictEqual } from "node:util";
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { derived } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import type { FeatureContext } from "../feature.ts";
import type { Announcements, HostRoute } from "./announcements.ts";
import { offerProblem } from "./offers.ts";

export class OfferReview {
  readonly controller: Controller;
  /** The present warnings. They are kept so that each is logged only once. */
  warnings: readonly string[] = [];
  readonly #deps: FeatureContext;
  readonly #announcements: Announcements;

  constructor(deps: FeatureContext, announcements: Announcements) {
    this.#deps = deps;
    this.#announcements = announcements;
    const { owners, members } = deps.revisions;
    // A routed mesh has no gateways, and so no offers.
    const readRange = () => (deps.ipam().mode === "routed" ? undefined : deps.ipam().range);
    this.controller = deps.controllers.add({
      name: "the Service range reservations",
      warningKind: "networks",
      inputs: { range: derived({ owners }, readRange, isDeepStrictEqual), members, offers: announcements.revision },
      apply: ({ range }) => range && this.#review(range),
    });
  }

  async #review(range: Cidr): Promise<void> {
    const { self, isAdmin, host } = this.#deps;
    const routes = this.#announcements.all(range).filter((route) => route.host === self || isAdmin(self));
    const warnings = [...Map.groupBy(routes, ({ offer }) => offer)].flatMap(([offer, nodes]) => {
      const node = (nodes[0] as HostRoute).host;
      const problem = offer && offerProblem(offer, host(node)?.id ?? node);
      return offer && problem
        ? `cluster ${offer.cluster} offers Services at ${formatCidr(offer.network)}, but ${problem}`
        : [];
    });
    for (const reason of warnings)
      if (!this.warnings.includes(reason)) this.#deps.event(event("warn", "offer-refused", { reason }));
    this.warnings = warnings;
    if (isAdmin(self)) await this.#announcements.grantOffersInUse(range);
  }
}
