/**
 * A container's routes through a weave interface. They carry weave's routing protocol number, so that a repeated attach
 * replaces them and leaves other routes alone. A default route never displaces the container's default route through
 * another interface: in IPv4 it is appended after that route, and in IPv6 it has a higher metric.
 */
import { familyOf, parseIpOrPrefix } from "../../base/ip.ts";
import { hostError } from "../error.ts";
import { ownProtocol } from "../netlink/route.ts";

export interface ContainerRoute {
  /** The destination network, such as `0.0.0.0/0` or `fd00:1::/64`. */
  readonly destination: string;
  /** The next hop. If absent, the destination is on-link. */
  readonly gateway?: string | undefined;
  readonly mtu?: number | undefined;
}

/** These two routes override a default route through another interface, which takes effect again after a detach. */
export const halvesOfDefault: readonly string[] = ["0.0.0.0/1", "128.0.0.0/1"];

/** One more than the kernel's default metric for IPv6 routes, so that existing routes are preferred. */
const ipv6Metric = 1_025;

/** Formats a route as a line of a request to `native/attach.cc`. @throws HOST_INVALID_ARGUMENT */
export function routeLine({ destination, gateway, mtu = 0 }: ContainerRoute): string {
  for (const text of [destination, ...(gateway === undefined ? [] : [gateway])]) {
    if (parseIpOrPrefix(text) === undefined)
      throw hostError("HOST_INVALID_ARGUMENT", `invalid route: ${JSON.stringify(text)} is not an IP address`, { text });
  }
  const metric = familyOf(destination) === "IPv6" ? ipv6Metric : 0;
  return `route ${destination} ${gateway ?? "-"} ${ownProtocol} ${metric} ${mtu}`;
}
