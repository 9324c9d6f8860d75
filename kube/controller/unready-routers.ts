/**
 * Finds the nodes that must get no new pods, because their router crashes, hangs or is missing. Such a router cannot
 * report the problem itself. This file does no I/O.
 */
import type { Millis } from "../../base/time.ts";
import { networkReasons } from "../network-condition.ts";
import { nodeFacts } from "../nodes.ts";
import type { KubePod, Node } from "../objects.ts";

/**
 * How long a router must be unready before its Node is marked. A rolling update replaces a router within this time.
 * Kubelet's probe needs up to 15 s more to notice a router that hangs.
 */
export const unreadyAfterMs: Millis = 30_000;
/** How long a router must stay ready to count as recovered. A router in a crash loop may be ready between crashes. */
const recoveredAfterMs: Millis = 15_000;

/** When a node was first and last seen without a ready router. */
interface Outage {
  readonly first: Millis;
  readonly last: Millis;
}

export class UnreadyRouters {
  /** The current outage of each node's router, by node name. */
  readonly #outages = new Map<string, Outage>();

  /**
   * Returns the Nodes that still accept pods, although their router has been unready for `unreadyAfterMs` without a
   * lasting recovery.
   */
  update(now: Millis, nodes: readonly Node[], routers: readonly KubePod[]): readonly Node[] {
    const podsOn = Map.groupBy(routers, ({ spec }) => spec.nodeName);
    const unready = nodes.filter((node) => {
      const { name, isReady, network } = nodeFacts(node);
      const pods = podsOn.get(name);
      // A node may legitimately have no router: the chart's nodeSelector may leave it to another pod network.
      const needsRouter = pods !== undefined || network?.reason === networkReasons.works;
      // The Node is already marked. From now on its agent decides when the router has recovered.
      if (network?.status === "True" && network.reason === networkReasons.routerNotReady) {
        this.#outages.delete(name);
        return false;
      }
      // Ignore a Node that is not ready: it gets no pods anyway, and all its pods count as not ready.
      return isReady && needsRouter && !pods?.some(isPodReady);
    });
    for (const { name } of unready.map(({ metadata }) => metadata))
      this.#outages.set(name, { first: this.#outages.get(name)?.first ?? now, last: now });
    for (const [name, { last }] of this.#outages) if (now - last >= recoveredAfterMs) this.#outages.delete(name);
    const isDue = ({ metadata }: Node) => now - (this.#outages.get(metadata.name)?.first ?? now) >= unreadyAfterMs;
    return unready.filter((node) => isDue(node) && nodeFacts(node).network?.status !== "True");
  }
}

function isPodReady({ metadata, status }: KubePod): boolean {
  const condition = status?.conditions?.find(({ type }) => type === "Ready");
  return condition?.status === "True" && metadata.deletionTimestamp === undefined;
}
