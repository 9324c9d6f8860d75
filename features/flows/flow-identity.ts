/** When two flows are the same connection, although addresses and container ids have changed. Pure. */
import type { FlowEndView, FlowView } from "../../api/mesh-map.ts";
import type { Labels } from "../../api/policy-types.ts";
import { getOrCreate } from "../../base/maps.ts";
import { composeService } from "../../host/container-labels.ts";

export type Connection = Pick<FlowView, "from" | "to" | "protocol" | "port" | "verdict">;

/** Kubernetes' controllers and Swarm give each instance or revision other values of these labels, and also another name. */
const instanceLabel =
  /^(pod-template-(hash|generation)|controller-(revision-hash|uid)|job-name|batch\.kubernetes\.io\/.*|com\.docker\.swarm\.(task(\..*)?|service\.id))$/;

const services = new WeakMap<Labels, { readonly labels: string; readonly isReplicated: boolean }>();

/** The replicas and successors of a service on one host have the same identity. Other containers are told apart by their names too. */
export function identityOf({ type, host, name, address, namespace, labels }: FlowEndView): string {
  if (labels === undefined) return JSON.stringify([type, host, name ?? address]);
  const service = getOrCreate(services, labels, () => {
    const all = Object.entries(labels).toSorted(([a], [b]) => (a < b ? -1 : 1));
    const lasting = all.filter(([key]) => !instanceLabel.test(key));
    return { labels: JSON.stringify(lasting), isReplicated: lasting.length < all.length || composeService in labels };
  });
  return JSON.stringify([type, host, service.isReplicated ? null : name, namespace]) + service.labels;
}

export function connectionKeyOf({ from, to, protocol, port, verdict }: Connection): string {
  return [identityOf(from), identityOf(to), protocol, port, verdict === "denied"].join(" ");
}

/** The end whose share of a table the connection uses: the client, unless it is outside the mesh and can have any address. */
export function ownerOf({ from, to }: Pick<Connection, "from" | "to">): FlowEndView {
  return from.type === "container" || from.type === "host" ? from : to;
}
