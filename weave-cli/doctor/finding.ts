/** What `weave doctor` finds: one thing looked at, how it stands, and for what is not well why it matters and what to do. */
import type { DiagnosisCode } from "./diagnoses.ts";

export type FindingLevel = "ok" | "warn" | "fail";

export interface Finding {
  /** What was looked at. Each has one meaning, in `diagnoses.ts`. */
  readonly code: DiagnosisCode;
  /** `warn`: it works, less well or not always. `fail`: packets or launches do not work. */
  readonly level: FindingLevel;
  /** What was found, one sentence without a full stop. */
  readonly what: string;
  /** Why it matters; empty when it is well. */
  readonly why: string;
  /** What to do next; empty when it is well. */
  readonly next: string;
}

export function ok(code: DiagnosisCode, what: string): Finding {
  return { code, level: "ok", what, why: "", next: "" };
}

export function warn(code: DiagnosisCode, what: string, why: string, next: string): Finding {
  return { code, level: "warn", what, why, next };
}

export function fail(code: DiagnosisCode, what: string, why: string, next: string): Finding {
  return { code, level: "fail", what, why, next };
}
