/**
 * Podman in a lab's host: its configuration, storage and containers are the host's own, under a folder of the test, since
 * the lab's hosts share the machine's files. `/etc/containers` is bound over in the host's mount namespace, so that the
 * host's router finds the same containers. The image is Debian's static busybox.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../../../host/run.ts";
import type { MeshLab } from "../mesh-lab.ts";
import { archiveImages } from "./image-archive.ts";

export const busyboxImage = "registry.test/busybox:1";
/** The same, which serves a page at port 80 when it is run. */
export const webImage = "registry.test/web:1";

/** Gives a host its podman, with the image loaded. `directory` is removed by the caller, after `podmanClear`. */
export async function podmanSetUp(lab: MeshLab, host: string, directory: string): Promise<void> {
  await lab.ok(host, "mount", "--bind", await writeConfiguration(join(directory, host)), "/etc/containers");
  await lab.ok(host, "podman", "load", "--quiet", "--input", join(directory, "busybox.tar"));
}

/** Returns the path of Debian 12's podman, which can call CNI plugins. The first call downloads it. */
export async function unpackPodman4(): Promise<string> {
  const installer = fileURLToPath(new URL("podman-4.sh", import.meta.url));
  return (await run("sh", [installer], { timeoutMs: 280_000 })).stdout.trim();
}

/**
 * Makes Debian 13's podman 5 the host's `podman`, with weave's plugin and without an image. The host needs a /run of its own, which
 * `startDocker` gives it. Call it again after a reboot.
 */
export async function podman5Configure(lab: MeshLab, host: string, directory: string): Promise<void> {
  const installer = fileURLToPath(new URL("podman-5.sh", import.meta.url));
  const programs = (await run("sh", [installer], { timeoutMs: 280_000 })).stdout.trim();
  const own = join(directory, host, "podman-5");
  // A router may run the machine's podman 4 between the two mounts below. It would create an empty database, and the
  // file by which podman 5 knows that it has already handled a reboot. It cannot parse `append`, and so exits first.
  const more = `helper_binaries_dir = ["${programs}", {append = false}]
[network]
network_backend = "netavark"
netavark_plugin_dirs = ["${own}"]
`;
  const configuration = await writeConfiguration(own, "/run/podman-5", more);
  const plugin = fileURLToPath(new URL("../../../../build/weave-cni", import.meta.url));
  // The containers' namespaces end with the host only if /run/netns is not the machine's.
  const script = `ln -sf ${plugin} ${own}/weave
    mount --bind ${configuration} /etc/containers
    mount --bind ${programs}/podman /usr/bin/podman
    mount --make-rprivate /run/netns
    mount -t tmpfs tmpfs /run/netns`;
  await lab.ok(host, "sh", "-ec", script);
}

/** Returns the folder for /etc/containers. `runDirectory`: for state that a reboot clears. `more`: the end of containers.conf. */
export async function writeConfiguration(own: string, runDirectory = own, more = ""): Promise<string> {
  const configuration = join(own, "etc");
  await mkdir(configuration, { recursive: true });
  await writeFile(join(configuration, "policy.json"), '{"default":[{"type":"insecureAcceptAnything"}]}\n');
  await writeFile(join(configuration, "registries.conf"), "");
  await writeFile(
    join(configuration, "storage.conf"),
    `[storage]\ndriver = "overlay"\ngraphroot = "${own}/images"\nrunroot = "${runDirectory}/run"\n`,
  );
  await writeFile(join(configuration, "containers.conf"), containersConfiguration(own, runDirectory) + more);
  return configuration;
}

/** Removes a host's containers and their mounts, if there are any. */
export async function podmanClear(lab: MeshLab, host: string): Promise<void> {
  await lab.exec(host, "podman", "rm", "--all", "--force", "--time", "0");
}

/** Where CAP_SYS_RESOURCE is missing nothing may raise a limit, and podman's defaults would. */
function containersConfiguration(own: string, runDirectory: string): string {
  return `[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
pids_limit = 0
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
# The default is shared memory, which all hosts of a lab have in common.
lock_type = "file"
runtime = "runc"
static_dir = "${own}/images/libpod"
tmp_dir = "${runDirectory}/tmp"
volume_path = "${own}/volumes"
`;
}

/** Writes `busybox.tar` with both images into the folder: busybox with its names, and a page. */
export async function makeBusyboxImage(directory: string): Promise<void> {
  const root = join(directory, "root");
  await mkdir(join(root, "bin"), { recursive: true });
  await run("sh", [
    "-c",
    `cd "$1" && mkdir -p tmp etc proc sys dev root www && echo hello >www/index.html && cp /bin/busybox bin/ &&
      chroot . /bin/busybox --install -s /bin &&
      echo root:x:0:0:root:/root:/bin/sh >etc/passwd`,
    "sh",
    root,
  ]);
  const images = { [busyboxImage]: ["/bin/sleep", "infinity"], [webImage]: ["/bin/httpd", "-f", "-h", "/www"] };
  await archiveImages(directory, "busybox", root, "/bin", images);
}
