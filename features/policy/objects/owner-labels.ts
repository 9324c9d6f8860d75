/**
 * The labels `weave.host` and `weave.cluster`, which say who owns an endpoint
 * (features/policy/README.md#selecting-another-policy-domain). Each router sets them itself from records that an admin
 * has signed. A container has only `weave.host`, and a pod has only `weave.cluster`.
 */
import type { Labels } from "../../../api/policy-types.ts";
import { type Selector, selects } from "./selector.ts";

export const hostLabel = "weave.host";
export const clusterLabel = "weave.cluster";

/**
 * Replaces any owner labels that the labels' author has set with those of the real owner. Without an owner, removes
 * them.
 */
export function withOwner(
  labels: Labels,
  { cluster, hostName }: { readonly cluster?: string | undefined; readonly hostName?: string } = {},
): Labels {
  const { [hostLabel]: _host, [clusterLabel]: _cluster, ...own } = labels;
  if (cluster !== undefined) return { ...own, [clusterLabel]: cluster };
  return hostName ? { ...own, [hostLabel]: hostName } : own;
}

/**
 * Whether a selector requires `weave.host` or `weave.cluster`. `NotIn` and `DoesNotExist` do not count, because they
 * also match endpoints that the selector's author never thought of.
 */
export function requiresOwner({ requirements }: Selector): boolean {
  return requirements.some(
    ({ key, operator }) => (key === hostLabel || key === clusterLabel) && (operator === "In" || operator === "Exists"),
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

/**
 * Whether selectors on `weave.host` match a whole host. A Kubernetes node matches only if its name is listed: pods lack
 * the label, so `Exists` means "all containers" and must not match nodes.
 */
export function selectsHost(selectors: readonly Selector[], { name, isNode }: SignedHost): boolean {
  const isListed = selectors.some(({ requirements }) => requirements.some(({ operator }) => operator === "In"));
  return (isListed || !isNode) && selectors.every((selector) => selects(selector, { [hostLabel]: name }));
}
