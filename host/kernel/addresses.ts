/** Compares declared addresses with the kernel's. */
import type { InterfaceAddress } from "../netlink/address.ts";
import type { Difference } from "./state.ts";

const keyOf = ({ device, address }: InterfaceAddress) => `${device} ${address}`;

/**
 * Returns the addresses to add and to delete for one owner (a feature). An unwanted address is deleted only if the
 * owner declared it before, or if it has one of the owner's labels. All other addresses belong to the administrator.
 */
export function addressChanges<Present extends InterfaceAddress>(
  present: readonly Present[],
  wanted: readonly InterfaceAddress[],
  own: { readonly former: readonly InterfaceAddress[]; readonly labels: readonly string[] },
): Difference<InterfaceAddress, Present> {
  const presentByKey = new Map(present.map((address) => [keyOf(address), address]));
  const isPresent = (address: InterfaceAddress) => {
    const found = presentByKey.get(keyOf(address));
    return found !== undefined && (address.isDeprecated === undefined || address.isDeprecated === found.isDeprecated);
  };
  const wantedKeys = new Set(wanted.map(keyOf));
  const formerKeys = new Set(own.former.map(keyOf));
  const isOwn = (address: InterfaceAddress) =>
    formerKeys.has(keyOf(address)) || own.labels.includes(address.label ?? "");
  return {
    missing: wanted.filter((address) => !isPresent(address)),
    stale: present.filter((address) => !wantedKeys.has(keyOf(address)) && isOwn(address)),
  };
}
