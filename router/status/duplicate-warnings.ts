/** Warnings about addresses that containers of several hosts have. The router cannot choose which container must go. */
import { formatIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DuplicateAddress } from "../../ipam-crdt/ipam-types.ts";

/** The maximum number of duplicate addresses that get a warning of their own. More would hide the other warnings. */
const namedMax = 20;

export function duplicateWarnings(
  duplicates: readonly DuplicateAddress[],
  label: (host: PeerKey) => string,
): readonly string[] {
  const warnings = duplicates.slice(0, namedMax).map(({ address, hosts }) => {
    const text = formatIpv4(address);
    return `containers on ${hosts.map(label).toSorted().join(" and ")} have the same address ${text}. Run weave ipam ${text} on these hosts to find the containers, then recreate all but one of them`;
  });
  const more = duplicates.length - namedMax;
  return more > 0
    ? [...warnings, `${more} more addresses are duplicated; for the full list, run weave status --json`]
    : warnings;
}
