/** ClusterNetworkPolicies and nodes from a seed, as the API server would accept them, for a cluster that is drawn already. */
import type {
  ClusterPeerObject,
  ClusterPodsObject,
  ClusterPolicyObject,
  ClusterProtocolObject,
  ClusterRuleObject,
  NodeObject,
  PolicyObjects,
} from "../../api/policy-types.ts";
import type { Random } from "../../base/random.ts";
import { between, chance, pick, some } from "../simulation/draw.ts";
import { type Place, placesFor } from "./draw.ts";
import { drawBlock } from "./draw-block.ts";
import { drawLabels, drawSelector } from "./draw-labels.ts";
import { drawProtocol, portNames, ports } from "./draw-policy.ts";

/**
 * The cluster with up to four ClusterNetworkPolicies and three nodes. If it has some already, most of them stay. Nodes are at
 * `places`, as pods are, so that probes reach them.
 */
export function withTiers(
  random: Random,
  objects: PolicyObjects,
  places = placesFor(objects.pods.length),
): PolicyObjects {
  const redrawn = <T>(count: number, before: readonly T[] = [], draw: (at: number) => T) =>
    Array.from({ length: count }, (_, at) => (chance(random, 0.7) ? before[at] : undefined) ?? draw(at));
  return {
    ...objects,
    nodes: redrawn(between(random, 2, 3), objects.nodes, (at) => drawNode(random, `node${at}`, places)),
    clusterPolicies: redrawn(between(random, 2, 4), objects.clusterPolicies, (at) =>
      drawClusterPolicy(random, `cluster${at}`, places.flat()),
    ),
  };
}

function drawNode(random: Random, name: string, places: readonly Place[]): NodeObject {
  return { name, labels: drawLabels(random), addresses: pick(random, places), meshAddresses: pick(random, places) };
}

function drawClusterPolicy(random: Random, name: string, addresses: readonly string[]): ClusterPolicyObject {
  const ingress = () => ({ ...drawRule(random, true), from: drawList(random, () => drawPods(random)) });
  const egress = () => {
    const to = drawList(random, () => drawPeer(random, addresses));
    return {
      ...drawRule(
        random,
        to.every(({ nodes, networks }) => !nodes && !networks),
      ),
      to,
    };
  };
  return {
    metadata: { name },
    spec: {
      tier: pick(random, ["Admin", "Baseline"] as const),
      priority: pick(random, [0, 9, 10, 1_000]),
      subject: chance(random, 0.4) ? { namespaces: {} } : drawPods(random),
      ...(chance(random, 0.8) && { ingress: drawList(random, ingress) }),
      ...(chance(random, 0.8) && { egress: drawList(random, egress) }),
    },
  };
}

function drawList<Item>(random: Random, draw: () => Item): readonly Item[] {
  return Array.from({ length: between(random, 1, 3) }, draw);
}

function drawRule(random: Random, mayNamePorts: boolean): ClusterRuleObject {
  return {
    action: pick(random, ["Accept", "Deny", "Pass"] as const),
    ...(chance(random, 0.6) && { protocols: drawList(random, () => drawMatch(random, mayNamePorts)) }),
  };
}

function drawPods(random: Random): ClusterPodsObject {
  const [namespaceSelector, podSelector] = [drawSelector(random), drawSelector(random)];
  return pick(random, [
    { namespaces: namespaceSelector },
    { pods: { podSelector } },
    { pods: { namespaceSelector, podSelector } },
  ]);
}

function drawPeer(random: Random, addresses: readonly string[]): ClusterPeerObject {
  if (chance(random, 0.6)) return drawPods(random);
  if (chance(random, 0.5)) return { nodes: drawSelector(random) };
  return { networks: drawList(random, () => drawBlock(random, addresses).cidr) };
}

function drawMatch(random: Random, mayNamePorts: boolean): ClusterProtocolObject {
  if (mayNamePorts && chance(random, 0.3)) return { destinationNamedPort: pick(random, portNames) };
  const [start = 0, end = 0] = some(random, ports.length, 2)
    .map((at) => ports[at] as number)
    .toSorted((a, b) => a - b);
  const destinationPort = chance(random, 0.3) ? { number: start } : { range: { start, end } };
  return { [drawProtocol(random).toLowerCase()]: { destinationPort } };
}
