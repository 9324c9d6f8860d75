/**
 * The chart's hook before `helm uninstall`. It marks the network of each Node as unavailable. No pod of weave could do
 * that later, because Helm deletes their permissions first. Each agent acknowledges the mark by removing the addresses
 * on the mesh from its Node (departure.ts).
 */
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { ApiServer } from "../api-server.ts";
import { listAll } from "../collection.ts";
import { isWeaveCondition, networkReasons, removedCondition } from "../network-condition.ts";
import { type NodeFacts, nodeFacts, nodeNamesText } from "../nodes.ts";

interface UninstallOptions {
  readonly server: ApiServer;
  /** A monotonic clock. */
  readonly now: () => Millis;
  readonly sleep: (ms: Millis) => Promise<unknown>;
  readonly report: (event: EventOutput) => void;
}

const agentsTimeoutMs: Millis = 30_000;
const roundMs: Millis = 1_000;

/**
 * Returns when all Nodes are marked and the agents of ready Nodes have acknowledged that, or after `agentsTimeoutMs`.
 * @throws the errors of `ApiServer`
 */
export async function markNodesForUninstall({ server, now, sleep, report }: UninstallOptions): Promise<void> {
  const deadline = now() + agentsTimeoutMs;
  for (;;) {
    const { items } = await listAll(server, { path: "/api/v1/nodes", keep: nodeFacts });
    const unmarked = items.filter(needsMark);
    for (const { name } of unmarked)
      await server.call("PATCH", `/api/v1/nodes/${name}/status`, { status: { conditions: [removedCondition()] } });
    const silent = items.filter(
      ({ network, isReady, mesh }) => isWeaveCondition(network) && isReady && mesh.length > 0,
    );
    if (unmarked.length + silent.length === 0) return report(event("info", "nodes-marked"));
    if (now() >= deadline) {
      const reason = `the agents on ${nodeNamesText(silent)} did not respond. If any of these nodes is also a mesh host, run weave cluster leave on it`;
      return report(event("warn", "nodes-marked", { reason }));
    }
    await sleep(roundMs);
  }
}

/**
 * Whether the Node's network must still be marked as unavailable. False if it is marked already, if the Node uses
 * another pod network, or if its agent has ended the host's role as a node.
 */
function needsMark({ network }: NodeFacts): boolean {
  const final: readonly (string | undefined)[] = [networkReasons.removed, networkReasons.noNodeRole];
  return isWeaveCondition(network) && !final.includes(network?.reason);
}
