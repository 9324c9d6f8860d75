/** Finds out whether this host reaches the internet only by IPv6, and the prefix of its network's NAT64 (RFC 7050). */
import { lookup } from "node:dns/promises";
import { type IpFamily, ipOf, type Prefix } from "../../base/ip.ts";
import { discoveryName, prefixesIn } from "../../base/nat64.ts";
import { isOverlayDevice } from "../devices/network-devices.ts";
import { routeTo } from "../netlink/route.ts";
import { internetSample } from "./route.ts";

/** Whether the kernel routes the address out of this host, and not into the mesh. @throws HOST_NETLINK_REFUSED */
export async function hasUnderlayRoute(address: string): Promise<boolean> {
  const { type, device = "lo" } = (await routeTo(address)) ?? {};
  return type === "unicast" && device !== "lo" && !isOverlayDevice(device);
}

/** Whether the host has a route to the internet by IPv6, and none by IPv4. @throws HOST_NETLINK_REFUSED */
export async function isIpv6Only(): Promise<boolean> {
  const hasRoute = (family: IpFamily) => hasUnderlayRoute(internetSample[family]);
  return !(await hasRoute("IPv4")) && (await hasRoute("IPv6"));
}

/**
 * Asks the system's resolver for the prefix, so an entry in /etc/hosts can stand in for a DNS64 server. Returns
 * undefined if the resolver knows no usable prefix.
 * @throws the resolver's error if it got no response, HOST_NETLINK_REFUSED
 */
export async function discoverNat64Prefix(): Promise<Prefix | undefined> {
  const answers = await lookup(discoveryName, { family: 6, all: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOTFOUND") return [];
    throw error;
  });
  for (const prefix of prefixesIn(answers.map(({ address }) => address)))
    if (await hasUnderlayRoute(ipOf(prefix))) return prefix;
  return undefined;
}
