/** Labels and selectors from a seed: so few keys and values that most selectors hold for some and fail for others. */
import type { LabelExpression, LabelSelector, Labels } from "../../api/policy-types.ts";
import type { Random } from "../../base/random.ts";
import { between, chance, pick, some } from "../simulation/draw.ts";

/** The last is a valid label, and also a property of every JavaScript object. */
const keys = ["app", "tier", "constructor"] as const;
const values = ["a", "b", ""] as const;

export function drawLabels(random: Random): Labels {
  return Object.fromEntries(keys.filter(() => chance(random, 0.6)).map((key) => [key, pick(random, values)]));
}

export function drawSelector(random: Random): LabelSelector {
  if (chance(random, 0.25)) return {};
  const [first = 0, second = 0] = some(random, keys.length, 2);
  const label = { [keys[first] as string]: pick(random, values) };
  if (chance(random, 0.4)) return { matchLabels: label };
  const expressions = [first, second]
    .slice(0, between(random, 1, 2))
    .map((at) => drawExpression(random, keys[at] as string));
  return { ...(chance(random, 0.2) && { matchLabels: label }), matchExpressions: expressions };
}

function drawExpression(random: Random, key: string): LabelExpression {
  const operator = pick(random, ["In", "NotIn", "Exists", "DoesNotExist"] as const);
  if (operator === "Exists" || operator === "DoesNotExist") return { key, operator };
  return {
    key,
    operator,
    values: some(random, values.length, between(random, 1, 2)).map((at) => values[at] as string),
  };
}
