/**
 * Describes a mesh of mixed releases to `decide`. Closed policy scopes need no model, because closures are ordinary
 * policies. This model adds the hosts that older hosts cut off, and what this host cannot know.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Hop, networkAtSide } from "../decision/connection.ts";
import type { MeshHost } from "../decision/mesh.ts";
import { type Contribution, denied, type Model, type Stop } from "../decision/model.ts";
import { SharedState } from "../decision/snapshot.ts";
import type { Closure } from "../requirement.ts";

export interface MixedReleases {
  /** The host that decides. Unlike other models, this one answers differently on a host that cannot read a record. */
  readonly self: PeerKey;
  readonly closures: readonly Closure[];
  /** The members whose terms need more than the first level, with that level. Undefined if this host cannot read them. */
  readonly termsLevels: ReadonlyMap<PeerKey, number | undefined>;
  readonly levelOf: (host: PeerKey) => number;
}

const mixedReleases = new SharedState<MixedReleases>("mixed versions");

const model: Model = {
  check(snapshot, hop) {
    const releases = snapshot.get(mixedReleases);
    // This host's own closures and confinements are in the other models.
    if (hop.host.key === releases.self) return undefined;
    return [...checkTerms(releases, hop), ...checkPolicies(releases, hop)];
  },
};

export function levelsContribution(read: () => MixedReleases): Contribution {
  return { model, readings: [mixedReleases.from(read)] };
}

function checkTerms({ termsLevels, levelOf }: MixedReleases, { host, entry, exit }: Hop): readonly Stop[] {
  const sides = [entry, exit].filter((side) => networkAtSide(side) !== undefined);
  const involved = sides.flatMap((side) => (side.kind === "mesh" ? [host, side.host] : [host]));
  return involved.flatMap(({ key, name }): Stop | [] => {
    if (!termsLevels.has(key)) return [];
    const needed = termsLevels.get(key);
    if (needed === undefined) return unreadable(`the membership terms of ${name}`, host);
    if (needed <= levelOf(host.key)) return [];
    const sentence = `the version of weave on ${host.name} is too old for the membership terms of ${name}, so it blocks that host's traffic`;
    return denied("confined", host, sentence, `Upgrade weave on ${host.name}`);
  });
}

function checkPolicies({ closures }: MixedReleases, { host, entry, exit }: Hop): readonly Stop[] {
  const endpoints = [entry, exit].flatMap((side) => ("endpoint" in side && !side.endpoint.isPod ? side.endpoint : []));
  const applies = ({ isClosedHere, namespace }: Closure) =>
    isClosedHere && endpoints.some(({ identity }) => namespace === undefined || namespace === identity?.namespace);
  return closures.filter(applies).map(({ name }) => unreadable(name, host));
}

function unreadable(record: string, host: MeshHost): Stop {
  const sentence = `the version of weave on this host cannot read ${record}, which may apply on ${host.name}`;
  return { verdict: "unknown", reason: "host_facts", host, sentence, remedy: "Run this command on an upgraded host" };
}
