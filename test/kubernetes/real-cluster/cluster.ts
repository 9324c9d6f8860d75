/**
 * A cluster of three nodes for one test file, with its kubectl, and a fourth host outside of it, where the control plane runs.
 * Its programs are there once `programs.sh` has made them. Up before the file's tests, down after them whatever happened.
 */
import { randomUUID } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { run } from "../../../host/run.ts";
import { type Hooks, type LabProgram, type MeshLab, meshLab, until } from "../../lab/support/mesh-lab.ts";
import { makeBusyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { type ControlPlane, startControlPlane } from "./control-plane.ts";
import type { Flags } from "./daemon.ts";
import { longBuild, root, weaveImage } from "./images.ts";
import { type Node, startNode } from "./node.ts";

/** Removes thousands of files. */
const endMsMax = 300_000;

export const nodes = ["h1", "h2", "h3"] as const;
export const outside = "h4";
export const secretText = "x".repeat(32);
export const manifests = join(root, "deploy/kubernetes/weave.yaml");

/** A host's on the lab's underlay. */
export const ipv6Of = (host: string): string => `fd99::${host.slice(1)}`;

export interface List<Item> {
  readonly items: readonly Item[];
}
export interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName: string };
  readonly status: { readonly podIP: string };
}
interface Conditions {
  readonly status: { readonly conditions: readonly { readonly type: string; readonly status: string }[] };
}

export type Families = "ipv4" | "ipv6" | "dual";

/** Another IPv4 network between the hosts than the lab's one switch. */
export interface Layout {
  /** The arguments of `weave lab up`. */
  readonly words: readonly string[];
  /** The hosts that are nodes, each with its InternalIP. */
  readonly nodes: Readonly<Record<string, string>>;
  /** Gives the nodes these addresses, and default routes. */
  readonly connect: (lab: MeshLab) => Promise<void>;
}

export interface ClusterOptions {
  readonly layout?: Layout;
  /** Further flags, by program. */
  readonly flags?: Flags;
  /** The families of nodes and Services. Default: "dual", with IPv4 as the primary family. */
  readonly families?: Families;
  /** Makes docker archives in the cluster's folder. Each node has them, beside busybox and weave. */
  readonly images?: (directory: string) => Promise<readonly string[]>;
  /** Fields of a KubeletConfiguration, such as `maxPods`. */
  readonly kubelet?: object;
  /** Instead of runc. It needs less processor time for each `exec`. */
  readonly runtime?: "crun";
  /** Fields of a KubeProxyConfiguration. Without `mode`, h1 uses iptables and the other nodes nftables. */
  readonly proxy?: object;
}

export interface Cluster {
  readonly lab: MeshLab;
  /** Has the logs of the cluster's programs, and is removed with the cluster. */
  readonly directory: () => string;
  /** The file. Its server is reachable from the lab's hosts. */
  readonly kubeconfig: () => string;
  /** A host's address on the lab's underlay, in the primary family. */
  readonly addressOf: (host: string) => string;
  /** Standard output; throws when it fails. */
  readonly kubectl: (...words: string[]) => Promise<string>;
  /** The same in the background. */
  readonly startKubectl: (...words: string[]) => LabProgram;
  readonly apply: (objects: readonly object[]) => Promise<void>;
  /** Waits until the API server serves all CRDs. */
  readonly awaitDefinitions: () => Promise<void>;
  /** `kubectl get WORDS`, parsed. */
  readonly get: <Answer>(...words: string[]) => Promise<Answer>;
  readonly node: (name: string) => Node;
  readonly restartApiServer: () => Promise<void>;
  /** Creates the Secret, applies the manifests (ours when absent), and waits until the nodes are ready. */
  readonly install: (file?: string) => Promise<void>;
  /** Each node's status of this condition. */
  readonly conditionOf: (type: string) => Promise<(string | undefined)[]>;
  readonly routerPodOf: (node: string) => Promise<string>;
  /** Empty while it does not run. */
  readonly controllerLog: () => Promise<string>;
  /** `weave status TOPIC` of a node's router (h1 when absent), parsed. */
  readonly statusOf: <View>(topic: string, node?: string) => Promise<View>;
}

export function cluster(options: ClusterOptions = {}, hooks: Hooks = { beforeAll, afterAll }): Cluster {
  const { families = "dual", layout, flags = {} } = options;
  const hosts = layout ? Object.keys(layout.nodes) : nodes;
  const words = families === "ipv6" ? ["--underlay=ipv6"] : (layout?.words ?? []);
  const lab = meshLab({ hosts: nodes.length + 1, containers: 0, words }, hooks);
  const running = new Map<string, Node>();
  let directory: string;
  let controlPlane: ControlPlane;
  const addressOf = (host: string) => lab.view().hosts.find(({ name }) => name === host)?.address ?? "";
  const addressesOf = (host: string) => {
    const [ipv4, ipv6] = [addressOf(host), ipv6Of(host)];
    return { ipv4: [ipv4], ipv6: [ipv6], dual: [ipv4, ipv6] }[families];
  };
  /** Imitates a machine's network configuration at each boot. */
  const configureNetwork = async (host: string) => {
    if (layout) return;
    const settings = families === "ipv4" ? ["all.disable_ipv6", "default.disable_ipv6"] : ["all.forwarding"];
    await lab.ok(host, "sysctl", "-qw", ...settings.map((name) => `net.ipv6.conf.${name}=1`));
    // Packets to kube-proxy's addresses need a route before they are translated.
    for (const gateway of addressesOf(outside)) await lab.ok(host, "ip", "route", "add", "default", "via", gateway);
  };

  hooks.beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "weave-cluster-"));
    const programs = join(root, "build/kubernetes");
    await run("sh", [join(root, "deploy/helm/clients.sh")], longBuild);
    await makeBusyboxImage(directory);
    const images = [
      join(directory, "busybox.tar"),
      await weaveImage(directory),
      ...((await options.images?.(directory)) ?? []),
    ];
    // End the lab's own mesh: from here on the pods run weave.
    for (const host of [...nodes, outside]) await lab.ok(host, "weave", "reset", "--force");
    await layout?.connect(lab);
    controlPlane = await startControlPlane(lab, outside, {
      directory,
      programs,
      flags,
      addresses: addressesOf(outside),
      verifiesKubelets: "serverTLSBootstrap" in (options.kubelet ?? {}),
    });
    const common = {
      directory,
      programs,
      flags,
      images,
      kubeconfig: controlPlane.kubeconfig,
      kubelet: options.kubelet,
      runtime: options.runtime,
    };
    await Promise.all(
      hosts.map(async (host) => {
        const addresses = layout ? [layout.nodes[host] ?? ""] : addressesOf(host);
        const proxy = { mode: host === "h1" ? "iptables" : "nftables", ...options.proxy };
        await mkdir(join(directory, host));
        running.set(host, await startNode(lab, host, { ...common, addresses, proxy, configureNetwork }));
      }),
    );
    const areThere = async () => (await conditionOf("Ready")).length === hosts.length;
    await until(areThere, { what: "the nodes", timeoutMs: 180_000, everyMs: 1_000 }).catch(async (cause: unknown) => {
      const files = hosts.map((host) => join(directory, host, "kubelet.log"));
      const script = 'for file; do echo "$file"; grep -av "from lister\\|Skipping pod\\|CSINode" "$file" | tail; done';
      const logs = await run("sh", ["-c", script, "sh", ...files]);
      throw new Error(`not all kubelets registered their Nodes:\n${logs.stdout}`, { cause });
    });
    // As in a managed cluster, the control plane is on no node.
    await kubectl("label", "nodes", "--all", "node-restriction.kubernetes.io/weave-controller=true");
  }, longBuild.timeoutMs);

  hooks.afterAll(async () => {
    await Promise.allSettled([...running.values()].map((one) => one.end()));
    await lab.lab("down");
    await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  }, endMsMax);

  const command = (words: readonly string[]) => {
    const program = join(root, "build/kubernetes-clients/kubectl");
    return [program, `--kubeconfig=${controlPlane.kubeconfig}`, `--cache-dir=${join(directory, "kubectl")}`, ...words];
  };
  const startKubectl = (...words: string[]) => lab.start(outside, ...command(words));
  /** Without the lab's time limit for commands: `kubectl wait` and `rollout status` have their own. */
  const kubectl = async (...words: string[]) => {
    const program = startKubectl(...words);
    const status = await program.ended;
    if (status !== 0) throw new Error(`kubectl ${words.join(" ")} ended with status ${status}: ${program.stderr()}`);
    return program.stdout();
  };
  const get: Cluster["get"] = async (...words) => JSON.parse(await kubectl("get", "--output=json", ...words));
  const conditionOf = async (type: string) => {
    const { items } = await get<List<Conditions>>("nodes");
    return items.map(({ status }) => status.conditions.find((condition) => condition.type === type)?.status);
  };
  const routerPodOf = async (node: string) => {
    const selectors = ["--selector=app.kubernetes.io/name=weave", `--field-selector=spec.nodeName=${node}`];
    return (await get<List<Pod>>("--namespace=weave", "pods", ...selectors)).items[0]?.metadata.name ?? "";
  };
  return {
    lab,
    directory: () => directory,
    kubeconfig: () => controlPlane.kubeconfig,
    addressOf,
    kubectl,
    startKubectl,
    async apply(items) {
      const file = join(directory, `objects-${randomUUID()}.json`);
      await writeFile(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
      // The first one makes the API server compute its schemas, which can take a busy machine more than kubectl's 32 seconds.
      await kubectl("apply", `--filename=${file}`, "--request-timeout=300s");
    },
    async awaitDefinitions() {
      // `kubectl wait` fails at once on a new CRD, whose conditions are still null.
      const wait = () => kubectl("wait", "--for=condition=Established", "crd", "--all").catch(() => undefined);
      await until(wait, { what: "the CRDs", timeoutMs: 120_000 });
    },
    get,
    node: (name) => running.get(name) as Node,
    restartApiServer: () => controlPlane.restartApiServer(),
    async install(file = manifests) {
      // The Secret first: kubelet takes a minute to show a new one to a controller that runs.
      await kubectl("apply", `--filename=${join(root, "deploy/kubernetes/namespace.yaml")}`);
      const secret = `--from-literal=secret=${secretText}`;
      await kubectl("--namespace=weave", "create", "secret", "generic", "weave-admin", secret);
      await kubectl("apply", `--filename=${file}`);
      await kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=600s");
      await kubectl("wait", "--for=condition=NetworkUnavailable=False", "nodes", "--all", "--timeout=120s");
    },
    conditionOf,
    routerPodOf,
    controllerLog: () => kubectl("--namespace=weave", "logs", "deployment/weave-controller").catch(() => ""),
    async statusOf(topic, node = "h1") {
      const router = ["--namespace=weave", "exec", await routerPodOf(node), "--container=router"];
      const words = topic === "members" ? ["host", "ls"] : ["status", topic];
      return JSON.parse(await kubectl(...router, "--", "weave", ...words, "--json"));
    },
  };
}
