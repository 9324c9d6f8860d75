/**
 * How cases are written down. Their cluster is that of Kubernetes' own tests: namespaces x, y and z, in each of them pods a,
 * b and c, which serve ports 80 and 81 over every protocol. Beside them is `outside`, an address that no pod has.
 *
 * A case lists the pairs that cannot connect: `"80/TCP": { cut: ["* > x/a"], open: ["y > x/a"] }` means that on this
 * port only the pods of y reach pod a of x, and that all other pairs connect. A block that is written `x/a/24` is
 * around the addresses of that pod, and `x/a/32` contains only these.
 */
import type { EgressRule, IngressRule, LabelSelector, Labels, PolicyObject } from "../../api/policy-types.ts";

export interface Case {
  readonly name: string;
  /** One after the other in the same cluster. */
  readonly steps: readonly Step[];
}

export interface Step {
  /** All that there are at that time. */
  readonly policies: readonly PolicyObject[];
  /** That pods (`x/a`) and namespaces (`x`) have besides their own. */
  readonly labels?: Readonly<Record<string, Labels>>;
  /** Without pods, besides x, y and z. */
  readonly namespaces?: readonly string[];
  /** By port and protocol. */
  readonly reach: Readonly<Record<string, Reach>>;
}

/** Pairs: each end is a pod, all pods of a namespace, all (`*`), or an address outside the cluster. */
export interface Reach {
  readonly cut?: readonly string[];
  /** Exceptions among those that are cut. */
  readonly open?: readonly string[];
}

/** Pods by the label that they have, in every namespace. */
export const a: LabelSelector = { matchLabels: { pod: "a" } };
export const b: LabelSelector = { matchLabels: { pod: "b" } };
export const c: LabelSelector = { matchLabels: { pod: "c" } };
export const all: LabelSelector = {};

export function expression(key: string, operator: "In" | "NotIn", ...values: readonly string[]): LabelSelector {
  return { matchExpressions: [{ key, operator, values }] };
}

/** An ingress policy in namespace x. */
export function ingress(podSelector: LabelSelector, ...rules: readonly IngressRule[]): PolicyObject {
  return policyOf("x", { podSelector, policyTypes: ["Ingress"], ingress: rules });
}

export function egress(podSelector: LabelSelector, ...rules: readonly EgressRule[]): PolicyObject {
  return policyOf("x", { podSelector, policyTypes: ["Egress"], egress: rules });
}

/** It is named by its position in the step, so it updates the policy that had this position before. */
export function policyOf(namespace: string, spec: PolicyObject["spec"]): PolicyObject {
  return { metadata: { namespace, name: "" }, spec };
}
