/**
 * Mutants of the C source of a BPF program (docs/design/access-tests.md#bpf-trials): each condition is dropped and
 * inverted, and each assignment is left out. Each mutant is a source of its own, because the verifier would refuse a
 * program with switches around its bounds checks.
 */
import { cppSitesIn } from "./cpp-sites.ts";
import type { Site } from "./site.ts";

export interface BpfMutant {
  /** The changed code and the change: `[ip->ihl < 5] is never true`. */
  readonly name: string;
  readonly source: string;
}

export function bpfMutantsOf(source: string): readonly BpfMutant[] {
  const mutant = ({ start, end }: Site["node"], change: string, replace: (code: string) => string): BpfMutant => {
    const code = source.slice(start, end);
    return { name: `[${code}] ${change}`, source: source.slice(0, start) + replace(code) + source.slice(end) };
  };
  // The condition is still evaluated, because it may call a helper that fills a variable.
  const ofConditions = cppSitesIn(source).flatMap(({ node, changes }) => [
    ...(changes.includes("true") ? [mutant(node, "is always true", (code) => `((${code}) || 1)`)] : []),
    ...(changes.includes("false") ? [mutant(node, "is never true", (code) => `((${code}) && 0)`)] : []),
    mutant(node, "is inverted", (code) => `!(${code})`),
  ]);
  const assignments = source.matchAll(/(?<=^ +)\*?\w+(->\w+)? [&+]?= .*(?=;$)/gm);
  const ofAssignments = Array.from(assignments, ({ index, 0: code }) =>
    mutant({ start: index, end: index + code.length }, "is left out", () => ""),
  );
  return [...ofConditions, ...ofAssignments];
}
