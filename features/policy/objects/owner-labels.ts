/**
 * The labels `weave.host` and `weave.cluster`, which say who owns an endpoint
 * (features/policy/README.md#selecting-another-policy-domain). Each router sets them itself from records that an admin
 * has signed. A container has only `weave.host`, and a pod has only `weave.cluster`.
 */
import type { Labels } from "../../../api/policy-types.ts";
import { type PolicySelector, selects } from "./selector.ts";

export const hostLabelKey = "weave.host";
export const clusterLabel = "weave.cluster";

/**
 * Replaces any owner labels that the labels' author has set with those of the real owner. Without an owner, removes
 * them.
 */
export function withOwner(
  labels: Labels,
  { cluster, hostName }: { readonly cluster?: string | undefined; readonly hostName?: string } = {},
): Labels {
  const { [hostLabelKey]: _host, [clusterLabel]: _cluster, ...own } = labels;
  if (cluster !== undefined) return { ...own, [clusterLabel]: cluster };
  return hostName ? { ...own, [hostLabelKey]: hostName } : own;
}

/**
 * Whether a selector requires `weave.host` or `weave.cluster`. `NotIn` and `DoesNotExist` do not count, because they
 * also match endpoints that the selector's author never thought of.
 */
export function requiresOwner({ requirements }: PolicySelector): boolean {
  return requirements.some(
    ({ key, operator }) =>
      (key === hostLabelKey || key === clusterLabel) && (operator === "In" || operator === "Exists"),
  );
}

/** A member of the mesh, with the name and role that an admin has signed. */
export interface SignedHost {
  readonly name: string;
  readonly isNode: boolean;
}

/**
 * Whether the selectors test only `weave.host`, and no label that a host can choose itself. The selectors then stand
 * for whole hosts (features/policy/README.md#denying-a-host).
 */
export function namesOnlyHosts(selectors: readonly PolicySelector[]): boolean {
  const requirements = selectors.flatMap((selector) => selector.requirements);
  return requirements.length > 0 && requirements.every(({ key }) => key === hostLabelKey);
}

/** The names that the selector lists as the values of `weave.host` that it matches. */
export function listedHosts({ requirements }: PolicySelector): readonly string[] {
  return requirements.flatMap(({ key, operator, values }) =>
    key === hostLabelKey && operator === "In" ? [...values] : [],
  );
}

/**
 * Whether selectors on `weave.host` match a whole host. A Kubernetes node matches only if its name is listed: pods lack
 * the label, so `Exists` means "all containers" and must not match nodes.
 */
export function selectsHost(selectors: readonly PolicySelector[], { name, isNode }: SignedHost): boolean {
  const isListed = selectors.some(({ requirements }) => requirements.some(({ operator }) => operator === "In"));
  return (isListed || !isNode) && selectors.every((selector) => selects(selector, { [hostLabelKey]: name }));
}
