/** Authorities for tests of the ring, in place of the records of members. */
import type { PeerKey } from "../../base/host-id.ts";
import type { Authority, HostTerms } from "../ipam-types.ts";

const noTerms: HostTerms = { networks: undefined, ephemeralSeconds: undefined };

/** Accepts every record: for a ring that a test reads, or fills with forgeries. */
export const allAdmins: Authority = {
  isAdmin: () => true,
  wasAdmin: () => true,
  wasMember: () => true,
  termsOf: () => noTerms,
};

/** The records of members, as if all hosts had the same. */
export class Roles implements Authority {
  readonly admins = new Set<PeerKey>();
  readonly dismissed = new Set<PeerKey>();
  readonly members = new Set<PeerKey>();
  readonly terms = new Map<PeerKey, HostTerms>();
  termsOf = (peer: PeerKey): HostTerms => this.terms.get(peer) ?? noTerms;
  isAdmin = (peer: PeerKey): boolean => this.admins.has(peer) && !this.dismissed.has(peer);
  wasAdmin = (peer: PeerKey): boolean => this.admins.has(peer);
  wasMember = (peer: PeerKey): boolean => this.members.has(peer);
}
