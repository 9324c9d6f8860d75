/**
 * Compares declared routing rules with the kernel's, and keeps them in front of other programs' catch-all rules
 * (docs/design/firewalls.md#routing-rules-and-vpns). Otherwise a VPN's rule would capture the mesh's packets. No fixed
 * priority prevents that, because wg-quick puts its rules before the first rule that it finds.
 */
import { familyOf } from "../../base/ip.ts";
import { maxOf, minOf } from "../../base/lists.ts";
import { localTable, mainTable } from "../netlink/route.ts";
import type { RoutingRule } from "../netlink/routing-rule.ts";
import { type DeclaredRule, type Difference, routingNumbers } from "./state.ts";

/**
 * VPNs split the default route into pieces, such as 0.0.0.0/1.
 * A route with a prefix up to this length is such a piece.
 */
export const defaultPieceLength = 7;
/** The priority of the kernel's own rule for the main table. */
export const mainPriority = 32_766;

const first = minOf(routingNumbers);
const last = maxOf(routingNumbers);

/** Returns a rule that looks up the network `to` in the main table, but ignores default routes and their pieces. */
export function mainTableRule(priority: number, to: string): RoutingRule {
  return { priority, family: familyOf(to), to, table: mainTable, suppressPrefixLength: defaultPieceLength };
}

/** Whether weave created a routing rule. The priority does not tell, because weave moves its rules ahead of VPNs'. */
export function isOwnRule({ table, to, suppressPrefixLength }: RoutingRule): boolean {
  return table === mainTable
    ? to !== undefined && suppressPrefixLength === defaultPieceLength
    : routingNumbers.includes(table);
}

/**
 * Whether a rule of another program matches all packets, or all but a few, as a VPN's rule does. A rule that selects
 * specific packets is the administrator's choice, and keeps its precedence.
 */
export function isCatchAll(rule: RoutingRule): boolean {
  const isSelective = rule.isOther || (rule.from ?? rule.to ?? rule.inputDevice ?? rule.markBits) !== undefined;
  const isForeign = !isOwnRule(rule) && ![0, localTable].includes(rule.table) && rule.priority < mainPriority;
  return isForeign && (rule.isInverted || !isSelective);
}

/**
 * Lowers the priorities of the wanted rules so that they precede the first catch-all rule. All move by the same
 * distance, so that they keep their order. They never move ahead of the rule for the local table.
 */
function placed(wanted: readonly DeclaredRule[], present: readonly RoutingRule[]): readonly RoutingRule[] {
  return [...Map.groupBy(wanted, ({ family = "IPv4" }) => family)].flatMap(([own, rules]) => {
    const others = present.filter(({ family = "IPv4" }) => family === own);
    const floor = others.findLast(({ table, priority }) => table === localTable && priority < first)?.priority ?? 0;
    const rival = others.find((rule) => isCatchAll(rule) && rule.priority > floor + routingNumbers.length);
    if (rival === undefined) return rules.filter(({ isOnlyBeforeCatchAll }) => !isOnlyBeforeCatchAll);
    const distance = Math.max(0, last + 1 - rival.priority);
    return rules.map((rule) => (rule.priority > last ? rule : { ...rule, priority: rule.priority - distance }));
  });
}

function textOf(rule: RoutingRule): string {
  const { family = "IPv4", priority, table, from, to, inputDevice, markBits, maskedMark } = rule;
  const isOther = rule.isOther === true || maskedMark !== undefined;
  const others = [maskedMark, rule.withoutMarkBits, rule.sourcePorts, rule.suppressPrefixLength, isOther];
  return [family, priority, table, from, to, inputDevice, markBits, ...others].join();
}

/**
 * Returns the routing rules to add and to delete. `present` must be in the kernel's order. A rule is deleted only if it
 * is weave's and leads to one of `ruleTables`, or if it is in `claimed`.
 */
export function ruleChanges<Present extends RoutingRule>(
  present: readonly Present[],
  wanted: readonly DeclaredRule[],
  ruleTables: readonly number[],
  claimed: readonly RoutingRule[] = [],
): Difference<RoutingRule, Present> {
  const missing = new Map(placed(wanted, present).map((rule) => [textOf(rule), rule]));
  const others: Present[] = [];
  for (const rule of present) {
    // A wanted rule matches only one present rule, so the second of two equal rules is stale.
    const isWanted = missing.delete(textOf(rule));
    if (!isWanted) others.push(rule);
  }
  return {
    missing: [...missing.values()],
    stale: others.filter(
      (rule) => (ruleTables.includes(rule.table) && isOwnRule(rule)) || claimed.map(textOf).includes(textOf(rule)),
    ),
  };
}
