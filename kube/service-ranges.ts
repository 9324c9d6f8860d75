/**
 * A cluster's Service ranges. They decide the pods' IP families (docs/design/kubernetes.md#ip-families-of-pods), and
 * the mesh's range must avoid them.
 */

import type { StatusView } from "../api/status.ts";
import { WeaveError } from "../base/error.ts";
import { familyOf, type IpFamily, ipOf, type Prefix, parseIpOrPrefix, prefixContains } from "../base/ip.ts";
import type { ApiServer } from "./api-server.ts";
import { listAll } from "./collection.ts";
import type { ServiceCidr } from "./objects.ts";
import type { Parts } from "./surroundings.ts";

export const serviceRangesPath = "/apis/networking.k8s.io/v1/servicecidrs";
/** Pod ranges to suggest: the one that kube-proxy expects in k3s and RKE2, then the usual one with kubeadm. */
const podRanges = ["10.42.0.0/16", "10.244.0.0/16"];
const spareServiceRanges = ["10.96.0.0/16", "10.43.0.0/16", "172.28.0.0/16"];
const spareRanges = ["10.48.0.0/12", "10.208.0.0/12", "172.24.0.0/14", "198.18.0.0/15"];
/**
 * The start of a remedy in messages. Without `--reset-then-reuse-values`, Helm would drop the values `join` and
 * `sites`.
 */
const runUpgrade = "Run helm upgrade --reset-then-reuse-values";

/**
 * Returns the cluster's Service ranges. The list is empty before Kubernetes 1.33, which has no ServiceCIDRs.
 * @throws the errors of `ApiServer`
 */
export async function serviceRanges(server: ApiServer): Promise<readonly string[]> {
  try {
    const keep = ({ spec }: ServiceCidr) => spec?.cidrs ?? [];
    return (await listAll(server, { path: serviceRangesPath, keep })).items.flat();
  } catch (error) {
    if (error instanceof WeaveError && error.facts["status"] === 404) return [];
    throw error;
  }
}

/** Returns the IP family of a single-stack cluster. Undefined for dual stack, or if there are no ranges. */
export function onlyFamily(ranges: readonly string[]): IpFamily | undefined {
  const [first, second] = new Set(ranges.map(familyOf));
  return second === undefined ? first : undefined;
}

/** Returns why the router's range cannot be used beside these Service ranges, with the remedy, or "" if it can. */
export function rangeRefusal(
  { nodes, apiServiceAddress, isSecondary, membership }: Parts,
  ranges: readonly string[],
  { router, ipam }: StatusView,
): string {
  const invited = membership?.invitedRange;
  const range = ipam.range ?? invited ?? router.configuredRange;
  const services = prefixes([...ranges, apiServiceAddress ?? ""]);
  const hit = services.find((service) => overlap(service, range as Prefix));
  const underlay = prefixes(nodes.all().flatMap(({ underlay }) => underlay));
  // The chart's range must be the mesh's. If kube-proxy expects another pod range, it masquerades the clients of
  // Services, and policies cannot see them.
  if (hit === undefined && invited !== undefined && ipam.range === null && router.configuredRange !== invited)
    return `the chart's range ${router.configuredRange} does not match the mesh's range ${invited}. ${runUpgrade} with --set options.ipalloc-range=${invited}, and give kube-proxy the same range (k3s: --cluster-cidr=${invited}; kubeadm: --pod-network-cidr=${invited})`;
  if (hit === undefined) return "";
  const taken = [...services, ...underlay];
  // If weave is the secondary network, the primary pod network probably uses one of the usual pod ranges.
  const candidates = prefixes(isSecondary ? spareRanges : [...podRanges, ...spareRanges]);
  const free = candidates.find((candidate) => !taken.some((used) => overlap(candidate, used))) ?? "ANOTHER-RANGE";
  if (invited !== undefined && ipam.range === null) {
    const spare = prefixes(spareServiceRanges).find(
      (candidate) => ![range as Prefix, ...underlay].some((used) => overlap(candidate, used)),
    );
    const flags = (pods: string) =>
      `${isSecondary ? "" : `--${pods}=${range} `}--service-cidr=${spare ?? "ANOTHER-RANGE"}`;
    return `the mesh's range ${range} overlaps the cluster's Services at ${hit}. Neither range can be changed. Recreate either the cluster (k3s server ${flags("cluster-cidr")}; kubeadm init ${flags("pod-network-cidr")}) or the mesh (weave launch --ipalloc-range ${free})`;
  }
  const remedy =
    ipam.range === null
      ? runUpgrade
      : "A mesh's range cannot be changed. Delete that ServiceCIDR, or uninstall weave and reinstall it";
  return `the range ${range} overlaps the cluster's Services at ${hit}. ${remedy} with --set options.ipalloc-range=${free} (without Helm: in the ConfigMap weave-config)`;
}

const prefixes = (texts: readonly string[]) => texts.flatMap((text) => parseIpOrPrefix(text) ?? []);
const overlap = (a: Prefix, b: Prefix) => prefixContains(a, ipOf(b)) || prefixContains(b, ipOf(a));
