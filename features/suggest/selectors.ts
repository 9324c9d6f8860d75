/**
 * Compares label selectors over all possible labels, not only those of known containers. Each answer errs on one side
 * only: `implies` and `areDisjoint` may miss a true case, but never claim a false one, even for hidden values. Pure.
 */
import type { LabelSelector, Labels } from "../../api/policy-types.ts";
import { hiddenValue } from "../../base/labels.ts";
import { type PolicySelector, selectorOf, selects } from "../policy/objects/selector.ts";

type Requirement = PolicySelector["requirements"][number];

const opposites = { In: "NotIn", NotIn: "In", Exists: "DoesNotExist", DoesNotExist: "Exists" } as const;

/** Whether `outer` selects everything that `inner` selects. */
export function implies(inner: PolicySelector, outer: PolicySelector): boolean {
  return outer.requirements.every((requirement) => requires(inner, requirement));
}

export function areDisjoint(a: PolicySelector, b: PolicySelector): boolean {
  return b.requirements.some((requirement) => requires(a, oppositeOf(requirement)));
}

/** Returns a selector for the labels that both select. It is `a` itself if `b` adds nothing. */
export function intersection(a: PolicySelector, b: Pick<PolicySelector, "requirements">): PolicySelector {
  const added = b.requirements.filter((requirement) => !requires(a, requirement));
  return added.length === 0 ? a : selectorOf(writtenForm({ requirements: [...a.requirements, ...added] }));
}

/**
 * Narrows `selector` until it is disjoint from `excluded`, but still selects all of `kept`. Returns undefined if no
 * single requirement does that.
 */
export function narrowSelector(
  selector: PolicySelector,
  excluded: PolicySelector,
  kept: readonly Labels[],
): PolicySelector | undefined {
  if (areDisjoint(selector, excluded)) return selector;
  return excluded.requirements
    .map((requirement) => intersection(selector, { requirements: [oppositeOf(requirement)] }))
    .find((narrowed) => kept.every((labels) => maySelect(narrowed, labels)));
}

/** Whether the selector matches the labels, or might once their hidden values are published. */
export function maySelect(selector: PolicySelector, labels: Labels): boolean {
  return [...Map.groupBy(selector.requirements, ({ key }) => key)].every(([key, requirements]) => {
    const part = { ...selector, requirements };
    if (labels[key] !== hiddenValue) return selects(part, labels);
    // No selector can list the last candidate, so it stands for all other values.
    const candidates = [...requirements.flatMap(({ values }) => [...values]), "*"];
    return candidates.some((value) => selects(part, { [key]: value }));
  });
}

/** Returns the selector as a manifest has it. */
export function writtenForm({ requirements }: Pick<PolicySelector, "requirements">): LabelSelector {
  const labels = new Map<string, string>();
  const expressions = new Map<string, Requirement>();
  for (const requirement of requirements) {
    const { key, operator, values } = requirement;
    const [value = ""] = values;
    if (operator === "In" && values.size === 1 && !labels.has(key)) {
      labels.set(key, value);
      continue;
    }
    // Several `NotIn` for one key become one list. Several `In` must stay apart, because each has to hold.
    const place = JSON.stringify([key, operator, operator === "In" ? [...values] : []]);
    expressions.set(place, { key, operator, values: (expressions.get(place)?.values ?? values).union(values) });
  }
  const matchExpressions = Array.from(expressions.values(), ({ key, operator, values }) => ({
    key,
    operator,
    ...(values.size > 0 && { values: [...values] }),
  }));
  return {
    ...(labels.size > 0 && { matchLabels: Object.fromEntries(labels) }),
    ...(matchExpressions.length > 0 && { matchExpressions }),
  };
}

function oppositeOf(requirement: Requirement): Requirement {
  return { ...requirement, operator: opposites[requirement.operator] };
}

function requires({ requirements }: PolicySelector, wanted: Requirement): boolean {
  return requirements.some((requirement) => requirement.key === wanted.key && entails(requirement, wanted));
}

/** Compares two requirements on the same key. */
function entails({ operator, values }: Requirement, wanted: Requirement): boolean {
  switch (wanted.operator) {
    case "In":
      return operator === "In" && values.isSubsetOf(wanted.values);
    case "NotIn":
      if (operator === "In") return values.isDisjointFrom(wanted.values);
      return operator === "DoesNotExist" || (operator === "NotIn" && values.isSupersetOf(wanted.values));
    case "Exists":
      return operator === "In" || operator === "Exists";
    case "DoesNotExist":
      return operator === "DoesNotExist";
  }
}
