/**
 * Parses the destination networks of `weave attach --route`. The container sends packets for them to its host, which
 * knows the gateway of each network (`features/subnet-routes/`).
 */

import { apiError } from "../../api/error.ts";
import { routeLengthMax } from "../../api/policy-types.ts";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { halvesOfDefault } from "../../host/containers/container-route.ts";
import { defaultNetworkName } from "../networks/network.ts";

/** Refuses invalid routes, and any route on a separate network. @throws ROUTE_INVALID, ROUTE_REFUSED */
export function checkRoutes(routes: readonly string[] | undefined, network: string): void {
  if (routes !== undefined && network !== defaultNetworkName) {
    const reason = `network ${network} does not support routes. Use --route with the default network`;
    throw apiError("ROUTE_REFUSED", reason, { network });
  }
  routes?.forEach(destinationsOf);
}

/** Returns the error for a container that has `weave.route` and is only on separate networks. */
export function routesNeedDefaultNetwork(container: string, kind: "label" | "annotation" = "label"): Error {
  const reason = `${container} has the weave.route ${kind}, but only network ${defaultNetworkName} supports routes. Attach it to that network, or remove the ${kind}`;
  return apiError("ROUTE_REFUSED", reason, { container });
}

/**
 * Parses a pod's annotation `weave.route`. Returns undefined if it names no network.
 * @throws ROUTE_INVALID, ROUTE_REFUSED
 */
export function podRoutesOf(annotation: string | undefined, isRouted: boolean): readonly string[] | undefined {
  const texts = annotation?.match(/[^\s,]+/g) ?? [];
  const where = "the weave.route annotation";
  if ((annotation?.length ?? 0) > routeLengthMax)
    throw apiError(
      "ROUTE_INVALID",
      `${where} is longer than ${routeLengthMax} characters. Use fewer, larger address ranges`,
    );
  if (texts.length === 0) return undefined;
  if (isRouted) throw apiError("ROUTE_REFUSED", `${where} has no effect in a routed mesh. Remove it`);
  return [...new Set(texts.map((text) => formatCidr(networkOf(text, `${JSON.stringify(text)} in ${where}`))))];
}

/**
 * Returns the route destinations for a network in CIDR notation. The default route becomes two /1 routes.
 * @throws ROUTE_INVALID
 */
export function destinationsOf(text: string): readonly string[] {
  const network = networkOf(text, text);
  return network.prefixLength === 0 ? halvesOfDefault : [formatCidr(network)];
}

function networkOf(text: string, subject: string): Cidr {
  const network = parseCidr(text === "default" ? "0.0.0.0/0" : text);
  if (network !== undefined) return network;
  const reason = `${subject} is not a valid IPv4 range. Use CIDR notation such as 192.168.5.0/24, or default`;
  throw apiError("ROUTE_INVALID", reason, { network: text });
}
