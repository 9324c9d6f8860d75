/**
 * Groups the subjects (selected pods of this host) that have the same rules and the same named ports. An unchanged
 * group keeps its object identity, so that the compiler can reuse its result.
 */

import type { NamedPort } from "../../../api/policy-types.ts";
import { areSameItems } from "../../../base/lists.ts";
import type { NumberedIp } from "../objects/ip.ts";
import type { Direction, PolicyRule } from "../objects/policy.ts";
import type { PolicySubject } from "./subjects.ts";
import { stepsOf, type Work } from "./work.ts";

export interface SubjectGroup {
  readonly rules: readonly PolicyRule[];
  /** The pods' named ports that the rules refer to. The list is empty for egress, where the peer's ports count. */
  readonly named: readonly NamedPort[];
  readonly addresses: readonly NumberedIp[];
}

/** The groups of selected pods, keyed by the ids of their rules and by their named ports. */
export type SubjectGroups = ReadonlyMap<string, SubjectGroup>;

export function subjectGroupsOf(
  direction: Direction,
  subjects: readonly PolicySubject[],
  work: Work,
  before: SubjectGroups | undefined,
): SubjectGroups {
  const found = new Map<string, SubjectGroup & { readonly addresses: NumberedIp[] }>();
  const taken = new Set<string>();
  for (const { pod, rules } of subjects) {
    for (const { ports = [] } of rules) work.spend(stepsOf.listedRule + 4 * ports.length);
    const names = new Set(rules.flatMap(({ ports = [] }) => ports.map(({ port }) => port)));
    const named = direction === "ingress" ? pod.ports.filter(({ name }) => names.has(name)) : [];
    const key = JSON.stringify([rules.map(({ id }) => id), named]);
    const group = found.getOrInsertComputed(key, () => ({ rules, named, addresses: [] }));
    for (const ip of pod.addresses) if (!taken.has(ip.text)) group.addresses.push(ip);
    for (const { text } of pod.addresses) taken.add(text);
  }
  return new Map(
    [...found].map(([key, group]) => {
      const known = before?.get(key);
      return [key, known !== undefined && areSame(known, group) ? known : group];
    }),
  );
}

/**
 * Whether two groups with the same key have the same content. Equal keys do not prove that: they contain only the
 * rules' ids, and a new policy may reuse an old one's name and so its ids.
 */
function areSame(a: SubjectGroup, b: SubjectGroup): boolean {
  return areSameItems(a.rules, b.rules) && areSameItems(a.addresses, b.addresses, (x, y) => x.text === y.text);
}
