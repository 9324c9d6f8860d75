/**
 * Computes the feature level that a policy needs from the words that it uses, so that a newer admin's ordinary policies
 * still suit older hosts (docs/design/compatibility.md#feature-levels).
 */
import { firstLevel } from "../../../api/feature-level.ts";
import { isFields } from "../../../base/json/values.ts";
import { maxOf } from "../../../base/lists.ts";

/**
 * The words that releases after the first have added to policies, each with the level that added it. A word is the name
 * of a field, or `FIELD=VALUE` for a new value of an enumeration. test/compatibility.test.ts fails if one is missing.
 */
export const addedWords: ReadonlyMap<string, number> = new Map([]);

/** Returns the lowest level that knows all words of a policy's spec. */
export function levelOfSpec(spec: unknown): number {
  return maxOf(
    wordsIn(spec, "").map((word) => addedWords.get(word) ?? firstLevel),
    firstLevel,
  );
}

function wordsIn(value: unknown, field: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => wordsIn(item, field));
  if (typeof value === "string") return [`${field}=${value}`];
  // The keys of `matchLabels` are the user's labels.
  if (!isFields(value) || field === "matchLabels") return [];
  return Object.entries(value).flatMap(([name, part]) => [name, ...wordsIn(part, name)]);
}
