/** Disruptions that every cluster meets: the DaemonSet is updated, and a node reboots. */
import { expect } from "vitest";
import type { ContainerView } from "../../../api/containers.ts";
import type { MembersView } from "../../../api/members.ts";
import type { StatusView } from "../../../api/status.ts";
import { until, weave } from "../../lab/support/mesh-lab.ts";
import { type Cluster, type List, nodes } from "../real-cluster/cluster.ts";
import {
  longWait,
  type ProbePod,
  podAddresses,
  probeLabels,
  probePod,
  removeProbes,
  serverOf,
  startRequests,
  startServers,
  urlOf,
} from "./probes.ts";

/** Replaces all routers and agents again and again until `work` is done, at least once. No request between pods may fail. */
export async function duringUpdates(cluster: Cluster, work: () => Promise<unknown>): Promise<void> {
  const rollout = (...words: string[]) => cluster.kubectl("--namespace=weave", "rollout", ...words, "daemonset/weave");
  await using _probes = await withServers(cluster);
  const endRequests = await startRequests(cluster, nodes);
  let isWorking = true;
  const update = async () => {
    do {
      await rollout("restart");
      await rollout("status", "--timeout=600s");
    } while (isWorking);
  };
  const working = work().finally(() => {
    isWorking = false;
  });
  for (const result of await Promise.allSettled([working, update()]))
    if (result.status === "rejected") throw result.reason;
  await endRequests();
}

const rebooted = "h3";
/** Pods of the node that reboots, by when a policy isolates them. */
const [never, before, meanwhile] = ["never-isolated", "isolated-before", "isolated-meanwhile"] as const;

/**
 * Cuts the power of a node. Upstream's tests fail with any network when their pods die, so our own pods observe it: the other
 * nodes lose no request, and the node returns as the same member, with its pods, its policies and no unused address.
 */
export async function rebootNode(cluster: Cluster): Promise<void> {
  const { apply, statusOf } = cluster;
  await using _probes = await withServers(cluster);
  const script = await connectionAttempts(cluster);
  await apply([isolation(before), ...[never, before, meanwhile].map((name) => probePod(name, rebooted, script))]);
  await cluster.kubectl("wait", "--for=condition=Ready", "pods", "--selector=probe", "--timeout=300s");
  const keys = async () => (await statusOf<MembersView>("members")).members.map(({ key, state }) => `${key} ${state}`);
  const members = await keys();
  const endRequests = await startRequests(cluster, ["h1", "h2"]);

  await cluster.node(rebooted).reboot(async () => {
    await apply([isolation(meanwhile)]);
    const isMissed = async () =>
      !(await askRouter<StatusView>(cluster, "h1", "status")).connections.some(
        ({ name, state }) => name === rebooted && state === "established",
      );
    await until(isMissed, { ...longWait, what: `h1 to lose its connection to ${rebooted}` });
  });

  await awaitRestarts(cluster, [serverOf(rebooted), never, before, meanwhile]);
  // The control: without a policy the same attempts succeed.
  await attemptsOf(cluster, never, /^in open\nout open$/m);
  for (const pod of [before, meanwhile])
    expect(await attemptsOf(cluster, pod, /^in (open|closed)\nout /m), pod).not.toContain("open");
  await endRequests();
  await (await startRequests(cluster, nodes))();
  expect(await keys()).toEqual(members);
  await awaitNoUnusedAddress(cluster);
}

async function withServers(cluster: Cluster): Promise<AsyncDisposable> {
  await startServers(cluster);
  return { [Symbol.asyncDispose]: () => removeProbes(cluster) };
}

/**
 * A pod's script. From its start it connects to the server of h1 ("out"), and asks that of h2 to connect back ("in"), in each
 * family. The servers have no policy, so only the pod's own node can forbid it.
 */
async function connectionAttempts(cluster: Cluster): Promise<string> {
  const [targets, callers] = await Promise.all(["h1", "h2"].map((node) => podAddresses(cluster, serverOf(node))));
  const attempts = (targets ?? []).map(
    (target, at) => `timeout 2 wget -q -O /dev/null '${urlOf(target)}' & out=$!
      echo "in $(timeout 10 wget -q -O - '${urlOf(callers?.[at] ?? "")}cgi-bin/back')"
      wait $out && echo out open || echo out closed`,
  );
  return `exec 2>/dev/null; httpd -h /www; while :; do ${attempts.join("\n")}; sleep 1; done`;
}

/** The pod accepts no connection, and may connect only to the server of h2. */
function isolation(name: string): object {
  const egress = [{ to: [{ podSelector: { matchLabels: { name: serverOf("h2") } } }] }];
  const spec = { podSelector: { matchLabels: { name } }, policyTypes: ["Ingress", "Egress"], egress };
  return { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name, labels: probeLabels }, spec };
}

/** All that the pod's present container has printed, once it has printed this. */
function attemptsOf({ kubectl }: Cluster, pod: string, awaited: RegExp): Promise<string> {
  const log = async () => {
    const text = await kubectl("logs", pod);
    return awaited.test(text) && text;
  };
  return until(log, { ...longWait, what: `${pod} to print ${awaited}` });
}

async function awaitRestarts({ get }: Cluster, pods: readonly string[]): Promise<void> {
  const areBack = async () =>
    (await get<List<ProbePod>>("pods", ...pods)).items.every(({ status }) =>
      status.containerStatuses.every(({ restartCount, ready }) => restartCount > 0 && ready),
    );
  await until(areBack, { ...longWait, what: `the pods of ${rebooted} to return` });
}

/** Each address that the router holds for a container is that of a running pod. */
async function awaitNoUnusedAddress(cluster: Cluster): Promise<void> {
  const selector = `--field-selector=spec.nodeName=${rebooted},spec.hostNetwork=false,status.phase=Running`;
  const areEqual = async () => {
    const held = (await askRouter<ContainerView[]>(cluster, rebooted, "ps")).filter(
      ({ id }) => !id.startsWith("weave:"),
    );
    return held.length === (await cluster.get<List<ProbePod>>("pods", "--all-namespaces", selector)).items.length;
  };
  await until(areEqual, { ...longWait, what: `${rebooted} to release the addresses of its former pods` });
}

/** `weave COMMAND` on the node itself, where the router's pod has its socket. */
async function askRouter<View>({ lab }: Cluster, node: string, command: string): Promise<View> {
  return JSON.parse(await lab.ok(node, weave, command, "--json"));
}
