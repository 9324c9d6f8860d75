/**
 * Chooses the policy domain in which the verdict on a connection is computed. That domain supplies the names of the two
 * ends and the exemptions. Each end is still judged by the policies of its own domain (`relationAcross`).
 */
import { type Cidr, cidrContains, formatIpv4, parseIpv4 } from "../../base/address.ts";
import { isLoopback } from "../../base/ip.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Cluster } from "./objects/cluster.ts";
import type { Objects, PodSource } from "./objects/objects.ts";
import { belongsTo } from "./other-domains.ts";
import { egressAddressesOf, policyAddresses, withFloating } from "./pod-interface.ts";
import { policyDomainOf } from "./policy-domain.ts";
import type { PolicyDomains, PolicyEnds } from "./verdict.ts";

/**
 * The Kubernetes Service ranges that clusters offer to the mesh, and this node's anonymous client, which is the address
 * that stands for other hosts when they use a Service.
 */
export interface OfferedServices {
  readonly offers: readonly { readonly cluster: string; readonly network: Cidr }[];
  readonly client: Cidr | undefined;
}

/** The host's own network configuration. */
export interface HostNetworkConfig {
  readonly addresses: readonly string[];
  /** The host's addresses on Docker's egress bridge, without link-local ones. */
  readonly egressGateways: readonly string[];
  /** Whether Docker runs `docker-proxy`. It is false with dockerd's `--userland-proxy=false`. */
  readonly hasProxy: boolean;
}

interface Viewpoint {
  readonly source: PodSource;
  readonly objects: Cluster;
  readonly host: {
    readonly addresses: readonly string[];
    /** The addresses of this host's containers on Docker's egress interface. */
    readonly egressAddresses: readonly string[];
    readonly domains: PolicyDomains;
  };
}

export type Viewpoints = (ends: PolicyEnds, objectsOf: (source: PodSource) => Cluster) => Viewpoint;

interface HostFacts {
  readonly rows: readonly EndpointRow[];
  readonly directory: Pick<DirectoryView, "at">;
  /** The objects of this host's Kubernetes cluster. Undefined if the host has no Kubernetes agent. */
  readonly cluster: Objects | undefined;
  readonly services: OfferedServices;
  readonly network: HostNetworkConfig;
}

/**
 * Returns a function that chooses the policy domain for a connection's verdict. A node chooses its cluster, unless the
 * connection involves one of the node's own containers and no pod of the cluster.
 */
export function readViewpoints(facts: HostFacts): Viewpoints {
  const { rows, cluster, services } = facts;
  // Leave out the anonymous client's address. It is on an interface of the node, but is not exempt from policies as the
  // node is.
  const client = services.client && formatIpv4(services.client.address);
  const addresses = facts.network.addresses.filter((text) => text !== client);
  const serving = (text: string) => {
    const address = parseIpv4(text);
    return services.offers.find(({ network }) => address !== undefined && cidrContains(network, address))?.cluster;
  };
  const mayBePublished = (text: string) =>
    (isLoopback(text) || addresses.includes(text)) && rows.some(({ published }) => published);
  const egressAddresses = rows.flatMap(egressAddressesOf);
  const local = localDomains(facts);
  const domainAt = (address: string) => local.get(address) ?? remoteDomainAt(address, facts);
  return ({ from, to }, objectsOf) => {
    const hasPod = [from, to].some(({ text }) => domainAt(text) === "kubernetes");
    const hasContainer = [from, to].some(({ text }) => local.get(text) === "mesh") || mayBePublished(to.text);
    const source = cluster === undefined || (hasContainer && !hasPod) ? "mesh" : "kubernetes";
    const at = (address: string) => {
      const domain = domainAt(address);
      if (domain === undefined || domain === source) return undefined;
      return typeof domain === "object" ? domain.decidedIn : objectsOf(domain);
    };
    return { source, objects: objectsOf(source), host: { addresses, egressAddresses, domains: { at, serving } } };
  };
}

/**
 * Returns the policy domain of each local container address, or an empty map on a host with only one domain. The
 * directory does not suffice, because it lacks link-local addresses, floating addresses, and those of egress
 * interfaces.
 */
function localDomains({ rows, cluster }: HostFacts): ReadonlyMap<string, PodSource> {
  if (cluster === undefined) return new Map();
  return new Map(
    rows.flatMap((row) => {
      const domain = policyDomainOf(row, true);
      return (domain === "mesh" ? withFloating(row) : policyAddresses(row)).map((text) => [text, domain] as const);
    }),
  );
}

/**
 * Returns the policy domain of a container's address according to the directory. If only the nodes of some cluster know
 * the verdict, the result names that cluster in `decidedIn`. That is also so for a container that is not a pod but runs
 * on another node, because this host does not use that container's labels.
 */
function remoteDomainAt(
  address: string,
  { directory, cluster }: HostFacts,
): PodSource | { readonly decidedIn: string } | undefined {
  const entry = directory.at(address);
  if (entry?.kind !== "container") return undefined;
  if (cluster !== undefined && entry.isPod && belongsTo(cluster, entry)) return "kubernetes";
  return entry.cluster === undefined ? "mesh" : { decidedIn: entry.cluster };
}
