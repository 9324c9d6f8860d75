/** Finds the nodes that must get no new pods, because their router crashes, hangs or is missing and cannot report that. Pure. */
import type { Millis } from "../../base/time.ts";
import { networkReasons } from "../network-condition.ts";
import { factsOf } from "../nodes.ts";
import type { Node, Pod } from "../objects.ts";

/** A rolling update replaces a router within this time. Kubelet's probe needs up to 15 s more to notice one that hangs. */
export const unreadyAfterMs: Millis = 30_000;
/** A router that crashes again and again may be ready in between. Only after this time has it recovered. */
const recoveredAfterMs: Millis = 15_000;

/** When a node was first and last seen without a ready router. */
interface Outage {
  readonly first: Millis;
  readonly last: Millis;
}

export class UnreadyRouters {
  /** By the node's name. */
  readonly #outages = new Map<string, Outage>();

  /** Returns the Nodes that still take pods although their router is not ready, and has not recovered for `unreadyAfterMs`. */
  update(now: Millis, nodes: readonly Node[], routers: readonly Pod[]): readonly Node[] {
    const podsOn = Map.groupBy(routers, ({ spec }) => spec.nodeName);
    const unready = nodes.filter((node) => {
      const { name, isReady, network } = factsOf(node);
      const pods = podsOn.get(name);
      // The chart's nodeSelector may leave a node to another network.
      const needsRouter = pods !== undefined || network?.reason === networkReasons.works;
      // From here on the node's agent decides when the router has recovered.
      if (network?.status === "True" && network.reason === networkReasons.routerNotReady) {
        this.#outages.delete(name);
        return false;
      }
      // Without its kubelet a node gets no pods anyway, and all its pods count as not ready.
      return isReady && needsRouter && !pods?.some(isPodReady);
    });
    for (const { name } of unready.map(({ metadata }) => metadata))
      this.#outages.set(name, { first: this.#outages.get(name)?.first ?? now, last: now });
    for (const [name, { last }] of this.#outages) if (now - last >= recoveredAfterMs) this.#outages.delete(name);
    const isDue = ({ metadata }: Node) => now - (this.#outages.get(metadata.name)?.first ?? now) >= unreadyAfterMs;
    return unready.filter((node) => isDue(node) && factsOf(node).network?.status !== "True");
  }
}

function isPodReady({ metadata, status }: Pod): boolean {
  const condition = status?.conditions?.find(({ type }) => type === "Ready");
  return condition?.status === "True" && metadata.deletionTimestamp === undefined;
}
