/** A place in a source file, and how its mutants change it. */

export type Change = "true" | "false" | "dropped";

export interface Site {
  /** Offsets in the source. */
  readonly node: { readonly start: number; readonly end: number };
  /** The name of the outermost function around it. */
  readonly owner: string;
  readonly kind: "condition" | "text" | "item" | "statement" | "step";
  readonly changes: readonly Change[];
}
