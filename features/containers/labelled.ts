/** Applies a change of labels to a container's facts, and compares labels. Pure. */
import type { LabelChange, Labels } from "../../api/policy-types.ts";
import type { ContainerFacts } from "./endpoint-row.ts";
import { displayName } from "./record-entry.ts";

/** Returns only the facts that change. */
export function withLabels(before: ContainerFacts, change: LabelChange | undefined): Partial<ContainerFacts> {
  if (change === undefined) return {};
  const { namespace = before.labelled?.namespace ?? "default", labels = before.labelled?.labels ?? {} } = change;
  return { name: displayName(change.name), labelled: { namespace, labels } };
}

/** Returns the sorted keys of the labels that were added or removed, or that have another value. */
export function changedLabels(before: Labels = {}, after: Labels = {}): readonly string[] {
  const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...keys].filter((key) => before[key] !== after[key]).toSorted();
}
