/** Checks whether an IPv6-only host can reach the IPv4 addresses that it dials. `weave join` gives the same advice. */
import { defaultPort } from "../../api/defaults.ts";
import type { StatusView } from "../../api/status.ts";
import { parseTarget } from "../../base/dial-target.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { familyOf, isIp, type Prefix } from "../../base/ip.ts";
import { discoveryName, synthesized, wellKnownPrefix } from "../../base/nat64.ts";
import { discoverNat64Prefix, hasUnderlayRoute, isIpv6Only } from "../../host/underlay/nat64.ts";
import { type Finding, fail, okFinding } from "./finding.ts";

/** Facts about the network of a host that has no IPv4 route to the internet. */
export interface Ipv6Only {
  readonly nat64Prefix: Prefix | undefined;
}

/** Returns undefined unless the host is IPv6-only. @throws HOST_NETLINK_REFUSED */
export async function readIpv6Only(): Promise<Ipv6Only | undefined> {
  if (!(await isIpv6Only())) return undefined;
  return { nat64Prefix: await discoverNat64Prefix().catch(fallBackTo(undefined, "nat64-is-reported-missing")) };
}

/** Returns the address to which a test packet for `address` must go. */
export async function reachedAt(address: string, host: Ipv6Only | undefined): Promise<string> {
  if (host?.nat64Prefix === undefined || !isIp(address) || (await hasUnderlayRoute(address))) return address;
  return synthesized(host.nat64Prefix, address);
}

/** Returns the addresses that the router dials, unless it has a connection and so reaches the mesh. */
export function unansweredAddresses({ connections }: StatusView): readonly string[] {
  if (connections.some(({ state }) => state === "established")) return [];
  return connections.flatMap(({ outbound, remote }) => (outbound ? remote : []));
}

/**
 * Returns a failure if the host can reach none of the `targets` that it tries in vain, for lack of IPv4.
 * @throws HOST_NETLINK_REFUSED
 */
export async function nat64Findings(
  host: Ipv6Only | undefined,
  targets: readonly string[],
): Promise<readonly Finding[]> {
  if (host === undefined) return [];
  const { nat64Prefix } = host;
  const addresses = [...new Set(targets.flatMap((target) => parseTarget(target, defaultPort)?.host ?? []))];
  const isOutOfReach = async (address: string) =>
    isIp(address) && familyOf(await reachedAt(address, host)) === "IPv4" && !(await hasUnderlayRoute(address));
  if (addresses.length === 0 || (await Promise.all(addresses.map(isOutOfReach))).includes(false))
    return [
      okFinding(
        "nat64",
        `this host is IPv6-only and ${nat64Prefix ? `uses the NAT64 prefix ${nat64Prefix}` : "has no NAT64"}`,
      ),
    ];
  const what = `this host is IPv6-only and cannot reach ${addresses.join(", ")}`;
  const why = "this host cannot connect to hosts that have only these addresses";
  const byIpv6 = "give another host in the mesh an IPv6 address, then run weave connect ADDRESS here";
  // A NAT64 does not help if all addresses are private.
  if (addresses.every((address) => synthesized(wellKnownPrefix, address) === address)) {
    const byNat64 = "run weave connect ADDRESS with the public address of a host in the mesh";
    return [fail("nat64", `${what}, which NAT64 cannot translate`, why, nat64Prefix ? byNat64 : byIpv6)];
  }
  const hostsLine = `64:ff9b::192.0.0.170 ${discoveryName}`;
  const next = `if the network has NAT64, use its DNS64 server, or add the line "${hostsLine}" to /etc/hosts, with the network's prefix in place of 64:ff9b::. Otherwise, ${byIpv6}`;
  return [fail("nat64", `${what}, because its DNS server does not advertise a NAT64 prefix`, why, next)];
}
