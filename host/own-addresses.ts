/** The addresses of this host's interfaces, for callers that cannot wait for netlink. */
import { networkInterfaces } from "node:os";
import { type Prefix, parseIpOrPrefix } from "../base/ip.ts";

/** Each as a network of one address. O(interfaces), which takes milliseconds on a host with many containers. */
export function listOwnAddresses(): readonly Prefix[] {
  const listed = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return listed.flatMap(({ address }) => parseIpOrPrefix(address) ?? []);
}
