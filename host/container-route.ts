/**
 * A container's own routes through an interface of ours. They carry a protocol number of ours, so that an attach that
 * is repeated replaces them and touches no other. A default route never displaces one that the container has through
 * another interface: in IPv4 it comes after it (`append`), in IPv6 its metric is higher.
 */
import { familyOf, parseIpOrPrefix } from "../base/ip.ts";
import { hostError } from "./error.ts";
import { ownProtocol } from "./netlink/route.ts";

export interface ContainerRoute {
  /** `0.0.0.0/0`, `fd00:1::/64`. */
  readonly destination: string;
  /** On link when absent. */
  readonly gateway?: string | undefined;
  readonly mtu?: number | undefined;
}

/** They win over a default route through another interface, which works again after a detach. */
export const halvesOfDefault: readonly string[] = ["0.0.0.0/1", "128.0.0.0/1"];

/** The kernel's own for IPv6 is 1024. */
const ipv6Metric = 1_025;

/** For `native/attach.cc`. @throws HOST_INVALID_ARGUMENT */
export function routeLine({ destination, gateway, mtu = 0 }: ContainerRoute): string {
  for (const text of [destination, ...(gateway === undefined ? [] : [gateway])]) {
    if (parseIpOrPrefix(text) === undefined)
      throw hostError("HOST_INVALID_ARGUMENT", `${JSON.stringify(text)} is no address`, { text });
  }
  const metric = familyOf(destination) === "IPv6" ? ipv6Metric : 0;
  return `route ${destination} ${gateway ?? "-"} ${ownProtocol} ${metric} ${mtu}`;
}
