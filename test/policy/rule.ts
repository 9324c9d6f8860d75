/** A policy's rule without its direction, since ingress and egress rules differ in one word. */
import type { EgressRule, IngressRule, PeerObject, PolicySpec, PortObject } from "../../api/policy-types.ts";

export interface Rule {
  readonly peers: readonly PeerObject[] | undefined;
  readonly ports: readonly PortObject[] | undefined;
}

export function ingressRuleOf({ peers, ports }: Rule): IngressRule {
  return { ...(peers && { from: peers }), ...(ports && { ports }) };
}

export function egressRuleOf({ peers, ports }: Rule): EgressRule {
  return { ...(peers && { to: peers }), ...(ports && { ports }) };
}

/** Applies `change` to every rule; `end` names the field that has its peers. */
export function withRules(spec: PolicySpec, change: (rule: Rule, end: "from" | "to") => Rule): PolicySpec {
  const { ingress, egress, ...rest } = spec;
  return {
    ...rest,
    ...(ingress && {
      ingress: ingress.map(({ from, ports }) => ingressRuleOf(change({ peers: from, ports }, "from"))),
    }),
    ...(egress && { egress: egress.map(({ to, ports }) => egressRuleOf(change({ peers: to, ports }, "to"))) }),
  };
}
