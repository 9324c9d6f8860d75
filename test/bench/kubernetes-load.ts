/**
 * The pods and Services of `--kubernetes`. Pods name their node and Services have no selector, so that neither the scheduler nor
 * the controllers take the processor from the nodes.
 */
import { freemem } from "node:os";
import { atMost } from "../../host/turns.ts";
import { type Cluster, nodes } from "../cluster/cluster.ts";
import { until } from "../lab/mesh-lab.ts";
import { busyboxImage } from "../lab/podman-host.ts";
import type { Api } from "./kubernetes-api.ts";

/** Pods that start, or end, at the same time. With many more the kubelets' own time limits expire on a small machine. */
export const podsAtOnce = 60;
const writesAtOnce = 16;
const podMsMax = 120_000;
const freeBytesMin = 1.5 * 2 ** 30;
const podsPath = "/api/v1/namespaces/default/pods";
const slicesPath = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
const labels = { app: "bench" };
const selection = "?labelSelector=app%3Dbench";

export interface Target {
  readonly address: string;
  /** The name of the pod that must answer there. */
  readonly name: string;
}

export interface RunningPod extends Target {
  /** From its creation until the API server reported that it runs. */
  readonly startMs: number;
  /** By `performance.now()`. */
  readonly runsAt: number;
}

interface PodObject {
  readonly metadata: { readonly name: string };
  readonly status: { readonly phase: string; readonly podIP?: string };
}

/** The pods of one network. */
export class Pods {
  readonly running: RunningPod[] = [];
  /** One sentence for each pod that did not start or end in time. */
  readonly failures: string[] = [];
  readonly #api: Api;
  readonly #prefix: string;
  readonly #created: string[] = [];
  /** By name. */
  readonly #waiting = new Map<string, (pod: PodObject, isGone: boolean) => void>();

  constructor(api: Api, prefix: string) {
    this.#api = api;
    this.#prefix = prefix;
  }

  watch(signal: AbortSignal): Promise<void> {
    const changed = (pod: PodObject, isGone: boolean) => this.#waiting.get(pod.metadata.name)?.(pod, isGone);
    return this.#api.watch(podsPath + selection, changed, signal);
  }

  /** Creates no more pods when the time `isOver`, or when memory is short. Returns when those that were created run. */
  async start(count: number, isOver: () => boolean): Promise<void> {
    await forEach(Array.from({ length: count }), podsAtOnce, async (_, at) => {
      if (isOver() || freemem() < freeBytesMin) return;
      const [name, node] = [`${this.#prefix}-${at}`, nodes[at % nodes.length] as string];
      const since = performance.now();
      this.#created.push(name);
      const runs = ({ status }: PodObject) => status.phase === "Running" && status.podIP !== undefined;
      const pod = await this.#until(name, "start", () => this.#api.call("POST", podsPath, podOf(name, node)), runs);
      const runsAt = performance.now();
      const address = pod?.status.podIP;
      if (address !== undefined) this.running.push({ name, address, runsAt, startMs: runsAt - since });
    });
  }

  /** Returns when the kubelets have removed them. */
  async remove(signal: AbortSignal): Promise<void> {
    await forEach(this.#created, podsAtOnce, async (name) => {
      const remove = () => this.#api.call("DELETE", `${podsPath}/${name}`);
      if (!signal.aborted) await this.#until(name, "end", remove, (_, isGone) => isGone);
    });
  }

  async #until(
    name: string,
    verb: string,
    request: () => Promise<unknown>,
    holds: (pod: PodObject, isGone: boolean) => boolean,
  ): Promise<PodObject | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<PodObject>();
    const timer = setTimeout(() => reject(new Error(`${podMsMax / 1_000} s have passed`)), podMsMax);
    this.#waiting.set(name, (pod, isGone) => holds(pod, isGone) && resolve(pod));
    request().catch(reject);
    try {
      return await promise;
    } catch (error) {
      this.failures.push(`${name} did not ${verb}: ${(error as Error).message}`);
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Serves its own name. */
function podOf(name: string, nodeName: string): object {
  const command = ["sh", "-c", `trap exit TERM; echo ${name} >/www/index.html; httpd -f -h /www & wait`];
  const spec = {
    nodeName,
    containers: [{ name: "web", image: busyboxImage, command }],
    terminationGracePeriodSeconds: 1,
    automountServiceAccountToken: false,
    dnsPolicy: "Default",
    // Each Service would add seven variables to the environment.
    enableServiceLinks: false,
  };
  return { metadata: { name, labels }, spec };
}

/** Returns their addresses. */
export async function createServices(api: Api, count: number, signal: AbortSignal): Promise<readonly string[]> {
  const addresses = Array.from({ length: count }, () => "");
  await forEach(addresses, writesAtOnce, async (_, at) => {
    signal.throwIfAborted();
    const service = { metadata: { name: `service-${at}` }, spec: { ports: [{ port: 80 }] } };
    const created = await api.call<{ spec: { clusterIP: string } }>(
      "POST",
      "/api/v1/namespaces/default/services",
      service,
    );
    addresses[at] = created.spec.clusterIP;
  });
  return addresses;
}

/** Gives each Service one of the pods as its endpoint. */
export async function createEndpoints(
  api: Api,
  services: readonly string[],
  pods: readonly Target[],
): Promise<readonly Target[]> {
  const podFor = (at: number) => pods[at % pods.length] as Target;
  await forEach(services, writesAtOnce, (_, at) => {
    const name = `service-${at}`;
    return api.call("POST", slicesPath, {
      metadata: { name, labels: { ...labels, "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports: [{ name: "", port: 80 }],
      endpoints: [{ addresses: [podFor(at).address] }],
    });
  });
  return services.map((address, at) => ({ address, name: podFor(at).name }));
}

export async function removeEndpoints(api: Api): Promise<void> {
  // The server gives up after a minute, and keeps the rest.
  const areGone = () => api.call("DELETE", slicesPath + selection).then(Boolean, () => false);
  await until(areGone, { what: "the removal of the endpoints", timeoutMs: 300_000, everyMs: 1_000 });
}

/** Asks each target once, from a pod. Returns those where the right pod did not answer within 3 s. */
export async function unanswered(
  cluster: Cluster,
  pod: string,
  targets: readonly Target[],
): Promise<readonly Target[]> {
  // Ten at a time, so that a broken network does not take minutes.
  const script = `for to; do echo "$to $(timeout 3 wget -q -O - http://$to/)" & [ $((n += 1)) = 10 ] && n=0 && wait; done; wait`;
  const answers = await cluster.kubectl(
    "exec",
    pod,
    "--",
    "sh",
    "-c",
    script,
    "sh",
    ...targets.map(({ address }) => address),
  );
  const lines = new Set(answers.split("\n"));
  return targets.filter(({ address, name }) => !lines.has(`${address} ${name}`));
}

async function forEach<Item>(
  items: readonly Item[],
  count: number,
  work: (item: Item, at: number) => Promise<unknown>,
) {
  const inTurn = atMost(count);
  await Promise.all(items.map((item, at) => inTurn(() => work(item, at))));
}
