/**
 * Kubernetes label selectors. Every requirement must hold, so a selector without requirements selects everything.
 * `NotIn` and `DoesNotExist` hold if the label is absent (apimachinery, labels.Requirement).
 */
import type { LabelExpression, LabelSelector, Labels } from "../../../api/policy-types.ts";
import { hiddenValue } from "../../../base/labels.ts";

export interface PolicySelector {
  readonly requirements: readonly Requirement[];
  /** A canonical text, which is equal for selectors that have the same requirements in any order. */
  readonly text: string;
  /** Whether `In` and `NotIn` hold for a hidden value. They do only in a Deny rule, so that every rule fails closed. */
  readonly matchesHidden?: true;
  /** Values that count as unlisted in the requirements with this key and operator (`trusted-names.ts`). */
  readonly ignored?: Requirement;
}

interface Requirement {
  readonly key: string;
  readonly operator: LabelExpression["operator"];
  readonly values: ReadonlySet<string>;
}

export function selectorOf({ matchLabels = {}, matchExpressions = [] }: LabelSelector): PolicySelector {
  const requirements = [
    ...Object.entries(matchLabels).map(([key, value]) => ({ key, operator: "In" as const, values: new Set([value]) })),
    ...matchExpressions.map(({ key, operator, values = [] }) => ({ key, operator, values: new Set(values) })),
  ];
  const text = requirements.map(({ key, operator, values }) => JSON.stringify([key, operator, [...values].sort()]));
  return { requirements, text: text.sort().join() };
}

export function selects({ requirements, matchesHidden, ignored }: PolicySelector, labels: Labels): boolean {
  return requirements.every((requirement) => holds(requirement, labels, ignored) ?? matchesHidden === true);
}

/** Lists the labels that a selector requires, as `key=value`. The placeholder `VALUE` stands for any value. */
export function requiredLabels({ requirements }: PolicySelector): readonly string[] {
  return requirements
    .filter(({ operator }) => operator === "In" || operator === "Exists")
    .map(({ key, values: [value = "VALUE"] }) => `${key}=${value}`);
}

/** Returns undefined if the result depends on a hidden value. */
function holds({ key, operator, values }: Requirement, labels: Labels, ignored?: Requirement): boolean | undefined {
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
  if (ignored?.key === key && ignored.operator === operator && ignored.values.has(value as string))
    return operator === "NotIn";
  switch (operator) {
    case "In":
      return value === hiddenValue ? undefined : value !== undefined && values.has(value);
    case "NotIn":
      return value === hiddenValue ? undefined : value === undefined || !values.has(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
  }
}
