/** Selects the records that restrict access, for the enforcement report (features/enforcement). */
import { isDeepStrictEqual } from "node:util";
import type { RecordVersionView } from "../../api/barrier.ts";
import { derived, Revision } from "../../base/input.ts";
import { type RestrictionKind, restrictionKinds } from "../../base/restriction-kinds.ts";
import type { MeshQueries } from "../../features/enforcement/deps.ts";
import type { FeatureContext } from "../../features/feature.ts";
import { previousKeyOf } from "../../mesh/members/member-records.ts";
import { restrictionKindOf } from "../core/shared-values.ts";
import type { RecordVersions } from "./record-versions.ts";

export function trackRestrictions(
  { values, watchValues, revisions, store }: Pick<FeatureContext, "values" | "watchValues" | "revisions" | "store">,
  versions: RecordVersions,
): MeshQueries["restrictions"] {
  const changes = new Revision();
  // Shared values change with every container, so keep an index of the few that restrict.
  const names = new Map<string, RestrictionKind>();
  const index = (changed: Iterable<string>) => {
    let isRestricting = false;
    for (const name of changed) {
      const kind = restrictionKindOf(name);
      if (kind === undefined) continue;
      isRestricting = true;
      if (versions.hasValue(name)) names.set(name, kind);
      else names.delete(name);
    }
    if (isRestricting) changes.advance();
  };
  index(Array.from(values.all(), ([name]) => name));
  watchValues(index);

  const recordsOf = (kind: RestrictionKind): readonly RecordVersionView[] => [
    ...(kind === "members" ? versions.restrictingMembers(previousKeyOf(store) !== undefined) : []),
    ...(kind === "invitations" ? versions.invitations() : []),
    ...[...names].flatMap(([name, own]) => (own === kind && versions.hasValue(name) ? versions.ofValue(name) : [])),
  ];
  // A change of the invitations does not advance `revisions.members`, but their few records are cheap to list.
  const invitations = {
    get: () => JSON.stringify(versions.invitations()),
    watch: (changed: () => void) => revisions.members.watch(changed),
  };
  const inputOf = (kind: RestrictionKind) =>
    kind === "invitations"
      ? derived({ invitations }, () => recordsOf(kind))
      : derived({ changes, members: revisions.members }, () => recordsOf(kind), isDeepStrictEqual);
  return Object.fromEntries(restrictionKinds.map((kind) => [kind, inputOf(kind)])) as MeshQueries["restrictions"];
}
