/**
 * The effects of membership on the router's other state machines, and on requests to a host that is not a member or is
 * fenced (another host has its identity).
 */
import { newIdentityRemedy } from "../../base/remedies.ts";
import type { GossipStatus } from "../../gossip/gossip-types.ts";
import { isAdminOnlyName } from "../../gossip/shared-values.ts";
import type { IpamReply } from "../../ipam-crdt/ipam-types.ts";
import type { MembersRequest, MembersStatus } from "../../mesh/members/members-types.ts";
import { exclusionOf } from "../status/exclusion.ts";
import { preparedWaitText } from "../status/ipam-text.ts";
import { channels, type InnerMessage, type Machines } from "./core-machines.ts";
import type { RouterRequest } from "./core-types.ts";

export function isAboutMembers(body: RouterRequest): body is MembersRequest {
  const ofAdmins = ["invite", "cancel-invitation", "eject", "admit", "admit-node", "rename", "confine", "recover"];
  return [...ofAdmins, "vouch", "depart", "replace-key", "accept-key", "accept-networks"].includes(body.kind);
}

/**
 * Returns the messages that apply a change of members to the other state machines. It is also called at each start,
 * because the router may have ended after it stored an ejection and before it acted on it.
 */
export function afterMembersChanged(machines: Machines): readonly InnerMessage[] {
  const { self, members, idOf } = machines;
  const former = members.formerMembers();
  return [
    ...(former.includes(self) ? refusalsOfWaiting(machines) : []),
    { to: "values", input: { kind: "authors-changed" } },
    { to: "datapath", input: { kind: "ejected", names: new Set(former.map(idOf)) } },
  ];
}

/**
 * Refuses the pending address requests of a host that turns out to be ejected. After a launch, requests wait while the
 * router checks its store against the other hosts. That is also when it learns of an earlier ejection.
 */
function refusalsOfWaiting(machines: Machines): readonly InnerMessage[] {
  return machines.ipam.status().pending.flatMap(({ request, kind }): readonly InnerMessage[] => {
    const reply = replyIfExcluded(machines, { kind });
    if (reply === undefined || reply.ok) return [];
    return [
      { to: "ipam", input: { kind: "cancel", request } },
      { to: "shell-later", input: { kind: "reply", request, reply } },
    ];
  });
}

/** On an admin, takes over the addresses of ejected hosts once the quarantine of these addresses is over. */
export function takeOvers({ ipam, members }: Machines): readonly InnerMessage[] {
  const peers = [...ipam.owners()].filter((peer) => members.mayTakeOver(peer));
  return peers.length > 0 ? [{ to: "ipam", input: { kind: "take-over", peers } }] : [];
}

/**
 * Answers an address request on a host that is excluded from the mesh. Returns undefined if this host is a member or
 * may still become one, or if the request does not need the mesh.
 */
export function replyIfExcluded(
  { self, members, mesh }: Machines,
  { kind }: Pick<RouterRequest, "kind">,
): IpamReply | undefined {
  if (members.isMember(self) || !["allocate", "claim", "prime", "leave"].includes(kind)) return undefined;
  const message = exclusionOf({ members: members.status(), mesh: mesh.status() });
  if (message === undefined) return undefined;
  // `leave` succeeds without handing the addresses to another host: no member would accept them, and an admin takes
  // them over.
  return kind === "leave" ? { ok: true, done: true } : { ok: false, code: "NOT_A_MEMBER", message };
}

/**
 * Refuses to depart from the mesh while this host still owns addresses. It could otherwise assign them after its
 * return, although an admin has taken them over meanwhile.
 */
export function replyIfOwner({ self, ipam }: Machines, { kind }: RouterRequest): IpamReply | undefined {
  if (kind !== "depart" || !ipam.owners().has(self)) return undefined;
  return { ok: false, code: "IPAM_BUSY", message: "no peer has taken over this host's addresses" };
}

/**
 * Answers a request on a fenced host, whose identity another host (its twin) also uses. Returns undefined if this host
 * is not fenced, or if the request cannot conflict with the twin.
 */
export function replyIfFenced({ mesh }: Machines, { kind }: RouterRequest): IpamReply | undefined {
  if (!mesh.isFenced || !["allocate", "claim", "share", "found", "leave"].includes(kind)) return undefined;
  const message = `another host is using this host's identity. On the copy, run ${newIdentityRemedy}`;
  // `leave` succeeds without handing the addresses to another host, because the twin owns the same addresses.
  return kind === "leave" ? { ok: true, done: true } : { ok: false, code: "ROUTER_FENCED", message };
}

/**
 * Refuses a request that needs an admin's signature while this host, a prepared admin, still waits for the other hosts'
 * records. Returns undefined in all other cases.
 */
export function replyIfCatchingUp({ preparedWait }: Machines, body: RouterRequest): IpamReply | undefined {
  if (!preparedWait.isWaiting) return undefined;
  const signs = body.kind === "share" ? isAdminOnlyName(body.name) : isAboutMembers(body) && body.kind !== "accept-key";
  const status = signs ? preparedWait.status() : undefined;
  return status && { ok: false, code: "NOT_AN_ADMIN", message: preparedWaitText(status) };
}

/**
 * Returns the members' status, with `otherKeySeen` set only while a neighbour's member records still differ from ours.
 * The flag thus clears when the last neighbour with another recovery key has changed its key too, or has gone.
 */
export function membersStatusOf(members: MembersStatus, { neighbours }: GossipStatus): MembersStatus {
  const recordsDiffer = neighbours.some(({ differing }) => differing.includes(channels.members));
  return { ...members, otherKeySeen: members.otherKeySeen && recordsDiffer };
}
