/**
 * Tests a decision with one case, and with variants that differ from it in exactly one field. Two cases that differ in two fields
 * do not show that the code reads both. `./test/mutate` finds the fields that no test varies.
 */
import { inspect } from "node:util";
import { expect, test } from "vitest";

/** A field, its other value, and the outcome that follows. */
type Variant<Facts, Outcome> = {
  [Field in keyof Facts]-?: readonly [field: Field, value: Facts[Field], outcome: Outcome];
}[keyof Facts];

/** Defines one test for the base case, which must have `outcome`, and one for each variant. */
export function testVariants<Facts extends object, Outcome>(
  title: string,
  decide: (facts: Facts) => Outcome | Promise<Outcome>,
  base: NoInfer<Facts>,
  outcome: NoInfer<Outcome>,
  variants: readonly Variant<NoInfer<Facts>, NoInfer<Outcome>>[],
): void {
  test(`${title}`, async () => expect(await decide(base)).toEqual(outcome));
  for (const [field, value, changed] of variants)
    test(`${title}; with ${String(field)} ${shown(value)}: ${shown(changed)}`, async () => {
      expect(value, "the variant equals the base case").not.toBe(base[field]);
      expect(await decide({ ...base, [field]: value })).toEqual(changed);
    });
}

const shown = (value: unknown) =>
  inspect(value, { breakLength: Number.POSITIVE_INFINITY, depth: 4, maxStringLength: 100, compact: true });
