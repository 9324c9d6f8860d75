/**
 * Decides when two flows are the same connection, even if addresses and container ids have changed. The module is pure.
 */
import type { FlowEndView, FlowView } from "../../api/mesh-map.ts";
import type { Labels } from "../../api/policy-types.ts";
import { composeService } from "../../host/runtimes/container-labels.ts";

export type FlowConnection = Pick<FlowView, "from" | "to" | "protocol" | "port" | "verdict">;

/**
 * Matches the labels whose values Kubernetes' controllers and Docker Swarm change for each instance or revision of a
 * service. The containers that have these labels also get a new name each time.
 */
const instanceLabel =
  /^(pod-template-(hash|generation)|controller-(revision-hash|uid)|job-name|batch\.kubernetes\.io\/.*|com\.docker\.swarm\.(task(\..*)?|service\.id))$/;

const services = new WeakMap<Labels, { readonly labels: string; readonly isReplicated: boolean }>();

/**
 * Returns a key that identifies a flow's client or server over time. The replicas and successors of a service on one
 * host get the same key. For other containers the name is part of the key.
 */
export function flowEndKey({ type, host, name, address, namespace, labels }: FlowEndView): string {
  if (labels === undefined) return JSON.stringify([type, host, name ?? address]);
  const service = services.getOrInsertComputed(labels, () => {
    const all = Object.entries(labels).toSorted(([a], [b]) => (a < b ? -1 : 1));
    const lasting = all.filter(([key]) => !instanceLabel.test(key));
    return { labels: JSON.stringify(lasting), isReplicated: lasting.length < all.length || composeService in labels };
  });
  return JSON.stringify([type, host, service.isReplicated ? null : name, namespace]) + service.labels;
}

export function connectionKeyOf({ from, to, protocol, port, verdict }: FlowConnection): string {
  return [flowEndKey(from), flowEndKey(to), protocol, port, verdict === "denied"].join(" ");
}

/**
 * Returns the end that a connection is charged to when a flow table shares its room fairly. That is the client, unless
 * the client is outside the mesh and so can use any number of addresses. Then it is the server.
 */
export function chargedEndOf({ from, to }: Pick<FlowConnection, "from" | "to">): FlowEndView {
  return from.type === "container" || from.type === "host" ? from : to;
}
