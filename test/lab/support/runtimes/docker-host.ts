/**
 * Docker in a lab's host, with files of its own under a folder of the test. Since the lab's hosts share the machine's files,
 * this host gets a /run of its own in its mount namespace, where its router finds this Docker, too.
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rmdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../../../host/run.ts";
import { filterBridges } from "../host/bridged-filtering.ts";
import { commandMsMax, type LabProgram, type MeshLab, until } from "../mesh-lab.ts";

/** By path: another client may come first. In a host it is the client of the host's release, and so is /usr/bin/docker-compose. */
export const dockerClient = "/usr/bin/docker";

/** A line of the shell that prints a container's IPv4 address on docker_gwbridge, which its own programs do not see. */
export const egressAddressOf = (container: string) =>
  `docker network inspect docker_gwbridge -f "{{(index .Containers \\"$(docker inspect -f {{.Id}} ${container})\\").IPv4Address}}" | grep -o '^[0-9.]\\+'`;

const releases = [20, 26, 28, 29] as const;
/** 20 is Debian 12's, and stands for the installed Docker on other systems. 26 is Debian 13's, and 28 is from Debian's next release. 29 needs Go, so only `--full` runs it. */
export type DockerRelease = (typeof releases)[number];

/** The newest of `releases` that is not newer than the machine's own Docker. */
function findInstalledRelease(): DockerRelease {
  const { stdout } = spawnSync("dockerd", ["--version"], { encoding: "utf8" });
  const major = Number(/version (\d+)/.exec(stdout)?.[1]);
  return releases.findLast((one) => one <= major) ?? 20;
}

const installedRelease = findInstalledRelease();

/** Returns the release that WEAVE_TEST_DOCKER names, or `byDefault` if it is not set. @throws if the release is unknown */
export function chooseRelease(byDefault: DockerRelease): DockerRelease {
  const chosen = process.env["WEAVE_TEST_DOCKER"] ?? String(byDefault);
  const release = releases.find((one) => String(one) === chosen);
  if (release === undefined) throw new Error(`WEAVE_TEST_DOCKER is ${chosen}. Use one of ${releases.join(", ")}`);
  return release;
}

/** The release that `startDocker` starts by default. WEAVE_TEST_DOCKER changes it. */
export const dockerRelease: DockerRelease = chooseRelease(installedRelease);

/** The folder with a release's programs, which the first call downloads. Empty for the installed release. */
async function programsOf(release: DockerRelease): Promise<string> {
  if (release === 20 || release === installedRelease) return "";
  const installer = fileURLToPath(new URL("docker-release.sh", import.meta.url));
  return (await run("sh", [installer, String(release)], { timeoutMs: 280_000 })).stdout.trim();
}

const cgroupRoot = existsSync("/sys/fs/cgroup/unified") ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup";

const ownRunScript = `set -e
own=$1
mkdir -p "$own/etc" "$own/data"
if [ ! -e /run/own ]; then
  for name in weave weave-lab netns; do
    mkdir -p "$own/run/$name"
    mount --rbind "/run/$name" "$own/run/$name"
  done
  # With systemd-resolved, /etc/resolv.conf is a link into /run.
  resolver=$(readlink -m /etc/resolv.conf)
  case $resolver in /run/*) install -D -m 644 "$resolver" "$own$resolver" ;; esac
  touch "$own/run/own"
  mount --rbind "$own/run" /run
  mkdir -p /etc/docker
  mount --bind "$own/etc" /etc/docker
fi`;

/** Gives the host a /run of its own. `startDocker` does that too. */
export async function giveOwnRun(lab: MeshLab, host: string, directory: string): Promise<void> {
  await lab.ok(host, "sh", "-c", ownRunScript, "sh", join(directory, host));
}

const script = `${ownRunScript}
group=$2 programs=$3 wrapper=$4
shift 4
if [ -n "$programs" ]; then
  PATH=$programs:$PATH
  mkdir -p /usr/libexec/docker/cli-plugins "$own/plugins"
  ln -sf "$programs/docker-compose" "$own/plugins"
  mount --bind "$own/plugins" /usr/libexec/docker/cli-plugins
  for name in docker docker-compose; do mount --bind "$programs/$name" "/usr/bin/$name"; done
fi
# With nftables, Docker leaves this to the administrator.
case "$*" in *nftables*) sysctl -qw net.ipv4.ip_forward=1 ;; esac
# Debian 12's runc has no time namespaces.
case $programs in */29) set -- "$@" --feature time-namespaces=false ;; esac
# A control group of its own, as under systemd.
mkdir -p "$group"
echo $$ >"$group/cgroup.procs"
# It died with its daemon. Without a parent that reads its status, it still seems to run.
rm -f /run/docker/containerd/containerd.pid
# dockerd runs its own program again for several steps of each container's start. These short runs spend a third of their
# CPU time on collecting garbage.
export GOGC=off GOMEMLIMIT=256MiB
exec $wrapper dockerd --data-root "$own/data" --host unix:///var/run/docker.sock --storage-driver overlay2 "$@" >>"$own/log" 2>&1`;

/** Which Docker a host runs. */
export interface DockerOptions {
  readonly release?: DockerRelease;
  /** More flags for dockerd. By default those in WEAVE_TEST_DOCKER_FLAGS, such as `--firewall-backend nftables`. */
  readonly flags?: readonly string[];
  /** A command that gets the command line of dockerd as its arguments, such as `unshare --mount`. */
  readonly wrapper?: string;
  /** How long dockerd may take until its API answers. The default is 110 s. */
  readonly timeoutMs?: number;
}

/** Starts Docker, with any earlier daemon's state, and waits until it answers. The caller removes `directory`. */
export async function startDocker(
  lab: MeshLab,
  host: string,
  directory: string,
  options: DockerOptions = {},
): Promise<LabProgram> {
  const { release = dockerRelease, flags = process.env["WEAVE_TEST_DOCKER_FLAGS"]?.split(" ") ?? [] } = options;
  const programs = await programsOf(release);
  const own = join(directory, host);
  await mkdir(own, { recursive: true });
  // Older releases load br_netfilter, which switches it on. Here the module may be loaded already.
  if (release < 28) await filterBridges(lab, host);
  const words = [
    own,
    join(cgroupRoot, basename(directory), host),
    programs,
    options.wrapper ?? "",
    `--cgroup-parent=/${basename(directory)}`,
  ];
  const daemon = lab.start(host, "sh", "-c", script, "sh", ...words, ...flags);
  // dockerd listens at once, but holds all requests until it has restored its containers.
  const answers = async () => (await lab.exec(host, "timeout", "30", dockerClient, "version")).status === 0;
  await until(answers, { what: `Docker of ${host}`, everyMs: 300, timeoutMs: options.timeoutMs ?? commandMsMax });
  return daemon;
}

/** Ends the containers and shims that outlive a dead daemon. Call it when the lab is down. */
export async function endContainers(directory: string): Promise<void> {
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const mounts = await readFile(`/proc/${pid}/mountinfo`, "utf8").catch(() => "");
    if (!mounts.includes(`${directory}/`)) continue;
    try {
      process.kill(Number(pid), "SIGKILL");
    } catch {
      // It has ended.
    }
  }
  // Version 1 has a tree for each controller. A later kubelet would read every group that is left, and miss its deadline.
  for (const tree of ["", ...(await readdir("/sys/fs/cgroup"))])
    await removeCgroup(join("/sys/fs/cgroup", tree, basename(directory)));
}

async function removeCgroup(group: string): Promise<void> {
  if (!existsSync(group)) return;
  for (const entry of await readdir(group, { withFileTypes: true }))
    if (entry.isDirectory()) await removeCgroup(join(group, entry.name));
  const isRemoved = () =>
    rmdir(group).then(
      () => true,
      () => false,
    );
  await until(isRemoved, { what: `the processes of ${group} to end` });
}
