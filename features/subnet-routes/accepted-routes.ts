/**
 * The routes that this host's own programs use only after the host's root user has accepted them
 * (mesh/members/README.md#limits-set-by-root). Root must agree because a gateway can read and forge the traffic of its
 * route, and an admin can make any host a gateway. The list of accepted networks is private to this host.
 */
import type { RouteView } from "../../api/announced-routes.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, cidrContains, formatCidr, type Ipv4, parseCidr } from "../../base/address.ts";
import { type Input, Revision } from "../../base/input.ts";
import { isPrivateNetwork } from "../../base/public-address.ts";
import { covers, rangeOfCidr } from "../../ipam-crdt/range.ts";
import type { FeatureContext } from "../feature.ts";
import { isDefaultRoute } from "./destinations.ts";

const keyPrefix = "routes/accepted/";
const keyOf = (network: Cidr) => keyPrefix + formatCidr(network);
const present = Uint8Array.of(1);

export type AcceptanceReason = NonNullable<RouteView["unaccepted"]>;

/** The facts about this host that decide whether a route needs `weave route accept`. */
export interface AcceptanceFacts {
  readonly accepted: readonly Cidr[];
  readonly nameServers: readonly Ipv4[];
  /**
   * True if the host restricted itself to some networks when it joined, and its root user has not lifted that limit.
   */
  readonly hasLimit: boolean;
}

/**
 * Returns why the route needs `weave route accept` before the host's programs use it, or undefined if it does not. The
 * route `default` never does, because the host's programs never use it.
 */
export function whyUnaccepted(
  route: Cidr,
  { accepted, nameServers, hasLimit }: AcceptanceFacts,
): AcceptanceReason | undefined {
  if (isDefaultRoute(route) || isCovered(route, accepted)) return undefined;
  if (!isPrivateNetwork(route)) return "public";
  if (nameServers.some((server) => cidrContains(route, server))) return "name-server";
  return hasLimit ? "limit" : undefined;
}

function isCovered(route: Cidr, accepted: readonly Cidr[]): boolean {
  return accepted.some((network) => covers(rangeOfCidr(network), rangeOfCidr(route)));
}

export class AcceptedRoutes {
  readonly #revision = new Revision();
  /** Advances when a network was accepted, or its acceptance was withdrawn. */
  readonly revision: Input<number> = this.#revision;
  readonly #store: FeatureContext["store"];

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
  }

  all(): readonly Cidr[] {
    return this.#store.keys(keyPrefix).flatMap((key) => parseCidr(key.slice(keyPrefix.length)) ?? []);
  }

  covers(route: Cidr): boolean {
    return isCovered(route, this.all());
  }

  /**
   * Accepts all present and future routes within the network. Returns false if the network was accepted already.
   * @throws ROUTE_INVALID
   */
  add(network: Cidr): boolean {
    if (isDefaultRoute(network)) {
      const text =
        "cannot accept default: it is used only by containers with the label weave.route=default. Specify an address range";
      throw apiError("ROUTE_INVALID", text, { network: "default" });
    }
    if (this.#store.get(keyOf(network)) !== undefined) return false;
    this.#store.write([{ key: keyOf(network), value: present }]);
    this.#revision.advance();
    return true;
  }

  /**
   * Withdraws every acceptance within the network. Returns false if there was none.
   * @param assertRemovable must throw if the host would still send the traffic of that network to the mesh
   * @throws ROUTE_UNKNOWN if a wider network would stay accepted, and the errors of `assertRemovable`
   */
  async remove(network: Cidr, assertRemovable: (accepted: Cidr) => Promise<void>): Promise<boolean> {
    const [widest] = this.all()
      .filter((accepted) => accepted.prefixLength < network.prefixLength && cidrContains(accepted, network.address))
      .toSorted((a, b) => a.prefixLength - b.prefixLength);
    if (widest !== undefined) {
      const text = `this host has accepted all of ${formatCidr(widest)}, which contains ${formatCidr(network)}. Run weave route decline ${formatCidr(widest)}`;
      throw apiError("ROUTE_UNKNOWN", text, { network: formatCidr(network) });
    }
    const within = this.all().filter((accepted) => isCovered(accepted, [network]));
    if (within.length === 0) return false;
    for (const accepted of within) await assertRemovable(accepted);
    this.#store.write(within.map((accepted) => ({ key: keyOf(accepted), value: undefined })));
    this.#revision.advance();
    return true;
  }
}
