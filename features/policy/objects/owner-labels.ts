/**
 * The labels that say whose an endpoint is (decision 0129). The reader sets them from what an admin signed. A container has only the
 * first, and a pod only the second.
 */
import type { Labels } from "../../../api/policy-types.ts";
import type { Selector } from "./selector.ts";

const hostLabel = "weave.host";
const clusterLabel = "weave.cluster";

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
