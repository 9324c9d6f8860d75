/**
 * The shared value `route/KEY/NETWORK` lets a host route for a network: one that it announces, or a subnet of the mesh's range for
 * which its containers forward. In a closed mesh only admins can write this name.
 */
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/peer-name.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";

export interface Approval {
  readonly host: PeerKey;
  readonly network: Cidr;
}

/** The value's content. Only its existence counts. */
export const approval = utf8Encode("{}");
export const approvalName = (host: PeerKey, network: Cidr): string => `route/${host}/${formatCidr(network)}`;
export const isApprovalName = (name: string): boolean => name.startsWith("route/");

/** Sorted by name, without revoked ones. O(values). */
export function approvalsIn(values: SharedValuesView): readonly Approval[] {
  const names = [...values.all()].flatMap(([name, value]) => (isApprovalName(name) && value !== undefined ? name : []));
  return names.toSorted().flatMap((name) => {
    const [, host, text = ""] = /^route\/([0-9a-f]{64})\/(.+)$/.exec(name) ?? [];
    const network = parseCidr(text);
    return network === undefined ? [] : [{ host: host as PeerKey, network }];
  });
}
