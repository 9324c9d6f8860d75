/**
 * Refuses address blocks inside the service range. A client translates a service address before its packet leaves, so
 * such a block matches nothing: it would allow no service, and a `Deny` rule or an `except` would deny none.
 */
import { apiError } from "../../api/error.ts";
import { type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { IpSet } from "../../base/ip-set.ts";
import type { Cluster } from "./objects/cluster.ts";
import { directions } from "./objects/policy.ts";

/**
 * @param applied the policies to check, which are among `policies`
 * @throws POLICY_INVALID
 */
export function refuseServiceRange(applied: readonly PolicyName[], policies: Cluster["policies"], range: Cidr): void {
  const serviceAddresses = IpSet.of([range]);
  for (const object of applied.map(policyIdOf))
    for (const direction of directions) {
      const at = (policies.get(object)?.[direction] ?? []).findIndex(({ peers = [] }) =>
        peers
          .flatMap((peer) => (peer.kind === "block" ? [peer.block, ...peer.except] : []))
          .some((block) => serviceAddresses.covers(block)),
      );
      if (at === -1) continue;
      const field = `spec.${direction}[${at}]`;
      const text = `${object}: ${field}: contains addresses in the service range ${formatCidr(range)}. These addresses never match a connection, because policies see the replica's own address. Select the replicas by their labels instead`;
      throw apiError("POLICY_INVALID", text, { object, field });
    }
}
