/** Addresses in both families, as runtimes receive them for a container and its gateway. */
import { type Cidr, formatIpv4 } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";

/** An address or a subnet in both families. `ipv6` includes the prefix length, and is undefined without IPv6. */
export interface DualAddress {
  readonly ipv4: Cidr;
  readonly ipv6: string | undefined;
}

/** A gateway's address in each family, without prefix length. */
export interface Gateways {
  readonly ipv4?: string | undefined;
  readonly ipv6?: string | undefined;
}

export function gatewaysAt({ ipv4, ipv6 }: DualAddress): Gateways {
  return { ipv4: formatIpv4(ipv4.address), ipv6: ipv6 && ipOf(ipv6) };
}
