/**
 * Publishes the labels of a node's pods in the node's gossiped record. Other policy domains have no other source for
 * them.
 */
import type { HostRecord } from "../containers/host-record.ts";
import type { RecordEntry } from "../containers/record-entry.ts";
import type { Cluster } from "./objects/cluster.ts";
import { withOwner } from "./objects/owner-labels.ts";
import type { Pod } from "./objects/pod.ts";

/**
 * The size limit for one pod's published labels and ports, so that a pod's author cannot fill the node's record of 4
 * MiB.
 */
const factsBytesMax = 4_096;

/**
 * Publishes the pods' labels, and returns a warning for each pod whose labels are too large.
 * @param pods the pod on each bridge port, or undefined for a port whose labels are not to be published
 */
export function publishPodLabels(
  record: Pick<HostRecord, "annotate">,
  pods: ReadonlyMap<string, Pod | undefined>,
  { namespaces }: Pick<Cluster, "namespaces">,
): readonly string[] {
  const warnings = new Set<string>();
  const factsOf = ({ id, namespace, labels, ports }: Pod): RecordEntry["asPod"] => {
    // Publish nothing while the namespace's labels are unknown, or a namespace selector would treat them as absent.
    const namespaceLabels = namespaces.get(namespace);
    const facts = namespaceLabels && { namespace, labels: withOwner(labels), namespaceLabels, ports };
    if (JSON.stringify(facts ?? {}).length <= factsBytesMax) return facts;
    warnings.add(
      `policies outside this cluster take ${id} for an unknown address, because its labels and those of its namespace exceed ${factsBytesMax / 1024} KiB. Use fewer or shorter labels`,
    );
    return undefined;
  };
  for (const [port, pod] of pods) record.annotate(port, { asPod: pod && factsOf(pod) });
  return [...warnings];
}
