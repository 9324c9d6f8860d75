/** Turns a host's answer into a row of the enforcement report, with a reason and a remedy. Pure. */
import type { HostEnforcementView } from "../../api/enforcement.ts";
import type { HostOutcome } from "./deps.ts";

type Finding = Omit<HostEnforcementView, "id" | "name">;

interface Circumstances {
  /** The name of the host that has answered. */
  readonly name: string;
  /** Whether this host is an admin. Only admins are told the reasons. */
  readonly isAdmin: boolean;
  /** Whether the recovery key has replaced another on this host. */
  readonly hasNewKey: boolean;
  /** Whether a neighbour still has another recovery key. */
  readonly isOtherKeySeen: boolean;
}

/** @param outcome undefined if the host has not been asked about the current records */
export function explainEnforcement(outcome: HostOutcome | undefined, circumstances: Circumstances): Finding {
  const { name, isAdmin, hasNewKey, isOtherKeySeen } = circumstances;
  const pending = (cause: Finding["cause"], reason: string, remedy: string): Finding => ({
    state: "pending",
    cause,
    reason,
    remedy,
  });
  if (outcome === undefined) return pending("not-asked", "has not been queried yet", "Run weave status to query it.");
  const { state, cause, reasons } = outcome;
  const details = reasons.length > 0 ? ` (${reasons.join("; ")})` : "";
  if (state === "applied") return { state: "enforced", cause: null, reason: null, remedy: null };
  if (state === "unreachable") {
    const remedy = `It will catch up when it reconnects. If it is permanently offline, run weave host rm ${name}.`;
    return { state: "offline", cause: "offline", reason: "is offline", remedy };
  }
  if (state === "failed" || cause === "failing") {
    const remedy = `Run weave doctor on ${name} and fix the cause; its router will keep retrying.`;
    return { state, cause: "failure", reason: `has failed${details}`, remedy };
  }
  if (cause === "silent")
    return pending(
      "silent",
      "is not responding",
      `Run weave status on ${name}. If its router is down, run weave launch.`,
    );
  if (cause === undefined)
    return pending("busy", `is still working${details}`, `Run weave status --ready --wait 60s on ${name}.`);
  // A host with the previous recovery key may still take this host for an admin, and yet refuse its new records.
  if (hasNewKey && (isOtherKeySeen || (isAdmin && cause === "not-admin"))) {
    const remedy = `Get the fingerprint from weave admin ls --json on this host, then run weave admin trust FINGERPRINT on ${name}.`;
    return pending("old-key", "does not trust the new recovery key yet", remedy);
  }
  if (isAdmin && cause === "not-admin") {
    const remedy = `Run weave status on ${name}. If it has a new recovery key, run weave admin trust FINGERPRINT on this host to trust that key.`;
    return pending("not-admin", "does not recognize this host as an admin", remedy);
  }
  const remedy = `Run weave doctor on ${name}: a slow connection or an incorrect clock can delay changes.`;
  return pending("missing-record", "has not received the change or has rejected it", remedy);
}
