/**
 * The labels that say whose an endpoint is (decision 0129). The reader sets them from what an admin signed. A container has only the
 * first, and a pod only the second.
 */
import type { Labels } from "../../../api/policy-types.ts";
import { type Selector, selects } from "./selector.ts";

export const hostLabel = "weave.host";
export const clusterLabel = "weave.cluster";

/** Replaces the claims of the labels' author. Without an owner it only removes them. */
export function withOwner(
  labels: Labels,
  { cluster, hostName }: { readonly cluster?: string | undefined; readonly hostName?: string } = {},
): Labels {
  const { [hostLabel]: _host, [clusterLabel]: _cluster, ...own } = labels;
  if (cluster !== undefined) return { ...own, [clusterLabel]: cluster };
  return hostName ? { ...own, [hostLabel]: hostName } : own;
}

/** `NotIn` and `DoesNotExist` do not count: they hold for endpoints that the selector's author never thought of. */
export function requiresOwner({ requirements }: Selector): boolean {
  return requirements.some(
    ({ key, operator }) => (key === hostLabel || key === clusterLabel) && (operator === "In" || operator === "Exists"),
  );
}

/** A member of the mesh, as an admin signed it. */
export interface SignedHost {
  readonly name: string;
  readonly isNode: boolean;
}

/** Whether the selectors ask for `weave.host` and for nothing that a host chooses itself. They then stand for whole hosts (decision 0161). */
export function namesOnlyHosts(selectors: readonly Selector[]): boolean {
  const requirements = selectors.flatMap((selector) => selector.requirements);
  return requirements.length > 0 && requirements.every(({ key }) => key === hostLabel);
}

/** The names that the selector lists as the values of `weave.host` that it matches. */
export function listedHosts({ requirements }: Selector): readonly string[] {
  return requirements.flatMap(({ key, operator, values }) =>
    key === hostLabel && operator === "In" ? [...values] : [],
  );
}

/** Pods lack the label, so `Exists` means "all containers", and must not match the nodes. A node counts only if its name is listed. */
export function selectsHost(selectors: readonly Selector[], { name, isNode }: SignedHost): boolean {
  const isListed = selectors.some(({ requirements }) => requirements.some(({ operator }) => operator === "In"));
  return (isListed || !isNode) && selectors.every((selector) => selects(selector, { [hostLabel]: name }));
}
