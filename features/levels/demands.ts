/** Finds the admins' shared values that some host cannot enforce. Pure. */
import { featureLevel } from "../../api/feature-level.ts";
import { jsonIn } from "../../base/json/values.ts";
import { isAdminOnlyName } from "../../gossip/shared-values.ts";
import { networkIn, requirementIn, type Scope } from "../requirement.ts";
import type { SharedValue } from "../shared-value.ts";

/** Returns the kind of a shared value, or undefined if this release does not know it. */
export type KindOf = (name: string) => Pick<SharedValue<string, unknown>, "declaration"> | undefined;

/** An admin's value that needs more than the first level, or that is invalid. */
export interface Demand {
  readonly name: string;
  readonly scope: Scope;
  /** The level that the value states. Undefined if it is invalid at that level, so that no host is known to read it. */
  readonly level: number | undefined;
  /** Why this host cannot read the value. Undefined if it can. */
  readonly fault: string | undefined;
}

/**
 * Returns undefined if every release can enforce the value, or may ignore it. Values that a member writes under its own
 * key are never demands: any member could otherwise cut off other hosts' containers.
 */
export function demandOf(name: string, value: Uint8Array | undefined, kindOf: KindOf): Demand | undefined {
  if (!isAdminOnlyName(name) || value === undefined) return undefined;
  const stated = requirementIn(jsonIn(value));
  const kind = kindOf(name);
  const invalid = kind?.declaration.check?.(name, value);
  // A network is closed by the code that reads its allowlist, so no other value can limit its scope to a network.
  const closable = (scope: Scope) =>
    networkIn(scope) === undefined || scope === invalid?.scope ? scope : "containers";
  if (stated !== undefined && stated.level > featureLevel)
    return {
      name,
      level: stated.level,
      scope: closable(stated.scope),
      fault: `requires feature level ${stated.level}`,
    };
  if (kind === undefined)
    return stated && { name, scope: closable(stated.scope), level: undefined, fault: "is of an unknown kind" };
  if (invalid !== undefined)
    return { name, scope: invalid.scope, level: undefined, fault: `cannot be read (${invalid.reason})` };
  return stated && { name, ...stated, fault: undefined };
}
