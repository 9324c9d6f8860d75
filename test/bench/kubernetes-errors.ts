/** The errors of a pod network while `--kubernetes` used it, one sentence for each. */
import { type Cluster, type List, nodes } from "../cluster/cluster.ts";
import type { PodNetwork } from "./kubernetes-networks.ts";
import type { PodStatus } from "./kubernetes-usage.ts";

interface Warning {
  readonly metadata: { readonly uid: string };
  readonly involvedObject: { readonly name: string };
  readonly reason: string;
  readonly message: string;
  readonly count?: number;
}

/** A warning or an error in the log of weave, or in that of Flannel. */
const warningLine = /^(\S+ \S+ (warn|error) |[WEF]\d{4} ).*/gm;

/** Call it before the first pod. The function that it returns is for the time after the last pod has ended. */
export async function watchErrors(cluster: Cluster, network: PodNetwork): Promise<() => Promise<readonly string[]>> {
  const namespace = `--namespace=${network.name}`;
  const warnings = async () =>
    (await cluster.get<List<Warning>>("events", "--all-namespaces", "--field-selector=type=Warning")).items;
  const ports = async (node: string) =>
    (await cluster.lab.ok(node, "ip", "-o", "link", "show", "type", "veth")).split("\n").length;
  const held = () =>
    Promise.all(
      nodes.map(async (node) => ({
        node,
        addresses: await network.assigned(cluster, node),
        interfaces: await ports(node),
      })),
    );
  const since = new Date().toISOString();
  const warnedBefore = new Map((await warnings()).map(({ metadata, count = 1 }) => [metadata.uid, count]));
  const heldBefore = await held();

  return async () => {
    const errors = await restartsIn(cluster, network.name);
    // The cluster has no DNS server, and kubelet repeats that.
    for (const { metadata, involvedObject, reason, message, count = 1 } of await warnings())
      if (reason !== "MissingClusterDNS" && count > (warnedBefore.get(metadata.uid) ?? 0))
        errors.push(`${reason} of ${involvedObject.name}: ${message}`);
    for (const { metadata } of (await cluster.get<List<PodStatus>>(namespace, "pods")).items) {
      const log = await cluster.kubectl(namespace, "logs", metadata.name, "--all-containers", `--since-time=${since}`);
      errors.push(...(log.match(warningLine) ?? []).map((line) => `${metadata.name} logged: ${line}`));
    }
    for (const [at, now] of (await held()).entries())
      for (const kind of ["addresses", "interfaces"] as const) {
        const leaked = now[kind] - (heldBefore[at]?.[kind] ?? 0);
        if (leaked !== 0) errors.push(`${now.node} has ${leaked} ${kind} more than before the pods`);
      }
    return errors;
  };
}

export async function restartsIn(cluster: Cluster, namespace: string): Promise<string[]> {
  const { items } = await cluster.get<List<PodStatus>>(`--namespace=${namespace}`, "pods");
  return items.flatMap(({ metadata, status }) =>
    (status.containerStatuses ?? [])
      .filter(({ restartCount }) => restartCount > 0)
      .map(({ name, restartCount }) => `${name} of ${metadata.name} restarted ${restartCount} times`),
  );
}
