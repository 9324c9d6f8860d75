/** Keeps `decide` from reporting a denial that the denying host is not known to enforce. */
import * as v from "valibot";
import type { DenialReason } from "../../api/decision.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type RestrictionKind, restrictionKinds } from "../../base/restriction-kinds.ts";
import type { FeatureContext } from "../feature.ts";
import { factFields } from "./interface-facts.ts";
import type { MeshHost } from "./mesh.ts";
import type { Contribution, Denial, Model, Stop, Unknown } from "./model.ts";
import { HostFacts, SharedState, type Snapshot } from "./snapshot.ts";

/** The kinds of record behind a denial: first that of its rule, then those that decide to whom the rule applies. */
type DenialRecordKinds = readonly [RestrictionKind, ...RestrictionKind[]];

/** Whether a host has confirmed the current records of these kinds. `assumed` marks a hypothetical snapshot. */
type Confirmations = ((host: PeerKey, grounds: DenialRecordKinds) => boolean) | "assumed";

export const confirmations = new SharedState<Confirmations>("confirmations");

const Failures = v.object({
  /** The kernel has refused one of the host's protections, such as the ingress guard. */
  lacksProtection: v.boolean(),
  /** The kinds of restriction whose rules the host has failed to write. */
  kinds: factFields.list(v.string()),
});
export const failureFacts = new HostFacts<v.InferOutput<typeof Failures>>("failures", Failures, "members");

/**
 * The records on which a denial rests. When a host is removed or confined, its addresses lose their holders and labels,
 * and its routes their gateway. A host that has missed this change still lets them pass.
 */
const recordsBehind: Partial<Record<DenialReason, DenialRecordKinds>> = {
  policy_egress: ["policies", "members"],
  policy_ingress: ["policies", "members"],
  confined: ["members", "routes"],
  no_receiver: ["members"],
  no_gateway: ["routes", "members"],
};
/** These denials need no rule, or claim no protection. */
const withoutRule: readonly DenialReason[] = ["no_route", "no_return_route", "no_address"];

/** The kinds of restriction that hosts must confirm for a complete snapshot. */
export const confirmedKinds: readonly RestrictionKind[] = [...new Set(Object.values(recordsBehind).flat())];

/**
 * Returns a snapshot in which all hosts count as reachable, and as enforcing their rules. A dry run needs that on both
 * sides of its comparison, because no host can have confirmed a change that was not made.
 */
export function assumingEnforcement(snapshot: Snapshot): Snapshot {
  return snapshot.with(confirmations, "assumed");
}

/** Returns the denial if its host is known to enforce it, and otherwise an `Unknown` that quotes it. */
export function ifEnforced(snapshot: Snapshot, denial: Denial): Stop {
  const hasConfirmed = snapshot.get(confirmations);
  const { reason, host } = denial;
  if (hasConfirmed === "assumed" || withoutRule.includes(reason)) return denial;
  const grounds = recordsBehind[reason];
  const isEnforced =
    grounds === undefined ? !snapshot.facts(host.key, failureFacts)?.lacksProtection : hasConfirmed(host.key, grounds);
  if (isEnforced) return denial;
  const caveat = host.isReachable
    ? "has not confirmed that it is enforcing this"
    : "is offline and may not be enforcing this";
  return {
    ...unenforced(host, `${denial.sentence}, but ${host.name} ${caveat}`),
    expected: { verdict: "denied", reason, host, sentence: denial.sentence, remedy: denial.remedy },
  };
}

/** Returns an `Unknown` if the host has failed to write the rules of this kind, so that other rules are in force. */
export function whileFailing(snapshot: Snapshot, host: MeshHost, kind: RestrictionKind): Unknown | undefined {
  if (snapshot.get(confirmations) === "assumed") return undefined;
  if (!snapshot.facts(host.key, failureFacts)?.kinds.includes(kind)) return undefined;
  return unenforced(host, `${host.name} has failed to apply the current ${kind}`);
}

function unenforced(host: MeshHost, sentence: string): Unknown {
  const remedy = host.isReachable ? `Run weave status on ${host.name}` : undefined;
  return { verdict: "unknown", reason: "enforcement", host, sentence, remedy };
}

const model: Model = {
  /** An offline host is no denial: its kernel may still forward packets while its router is down. */
  check(snapshot, { exit }) {
    if (exit.kind !== "mesh" || exit.host.isReachable || snapshot.get(confirmations) === "assumed") return undefined;
    const { host } = exit;
    return { verdict: "unknown", reason: "host_facts", host, sentence: `${host.name} is offline`, remedy: undefined };
  },
};

export interface EnforcementCheckDeps extends Pick<FeatureContext, "self" | "barrier" | "kernel"> {
  readonly isEnforcedBy: (host: PeerKey, kind: RestrictionKind) => boolean;
  /** Whether the mesh has restricting records of this kind. */
  readonly isInUse: (kind: RestrictionKind) => boolean;
}

export function enforcementContribution(deps: EnforcementCheckDeps): Contribution {
  const { self, barrier, kernel, isEnforcedBy, isInUse } = deps;
  const hasFailed = (kind: RestrictionKind) => barrier.failures(kind).length > 0;
  // The snapshot has this host's own records, so this host needs to confirm nothing.
  const enforces = (host: PeerKey, kind: RestrictionKind) =>
    host === self ? !hasFailed(kind) : isEnforcedBy(host, kind);
  const hasConfirmed: Confirmations = (host, [ofRule, ...others]) =>
    enforces(host, ofRule) && others.every((kind) => enforces(host, kind) || !isInUse(kind));
  const readFailures = () => ({
    lacksProtection: kernel.protections.missing().length > 0,
    kinds: restrictionKinds.filter(hasFailed),
  });
  return { model, readings: [confirmations.from(() => hasConfirmed), failureFacts.from(readFailures)] };
}
