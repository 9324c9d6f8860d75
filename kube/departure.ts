/** Notices that the cluster no longer wants weave on this node: its Node was deleted, or `helm uninstall` has begun. Pure. */
import { networkReasons } from "./network-condition.ts";
import type { NodeFacts } from "./nodes.ts";

export class NodeDeparture {
  /** Whether this agent has seen its Node, and the Node is gone now. */
  isNodeDeleted = false;
  /**
   * Whether the chart's uninstall hook has marked the Node since this agent first saw the Node. A mark that was already
   * there is left over from an earlier installation.
   */
  isUninstalling = false;
  /** Whether the Node had the uninstall mark at the last update. Undefined if the Node was never seen. */
  #wasMarked: boolean | undefined;

  /** Call it with this node's Node after each change of the Nodes. */
  update(node: Pick<NodeFacts, "network"> | undefined): void {
    this.isNodeDeleted = node === undefined && this.#wasMarked !== undefined;
    if (node === undefined) return;
    const isMarked = node.network?.reason === networkReasons.removed;
    this.isUninstalling ||= isMarked && this.#wasMarked === false;
    this.#wasMarked = isMarked;
  }
}
