/** A finding of `weave doctor`: the check, its result, and for a problem its consequence and remedy. */
import { type DiagnosisCode, diagnoses } from "./diagnoses.ts";

export type FindingLevel = "ok" | "unchecked" | "warn" | "fail";

export interface Finding {
  /** The check. `diagnoses.ts` defines each code. */
  readonly code: DiagnosisCode;
  /** `unchecked`: the check could not be made. `warn`: it works, less well or not always. `fail`: packets or launches do not work. */
  readonly level: FindingLevel;
  /** The result, in one sentence without a full stop. */
  readonly what: string;
  /** Why it matters; empty if the check passed, or if `what` covers that. */
  readonly why: string;
  /** The remedy, unless `what` has it. If the check passed, it is empty or a hint. */
  readonly next: string;
}

export function ok(code: DiagnosisCode, what: string): Finding {
  return { code, level: "ok", what, why: "", next: "" };
}

/** `what` names the subject that was not checked, and the reason. `next` is how to check it. */
export function unchecked(code: DiagnosisCode, what: string, next: string): Finding {
  return { code, level: "unchecked", what, why: "", next };
}

export function isProblem({ level }: Finding): boolean {
  return level === "warn" || level === "fail";
}

export function warn(code: DiagnosisCode, what: string, why: string, next: string): Finding {
  return { code, level: "warn", what, why, next };
}

export function fail(code: DiagnosisCode, what: string, why: string, next: string): Finding {
  return { code, level: "fail", what, why, next };
}

/** Failures, warnings, checks that were not made, then those that passed; within each, causes before their consequences. */
export function causesFirst(findings: readonly Finding[]): readonly Finding[] {
  const codes = Object.keys(diagnoses);
  const group = ({ level, code }: Finding) => {
    if (level === "ok") return 4;
    if (level === "unchecked") return 3;
    // The router's own warnings often repeat a cause that doctor has found.
    if (level === "warn") return code === "router" ? 2 : 1;
    // A lost connection is only a warning, and explains these failures.
    return code === "peers" || code === "addresses" ? 1 : 0;
  };
  return findings.toSorted((a, b) => group(a) - group(b) || codes.indexOf(a.code) - codes.indexOf(b.code));
}
