/** Describes the policies' rules to `decide`. */
import type { DirectoryEntry } from "../containers/directory.ts";
import type { Endpoint } from "../decision/mesh.ts";
import type { Contribution } from "../decision/model.ts";
import { SharedState, type Snapshot } from "../decision/snapshot.ts";
import { isContainer, podOf } from "./mesh-objects.ts";
import type { Cluster } from "./objects/cluster.ts";

/** The policies and namespaces of the mesh's policy domain. The pods come from the snapshot's endpoints. */
export type MeshPolicies = Pick<Cluster, "policies" | "namespaces">;

const meshPolicies = new SharedState<MeshPolicies>("mesh policies");

/** Returns a snapshot with other policies, such as the `objects` of `HostPolicy.preview`. */
export function withPolicies(snapshot: Snapshot, policies: MeshPolicies): Snapshot {
  return snapshot.with(meshPolicies, policies);
}

export function policyContribution(read: () => MeshPolicies): Contribution {
  return { readings: [meshPolicies.from(read)] };
}

/** Returns how policies see the container of a directory entry. */
export function policyIdentityOf(entry: DirectoryEntry): Endpoint["identity"] {
  const pod = isContainer(entry) || entry.asPod !== undefined ? podOf([entry]) : undefined;
  if (pod === undefined) return undefined;
  const { namespace, labels, ports } = pod;
  return { namespace, labels, ports, namespaceLabels: entry.asPod?.namespaceLabels };
}
