/** A policy's rule without its direction, since ingress and egress rules differ in one word. */
import type { EgressRule, IngressRule, PeerObject, PortObject } from "../../api/policy-types.ts";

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
