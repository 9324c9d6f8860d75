/**
 * Kubernetes does not limit the number of labels, so the owner of a pod can give it 100,000, and every node gets them.
 * The agent keeps the surplus as one string, which is small and fast to compare. It passes a surplus label to the router
 * only while a policy tests its key, so the verdicts are the same as with all labels.
 */
import { type Labels, publishedPodBytesMax } from "../api/policy-types.ts";
import { isFields } from "../base/json/values.ts";
import { isWeaveLabel } from "../host/runtimes/container-labels.ts";

export interface SplitLabels {
  readonly labels: Labels;
  /** The other labels, as lines of `key=value`. Absent if there are none. */
  readonly surplusLabels?: string;
}

/** More than a router publishes, so that other policy domains never take a part of the labels for all of them. */
const keptCharactersMin = 2 * publishedPodBytesMax;

export function splitLabels(labels: Labels = {}): SplitLabels {
  const keys = Object.keys(labels);
  // The router needs one of weave's own labels to reject the pod.
  const reserved = keys.find(isWeaveLabel);
  const kept: [string, string][] = [];
  const surplus: string[] = [];
  let characters = 0;
  for (const key of keys) {
    const value = labels[key] as string;
    if (characters < keptCharactersMin || key === reserved) kept.push([key, value]);
    else surplus.push(`${key}=${value}`);
    characters += key.length + value.length + '"":"",'.length;
  }
  return surplus.length === 0 ? { labels } : { labels: Object.fromEntries(kept), surplusLabels: surplus.join("\n") };
}

/** Returns the object as the router gets it, with only those surplus labels whose keys are in `tested`. */
export function withTestedLabels<Kept extends SplitLabels>(
  object: Kept,
  tested: ReadonlySet<string>,
): Omit<Kept, "surplusLabels"> {
  const { surplusLabels, ...rest } = object;
  if (surplusLabels === undefined) return object;
  const lines = surplusLabels.split("\n").filter((line) => tested.has(line.slice(0, line.indexOf("="))));
  return { ...rest, labels: { ...object.labels, ...Object.fromEntries(lines.map((line) => line.split("="))) } };
}

/** Yields the keys of all label selectors in a policy, which need not be valid. */
export function* testedKeysIn(part: unknown): Generator<string> {
  if (typeof part !== "object" || part === null) return;
  for (const [field, value] of Object.entries(part)) {
    if (field === "matchLabels" && isFields(value)) yield* Object.keys(value);
    else if (field === "key" && typeof value === "string") yield value;
    else yield* testedKeysIn(value);
  }
}
