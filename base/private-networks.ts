/** The IPv4 addresses that every site may use for itself. */
import { type Cidr, cidrContains, parseCidr } from "./address.ts";
import { privatePrefixes } from "./ip.ts";

/** The private IPv4 networks of RFC 1918, and the shared address space of RFC 6598. */
export const privateNetworks: readonly Cidr[] = privatePrefixes.flatMap((prefix) => parseCidr(prefix) ?? []);

/** Whether all addresses of the network are private. */
export function isPrivateNetwork({ address, prefixLength }: Cidr): boolean {
  return privateNetworks.some((outer) => outer.prefixLength <= prefixLength && cidrContains(outer, address));
}
