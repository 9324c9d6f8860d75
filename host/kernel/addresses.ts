/** Compares declared addresses with the kernel's. */
import type { Address } from "../netlink/address.ts";
import type { Difference } from "./state.ts";

const keyOf = ({ device, address }: Address) => `${device} ${address}`;

/**
 * Pure. An address that is not wanted is stale if the owner declared it before, or if it has one of the owner's labels. All others
 * belong to the host's administrator.
 */
export function addressChanges<Present extends Address>(
  present: readonly Present[],
  wanted: readonly Address[],
  own: { readonly former: readonly Address[]; readonly labels: readonly string[] },
): Difference<Address, Present> {
  const presentKeys = new Set(present.map(keyOf));
  const wantedKeys = new Set(wanted.map(keyOf));
  const formerKeys = new Set(own.former.map(keyOf));
  const isOwn = (one: Address) => formerKeys.has(keyOf(one)) || own.labels.includes(one.label ?? "");
  return {
    missing: wanted.filter((one) => !presentKeys.has(keyOf(one))),
    stale: present.filter((one) => !wantedKeys.has(keyOf(one)) && isOwn(one)),
  };
}
