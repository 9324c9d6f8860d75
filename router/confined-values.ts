/**
 * Which shared values a confined host may have (decision 0060). Hosts do not store a value that names a network outside its
 * author's confinement, so no reader of values needs to know about confinement.
 */
import { readPage } from "../features/dns/registration.ts";
import { decodeSettings } from "../features/lan/settings.ts";
import { readMemberships } from "../features/multicast/memberships.ts";
import { readDeclarations } from "../features/networks/declaration.ts";
import { defaultNetwork } from "../host/network-devices.ts";
import { type GrantedNetwork, isSameNetwork } from "../mesh/members/terms.ts";

/** `name`: begins with the key of the host, which is confined to `networks`. */
export function isWithinNetworks(networks: readonly GrantedNetwork[], name: string, value: Uint8Array): boolean {
  const mayUse = (network: number) => networks.some(({ number }) => number === network);
  switch (name.split("/")[1] ?? "") {
    case "names":
      return readPage(value).every(({ network }) => mayUse(network));
    case "containers":
      // Labels count only for addresses that the host owns, and it gets none outside its subnets.
      return true;
    case "multicast":
      return readMemberships(value)?.every(({ network }) => mayUse(network)) ?? false;
    case "routes":
      return mayUse(defaultNetwork);
    case "lan-ports":
      return decodeSettings(value).every(({ network }) => networks.some((granted) => granted.name === network));
    case "networks": {
      // It may only repeat what the admin signed. A removal names a declaration of any network.
      const { networks: declared, removed } = readDeclarations(value);
      return removed.length === 0 && declared.every((one) => networks.some((granted) => isSameNetwork(one, granted)));
    }
    default:
      // A new kind of value is refused until it has a case here.
      return false;
  }
}
