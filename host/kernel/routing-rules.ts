/** Compares declared routing rules with the kernel's. */
import { mainTable } from "../netlink/route.ts";
import type { RoutingRule } from "../netlink/routing-rule.ts";
import { type Difference, routingNumbers } from "./state.ts";

function textOf({
  priority,
  table,
  from,
  to,
  inputDevice,
  suppressPrefixLength,
  isOther = false,
}: RoutingRule): string {
  return [priority, table, from, to, inputDevice, suppressPrefixLength, isOther].join();
}

/** Another program may use one of our priorities for a table of its own. */
function isOurs({ table, suppressPrefixLength }: RoutingRule): boolean {
  return routingNumbers.includes(table) || (table === mainTable && suppressPrefixLength !== undefined);
}

/** Pure. Only rules with `ownPriorities` can be stale. */
export function ruleChanges<Present extends RoutingRule>(
  present: readonly Present[],
  wanted: readonly RoutingRule[],
  ownPriorities: readonly number[],
): Difference<RoutingRule, Present> {
  const missing = new Map(wanted.map((rule) => [textOf(rule), rule]));
  // The second of two equal rules is stale.
  const others = present.filter((rule) => !missing.delete(textOf(rule)));
  return {
    missing: [...missing.values()],
    stale: others.filter((rule) => ownPriorities.includes(rule.priority) && isOurs(rule)),
  };
}
