/**
 * Addresses that a container may send from besides its own: a MAC (`00:00:5e:00:01:33`), an IP address, or a network. A floating
 * address has no container that owns it, so address management does not know it.
 *
 * Packets that make others trust the sender pass only if their destination is allowed as well: DHCP servers' answers, router
 * advertisements and redirects. A container that may have all addresses (`0.0.0.0/0`, `::/0`) can be a router or DHCP server.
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
} from "../base/ip.ts";

export type AllowedAddress =
  | { readonly kind: "mac"; readonly mac: string }
  /** An inclusive range. */
  | { readonly kind: IpFamily; readonly from: Ip; readonly to: Ip };

/** An interface's MAC, not a group address. */
export const unicastMac = /^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/i;

/**
 * Undefined when it is none of them, or a network with host bits: `10.32.0.5/12`, copied from an interface, would allow a
 * million addresses where one was meant.
 */
export function parseAllowedAddress(text: string): AllowedAddress | undefined {
  if (unicastMac.test(text)) return { kind: "mac", mac: text.toLowerCase() };
  const network = parseNetwork(text);
  if (network === undefined) return undefined;
  const { family, last } = rangeOf(network);
  return { kind: family, from: ipOf(network), to: ipFromValue(family, last) };
}

/** Whether a MAC or an IP address is among them. */
export function isAllowed(allowed: readonly string[], address: string): boolean {
  return allowed.some((text) => {
    const network = parseIpOrPrefix(text);
    return network === undefined ? text.toLowerCase() === address : prefixContains(network, address);
  });
}
