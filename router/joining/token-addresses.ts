/**
 * Chooses the addresses that a token gets if the user names none (docs/design/paths.md#a-hosts-addresses). This file
 * does no I/O.
 */
import { type Endpoint, formatEndpoint, parseIpv4 } from "../../base/address.ts";
import { formatTarget, parseTarget } from "../../base/dial-target.ts";
import { familyOf, masked, prefixOf } from "../../base/ip.ts";
import { publicIpv4 } from "../../base/public-address.ts";
import type { UsableAddress } from "../../host/underlay/underlay-devices.ts";
import type { TokenAddresses } from "../../mesh/members/handlers.ts";
import { tokenAddressesMax } from "../../mesh/members/invitation.ts";
import type { ConnectionStatus } from "../../mesh/mesh-types.ts";

/**
 * The most addresses of other members in a token. Any one of them is enough to join, and this host's own addresses need
 * room too.
 */
const membersMax = 2;

/**
 * Returns the addresses for a token, in this order: the port mapping's address; if this host is behind a NAT, members
 * that it dials through the NAT; this host's own addresses. Many home routers lack hairpin NAT, so hosts in the same
 * home need the private address beside the mapped one.
 */
export function tokenAddressesOf(
  own: readonly UsableAddress[],
  port: number,
  connections: readonly ConnectionStatus[],
  mapped: Endpoint | undefined,
): TokenAddresses {
  // Prefer a target as the user gave it, because a DNS name stays valid when its address changes.
  const withPort = (target: string) => formatTarget(parseTarget(target, port) ?? { host: target, port });
  const beyondNat = connections
    .filter(({ state, outbound, translated }) => state === "established" && outbound && translated === true)
    .filter(({ byDatagrams }) => byDatagrams !== true)
    .map(({ target, address }) => (target === undefined ? address : withPort(target)))
    .slice(0, membersMax);
  const outside = [...(mapped ? [formatEndpoint(mapped)] : []), ...beyondNat];
  const endpointOf = ({ address }: UsableAddress) => formatEndpoint({ host: address, port });
  const all = [...new Set([...outside, ...onePerNetwork(own).map(endpointOf)])];
  const addresses = all.slice(0, tokenAddressesMax);
  const onVpns = own.filter((usable) => usable.isTunnel && addresses.includes(endpointOf(usable)));
  // Only IPv4 decides `privateOnly`. A global IPv6 address does not help: home routers drop inbound connections.
  const ipv4 = addresses.flatMap((text) => parseIpv4(parseTarget(text, port)?.host ?? "") ?? []);
  return {
    addresses,
    omitted: all.slice(tokenAddressesMax),
    privateOnly: outside.length === 0 && ipv4.length > 0 && !ipv4.some((address) => publicIpv4.covers(address)),
    vpns: [...new Set(onVpns.map(({ device }) => device))],
  };
}

/**
 * Returns one address per IP network, because a host that reaches one address of a network reaches the others too. The
 * first network of each interface comes first, so that an interface with many networks does not displace another.
 * The first address of each VPN follows those of the first interface, because it may be the only one that other sites
 * can reach.
 */
function onePerNetwork(own: readonly UsableAddress[]): readonly UsableAddress[] {
  const firsts = (list: readonly UsableAddress[], keyOf: (usable: UsableAddress) => string) =>
    Array.from(Map.groupBy(list, keyOf).values(), ([first]) => first as UsableAddress);
  const networks = firsts(own, ({ address, prefixLength }) => masked(prefixOf(address, prefixLength)));
  const interfaces = firsts(networks, ({ address, index }) => `${index} ${familyOf(address)}`);
  const ofUplink = interfaces.filter(({ index }) => index === own[0]?.index);
  const ofVpns = firsts(
    interfaces.filter(({ isTunnel }) => isTunnel),
    ({ device }) => device,
  );
  return [...new Set([...ofUplink, ...ofVpns, ...interfaces, ...networks])];
}
