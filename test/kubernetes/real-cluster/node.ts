/**
 * A node: a lab's host with containerd, kubelet and kube-proxy, as a machine has them. The paths that manifests name
 * are private to the node: /run is empty at each boot, /etc/cni at the first, and /opt and /var are layers over the
 * machine's.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { MeshLab } from "../../lab/support/mesh-lab.ts";
import { standardPlugins } from "../../lab/support/runtimes/cni-calls.ts";
import { containerdConfiguration } from "../../lab/support/runtimes/containerd-host.ts";
import { CriClient } from "../../lab/support/runtimes/cri.ts";
import { type Daemon, type Flags, startDaemon } from "./daemon.ts";
import { cutPower, restorePower } from "./power.ts";

export interface NodeOptions {
  readonly directory: string;
  readonly programs: string;
  readonly flags: Flags;
  readonly kubeconfig: string;
  /** The node's, one of each IP family of the cluster, the primary family first. */
  readonly addresses: readonly string[];
  /** Docker archives. */
  readonly images: readonly string[];
  /** Fields of a KubeProxyConfiguration, such as `mode`. */
  readonly proxy: object;
  /** Runs first at each boot. */
  readonly configureNetwork: (host: string) => Promise<void>;
  /** Fields of a KubeletConfiguration, which replace ours. */
  readonly kubelet?: object | undefined;
  readonly runtime?: "crun" | undefined;
}

export interface Node {
  /** Takes the path of a docker archive. */
  importImage(archive: string): Promise<void>;
  /** Ends it, if it runs, and starts it anew, as the machine's init would. */
  restartKubelet(): Promise<void>;
  /** Cuts its power, calls `meanwhile`, and starts it again from its disk. */
  reboot(meanwhile: () => Promise<void>): Promise<void>;
  /** Ends its pods, whose processes would outlive it. */
  end(): Promise<void>;
}

/** kubelet would set these for the whole machine, so it is shown files that already have these values. */
const kernelSettings = { "vm/overcommit_memory": 1, "kernel/panic": 10, "kernel/panic_on_oops": 1 };

const mounts = `set -e; own=$1; plugins=$2
mount --make-rprivate /
mount -t tmpfs tmpfs /run
mkdir -p /etc/cni "$own/cni" && mount --bind "$own/cni" /etc/cni
for place in /opt /var; do
  mkdir -p "$own/upper$place" "$own/work$place"
  mount -t overlay -o "lowerdir=$place,upperdir=$own/upper$place,workdir=$own/work$place" overlay "$place"
done
[ -e "$own/booted" ] || rm -rf /opt/cni
mkdir -p /opt/cni/bin && touch "$own/booted"
cp "$plugins"/* /opt/cni/bin/
cd "$own/sys" && find . -type f | while read -r file; do mount --bind "$file" "/proc/sys/$file"; done`;

const crunConfiguration = `[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = { BinaryName = "crun" }
`;

export async function startNode(lab: MeshLab, host: string, options: NodeOptions): Promise<Node> {
  const node: Node = {
    ...(await boot(lab, host, options)),
    async reboot(meanwhile) {
      await cutPower(lab.name, host);
      try {
        await meanwhile();
      } finally {
        await restorePower(lab.name, host);
        Object.assign(node, await boot(lab, host, { ...options, images: [] }));
      }
    },
  };
  return node;
}

async function boot(lab: MeshLab, host: string, options: NodeOptions): Promise<Omit<Node, "reboot">> {
  const { programs, kubeconfig, images } = options;
  const own = join(options.directory, host);
  for (const [file, value] of Object.entries(kernelSettings)) {
    await mkdir(join(own, "sys", file, ".."), { recursive: true });
    await writeFile(join(own, "sys", file), `${value}\n`);
  }
  await options.configureNetwork(host);
  await lab.ok(host, "sh", "-c", mounts, "sh", own, standardPlugins);
  const file = async (name: string, content: object | string) => {
    const path = join(own, name);
    await writeFile(path, typeof content === "string" ? content : JSON.stringify(content));
    return path;
  };
  const start = (program: string, ...command: string[]) =>
    startDaemon(lab, host, join(own, `${program}.log`), ...command);

  const socket = join(own, "containerd.sock");
  let configuration = containerdConfiguration(own, socket, "/opt/cni/bin", "/etc/cni/net.d");
  if (options.runtime === "crun") {
    configuration += crunConfiguration;
    // crun refuses a machine that has both versions of control groups. Elsewhere this is not mounted.
    await lab.exec(host, "umount", "/sys/fs/cgroup/unified");
  }
  const containerd = start("containerd", "containerd", "--config", await file("containerd.toml", configuration));
  const ctr = ["ctr", "--address", socket, "--namespace", "k8s.io"];
  await containerd.brings("runtime", async () => (await lab.exec(host, ...ctr, "version")).status === 0);
  // Without a time limit: all nodes do it at once, and the disk may be slow.
  const importImage = async (image: string) => {
    const importing = lab.start(host, ...ctr, "images", "import", image);
    if ((await importing.ended) !== 0) throw new Error(`${host} cannot import ${image}: ${importing.stderr()}`);
  };
  for (const image of images) await importImage(image);

  const proxy = await file("kube-proxy.json", { ...proxyConfiguration(host, kubeconfig), ...options.proxy });
  start("kube-proxy", join(programs, "kube-proxy"), `--config=${proxy}`);
  const kubelet = await file("kubelet.json", { ...kubeletConfiguration(own, socket), ...options.kubelet });
  const places = [`--config=${kubelet}`, `--kubeconfig=${kubeconfig}`, `--root-dir=${join(own, "kubelet")}`];
  const flags = [...places, `--hostname-override=${host}`, `--node-ip=${options.addresses.join()}`];
  const startKubelet = () => start("kubelet", join(programs, "kubelet"), ...flags, ...(options.flags["kubelet"] ?? []));
  let running: Daemon = startKubelet();
  return {
    importImage,
    async restartKubelet() {
      await running.stop();
      running = startKubelet();
    },
    async end() {
      await running.stop();
      const runtime = new CriClient(socket);
      const { items } = await runtime.call<{ readonly items: readonly { id: string }[] }>("ListPodSandbox", {});
      await Promise.all(items.map(({ id }) => runtime.removePod(id)));
    },
  };
}

/** Turns off the management of the whole machine's control groups, disk and memory. */
function kubeletConfiguration(own: string, socket: string): object {
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    containerRuntimeEndpoint: `unix://${socket}`,
    podLogsDir: join(own, "pod-logs"),
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: "AlwaysAllow" },
    cgroupDriver: "cgroupfs",
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    failCgroupV1: false,
    failSwapOn: false,
    localStorageCapacityIsolation: false,
    evictionHard: { "memory.available": "1Mi" },
    imageGCHighThresholdPercent: 100,
    oomScoreAdj: 0,
  };
}

function proxyConfiguration(hostnameOverride: string, kubeconfig: string): object {
  return {
    apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
    kind: "KubeProxyConfiguration",
    clientConnection: { kubeconfig },
    hostnameOverride,
    // The machine's limits stay.
    conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: "0s" },
    oomScoreAdj: 0,
  };
}
