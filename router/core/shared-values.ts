/**
 * The kinds of shared values (named values that a host publishes to the whole mesh) that this router knows, and the
 * checks before it stores a value. It stores other kinds unread, those of a confined host within a small quota.
 */

import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import { meshAllowlistVersions } from "../../features/allowlists/mesh-record.ts";
import { intruderReports } from "../../features/cluster/intruders.ts";
import { roleApprovals, roleRequests } from "../../features/cluster/node-roles.ts";
import { trustedUnderlays } from "../../features/confinement/feature.ts";
import { recordPages } from "../../features/containers/record-entry.ts";
import { nameApprovals } from "../../features/dns/approval.ts";
import { hostAddresses } from "../../features/host-addresses/statements.ts";
import { lanPorts } from "../../features/lan/settings.ts";
import { tunnelEnds } from "../../features/lan/tunnel-ends.ts";
import { hostLevels } from "../../features/levels/announcement.ts";
import { memberships } from "../../features/multicast/memberships.ts";
import { declarations } from "../../features/networks/declaration.ts";
import { networkLimits } from "../../features/networks/limit-report.ts";
import { policyValues } from "../../features/policy/objects/shared-values.ts";
import { reservedNames, trustedKeys } from "../../features/policy/objects/trusted-keys.ts";
import { clusterSelectedLabels } from "../../features/policy/selected-labels.ts";
import { publishApprovals } from "../../features/publish/ports.ts";
import type { SharedValue } from "../../features/shared-value.ts";
import { announcements } from "../../features/subnet-routes/announcement.ts";
import { routeApprovals, useApprovals } from "../../features/subnet-routes/approval.ts";
import { grants } from "../../features/subnet-routes/offers.ts";
import { isAdminOnlyName } from "../../gossip/shared-values.ts";
import type { GrantedNetwork } from "../../mesh/members/terms.ts";

type Kind = Pick<SharedValue<string, unknown>, "declaration" | "keyOf" | "read" | "itemsIn">;

export const sharedValueKinds: readonly Kind[] = [
  recordPages,
  nameApprovals,
  hostAddresses,
  lanPorts,
  tunnelEnds,
  memberships,
  declarations,
  networkLimits,
  trustedUnderlays,
  ...policyValues,
  clusterSelectedLabels,
  announcements,
  routeApprovals,
  useApprovals,
  grants,
  publishApprovals,
  trustedKeys,
  reservedNames,
  roleRequests,
  roleApprovals,
  intruderReports,
  hostLevels,
  meshAllowlistVersions,
];

/** Returns undefined if this release does not know the value's kind. */
export const kindOf = (name: string) => sharedValueKinds.find((kind) => kind.keyOf(name) !== undefined);

/** Returns the kind of restriction that a shared value is, or undefined if it restricts nothing. */
export function restrictionKindOf(name: string): RestrictionKind | undefined {
  return isAdminOnlyName(name) ? kindOf(name)?.declaration.restricts : undefined;
}

/** Parses and checks a shared value in the same way as its feature. @throws any error if it must not be stored */
export function validateValue(name: string, value: Uint8Array): void {
  const kind = kindOf(name);
  kind?.read(value);
  kind?.declaration.check?.(name, value);
}

/**
 * Whether a host that is confined to `networks` may share the value. Hosts do not store a value that fails this check,
 * so its readers need not check again (mesh/members/README.md#terms-of-membership). A newer release's kind passes:
 * nothing here reads it, and this host may be the only path on which it reaches the hosts that do.
 */
export function isWithinNetworks(networks: readonly GrantedNetwork[], name: string, bytes: Uint8Array): boolean {
  const kind = kindOf(name);
  if (kind === undefined) return true;
  const value = kind.read(bytes);
  return value !== undefined && kind.declaration.isWithin?.(value, networks) === true;
}
