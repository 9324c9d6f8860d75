/**
 * A page on every node with the answering pod's node and the client's address as the pod saw it, and the Services in
 * front of it.
 */
import { until } from "../../lab/support/mesh-lab.ts";
import { busyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { type Cluster, type List, outside, type Pod } from "./cluster.ts";

export const servicePort = 80;
export const hostPort = 8_080;
/** NodePorts by the pods that answer: those of any node, or only those of the node that was asked. */
export const nodePorts = { anyNode: 30_080, ownNode: 30_081, single: 30_082 };

const labels = { app: "web" };
const serve = `mkdir -p /tmp/www/cgi-bin && cd /tmp/www && printf '#!/bin/sh\\necho; echo "$NODE $REMOTE_ADDR"' >cgi-bin/who &&
  chmod +x cgi-bin/who && exec httpd -f -h /tmp/www`;

const container = {
  name: "web",
  image: busyboxImage,
  command: ["sh", "-c", serve],
  env: [{ name: "NODE", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } }],
};

const daemonSet = {
  apiVersion: "apps/v1",
  kind: "DaemonSet",
  metadata: { name: "web" },
  spec: {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        terminationGracePeriodSeconds: 1,
        containers: [{ ...container, ports: [{ containerPort: 80, hostPort }] }],
      },
    },
  },
};

const service = (name: string, spec: object) => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name },
  spec: { selector: labels, ...spec },
});
const ports = (nodePort: number) => ({ type: "NodePort", ports: [{ port: servicePort, nodePort }] });

export const webObjects = [
  daemonSet,
  service("web", { ports: [{ port: servicePort }] }),
  service("web-ipv6", { ipFamilies: ["IPv6"], ports: [{ port: servicePort }] }),
  service("web-any-node", ports(nodePorts.anyNode)),
  service("web-own-node", { ...ports(nodePorts.ownNode), externalTrafficPolicy: "Local" }),
];

export const exporterPort = 9_100;

/** The same page in each node's network, and its Service. Like a node exporter, it starts before the node has a network. */
export const exporterObjects = [
  {
    ...daemonSet,
    metadata: { name: "exporter" },
    spec: {
      selector: { matchLabels: { app: "exporter" } },
      template: {
        metadata: { labels: { app: "exporter" } },
        spec: {
          hostNetwork: true,
          tolerations: [{ operator: "Exists" }],
          terminationGracePeriodSeconds: 1,
          containers: [{ ...container, command: ["sh", "-c", `${serve} -p ${exporterPort}`] }],
        },
      },
    },
  },
  service("exporter", { selector: { app: "exporter" }, ports: [{ port: exporterPort }] }),
];

/** One pod, on one node, and its Service. */
export const singleObjects = (nodeName: string): readonly object[] => [
  {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "single", labels: { app: "single" } },
    spec: { nodeName, terminationGracePeriodSeconds: 1, containers: [container] },
  },
  service("single", { ...ports(nodePorts.single), selector: { app: "single" } }),
];

/** Asks for the page from a pod, or without one from the host outside. */
export function webClient({ lab, kubectl, get }: Cluster) {
  const webPods = async () => (await get<List<Pod>>("pods", "--selector=app=web")).items;
  /** The page's text: the node of the pod that answered, and the client's address as the pod saw it. */
  const ask = async (url: string, pod?: string) => {
    const command = ["timeout", "5", "wget", "-q", "-O", "-", `http://${url}/cgi-bin/who`];
    const answer =
      pod === undefined ? await lab.ok(outside, "busybox", ...command) : await kubectl("exec", pod, "--", ...command);
    const [responder = "", client = ""] = answer.trim().split(" ");
    return { node: responder, client: client.replace(/^\[::ffff:(.*)\]$/, "$1") };
  };
  /** Asks until every node's pod has answered. Before kube-proxy knows the Service no pod does; then all must. */
  const askAll = async (url: string, pod?: string) => {
    const isThere = () => ask(url, pod).then(Boolean, () => false);
    await until(isThere, { what: `an answer by ${url}`, timeoutMs: 60_000, everyMs: 300 });
    const answered = new Set<string>();
    const { length } = (await get<List<unknown>>("nodes")).items;
    // kube-proxy chooses at random, and a busy machine manages only a few questions in a minute.
    const end = performance.now() + 60_000;
    for (let asked = 0; answered.size < length; asked++) {
      if (asked >= 60 && performance.now() > end)
        throw new Error(`only ${[...answered].join(", ")} answered ${asked} questions by ${url}`);
      answered.add((await ask(url, pod)).node);
    }
  };
  return { webPods, ask, askAll };
}
