/** A finding of `weave doctor`: the check, its result, and for a problem its consequence and remedy. */
import { type DiagnosisCode, diagnoses } from "./diagnoses.ts";

export type FindingLevel = "ok" | "unchecked" | "warn" | "fail";

export interface Finding {
  /** Identifies the check. `diagnoses.ts` defines each code. */
  readonly code: DiagnosisCode;
  /**
   * `unchecked`: the check could not be made. `warn`: something works badly or not always.
   * `fail`: packets do not pass, or the router cannot be launched.
   */
  readonly level: FindingLevel;
  /** The result, in one sentence without a full stop. */
  readonly what: string;
  /** Why the problem matters. Empty if the check passed, or if `what` already says so. */
  readonly why: string;
  /** What the user should do, unless `what` already says so. If the check passed, this is empty or a hint. */
  readonly next: string;
}

export function okFinding(code: DiagnosisCode, what: string): Finding {
  return { code, level: "ok", what, why: "", next: "" };
}

/** `what` names the subject that was not checked, and the reason. `next` is how to check it. */
export function unchecked(code: DiagnosisCode, what: string, next: string): Finding {
  return { code, level: "unchecked", what, why: "", next };
}

export function isProblemFinding({ level }: Finding): boolean {
  return level === "warn" || level === "fail";
}

export function warn(code: DiagnosisCode, what: string, why: string, next: string): Finding {
  return { code, level: "warn", what, why, next };
}

export function fail(code: DiagnosisCode, what: string, why: string, next: string): Finding {
  return { code, level: "fail", what, why, next };
}

/** Sorts failures first, then warnings, skipped checks and passed checks. Within a group, causes precede effects. */
export function causesFirst(findings: readonly Finding[]): readonly Finding[] {
  const codes = Object.keys(diagnoses);
  const group = ({ level, code }: Finding) => {
    if (level === "ok") return 4;
    if (level === "unchecked") return 3;
    // The router's own warnings often repeat a cause that doctor has found.
    if (level === "warn") return code === "router" ? 2 : 1;
    // Sort these two failures among the warnings, because their usual cause, a lost connection, is only a warning.
    return code === "peers" || code === "addresses" ? 1 : 0;
  };
  return findings.toSorted((a, b) => group(a) - group(b) || codes.indexOf(a.code) - codes.indexOf(b.code));
}
