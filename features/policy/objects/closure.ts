/**
 * A closure is the policy that stands in for an admin's record on the hosts that cannot read the record: it denies all
 * traffic of their containers in the record's scope (docs/design/compatibility.md#feature-levels). Because it is an
 * ordinary policy, the kernel's rules and all verdicts follow it.
 */
import type { Closure } from "../../requirement.ts";
import { hostLabelKey } from "./owner-labels.ts";
import { type Direction, type Policy, type PolicyRule, podPeerOf } from "./policy.ts";
import { selectorOf } from "./selector.ts";

/**
 * Returns the id under which a closure is listed. On a host that cannot read a policy, the closure takes the policy's
 * id. Elsewhere it exists beside the policy, as in `shop/db:outdated-host`. A colon keeps an id apart from all policies.
 */
export function closureId({ name, namespace, isClosedHere }: Closure): string {
  const id = /^(?:policy\/([^/]+\/[^/]+)|cluster-policy\/([^/]+))$/.exec(name);
  if (id !== null) return `${id[1] ?? id[2]}${isClosedHere ? "" : ":outdated-host"}`;
  return (namespace === undefined ? "" : `${namespace}/`) + name.replaceAll("/", ":");
}

export function closurePolicy(closure: Closure): Policy {
  const { namespace, isClosedHere, otherHosts } = closure;
  const id = closureId(closure);
  const hosts = { key: hostLabelKey, operator: isClosedHere ? "NotIn" : "In", values: otherHosts } as const;
  const name = `its host cannot read ${closure.name}; upgrade weave there`;
  const denyAll = (direction: Direction): readonly PolicyRule[] => [
    {
      id: `${id} ${direction} 1`,
      name,
      unreadable: closure.name,
      tier: "Admin",
      action: "Deny",
      peers: undefined,
      ports: undefined,
    },
  ];
  return {
    id,
    tier: "Admin",
    // It precedes all real policies, because the record may override any of them.
    priority: -1,
    subjects: podPeerOf(namespace ?? selectorOf({}), selectorOf({ matchExpressions: [hosts] })),
    ingress: denyAll("ingress"),
    egress: denyAll("egress"),
    closure,
  };
}
