/**
 * Additional source addresses that a container may use: a MAC (`00:00:5e:00:01:33`), an IP address, or a network.
 * A floating address, which can move between containers, belongs to none of them, so IPAM does not know it.
 *
 * Packets that make other machines trust the sender (DHCP replies, router advertisements and redirects) pass only if
 * their destination is an allowed address too. So a container that is allowed all addresses (`0.0.0.0/0`, `::/0`) can
 * be a router or a DHCP server.
 */
import {
  type Ip,
  type IpFamily,
  ipFromValue,
  ipOf,
  parseIpOrPrefix,
  parseNetwork,
  prefixContains,
  rangeOf,
} from "../../base/ip.ts";

export type AllowedAddress =
  | { readonly kind: "mac"; readonly mac: string }
  /** An inclusive range. */
  | { readonly kind: IpFamily; readonly from: Ip; readonly to: Ip };

/** Matches a unicast MAC, in which the multicast bit of the first byte is clear. */
export const unicastMac = /^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/i;

/**
 * Parses a unicast MAC, an IP address or a network. Returns undefined for other text, and for a network with host bits:
 * `10.32.0.5/12`, copied from an interface, would allow a million addresses where a single address was meant.
 */
export function parseAllowedAddress(text: string): AllowedAddress | undefined {
  if (unicastMac.test(text)) return { kind: "mac", mac: text.toLowerCase() };
  const network = parseNetwork(text);
  if (network === undefined) return undefined;
  const { family, last } = rangeOf(network);
  return { kind: family, from: ipOf(network), to: ipFromValue(family, last) };
}

/** Whether an entry of `allowed` covers `address`, which is an IP address or a MAC in lower case. */
export function isAllowed(allowed: readonly string[], address: string): boolean {
  return allowed.some((text) => {
    const network = parseIpOrPrefix(text);
    return network === undefined ? text.toLowerCase() === address : prefixContains(network, address);
  });
}
