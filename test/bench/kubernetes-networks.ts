/** The two pod networks of `--kubernetes`. Each runs in pods, as its users install it. */
import { existsSync, mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import type { IpamView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { type Cluster, nodes } from "../cluster/cluster.ts";
import { longBuild, root } from "../cluster/images.ts";
import { until } from "../lab/mesh-lab.ts";

export interface PodNetwork {
  /** Also the namespace of its pods. */
  readonly name: string;
  /** The CNI plugin that gives a pod its interface and address. */
  readonly plugin: string;
  /** Returns when each node has the plugin and its configuration. */
  install(cluster: Cluster): Promise<void>;
  /** The number of addresses that a node has assigned. */
  assigned(cluster: Cluster, node: string): Promise<number>;
  /** Leaves the nodes to the next network. */
  uninstall?(cluster: Cluster): Promise<void>;
}

const installMsMax = 300_000;

export const weave: PodNetwork = {
  name: "weave",
  plugin: "weave-net",
  async install(cluster) {
    await cluster.install();
    await cluster.kubectl("--namespace=weave", "rollout", "status", "daemonset/weave", `--timeout=${installMsMax}ms`);
    for (const node of nodes) await textOf(cluster, node, "/etc/cni/net.d/10-weave.conflist");
  },
  assigned: async (cluster, node) => (await cluster.statusOf<IpamView>("ipam", node)).allocated,
};

const flannelVersion = "v0.28.11";
const flannelRange = "10.244.0.0/16";

/** The daemon that `FLANNELD` names, or one that is built once. */
export async function flanneld(say: (line: string) => void): Promise<string> {
  const given = process.env["FLANNELD"] ?? "";
  const program = given === "" ? join(root, "build/bench", flannelVersion, "flanneld") : given;
  if (existsSync(program)) return program;
  if (given !== "") throw new Error(`FLANNELD names ${given}, which is not there`);
  say(`building Flannel ${flannelVersion}, which takes some minutes`);
  mkdirSync(dirname(program), { recursive: true });
  await run("sh", [join(root, "test/bench/flanneld.sh"), flannelVersion, program], longBuild);
  return program;
}

/**
 * With VXLAN. Flannel's own CNI plugin only writes a configuration for `bridge` and `host-local` from the daemon's subnet.env, and
 * calls them. Here that configuration is written once, so each ADD starts one program less than it does for Flannel's users.
 */
export function flannel(program: string): PodNetwork {
  return {
    name: "flannel",
    plugin: "bridge",
    async install(cluster) {
      const configuration = JSON.stringify({ Network: flannelRange, Backend: { Type: "vxlan" } });
      for (const [at, node] of nodes.entries()) {
        // The usual /24 has no room for a third of 1,000 pods.
        const patch = JSON.stringify({ spec: { podCIDR: `10.244.${4 * at}.0/22` } });
        await cluster.kubectl("patch", "node", node, `--patch=${patch}`);
        // A copy for each node, which shares no memory with the others.
        await cluster.lab.ok(node, "install", "-D", program, "/opt/flannel/flanneld");
        await write(cluster, node, "/opt/flannel/net-conf.json", configuration);
      }
      await cluster.apply(flannelObjects);
      for (const node of nodes) {
        const lease = await textOf(cluster, node, "/run/flannel/subnet.env");
        await write(cluster, node, "/etc/cni/net.d/10-flannel.conflist", JSON.stringify(bridgeNetworkOf(lease)));
      }
    },
    async assigned(cluster, node) {
      const { stdout } = await cluster.lab.exec(node, "ls", "/var/lib/cni/networks/cbr0");
      return stdout.match(/^10\./gm)?.length ?? 0;
    },
    async uninstall(cluster) {
      await cluster.kubectl("--namespace=flannel", "delete", "daemonset/flannel", "--cascade=foreground");
      const script = `rm /etc/cni/net.d/10-flannel.conflist; ip link del cni0; ip link del flannel.1
        iptables-save | grep -v FLANNEL | iptables-restore`;
      for (const node of nodes) await cluster.lab.ok(node, "sh", "-c", script);
    },
  };
}

function bridgeNetworkOf(lease: string): object {
  const value = (name: string) => new RegExp(`^FLANNEL_${name}=(.*)$`, "m").exec(lease)?.[1] ?? "";
  // The lease names the node's first address, `host-local` wants the subnet's.
  const subnet = value("SUBNET").replace(".1/", ".0/");
  const ipam = { type: "host-local", ranges: [[{ subnet }]], routes: [{ dst: value("NETWORK") }] };
  const bridge = { type: "bridge", hairpinMode: true, isDefaultGateway: true, mtu: Number(value("MTU")), ipam };
  return {
    cniVersion: "1.0.0",
    name: "cbr0",
    plugins: [bridge, { type: "portmap", capabilities: { portMappings: true } }],
  };
}

const metadata = { name: "flannel", namespace: "flannel" };
const rbac = "rbac.authorization.k8s.io";
const flannelFolders = { opt: "/opt/flannel", run: "/run/flannel" };

/** Flags, capabilities and requests are those of Flannel's manifest. Our image provides libc and iptables. */
const flannelPod = {
  serviceAccountName: "flannel",
  priorityClassName: "system-node-critical",
  hostNetwork: true,
  enableServiceLinks: false,
  tolerations: [{ operator: "Exists" }],
  containers: [
    {
      name: "flanneld",
      image: "weave:latest",
      imagePullPolicy: "Never",
      command: [
        "/opt/flannel/flanneld",
        "--ip-masq",
        "--kube-subnet-mgr",
        "--net-config-path=/opt/flannel/net-conf.json",
      ],
      env: [{ name: "NODE_NAME", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } }],
      securityContext: { capabilities: { add: ["NET_ADMIN", "NET_RAW"] } },
      resources: { requests: { cpu: "100m", memory: "50Mi" } },
      volumeMounts: Object.entries(flannelFolders).map(([name, mountPath]) => ({ name, mountPath })),
    },
  ],
  volumes: Object.entries(flannelFolders).map(([name, path]) => ({
    name,
    hostPath: { path, type: "DirectoryOrCreate" },
  })),
};

const flannelObjects = [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: "flannel" } },
  { apiVersion: "v1", kind: "ServiceAccount", metadata },
  {
    apiVersion: `${rbac}/v1`,
    kind: "ClusterRole",
    metadata: { name: "flannel" },
    rules: [{ apiGroups: [""], resources: ["nodes", "nodes/status"], verbs: ["get", "list", "watch", "patch"] }],
  },
  {
    apiVersion: `${rbac}/v1`,
    kind: "ClusterRoleBinding",
    metadata: { name: "flannel" },
    roleRef: { apiGroup: rbac, kind: "ClusterRole", name: "flannel" },
    subjects: [{ kind: "ServiceAccount", ...metadata }],
  },
  {
    apiVersion: "apps/v1",
    kind: "DaemonSet",
    metadata,
    spec: {
      selector: { matchLabels: { app: "flannel" } },
      template: { metadata: { labels: { app: "flannel" } }, spec: flannelPod },
    },
  },
];

/** Waits until the node has the file. */
function textOf({ lab }: Cluster, node: string, file: string): Promise<string> {
  const read = async () => (await lab.exec(node, "cat", file)).stdout || undefined;
  return until(read, { what: `${file} on ${node}`, timeoutMs: installMsMax, everyMs: 500 });
}

/** At once, because containerd reads a configuration as soon as it is there. */
export async function write({ lab }: Cluster, node: string, file: string, text: string): Promise<void> {
  const script = 'mkdir -p "$(dirname "$1")" && printf %s "$2" >"$1.new" && chmod +x "$1.new" && mv "$1.new" "$1"';
  await lab.ok(node, "sh", "-c", script, "sh", file, text);
}
