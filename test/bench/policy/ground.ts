/**
 * Two hosts of a lab for the benchmark of NetworkPolicy, with pods that the CNI plugin creates as for kubelet: a
 * hundred on the first host, and on the second the pods that they call. The cluster's other pods are objects only.
 */

import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { PodObject, PolicyObjects } from "../../../api/policy-types.ts";
import { netnsOfName } from "../../../host/netns.ts";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { atOnce } from "../../../weave-cli/lab/at-once.ts";
import { labDown } from "../../../weave-cli/lab/down.ts";
import { labRun } from "../../../weave-cli/lab/exec.ts";
import { createLabClient, processesOf } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { labUp } from "../../../weave-cli/lab/up.ts";
import { cniCaller } from "../../lab/support/runtimes/cni-calls.ts";
import { say } from "../progress.ts";
import { calledPods, podsHere, policyCluster } from "./cluster.ts";
import { PolicyHost } from "./host.ts";

const addsAtOnce = 10;
/** For an answer of a router, on a machine with much else to do. */
const answerMsMax = 60_000;
const config = { cniVersion: "1.1.0", name: "weave", type: "weave-net" };

export interface PodPlace {
  readonly netns: string;
  /** IPv4, IPv6. */
  readonly addresses: readonly [string, string];
}

export interface PolicyGround extends AsyncDisposable {
  readonly hosts: readonly [PolicyHost, PolicyHost];
  /** The pods here have the addresses that they were given. */
  readonly objects: PolicyObjects;
  readonly caller: PodPlace;
  readonly called: readonly [PodPlace, PodPlace];
}

export async function policyGround(signal: AbortSignal): Promise<PolicyGround> {
  const name = `bench-${process.pid}`;
  await using making = new AsyncDisposableStack();
  making.defer(() => labDown(name).then(() => undefined));
  await labUp({
    name,
    hosts: 2,
    containers: 0,
    topology: "full",
    encrypt: false,
    launchFlags: ["--ipv6"],
    onProgress: say,
    signal,
  });
  const { path: plugins } = making.use(await mkdtempDisposable(join(tmpdir(), "weave-bench-")));
  await labRun({
    lab: name,
    member: "h1",
    command: "weave",
    args: ["cni", "install", "--bin-dir", plugins, "--conf-dir", plugins],
  });

  const places = new Map<string, PodPlace>();
  const attach = async (host: string, { uid }: PodObject) => {
    const { path: netns } = making.use(await scratchNamespace("pod"));
    const environment = { CNI_ARGS: `IgnoreUnknown=1;K8S_POD_UID=${uid}` };
    const add = { command: "ADD", container: `sandbox-${uid}`, netns, environment, config };
    const { output } = await cniCaller(() => name, host, plugins)(add);
    const [ipv4, ipv6] = output?.ips?.map(({ address }) => address.replace(/\/.*/, "")) ?? [];
    if (ipv4 === undefined || ipv6 === undefined) throw new Error(`${host} answered ${JSON.stringify(output)}`);
    places.set(uid, { netns, addresses: [ipv4, ipv6] });
  };
  say(`attaching ${podsHere().length} pods by CNI`);
  for (let at = 0; at < podsHere().length; at += addsAtOnce) {
    signal.throwIfAborted();
    await atOnce(podsHere().slice(at, at + addsAtOnce), (pod) => attach("h1", pod));
  }
  await atOnce(calledPods(), (pod) => attach("h2", pod));

  const lab = await readLab(name);
  const hostOf = async (label: string) => {
    const host = hostNamed(lab, label);
    const [router] = await processesOf(host, "router");
    if (router === undefined) throw new Error(`${label} has no router`);
    return new PolicyHost(netnsOfName(host.netns), router.pid, createLabClient(host, answerMsMax));
  };
  const hosts = [await hostOf("h1"), await hostOf("h2")] as const;
  const cluster = policyCluster();
  const pods = cluster.pods.map((pod) => ({ ...pod, addresses: places.get(pod.uid)?.addresses ?? pod.addresses }));
  const [caller, one, other] = [...podsHere().slice(0, 1), ...calledPods()].map(({ uid }) => places.get(uid));
  if (caller === undefined || one === undefined || other === undefined) throw new Error("a pod has no place");
  const made = making.move();
  return {
    hosts,
    objects: { ...cluster, pods },
    caller,
    called: [one, other],
    [Symbol.asyncDispose]: () => made.disposeAsync(),
  };
}
