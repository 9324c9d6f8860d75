/** Reports what weakens the confinement of hosts. */
import * as v from "valibot";
import { formatCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { shortId } from "../../mesh/members/invitation.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { NameIndex } from "../dns/name-index.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { lanPorts } from "../lan/settings.ts";
import { isNetworkName } from "../networks/network.ts";
import { SharedValue } from "../shared-value.ts";
import { announcements } from "../subnet-routes/announcement.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import { type ConfinementFacts, confinementGaps } from "./gaps.ts";
import { sharedNameWarnings } from "./shared-names.ts";

/** Exists while the host runs with `--fast-path trusted=`. Only warnings depend on it. */
export const trustedUnderlays = new SharedValue({
  name: "KEY/trusts-underlay",
  schema: v.object({}),
  isWithin: () => true,
});

interface Deps extends FeatureContext {
  readonly directory: DirectoryView;
  readonly index: Pick<NameIndex, "winnersOf">;
  readonly trustsUnderlay: boolean;
}

export function confinementFeature(deps: Deps): Feature {
  const shared = trustedUnderlays.on(deps);
  const key = { host: deps.self };
  const value = deps.trustsUnderlay ? {} : undefined;
  const controller = deps.controllers.add({
    name: "the report that this host trusts its underlay",
    warningKind: "networks",
    enforces: [],
    inputs: { reported: shared.at(key) },
    apply: () => shared.has(key, value) || shared.set(key, value),
  });
  return {
    name: "confinement",
    warningKind: "names",
    begin: () => controller.start(),
    handlers: { "GET /v1/confinement/gaps": () => confinementGaps(factsOf(deps)) },
    warnings() {
      // Confined hosts, such as a fleet of robots, commonly run the same containers as each other.
      if (deps.confinement() !== undefined) return [];
      const confined = deps.members().hosts.filter(({ terms }) => terms.networks !== undefined);
      const names = new Map(confined.map(({ peer, name }) => [peer, name]));
      return sharedNameWarnings(deps.directory.of(deps.self), deps.index, names);
    },
  };
}

function factsOf(deps: Deps): ConfinementFacts {
  const { hosts, invitations } = deps.members();
  const nameOf = (host: PeerKey) => deps.host(host)?.name ?? shortId(host);
  const isOwnOrVisible = (host: PeerKey) => host === deps.self || deps.confinement() === undefined;
  // A confined host's commands do not advertise the ways around its confinement.
  const visible = <Value>(all: readonly (readonly [{ readonly host: PeerKey }, Value])[]) =>
    all.filter(([{ host }]) => isOwnOrVisible(host));
  const isApproved = (host: PeerKey, id: string) => routeApprovals.on(deps).get({ host, id }) !== undefined;
  const holders = [
    ...hosts.filter(({ state }) => state === "member"),
    ...invitations.map(({ invitation, terms }) => ({
      name: `hosts that join with invitation ${shortId(invitation)}`,
      terms,
    })),
  ];
  return {
    confined: holders.flatMap(({ name, terms: { networks } }) =>
      networks === undefined ? [] : { name, networks: networks.map((network) => network.name) },
    ),
    isRouted: deps.settings().isRouted,
    trusting: visible(trustedUnderlays.on(deps).all()).map(([{ host }]) => nameOf(host)),
    lanPorts: visible(lanPorts.on(deps).all()).flatMap(([{ host }, { ports }]) =>
      ports.flatMap(({ port, network }) => (isNetworkName(network) ? { host: nameOf(host), port, network } : [])),
    ),
    twoWayRoutes: visible(announcements.on(deps).all()).flatMap(([{ host }, { routes }]) =>
      routes.flatMap(({ network, twoWay }) => {
        const cidr = formatCidr(network);
        return twoWay && isApproved(host, cidr) ? { host: nameOf(host), cidr } : [];
      }),
    ),
  };
}
