/** A finding of `weave doctor`: the check, its result, and for a problem its consequence and remedy. */
import type { DiagnosisCode } from "./diagnoses.ts";

export type FindingLevel = "ok" | "warn" | "fail";

export interface Finding {
  /** The check. `diagnoses.ts` defines each code. */
  readonly code: DiagnosisCode;
  /** `warn`: it works, less well or not always. `fail`: packets or launches do not work. */
  readonly level: FindingLevel;
  /** The result, in one sentence without a full stop. */
  readonly what: string;
  /** Why it matters; empty if the check passed. */
  readonly why: string;
  /** The remedy; empty if the check passed. */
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
