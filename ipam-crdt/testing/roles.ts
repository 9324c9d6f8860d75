/** Authorities for tests of the ring, in place of the records of members. */
import type { PeerKey } from "../../base/host-id.ts";
import type { Authority, HostTerms } from "../ipam-types.ts";

const noTerms: HostTerms = { networks: undefined, ephemeralSeconds: undefined };

/** Accepts every record: for a ring that a test reads, or fills with forgeries. */
export const allAdmins: Authority = {
  isAdmin: () => true,
  admins: () => [],
  members: () => [],
  dismissals: () => new Map(),
  wasMember: () => true,
  termsOf: () => noTerms,
};

/** The records of members, as if all hosts had the same. */
export class Roles implements Authority {
  readonly appointed = new Set<PeerKey>();
  readonly dismissed = new Set<PeerKey>();
  readonly admitted = new Set<PeerKey>();
  /** Admitted once, and not members any more. */
  readonly ejected = new Set<PeerKey>();
  readonly forgotten = new Set<PeerKey>();
  readonly terms = new Map<PeerKey, HostTerms>();
  termsOf = (peer: PeerKey): HostTerms => this.terms.get(peer) ?? noTerms;
  isAdmin = (peer: PeerKey): boolean => this.appointed.has(peer) && !this.dismissed.has(peer);
  admins = (): readonly PeerKey[] => [...this.appointed].filter(this.isAdmin);
  members = (): readonly { readonly peer: PeerKey }[] =>
    Array.from(this.admitted.difference(this.ejected), (peer) => ({ peer }));
  dismissals = (): ReadonlyMap<PeerKey, string> =>
    new Map(Array.from(this.dismissed, (peer) => [peer, peer.slice(0, 32)]));
  missedDepartureOf = (peer: PeerKey): boolean => this.forgotten.has(peer);
  wasMember = (peer: PeerKey): boolean => this.admitted.has(peer);
}
