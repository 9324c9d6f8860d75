/**
 * Remembers the router keys that have appeared on Nodes, to tell an intruder from a node that was deleted
 * (decision 0188). The controller stores a key before it requests the key's admission. So a member of the cluster whose
 * key is not stored was admitted at the request of another holder of the token. This file does no I/O.
 */
import type { MemberView } from "../../api/members.ts";
import { asHostName } from "../../mesh/members/host-name.ts";
import type { NodeFacts } from "../nodes.ts";

type Member = Pick<MemberView, "key" | "name" | "state" | "reachable" | "invitation">;

/** A snapshot of the cluster's Nodes and of its members in the mesh. */
export interface Census {
  readonly nodes: readonly Pick<NodeFacts, "name" | "key">[];
  /** The cluster's members, also ejected ones. */
  readonly members: readonly Member[];
  /** The id of the token's invitation. */
  readonly invitation: string;
}

/**
 * The number of hex digits stored of each key. With 96 bits, a token thief cannot find a key with the same prefix. The
 * 16,384 keys that a token can admit then take 400 kB of a ConfigMap's 1 MB.
 */
const digits = 24;
/** The limit on stored keys that are not admitted yet. A node could write a new key on its Node every second. */
const waitingMax = 1_024;

const shortened = (key: string) => key.slice(0, digits);

/** Returns the shortened keys to store now, the oldest first. `stored` is undefined in a new installation. */
export function namedKeys(stored: readonly string[] | undefined, census: Census): readonly string[] {
  const { nodes, members, invitation } = census;
  const current = nodes.flatMap(({ key }) => (key === undefined ? [] : shortened(key)));
  const all = [...new Set([...(stored ?? presumedNodes(census)), ...current])];
  const known = new Set(members.map(({ key }) => shortened(key)));
  const relevant = members.filter((member) => isRelevant(member, invitation)).map(({ key }) => shortened(key));
  const waiting = all.filter((key) => !known.has(key)).slice(-waitingMax);
  const kept = new Set([...relevant, ...waiting, ...current]);
  return all.filter((key) => kept.has(key));
}

/**
 * Returns the members whose key never appeared on a Node. An ejected member still counts until the token is replaced,
 * because the thief can use the token again.
 */
export function intrudersAmong<Found extends Member>(
  members: readonly Found[],
  named: readonly string[],
  invitation: string,
): readonly Found[] {
  const keys = new Set(named);
  return members.filter((member) => isRelevant(member, invitation) && !keys.has(shortened(member.key)));
}

function isRelevant(member: Member, invitation: string): boolean {
  return member.state === "member" || (member.state === "removed" && member.invitation === invitation);
}

/**
 * Returns the member keys that a new installation, which has no stored keys, presumes to belong to its own nodes. A
 * member is left out, and so counts as an intruder, only if it is running and its name is not that of a Node which
 * still lacks a key.
 */
function presumedNodes({ nodes, members }: Census): readonly string[] {
  const silent = new Set(nodes.flatMap(({ key, name }) => (key === undefined ? asHostName(name) : [])));
  return members
    .filter(({ state, reachable, name }) => state === "removed" || !reachable || silent.has(name))
    .map(({ key }) => shortened(key));
}
