/**
 * Which rule decides on a connection. In each tier the first matching rule counts. If there is none, or it is a Pass
 * rule, the next tier follows. A connection on which no rule decides is denied; only a pod that a NetworkPolicy
 * isolates has such connections.
 */
import { type PolicyRule, tiers } from "../objects/policy.ts";

/** The implicit last rule, which accepts everything, of a pod that no NetworkPolicy isolates. */
export const byDefault: PolicyRule = {
  id: "default",
  tier: "Default",
  action: "Accept",
  peers: undefined,
  ports: undefined,
};

/** Splits the rules that match a pod and its peer into one list for each tier, in order of precedence. */
export function byTier(rules: readonly PolicyRule[]): readonly (readonly PolicyRule[])[] {
  return tiers.map((tier) => {
    const those = rules.filter((rule) => rule.tier === tier);
    // The rules of NetworkPolicies all accept and have no order, so a rule without ports can replace all others in the
    // tier. That saves the look-up of the port.
    const widest = tier === "NetworkPolicy" ? those.find(({ ports }) => ports === undefined) : undefined;
    return widest === undefined ? those : [widest];
  });
}

/**
 * Given the rules that match a connection, returns the Pass rules that apply, followed by the deciding rule, if any.
 */
export function appliedOf(matching: readonly PolicyRule[]): readonly PolicyRule[] {
  const firsts = byTier(matching).flatMap((rules) => rules.slice(0, 1));
  const deciding = firsts.findIndex(({ action }) => action !== "Pass");
  return deciding === -1 ? firsts : firsts.slice(0, deciding + 1);
}

/** The rule that decides on protocols without ports, and on ports that no rule lists. */
export function decidingWithoutPort(rules: readonly PolicyRule[]): PolicyRule | undefined {
  return appliedOf(rules.filter(({ ports }) => ports === undefined)).find(({ action }) => action !== "Pass");
}
