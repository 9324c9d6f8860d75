/** The IPv4 addresses that every site may use for itself. */
import { type Cidr, cidrContains, parseCidr } from "./address.ts";

/** RFC 1918, and the shared addresses of RFC 6598. */
export const privateNetworks: readonly Cidr[] = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"].map(
  (text) => parseCidr(text) as Cidr,
);

/** Whether all addresses of the network are private. */
export function isPrivateNetwork({ address, prefixLength }: Cidr): boolean {
  return privateNetworks.some((outer) => outer.prefixLength <= prefixLength && cidrContains(outer, address));
}
