/**
 * Offers the cluster's Services to the other hosts of the mesh, or withdraws the offer
 * (features/subnet-routes/README.md#routes-to-services).
 */

import { serviceRangesMax, usualServiceRanges } from "../api/announced-routes.ts";
import { type Cidr, formatIpv4, parseCidr } from "../base/address.ts";
import { familyOf, type Prefix, prefixContains } from "../base/ip.ts";
import { resolvConf, serversIn } from "../host/system/resolv-conf.ts";
import { kubeError } from "./error.ts";
import { serviceClientAnnotation } from "./nodes.ts";
import { serviceRanges } from "./service-ranges.ts";
import type { Parts } from "./surroundings.ts";

/** Kubernetes installers give the cluster's DNS Service the tenth address of the Service range. */
const usualResolverOffset = 10;

/**
 * Offers the Services under the cluster's DNS domain `domain`, or withdraws the offer if `domain` is undefined.
 * @throws KUBE_CONFIG_INVALID, ROUTE_REFUSED; the errors of `ApiServer`
 */
export async function offerServices(parts: Parts, domain: string | undefined): Promise<void> {
  const { router, server, node, nodes } = parts;
  const offer = domain === undefined ? undefined : { domain, ...(await addressesOf(parts)) };
  const { client } = await router.call("PUT /v1/routes/services", { offer });
  const known = nodes.get(node);
  if (known === undefined || known.serviceClient === (client ?? undefined)) return;
  const annotations = { [serviceClientAnnotation]: client };
  await server.call("PATCH", `/api/v1/nodes/${node}/status`, { metadata: { annotations } });
}

async function addressesOf({ server, apiServiceAddress = "" }: Parts) {
  const has = (address: string) => (range: string) => prefixContains(range as Prefix, address);
  const listed = await serviceRanges(server);
  // Before Kubernetes 1.33 the API does not show the Service range, so guess it from the address of the Service
  // `kubernetes`.
  const all = listed.length > 0 ? listed : usualServiceRanges.filter(has(apiServiceAddress));
  const ranges = all.filter((range) => familyOf(range) === "IPv4");
  if (ranges.length > serviceRangesMax)
    throw kubeError(
      "KUBE_CONFIG_INVALID",
      `cannot offer the Services: the cluster has ${ranges.length} IPv4 Service ranges, but the limit is ${serviceRangesMax}. Replace some ServiceCIDRs with a larger one`,
    );
  const first = ranges.find(has(apiServiceAddress)) ?? ranges[0];
  if (first === undefined)
    throw kubeError(
      "KUBE_CONFIG_INVALID",
      `cannot offer the Services: they need an IPv4 range. Before Kubernetes 1.33, that range must be within ${usualServiceRanges.join(" or ")}`,
    );
  // Kubelet writes the cluster's DNS server into this pod's resolv.conf. Skip a node-local DNS cache, whose address is
  // outside the Service ranges.
  const given = serversIn(resolvConf).find((address) => ranges.some(has(address)));
  return { ranges, resolver: given ?? formatIpv4((parseCidr(first) as Cidr).address + usualResolverOffset) };
}
