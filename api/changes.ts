/** Finds out whether a request changed anything, for the field `changed` of its answer. */
import { isDeepStrictEqual } from "node:util";

/**
 * Runs `change`, and adds `changed` to its answer: whether `state` returns different data afterwards. `state` must
 * return plain data that `change` does not modify in place. A concurrent change of the same data counts too.
 */
export async function changing<Answer extends object | undefined>(
  state: () => unknown,
  change: () => Promise<Answer>,
): Promise<Answer & { readonly changed: boolean }> {
  const before = state();
  const answer = await change();
  return { ...answer, changed: !isDeepStrictEqual(before, state()) };
}
