/**
 * A Debian machine for tests: systemd is its first process, and it has network, processes and packages of its own. Changes to its
 * files are kept in memory, so machines share one tree of files, and each ends without a trace. Needs root and Debian.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { anyStatus, type RunResult, run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";

const minute = 60_000;
const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

const clone = fileURLToPath(new URL("../..", import.meta.url));
const codenames = { 11: "bullseye", 12: "bookworm", 13: "trixie" } as const;

export type DebianRelease = keyof typeof codenames;

/** A tree gets its name when it is complete, and the lock makes a second test wait for it. */
const makeTree = `tree=$1
shift
mkdir -p "\${tree%/*}"
exec 9>"$tree.lock"
flock 9
[ ! -d "$tree" ] || exit 0
rm -rf --one-file-system "$tree.new"
unshare --mount mmdebstrap --variant=minbase --dpkgopt=force-unsafe-io "$@"
mv "$tree.new" "$tree"`;

/**
 * The folder of a fresh Debian with systemd, nft, the packages that weave depends on, and `extraPackages`. It takes minutes to make,
 * so it is kept for later runs, outside the clone because its files must stay root's (decision 0190). Do not write to it.
 */
export function machineFiles(release: DebianRelease, extraPackages: readonly string[] = []): Promise<string> {
  return treeOf(release, [...dependencies(), ...extraPackages], []);
}

/**
 * The same for a host of a new user: it has Docker and curl, and lacks the packages that weave depends on. Machines reach no mirror,
 * so apt finds those in its cache.
 */
export function dockerHostFiles(release: DebianRelease, extraPackages: readonly string[] = []): Promise<string> {
  const docker = release === 12 ? ["docker.io"] : ["docker.io", "docker-cli"];
  const download = `apt-get install --yes --download-only --install-recommends ${dependencies().join(" ")}`;
  const options = ["--skip=cleanup/apt", `--customize-hook=chroot "$1" sh -c "apt-get clean && ${download}"`];
  return treeOf(release, [...docker, "ca-certificates", "curl", ...extraPackages], options);
}

function dependencies(): readonly string[] {
  return readFileSync(join(clone, "deploy/image/packages"), "utf8").trim().split("\n");
}

async function treeOf(
  release: DebianRelease,
  packages: readonly string[],
  options: readonly string[],
): Promise<string> {
  const included = [...packages, "dbus", "nftables", "systemd", "systemd-sysv"].toSorted().join();
  const hash = createHash("sha256")
    .update([included, ...options].join())
    .digest("hex")
    .slice(0, 8);
  const tree = join("/var/cache/weave-clone/machines", `debian-${release}-${hash}`);
  // Debian 11 may have moved to the archive. With a named mirror, mmdebstrap also leaves out its former security updates.
  const mirrors = release === 11 ? [await mirrorOf(codenames[release])] : [];
  const words = [tree, `--include=${included}`, ...options, codenames[release], `${tree}.new`, ...mirrors];
  await run("sh", ["-euc", makeTree, "sh", ...words], { timeoutMs: 20 * minute });
  return tree;
}

async function mirrorOf(suite: string): Promise<string> {
  return (await run("sh", [join(clone, "test/debian-mirror.sh"), suite], { timeoutMs: 5 * minute })).stdout.trim();
}

/**
 * Sets `roots` to a folder in each hierarchy of control groups. In version 1 it is the caller's own group, whose limits then hold for the
 * machine too. In version 2 it is the root, because a group with processes cannot pass its controllers on.
 */
const findRoots = `roots="$(findmnt --noheadings --list --types cgroup2 --output TARGET || true)
$(sed -En 's,^[0-9]+:(name=)?([^:]+):,/sys/fs/cgroup/\\2,p' /proc/self/cgroup)"`;
/** Groups of its own, or two machines would take each other's. A kubelet would delete the other's pods. */
const inOwnGroups = `${findRoots}
for groups in $roots; do
  [ -e "$groups/cgroup.procs" ] || continue
  mkdir -p "$groups/$1"
  [ ! -e "$groups/cpuset.mems" ] || for file in cpuset.cpus cpuset.mems; do cat "$groups/$file" >"$groups/$1/$file"; done
  echo $$ >"$groups/$1/cgroup.procs"
done
shift
exec "$@"`;
const removeGroups = `${findRoots}
for groups in $roots; do
  [ ! -d "$groups/$1" ] || find "$groups/$1" -depth -type d -exec rmdir {} +
done`;

/** Container runtimes cannot put their overlays on the machine's overlay. */
const inMemory = ["--read-only", "--volatile=overlay", "--tmpfs=/var/lib/docker", "--tmpfs=/var/lib/containers"];

interface BootOptions {
  /** The machine writes to its files, and can boot from them again. */
  readonly persistent?: boolean;
  readonly hostname?: string;
  /** Adds interfaces to the machine's network namespace before it boots. */
  readonly plugIn?: () => Promise<unknown>;
}

export class Machine {
  /** Also the name of its network namespace. */
  readonly name: string;
  readonly #container: ChildProcess;
  /** systemd's process id, as seen from outside. */
  readonly #pid: string;

  private constructor(name: string, container: ChildProcess, pid: string) {
    this.name = name;
    this.#container = container;
    this.#pid = pid;
  }

  /** `packages` is a folder that it sees as `/packages`. */
  static async boot(name: string, files: string, packages: string, options: BootOptions = {}): Promise<Machine> {
    const { persistent = false, hostname = name, plugIn } = options;
    await run("ip", ["netns", "add", name]);
    await plugIn?.().catch(async (error: unknown) => {
      await run("ip", ["netns", "delete", name]);
      throw error;
    });
    const words = [
      "--quiet",
      "--boot",
      "--register=no",
      "--keep-unit",
      "--console=pipe",
      // Otherwise each boot replaces the machine's DNS servers with ours, which it cannot reach.
      "--resolv-conf=off",
      ...(persistent ? [] : inMemory),
      `--directory=${files}`,
      `--machine=${name}`,
      `--network-namespace-path=/run/netns/${name}`,
      `--bind-ro=${packages}:/packages`,
      "--bind=/dev/net/tun",
      "--capability=CAP_BPF,CAP_NET_ADMIN",
      "--system-call-filter=@known",
      `systemd.hostname=${hostname}`,
    ];
    const container = spawn("sh", ["-euc", inOwnGroups, "sh", name, "systemd-nspawn", ...words], {
      stdio: "ignore",
      // Control groups of version 2, whichever this machine has: container runtimes may write only those.
      env: { ...process.env, SYSTEMD_NSPAWN_API_VFS_WRITABLE: "network", SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: "1" },
    });
    const pid = await until(async () => firstChild(container.pid), { what: `${name} to begin`, timeoutMs: minute });
    const machine = new Machine(name, container, pid);
    await until(async () => (await machine.exec("systemctl", "is-system-running")).stdout === "running\n", {
      everyMs: 250,
      what: `${name} to be up`,
      timeoutMs: 2 * minute,
    }).catch(async (error: unknown) => {
      const units = await machine.exec("sh", "-c", "systemctl list-jobs; systemctl status --failed");
      await machine.end();
      throw new Error(`${name} did not boot:\n${units.stdout}`, { cause: error });
    });
    return machine;
  }

  /** Runs a program to its end, whatever its exit status. k3s's installer returns only when it has imported its images. */
  exec(...command: string[]): Promise<RunResult> {
    return run("nsenter", this.#inside(["--all"], command), { timeoutMs: 5 * minute, acceptStatus: anyStatus });
  }

  /** The same, and its standard output; throws when its exit status is not 0. */
  async ok(...command: string[]): Promise<string> {
    return (await run("nsenter", this.#inside(["--all"], command), { timeoutMs: 2 * minute })).stdout;
  }

  /**
   * Like `ok`, for a program that may meet a shutdown. It is none of the machine's processes: when systemd stops one of those,
   * its `nsenter` stops too and never reaps it, so the machine cannot end.
   */
  async observe(...command: string[]): Promise<string> {
    return (await run("nsenter", this.#inside(["--mount", "--net"], command), { timeoutMs: 2 * minute })).stdout;
  }

  /** Starts a program, which gets our signals: in another space of processes it would not. */
  start(...command: string[]): ChildProcess {
    const words = this.#inside(["--mount", "--net"], command);
    return spawn("nsenter", words, { stdio: ["ignore", "pipe", "pipe"] });
  }

  /** Whether it has shut down. */
  get isOff(): boolean {
    return this.#container.exitCode !== null || this.#container.signalCode !== null;
  }

  /** Cuts the power if it still runs, and removes its network. */
  async end(): Promise<void> {
    if (!this.isOff) await run("kill", ["-KILL", this.#pid], { acceptStatus: [0, 1] });
    await until(async () => this.isOff, { what: `${this.name} to end`, timeoutMs: 2 * minute });
    await run("sh", ["-euc", removeGroups, "sh", this.name]);
    await run("ip", ["netns", "delete", this.name]);
  }

  #inside(spaces: readonly string[], command: readonly string[]): readonly string[] {
    return [`--target=${this.#pid}`, ...spaces, "--", "env", "--ignore-environment", path, ...command];
  }
}

/** Connects two machines with a cable; their addresses are 192.0.2.1 and 192.0.2.2. */
export async function connect(first: Machine, second: Machine): Promise<void> {
  const ip = (words: string) => run("ip", words.split(" "), { timeoutMs: minute });
  await ip(`link add eth0 netns ${first.name} type veth peer name eth0 netns ${second.name}`);
  for (const [at, { name }] of [first, second].entries()) {
    await ip(`-netns ${name} address add 192.0.2.${at + 1}/24 dev eth0`);
    await ip(`-netns ${name} link set eth0 up`);
  }
}

/** Undefined until there is one that is the machine's first process. */
function firstChild(pid: number | undefined): string | undefined {
  const file = `/proc/${pid}/task/${pid}/children`;
  if (!existsSync(file)) throw new Error("systemd-nspawn ended; is the machine's tree there?");
  const child = readFileSync(file, "utf8").trim().split(" ")[0] ?? "";
  try {
    return readFileSync(`/proc/${child}/comm`, "utf8") === "systemd\n" ? child : undefined;
  } catch {
    // No child yet, or a helper of systemd-nspawn that has just ended.
    return undefined;
  }
}
