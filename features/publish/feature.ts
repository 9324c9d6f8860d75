/**
 * `weave publish`: a host forwards its ports to containers on any host (features/publish/README.md#published-ports).
 */
import type { PublicationView } from "../../api/publish.ts";
import type { Feature } from "../feature.ts";
import { rivalsWarning } from "./binding.ts";
import { ClosedPorts } from "./closed-ports.ts";
import type { PublishFacts } from "./decision.ts";
import { publicationViews, publishHandlers } from "./handlers.ts";
import { type Publication, publishedPortsText } from "./ports.ts";
import { Publisher } from "./publisher.ts";
import { ReturnRoutes, type ReturnRoutesDeps } from "./return-routes.ts";

/** How often this host checks that the targets' hosts are up, so that a port soon leaves a dead replica. */
const checkHostsEveryMs = 5_000;

/**
 * Creates the feature. The router registers its `returnRoutes` as a separate feature, because that must begin earlier.
 */
export function publishFeature(deps: ReturnRoutesDeps): Feature & {
  readonly returnRoutes: ReturnRoutes;
  readonly publications: () => readonly PublicationView[];
  readonly facts: () => PublishFacts;
  readonly stored: () => readonly Publication[];
} {
  const publisher = new Publisher(deps);
  const closedPorts = new ClosedPorts(deps, publisher);
  const returnRoutes = new ReturnRoutes(deps, publisher, closedPorts.controller);
  const portWarnings = () =>
    [...publisher.problems()].flatMap(([publication, problem]) =>
      [problem, rivalsWarning(deps, publication)].flatMap((text) =>
        text ? `published port ${publishedPortsText(publication.hostPorts)} ${text}` : [],
      ),
    );
  return {
    name: "Published",
    returnRoutes,
    facts: () => publisher.facts(),
    stored: () => publisher.all,
    publications: () => publicationViews(deps, publisher),
    handlers: publishHandlers(deps, publisher, async () => {
      await publisher.applied();
      await closedPorts.controller.applied();
      await returnRoutes.tried();
    }),
    tasks: [{ everyMs: checkHostsEveryMs, run: async () => publisher.checkHosts() }],
    async begin() {
      await publisher.begin();
      // The launch does not wait, because the check enters each published container.
      void closedPorts.controller.start();
    },
    statusLine: () =>
      publisher.all.map(({ hostPorts, name }) => `${publishedPortsText(hostPorts)} to ${name}`).join(", ") || undefined,
    warningKind: "networks",
    warnings: portWarnings,
  };
}
