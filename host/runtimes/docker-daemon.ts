/**
 * Finds this host's Docker daemon by its socket. It does not connect to the socket, because systemd would then start a
 * Docker that the administrator has stopped. /proc/net/unix lists only the sockets of the current network namespace, so
 * a virtual host in a lab does not mistake the real machine's Docker for its own.
 */
import { existsSync, readdirSync, readlinkSync, realpathSync, statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { readText } from "../files/text-file.ts";

export const dockerSocket = "/var/run/docker.sock";

export interface DockerDaemon {
  /** Undefined if this process cannot see dockerd or its files, for example from inside a container. */
  readonly pid: number | undefined;
}

/** A listening Unix socket. */
interface Listener {
  readonly inode: string;
  readonly path: string;
}

/**
 * The last search for dockerd: the listening sockets that it saw, and its result. The result is reused while the
 * sockets are the same, because a starting dockerd always opens more of them.
 */
let last: { readonly listeners: readonly Listener[]; readonly daemon: DockerDaemon | undefined } | undefined;

/** Finds the running Docker daemon; undefined if there is none. Without Docker's socket, this costs one system call. */
export function findDocker(): DockerDaemon | undefined {
  const pid = last?.daemon?.pid;
  // Trust the known process rather than the socket: dockerd closes its socket before it has stopped its containers.
  if (pid !== undefined && isDockerd(pid)) return last?.daemon;
  if (!existsSync(dockerSocket)) return undefined;
  const listeners = listenersIn(readText("/proc/self/net/unix") ?? "");
  if (pid !== undefined || !isDeepStrictEqual(listeners, last?.listeners))
    last = { listeners, daemon: daemonAmong(listeners) };
  return last?.daemon;
}

/**
 * The path by which this process reaches a file of dockerd, which may have a mount namespace of its own, as Ubuntu's
 * snap does. Returns undefined if this process cannot see dockerd.
 */
export function pathInDocker(path: string): string | undefined {
  const pid = findDocker()?.pid;
  // Avoid /var/run: it is an absolute symlink, which would resolve in this process's root and not in dockerd's.
  return pid === undefined ? undefined : `/proc/${pid}/root${path.replace(/^\/var\/run\//, "/run/")}`;
}

export function isDockerRunning(): boolean {
  return findDocker() !== undefined;
}

/** Whether dockerd is installed in the PATH but is not running. */
export function isDockerStopped(): boolean {
  const directories = (process.env["PATH"] ?? "").split(":");
  return directories.some((directory) => existsSync(`${directory}/dockerd`)) && !isDockerRunning();
}

/** Parses the text of /proc/net/unix, in which the flag 0x10000 marks a listening socket (proc_net(5)). */
function listenersIn(table: string): readonly Listener[] {
  const lines = table.matchAll(/^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (\/.*)$/gm);
  return Array.from(lines, ([, inode = "", path = ""]) => ({ inode, path }));
}

function daemonAmong(listeners: readonly Listener[]): DockerDaemon | undefined {
  const file = unlessUnreadable(() => ({ path: realpathSync(dockerSocket), owner: statSync(dockerSocket).uid }));
  // The package podman-docker links Docker's socket to podman's, but podman does not support Docker's plugins.
  if (file === undefined || file.path.endsWith("/podman.sock")) return undefined;
  const sockets = listeners
    .filter(({ path }) => path === dockerSocket || path === file.path)
    .map(({ inode }) => `socket:[${inode}]`);
  if (sockets.length === 0) return undefined;
  // Check the process's owner too: any user can name a process dockerd, and bind this path in their mount namespace.
  const candidates = readdirSync("/proc")
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && isDockerd(pid) && [0, file.owner].includes(userOf(pid)))
    .map((pid) => ({ pid, files: openFilesOf(pid) }));
  const holder = candidates.find(({ files }) => files.some((name) => sockets.includes(name)));
  if (holder !== undefined) return { pid: holder.pid };
  // With socket activation, systemd (PID 1) keeps listening on the socket while Docker is stopped.
  const isHeldByInit = openFilesOf(1).some((name) => sockets.includes(name));
  return isHeldByInit && candidates.every(({ files }) => files.length > 0) ? undefined : { pid: undefined };
}

/** The targets of a process's descriptors. Empty if they cannot be read. */
export function openFilesOf(pid: number): readonly string[] {
  const descriptors = unlessUnreadable(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return descriptors.flatMap((number) => unlessUnreadable(() => readlinkSync(`/proc/${pid}/fd/${number}`)) ?? []);
}

/** Whether the process is a live dockerd. A zombie keeps its name, and does not count. */
function isDockerd(pid: number): boolean {
  return /^\d+ \(dockerd[^)]*\) [^Z]/.test(readText(`/proc/${pid}/stat`) ?? "");
}

/** Returns the real user id of a process. */
function userOf(pid: number): number {
  return Number(/^Uid:\s+(\d+)/m.exec(readText(`/proc/${pid}/status`) ?? "")?.[1]);
}

/** Returns undefined if `read` throws. A process may exit, or close a file, while its /proc entries are being read. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
