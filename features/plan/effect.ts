/** Compares the verdicts of `decide` on a recorded connection before and after a change. The module is pure. */
import { isDeepStrictEqual } from "node:util";
import type { DenialReason } from "../../api/decision.ts";
import type { PlannedConnectionView, PlanView } from "../../api/plan.ts";
import type { DialledConnection } from "../decision/connection.ts";
import { decide } from "../decision/decide.ts";
import { assumingEnforcement } from "../decision/enforcement.ts";
import { meshState, withEndpoints } from "../decision/mesh.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import { meshPolicies } from "../policy/decision.ts";
import { type PodPeer, podPeersOf } from "../policy/objects/policy.ts";
import { selects } from "../policy/objects/selector.ts";
import type { ObservedConnection, ObservedEnd } from "../suggest/connections.ts";
import { recordedCluster } from "../suggest/services.ts";
import { queryMaker, type ServerNames } from "./queries.ts";

export interface PlannedChange {
  readonly before: Snapshot;
  readonly after: Snapshot;
  /** Whether nothing but the mesh's policies changes. */
  readonly isOfPolicies: boolean;
  /** Whether the change may allow a connection that `after` denies for this reason. */
  readonly mayAllow: (connection: ObservedConnection, reason: DenialReason) => boolean;
}

/** The list of a plan in which a connection belongs. */
type Kind = keyof Pick<PlanView, "denied" | "allowed" | "unknown" | "stillDenied">;
export type PlanEffect = { readonly kind: Kind; readonly view: PlannedConnectionView };

type Reason = Pick<PlannedConnectionView, "reason" | "sentence" | "policies">;
type Verdict =
  | { readonly verdict: "allowed" }
  | (Reason & {
      readonly verdict: "denied" | "unknown";
      readonly hasPassedAllChecks?: boolean;
      /** The verdict is about a host that has left the mesh. */
      readonly hasHostLeft?: boolean;
    });

const unpredictable: Verdict = {
  verdict: "unknown",
  reason: "host_facts",
  sentence: "the effect of a new route, port or exposure is not known until the host applies it",
  policies: [],
};

/**
 * A host publishes a hidden label value only once a policy tests it, so the records cannot show whether such a policy
 * selects the container.
 */
function hiddenBy({ name }: ObservedEnd): Verdict {
  const sentence = `${name} does not share the value of a label that the change depends on (see weave.share-labels)`;
  return { verdict: "unknown", reason: "host_facts", sentence, policies: [] };
}

/**
 * Returns a function that lists the effects of the change on a connection. Only the visitors of a published port can
 * have several, because a change may allow some of their addresses and deny others.
 */
export function effectsOf(
  change: PlannedChange,
  names: ServerNames,
): (connection: ObservedConnection) => readonly PlanEffect[] {
  const queriesFor = queryMaker(change.before, change.after, names);
  const selectors = newSelectorsOf(change);
  // Missing facts have no bearing on a change of policies, and no change can alter the facts of a host that has left.
  const isUnobstructed = (side: Verdict) =>
    side.verdict === "allowed" || (side.hasPassedAllChecks && (change.isOfPolicies || side.hasHostLeft));
  return (connection) => {
    const { from, to, protocol, port, lastMs } = connection;
    const isSubject = (end: ObservedEnd) => end.namespace !== undefined && recordedCluster(end) === undefined;
    if (change.isOfPolicies && !isSubject(from) && !isSubject(to)) return [];
    const { endpoints, hostAddresses = [], queries } = queriesFor(connection);
    const [before, after] = [change.before, change.after].map((snapshot) =>
      withEndpoints(assumingEnforcement(snapshot), endpoints, hostAddresses),
    ) as [Snapshot, Snapshot];
    const hiding = [from, to].find((end) => isSubject(end) && selectors.some((peer) => testsHiddenValue(peer, end)));
    const results = queries.flatMap((query) => {
      const old = verdictOn(before, query, connection);
      const next = hiding === undefined ? verdictOn(after, query, connection) : hiddenBy(hiding);
      if (isUnobstructed(old) && isUnobstructed(next)) return [];
      const isUncertain = next.verdict === "denied" && change.mayAllow(connection, next.reason as DenialReason);
      return compare(old, isUncertain ? unpredictable : next, connection) ?? [];
    });
    const byKind = Map.groupBy(results, ({ kind }) => kind);
    const closed = results.filter(({ kind }) => kind === "denied" || kind === "stillDenied").length;
    if (byKind.has("denied")) byKind.delete("stillDenied");
    return Array.from(byKind, ([kind, same]) => {
      const { reason, sentence } = (same[0] as (typeof same)[number]).why;
      const policies = [...new Set(same.flatMap(({ why }) => why.policies))];
      const partly = (kind === "denied" ? closed : same.length) < queries.length;
      const ends = { from: viewOf(from), to: viewOf(to) };
      return { kind, view: { ...ends, protocol, port, lastMs, partly, reason, sentence, policies } };
    });
  };
}

/** Returns the selectors of the policies that the change adds or alters. */
function newSelectorsOf({ before, after }: PlannedChange): readonly PodPeer[] {
  const present = before.get(meshPolicies).policies;
  return [...after.get(meshPolicies).policies.values()]
    .filter((policy) => !isDeepStrictEqual(policy, present.get(policy.id)))
    .flatMap(podPeersOf);
}

/** Whether a hidden label value decides if the selector matches this container. */
function testsHiddenValue({ namespaces, pods }: PodPeer, { namespace, labels = {} }: ObservedEnd): boolean {
  if (typeof namespaces === "string" && namespaces !== namespace) return false;
  const { matchesHidden: _matchesHidden, ...strict } = pods;
  return selects({ ...strict, matchesHidden: true }, labels) && !selects(strict, labels);
}

function compare(old: Verdict, next: Verdict, connection: ObservedConnection): { kind: Kind; why: Reason } | undefined {
  if (next.verdict === "denied") {
    // Another obstacle, such as a missing route, may be temporary, so it must not hide a new denial.
    const isOld = old.verdict === "denied" && (old.reason === next.reason || old.reason.startsWith("policy_"));
    return hasWorked(connection) ? { kind: isOld ? "stillDenied" : "denied", why: next } : undefined;
  }
  if (next.verdict === "allowed") {
    if (old.verdict === "allowed") return undefined;
    if (old.verdict === "denied") return { kind: "allowed", why: old };
    return connection.outcome === "denied" ? { kind: "unknown", why: old } : undefined;
  }
  // A cluster's policies do not change, and everything else allows the connection on both sides.
  if (old.verdict === "unknown" && old.reason === "cluster_policies" && next.reason === old.reason) return undefined;
  return { kind: "unknown", why: next };
}

/**
 * Whether a denial would break the connection. An unanswered datagram counts, because syslog and StatsD never reply. An
 * attempt that the server has refused or a rule has denied does not count.
 */
function hasWorked({ protocol, outcome }: ObservedConnection): boolean {
  return outcome === "answered" || (outcome === "unanswered" && protocol !== "tcp");
}

function verdictOn(snapshot: Snapshot, query: DialledConnection, { to, port }: ObservedConnection): Verdict {
  const decision = decide(snapshot, query);
  if (decision.verdict !== "allowed") {
    const { verdict, reason, sentence } = decision;
    const denying = reason.startsWith("policy_") ? decision.policies.find(({ allowed }) => !allowed) : undefined;
    const last = decision.hops.at(-1);
    const hasPassedAllChecks =
      verdict === "unknown" && last !== undefined && "exit" in last && last.exit.kind !== "mesh";
    const hasHostLeft = !snapshot.get(meshState).hosts.has(decision.host.key);
    return { verdict, reason, sentence, policies: denying?.policies ?? [], hasPassedAllChecks, hasHostLeft };
  }
  // A visitor's packet to a port that is no longer published stays on the host, or goes to another port.
  const isLost =
    query.to !== to.address && !(decision.translatedBy.includes("publish") && decision.packet.port === port);
  if (!isLost) return decision;
  const sentence = `${decision.hops[0]?.host.name} does not forward port ${query.port} to port ${port} of ${to.name}`;
  return { verdict: "denied", reason: "no_receiver", sentence, policies: [] };
}

function viewOf({ type, address, name, ended }: ObservedEnd): PlannedConnectionView["from"] {
  return { type, address, name, ...(ended && { ended }) };
}
