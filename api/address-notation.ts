/**
 * The notation in which users request addresses. `10.2.1.3/24` or `ip:10.2.1.3/24` requests exactly this address,
 * `net:10.2.1.0/24` any address of this subnet, and `net:default` any address of the default subnet.
 */
import { type Cidr, parseAddressWithPrefix, parseCidr } from "../base/address.ts";

export type AddressRequest =
  | { readonly kind: "default" }
  /** `ipRange` restricts the allocation to a part of the subnet. The text notation cannot express it. */
  | { readonly kind: "subnet"; readonly subnet: Cidr; readonly ipRange?: Cidr | undefined }
  | { readonly kind: "exact"; readonly address: Cidr };

/**
 * Parses a user's request for an address. Returns undefined if the text is not valid.
 * @example parseAddressRequest("net:10.2.1.0/24") // { kind: "subnet", subnet: 10.2.1.0/24 }
 */
export function parseAddressRequest(text: string): AddressRequest | undefined {
  if (text === "net:default") return { kind: "default" };
  if (text.startsWith("net:")) {
    const subnet = parseCidr(text.slice(4));
    return subnet && { kind: "subnet", subnet };
  }
  const address = parseAddressWithPrefix(text.startsWith("ip:") ? text.slice(3) : text);
  return address && { kind: "exact", address };
}

/** Whether the text looks like an address, valid or not, and not like a container's name. */
export function looksLikeAddress(text: string): boolean {
  return /^(net|ip):/.test(text) || /^[\d.]+\/\d+$/.test(text);
}
