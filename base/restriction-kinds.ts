/**
 * The kinds of restriction that admins place on a mesh. Each signed record that restricts access has one, and hosts
 * report separately for each kind whether they enforce it (features/enforcement).
 */
export const restrictionKinds = [
  /** NetworkPolicies of the mesh, and the labels of namespaces. */
  "policies",
  /** Removed and confined hosts, dismissed admins, the recovery key, and node roles. */
  "members",
  /** The lists of open and cancelled invitations. Only admins enforce them. */
  "invitations",
  /** Approvals of subnet routes, of their use, and of Service ranges. */
  "routes",
  /** Approvals of DNS names. */
  "names",
  /** Approvals of published ports. */
  "ports",
  /** The mesh-wide allowlists of separate networks. */
  "allowlists",
] as const;

export type RestrictionKind = (typeof restrictionKinds)[number];
