/**
 * Finds the namespaces whose NetworkPolicies are too costly to compile, and takes their rules away, so that they allow
 * nothing (features/policy/README.md#limits-for-a-namespace). Each namespace is measured alone, so that none pays for
 * the policies of another.
 */
import type { Cluster } from "../objects/cluster.ts";
import { directions, type PolicyRule } from "../objects/policy.ts";
import { DirectionRules } from "./direction-rules.ts";
import { areSame, type PolicySubject, type Subjects } from "./subjects.ts";
import { namespaceStepsMax, TooMuchWork, Work } from "./work.ts";

export class CostlyNamespaces {
  /** Each costly namespace, with the subjects for which it was measured. */
  readonly #costly = new Map<string, Subjects>();

  measureAll(subjects: Subjects, cluster: Cluster): void {
    const all = [...subjects.egress, ...subjects.ingress].filter(({ rules }) => rules.some(isOfNamespace));
    for (const namespace of new Set(all.map(({ pod }) => pod.namespace))) {
      if (this.#costly.has(namespace)) continue;
      const own = subjectsIn(namespace, subjects);
      if (isCostly(own, cluster)) this.#costly.set(namespace, own);
    }
  }

  /** Returns the subjects without the rules of costly namespaces. One whose subjects have changed is measured again. */
  cut(subjects: Subjects, cluster: Cluster): Subjects {
    for (const [namespace, before] of this.#costly) {
      const own = subjectsIn(namespace, subjects);
      if (directions.every((direction) => areSame(own[direction], before[direction]))) continue;
      if (isCostly(own, cluster)) this.#costly.set(namespace, own);
      else this.#costly.delete(namespace);
    }
    const cut = (subject: PolicySubject): PolicySubject =>
      this.#costly.has(subject.pod.namespace) && subject.rules.some(isOfNamespace)
        ? { ...subject, rules: subject.rules.filter((rule) => !isOfNamespace(rule)), isCut: true }
        : subject;
    return { egress: subjects.egress.map(cut), ingress: subjects.ingress.map(cut) };
  }
}

function isOfNamespace({ tier }: PolicyRule): boolean {
  return tier === "NetworkPolicy";
}

function subjectsIn(namespace: string, { egress, ingress }: Subjects): Subjects {
  const isIn = ({ pod }: PolicySubject) => pod.namespace === namespace;
  return { egress: egress.filter(isIn), ingress: ingress.filter(isIn) };
}

function isCostly(subjects: Subjects, cluster: Cluster): boolean {
  const work = new Work(namespaceStepsMax);
  try {
    for (const direction of directions)
      new DirectionRules(direction, subjects[direction], cluster.namespaces, work).compile(cluster, new Map());
    return false;
  } catch (error) {
    if (error instanceof TooMuchWork) return true;
    throw error;
  }
}
