/** All that verdicts depend on. */
import type { Labels } from "../../../api/policy-types.ts";
import type { Pod } from "./pod.ts";
import type { PodGroups } from "./pod-groups.ts";
import type { Policy } from "./policy.ts";

export interface Cluster {
  /** Labels by name; another map after every change. */
  readonly namespaces: ReadonlyMap<string, Labels>;
  /** By whatever tells them apart: two of one name are there while the first is ending. */
  readonly pods: ReadonlyMap<string, Pod>;
  readonly podGroups: PodGroups;
  /** Pods of this host; another set after every change. */
  readonly here: ReadonlySet<Pod>;
  /** Of all tiers, by id; another map after every change. */
  readonly policies: ReadonlyMap<string, Policy>;
}
