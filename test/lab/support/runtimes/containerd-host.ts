/**
 * containerd in a lab's host, with storage, plugins and networks of its own under a folder of the test. It has a /run
 * that the host's router does not see, as runtimes and routers in containers may have: only the router's socket is
 * there.
 */
import { cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type MeshLab, until } from "../mesh-lab.ts";
import { standardPlugins } from "./cni-calls.ts";
import { CriClient } from "./cri.ts";
import { busyboxImage } from "./podman-host.ts";

/** Runs programs in hosts: a `MeshLab`, or less. */
export type HostCommands = Pick<MeshLab, "ok" | "exec"> & {
  readonly start: (host: string, ...command: string[]) => unknown;
};

/**
 * Starts it with the plugins installed by `weave cni install`, and `directory/busybox.tar` loaded. When it ends it is started
 * again, as an init system does.
 */
export async function startContainerd(lab: HostCommands, host: string, directory: string): Promise<CriClient> {
  const own = join(directory, host);
  const socket = join(own, "containerd.sock");
  const [plugins, networks] = [join(own, "bin"), join(own, "net.d")];
  await mkdir(join(own, "weave"), { recursive: true });
  await cp(standardPlugins, plugins, { recursive: true });
  await lab.ok(host, "weave", "cni", "install", "--bin-dir", plugins, "--conf-dir", networks);
  const configuration = join(own, "config.toml");
  await writeFile(configuration, containerdConfiguration(own, socket, plugins, networks));
  const script = `mount --bind /run/weave "$1/weave" && mount -t tmpfs tmpfs /run && mkdir -p /run/weave &&
    mount --bind "$1/weave" /run/weave || exit
    while containerd --config "$1/config.toml" >>"$1/log" 2>&1 & echo $! >"$1/pid"; do wait; sleep 0.2; done`;
  lab.start(host, "unshare", "--mount", "--propagation", "private", "sh", "-c", script, "sh", own);
  const load = [
    "ctr",
    "--address",
    socket,
    "--namespace",
    "k8s.io",
    "images",
    "import",
    join(directory, "busybox.tar"),
  ];
  await until(async () => (await lab.exec(host, ...load)).status === 0, {
    what: `containerd of ${host}`,
    everyMs: 300,
  });
  return new CriClient(socket);
}

/** Its containers go on. Resolves when the next one answers. */
export async function killContainerd(lab: MeshLab, host: string, directory: string, client: CriClient): Promise<void> {
  await lab.ok(host, "sh", "-c", 'kill -KILL "$(cat "$1")"', "sh", join(directory, host, "pid"));
  const answers = () => client.pods().then(Boolean, () => false);
  await until(answers, { what: `containerd of ${host} to be back` });
}

/** No security modules and no score adjustments: a test's machine may lack the permissions. */
export function containerdConfiguration(own: string, socket: string, plugins: string, networks: string): string {
  return `version = 2
root = "${own}/root"
state = "/run/containerd"
[grpc]
  address = "${socket}"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${busyboxImage}"
  disable_apparmor = true
  restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "${plugins}"
  conf_dir = "${networks}"
`;
}
