/** Invitations as their users know them, and the terms that the histories draw from. */
import type { PeerKey } from "../../base/host-id.ts";
import type { InvitationToken } from "../../mesh/members/invitation.ts";
import type { UnsignedNotice } from "../../mesh/members/notice.ts";
import type { Terms } from "../../mesh/members/terms.ts";
import type { SimHost } from "./sim-host.ts";

export interface Ticket {
  readonly token: InvitationToken;
  /** The public key of the invitation. */
  readonly key: PeerKey;
  readonly issuer: SimHost;
  readonly uses: number;
  readonly terms: Terms;
  /** By the true time; infinite for a cluster. */
  readonly expiresMs: number;
  /** The hosts that were launched with the token. */
  readonly joiners: SimHost[];
  /** The requests that a holder of the token signed, as `requestOf` names them. */
  readonly signed: Set<string>;
  cancelledBy: SimHost | undefined;
  /** An admin that honours the token lost its state, so it may admit too many hosts. */
  isExcused: boolean;
}

export function requestOf(peer: PeerKey, ejects: boolean): string {
  return `${ejects ? "eject" : "admit"} ${peer}`;
}

export function noticeText(peer: PeerKey, { sequence, leaves }: UnsignedNotice): string {
  return `${peer} ${leaves ? "leaves" : "returns"} ${sequence}`;
}

export const robots = { name: "robots", number: 7, subnet: { address: 0x0a280000, prefixLength: 20 } };
const cameras = { name: "cameras", number: 8, subnet: { address: 0x0a290000, prefixLength: 20 } };
/** The numbers of all networks; 0 is the default network. */
export const networkNumbers = [0, robots.number, cameras.number];
/** What `weave host confine` may grant; undefined ends a confinement. */
export const grants: readonly Terms["networks"][] = [[robots], [cameras], [robots, cameras], undefined];
export const clusterNames = ["east", "west"];

/** The numbers of the networks that a host with this grant may use. */
export function usableWith(networks: Terms["networks"]): readonly number[] {
  return networks?.map(({ number }) => number) ?? networkNumbers;
}

export function grantText(networks: Terms["networks"]): string {
  return networks?.map(({ name }) => name).join(" and ") ?? "all networks";
}
