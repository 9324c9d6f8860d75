/**
 * Decides whose policies apply to an interface of this host: those of its cluster or those of the mesh
 * (features/policy/README.md#policy-domains).
 */

import type { Input } from "../../base/input.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Compiled } from "./compiler/compile.ts";
import type { Guarded } from "./group-guard.ts";
import type { Objects, PodSource } from "./objects/objects.ts";
import type { StaleSubjects } from "./stale-subjects.ts";

/**
 * Returns the policy domain of an interface. Labels and addresses must not decide this, because a pod's author may
 * choose the labels, and any node may report any address.
 * @param hasAgent whether the router receives a cluster's policies. If it does not, pods fall under the mesh's
 *   policies, because nothing else would protect them. On a node with Multus, however, no policy of the mesh selects
 *   them (features/policy/README.md#policy-domains)
 */
export function policyDomainOf({ isPod }: Pick<EndpointRow, "isPod">, hasAgent: boolean): PodSource {
  return isPod && hasAgent ? "kubernetes" : "mesh";
}

/** A policy domain on this host, as `DomainRules` needs it. */
export interface PolicyDomain {
  readonly source: PodSource;
  readonly objects: Objects;
  /** Present if this domain's policies also end established connections. */
  readonly staleSubjects?: StaleSubjects;
  /** Advances when `objects` have changed in a way that can affect a rule. */
  readonly revision: Input<number>;
  /**
   * Whether any rules that a previous router left in the kernel must stay, because the domain's objects are still
   * unknown.
   */
  readonly keepsEarlierRules: boolean;
  /** Whether bridged frames must pass the IP hooks (br_netfilter) even while no policy selects an endpoint. */
  readonly alwaysFiltersBridge: boolean;
  /** Updates `objects` with the endpoints that are currently on this host. */
  place(): void;
  /** Returns the interfaces that need guard rules (`group-guard.ts`) in addition to the compiled policy rules. */
  guarded(compiled: Compiled): Guarded;
  guards(guarded: Guarded): readonly TableSpec[];
}
