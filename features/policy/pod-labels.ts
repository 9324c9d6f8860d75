/**
 * Publishes the labels of a node's pods in the node's gossiped record. Other policy domains have no other source for
 * them.
 *
 * Each change of a label costs the node a page of its record, out of the budget that other hosts give it
 * (gossip/budgets.ts). So changes have a budget here too. While the node exceeds it, a pod that also exceeds its own
 * share is published without labels. Outdated labels would keep access that the pod has lost.
 */
import { publishedPodBytesMax } from "../../api/policy-types.ts";
import { isSameJson } from "../../base/json/values.ts";
import { type Millis, never } from "../../base/time.ts";
import { Budgets, type Rate } from "../../gossip/budgets.ts";
import type { HostRecord } from "../containers/host-record.ts";
import type { RecordEntry } from "../containers/record-entry.ts";
import type { Cluster } from "./objects/cluster.ts";
import { withOwner } from "./objects/owner-labels.ts";
import type { Pod } from "./objects/pod.ts";

type Facts = RecordEntry["asPod"];

/** In changes. A page of the shortest labels costs about 64 KiB, and a change rewrites one page, or rarely three. */
const nodeRate: Rate = { burst: 256, perSecond: 1 / 3 };
const podBurst = 4;
/** The key of the node's budget. The other keys are bridge ports. */
const wholeNode = "";

interface Outcome {
  /** One warning for each pod whose labels are withheld. */
  readonly warnings: readonly string[];
  /** When `publish` must be called again, or `never`. */
  readonly retryAt: Millis;
}

export class PodLabels {
  readonly #record: Pick<HostRecord, "annotate">;
  readonly #budgets = new Budgets<string>();
  /** What the record has for each bridge port. */
  #published = new Map<string, Facts>();

  constructor(record: Pick<HostRecord, "annotate">) {
    this.#record = record;
  }

  /** @param pods the pod on each bridge port, or undefined for a port whose labels are not to be published */
  publish(
    now: Millis,
    pods: ReadonlyMap<string, Pod | undefined>,
    { namespaces }: Pick<Cluster, "namespaces">,
  ): Outcome {
    const before = this.#published;
    this.#published = new Map();
    const warnings = new Set<string>();
    let retryAt = never;
    for (const [port, pod] of pods) {
      let facts = pod && factsOf(pod, namespaces);
      const withhold = (reason: string) => {
        facts = undefined;
        warnings.add(`policies outside this cluster treat ${pod?.id} as an unknown address, because ${reason}`);
      };
      const isChange = () => before.has(port) && !isSameJson(facts, before.get(port));
      const allowedAt = Math.min(this.#budgets.exceededUntil(wholeNode), this.#budgets.exceededUntil(port));
      if (JSON.stringify(facts ?? {}).length > publishedPodBytesMax)
        withhold(
          `its labels and its namespace's labels exceed ${publishedPodBytesMax / 1024} KiB. Use fewer or shorter labels`,
        );
      if (facts !== undefined && now < allowedAt && isChange()) {
        withhold(
          "its labels or its namespace's labels change too often. Use annotations for values that change frequently",
        );
        retryAt = Math.min(retryAt, allowedAt);
      }
      if (isChange()) this.#charge(now, port, pods.size);
      this.#published.set(port, facts);
      this.#record.annotate(port, { asPod: facts });
    }
    return { warnings: [...warnings], retryAt };
  }

  #charge(now: Millis, port: string, podCount: number): void {
    // A pod runs up no debt while the node can afford its changes.
    if (this.#budgets.isExceeded(now, wholeNode))
      this.#budgets.charge(now, port, 1, { burst: podBurst, perSecond: nodeRate.perSecond / podCount });
    this.#budgets.charge(now, wholeNode, 1, nodeRate);
  }
}

/** Returns undefined while the namespace's labels are unknown, or a namespace selector would treat them as absent. */
function factsOf({ namespace, labels, ports }: Pod, namespaces: Cluster["namespaces"]): Facts {
  const namespaceLabels = namespaces.get(namespace);
  return namespaceLabels && { namespace, labels: withOwner(labels), namespaceLabels, ports };
}
