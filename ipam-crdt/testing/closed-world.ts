/** A world whose mesh is closed: the first hosts are admins. */
import type { PeerKey } from "../../base/host-id.ts";
import { type Authority, type HostTerms, openMesh } from "../ipam-types.ts";
import { small, started } from "./started-world.ts";
import type { World } from "./world.ts";

/** The records of members, as if all hosts had the same. */
export class Roles implements Authority {
  readonly admins = new Set<PeerKey>();
  readonly dismissed = new Set<PeerKey>();
  readonly members = new Set<PeerKey>();
  readonly terms = new Map<PeerKey, HostTerms>();
  termsOf = (peer: PeerKey): HostTerms => this.terms.get(peer) ?? openMesh.termsOf(peer);
  isClosed = (): boolean => true;
  isAdmin = (peer: PeerKey): boolean => this.admins.has(peer) && !this.dismissed.has(peer);
  wasAdmin = (peer: PeerKey): boolean => this.admins.has(peer);
  wasMember = (peer: PeerKey): boolean => this.members.has(peer);
}

/** The first of `count` hosts founded the mesh. */
export function closedWorld(count: number, admins: number, seed = 1): { readonly world: World; readonly roles: Roles } {
  const roles = new Roles();
  const init = (index: number) => ({ kind: index === 0 ? "found" : "observer" }) as const;
  const options = (index: number) => ({ init: init(index), initialPeerCount: 1, range: small, authority: roles });
  const world = started(count, options, seed);
  appoint(world, roles, admins);
  return { world, roles };
}

export function appoint(world: World, roles: Roles, admins: number): void {
  for (const { identity, index } of world.nodes) {
    roles.members.add(identity.key);
    if (index < admins) roles.admins.add(identity.key);
  }
  for (const node of world.nodes) world.step(node, { kind: "members-changed" });
}
