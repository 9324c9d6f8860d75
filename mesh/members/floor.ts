/**
 * A floor is the record with which an admin voids its own old statements about ephemeral hosts
 * (mesh/members/README.md#forgetting-departed-hosts). Every host deletes these statements and never accepts them again.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Covering, RecordSet, SignedRecord } from "../../gossip/record-set.ts";
import type { Terms } from "./terms.ts";

export interface FloorStatement {
  readonly kind: "floor";
  /** The author's forgettable statements with a lower version are void. */
  readonly below: number;
  /** The versions under `below` that stay valid. */
  readonly kept: ReadonlySet<number>;
}

/** The fields of a statement (statement.ts) that matter to a floor. */
type Statement =
  | FloorStatement
  | { readonly kind: "admin" | "invitations" }
  | { readonly kind: "host"; readonly terms: Terms; readonly revision: number; readonly pinned?: boolean | undefined };

/** The most statements that a floor can exempt. It is four times the size of the largest mesh. */
export const keptMax = 16_384;

/** An admin has several floors only if it signed one without knowing another, after a restore from a backup. */
export function floorsLimit(admin: PeerKey) {
  return { group: `floors of ${admin}`, records: 16, bytes: 4_194_304 };
}

export function floorsOf(
  set: Pick<RecordSet<Statement>, "inGroup">,
  admin: PeerKey,
): readonly SignedRecord<FloorStatement>[] {
  return set.inGroup(floorsLimit(admin).group) as readonly SignedRecord<FloorStatement>[];
}

/** Whether the mesh forgets hosts with these terms. A cluster's controller relies on the ejections of its nodes. */
export function hasForgettableTerms({ terms }: { readonly terms: Terms }): boolean {
  return terms.ephemeralSeconds !== undefined && terms.cluster === undefined;
}

/** Whether a floor can void the statement. A user's ejection or confinement stays, or a host could wait it out. */
export function isForgettable(statement: Statement): boolean {
  return statement.kind === "host" && hasForgettableTerms(statement) && statement.revision === 0 && !statement.pinned;
}

/** Whether the floor voids its author's forgettable statement with this version. */
export function voids({ below, kept }: FloorStatement, version: number): boolean {
  return version < below && !kept.has(version);
}

export function floorCovering<T extends Statement>(): Covering<T> {
  return {
    groupOf: ({ author, value }) => (value.kind === "floor" || isForgettable(value) ? author : undefined),
    mayCover: ({ value }) => value.kind === "floor",
    covers({ value: floor }, { value, version }) {
      if (floor.kind !== "floor") return false;
      if (value.kind !== "floor") return isForgettable(value) && voids(floor, version);
      // A floor replaces another only if it voids at least as much, so a restored admin cannot revive a statement.
      return floor.below >= value.below && ![...floor.kept].some((kept) => voids(value, kept));
    },
    coveringKeys: ({ author }, set) => floorsOf(set, author).map(({ key }) => key),
    // Only the content shows whether a statement is forgettable.
    isCovered: () => false,
  };
}
