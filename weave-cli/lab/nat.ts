/**
 * The kinds of NAT that a host of a lab can be behind. `nat-router.ts` builds them, and docs/guides/lab.md describes
 * them. Pure.
 */

export const natKinds = [
  "none",
  "full-cone",
  "restricted",
  "port-restricted",
  "symmetric",
  "symmetric-sequential",
  "udp-blocked",
  "double",
  "no-firewall",
] as const;
export type NatKind = (typeof natKinds)[number];
