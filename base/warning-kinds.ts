/**
 * The kinds of a router's warnings. A kind is the part of the router that warns, so a new warning needs no new kind.
 * Alerts select by these names, so they stay the same across releases.
 */
export const warningKinds = [
  "addresses",
  "configuration",
  "connections",
  "containers",
  "members",
  "names",
  "networks",
  "policy",
  "protection",
  "resources",
  "other",
] as const;

export type WarningKind = (typeof warningKinds)[number];

export interface Warning {
  readonly kind: WarningKind;
  /** A sentence for people. */
  readonly text: string;
}

export interface WarningCount {
  readonly kind: WarningKind;
  readonly count: number;
}

export function warningsOfKind(kind: WarningKind, texts: readonly string[]): readonly Warning[] {
  return texts.map((text) => ({ kind, text }));
}

/** Counts the warnings of each kind. Kinds without warnings are left out. */
export function countByKind(warnings: readonly Warning[]): readonly WarningCount[] {
  return Array.from(
    Map.groupBy(warnings, ({ kind }) => kind),
    ([kind, all]) => ({ kind, count: all.length }),
  );
}
