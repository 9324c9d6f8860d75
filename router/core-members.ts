/** The effects of membership on the router's other machines, and on requests to a host that is not a member or is fenced. */
import { newIdentityRemedy } from "../base/remedies.ts";
import type { GossipStatus } from "../gossip/gossip-types.ts";
import { needsAdmin } from "../gossip/shared-values.ts";
import type { IpamReply } from "../ipam-crdt/ipam-types.ts";
import type { MembersRequest, MembersStatus } from "../mesh/members/members-types.ts";
import { channels, type InnerMessage, type Machines } from "./core-machines.ts";
import type { RouterRequest } from "./core-types.ts";
import { exclusionOf } from "./status/exclusion.ts";
import { preparedWaitText } from "./status/ipam-text.ts";

export function isAboutMembers(body: RouterRequest): body is MembersRequest {
  const ofAdmins = ["invite", "cancel-invitation", "eject", "admit", "admit-node", "rename", "confine", "recover"];
  return [...ofAdmins, "vouch", "depart", "replace-key", "accept-key", "accept-networks"].includes(body.kind);
}

/** Also at each start: the router may have ended after it stored an ejection, and before it acted on it. */
export function afterMembersChanged(machines: Machines): readonly InnerMessage[] {
  const { self, members, idOf } = machines;
  const former = members.formerMembers();
  return [
    ...(former.includes(self) ? refusalsOfWaiting(machines) : []),
    { to: "values", input: { kind: "authors-changed" } },
    { to: "datapath", input: { kind: "ejected", names: new Set(former.map(idOf)) } },
  ];
}

/** Requests wait while a router checks its store after a launch, which is also when it hears of an earlier ejection. */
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

/** An admin takes the addresses of ejected hosts when their time has come. */
export function takeOvers({ ipam, members }: Machines): readonly InnerMessage[] {
  const peers = [...ipam.owners()].filter((peer) => members.mayTakeOver(peer));
  return peers.length > 0 ? [{ to: "ipam", input: { kind: "take-over", peers } }] : [];
}

/** Undefined: this host is a member or may still become one, or the request does not need the mesh. */
export function replyIfExcluded(
  { self, members, mesh }: Machines,
  { kind }: Pick<RouterRequest, "kind">,
): IpamReply | undefined {
  if (members.isMember(self) || !["allocate", "claim", "prime", "leave"].includes(kind)) return undefined;
  const message = exclusionOf({ members: members.status(), mesh: mesh.status() });
  if (message === undefined) return undefined;
  // No member would accept its addresses: an admin takes them.
  return kind === "leave" ? { ok: true, done: true } : { ok: false, code: "NOT_A_MEMBER", message };
}

/** A host that left with addresses could assign them after its return, although an admin has taken them meanwhile. */
export function replyIfOwner({ self, ipam }: Machines, { kind }: RouterRequest): IpamReply | undefined {
  if (kind !== "depart" || !ipam.owners().has(self)) return undefined;
  return { ok: false, code: "IPAM_BUSY", message: "no peer has taken this host's addresses" };
}

/** Undefined: no twin of this host was seen, or the request does not conflict with one. */
export function replyIfFenced({ mesh }: Machines, { kind }: RouterRequest): IpamReply | undefined {
  if (!mesh.isFenced || !["allocate", "claim", "share", "found", "leave"].includes(kind)) return undefined;
  const message = `another host has this host's identity. On the copy, run ${newIdentityRemedy}`;
  // The twin owns the same addresses: this host cannot hand them over.
  return kind === "leave" ? { ok: true, done: true } : { ok: false, code: "ROUTER_FENCED", message };
}

/** Undefined: this host is no prepared admin that waits, or the request signs nothing as an admin. */
export function replyIfCatchingUp({ preparedWait }: Machines, body: RouterRequest): IpamReply | undefined {
  if (!preparedWait.isWaiting) return undefined;
  const signs = body.kind === "share" ? needsAdmin(body.name) : isAboutMembers(body) && body.kind !== "accept-key";
  const status = signs ? preparedWait.status() : undefined;
  return status && { ok: false, code: "NOT_AN_ADMIN", message: preparedWaitText(status) };
}

/** Another recovery key stops counting when the last neighbour that had it has changed its key too, or has gone. */
export function membersStatusOf(members: MembersStatus, { neighbours }: GossipStatus): MembersStatus {
  const recordsDiffer = neighbours.some(({ differing }) => differing.includes(channels.members));
  return { ...members, otherKeySeen: members.otherKeySeen && recordsDiffer };
}
