/** A node writes the labels of its pods into their rows, and so into its record. Other policy domains have no other source for them. */
import { isDeepStrictEqual } from "node:util";
import type { EndpointRow, PodFacts } from "../containers/endpoint-row.ts";
import type { EndpointTable } from "../containers/endpoint-table.ts";
import type { Cluster } from "./objects/cluster.ts";
import { withOwner } from "./objects/owner-labels.ts";
import type { Pod } from "./objects/pod.ts";

/** A pod's author must not be able to fill its node's record, which may have 4 MiB. */
const factsBytesMax = 4_096;

/**
 * `podOn`: undefined for a row that gets no labels. Returns a warning for each pod that has too many.
 * @throws the system's error if a row cannot be written
 */
export function reconcilePodLabels(
  table: Pick<EndpointTable, "all" | "change">,
  podOn: (row: EndpointRow) => Pod | undefined,
  { namespaces }: Pick<Cluster, "namespaces">,
): readonly string[] {
  const warnings = new Set<string>();
  const factsOf = ({ id, namespace, labels, ports }: Pod): PodFacts | undefined => {
    // A selector of namespaces must not take unknown labels for absent ones.
    const namespaceLabels = namespaces.get(namespace);
    const facts = namespaceLabels && { namespace, labels: withOwner(labels), namespaceLabels, ports };
    if (JSON.stringify(facts ?? {}).length <= factsBytesMax) return facts;
    warnings.add(
      `policies outside this cluster take ${id} for an unknown address, because its labels and those of its namespace exceed ${factsBytesMax / 1024} KiB. Use fewer`,
    );
    return undefined;
  };
  for (const row of table.all()) {
    const pod = podOn(row);
    const asPod = pod && factsOf(pod);
    if (!isDeepStrictEqual(asPod, row.asPod)) table.change(row.hostInterface, { asPod });
  }
  return [...warnings];
}
