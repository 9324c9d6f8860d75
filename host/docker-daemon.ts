/**
 * Finds this host's Docker by its socket. It does not connect, because systemd would then start a Docker that the administrator has
 * stopped. /proc/net/unix lists only the sockets of our network namespace, so a lab's host does not take the machine's Docker for its own.
 */
import { existsSync, readdirSync, readlinkSync, realpathSync, statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { readText } from "./text-file.ts";

export const dockerSocket = "/var/run/docker.sock";

export interface DockerDaemon {
  /** Undefined: this process cannot see dockerd or its files, for example from inside a container. */
  readonly pid: number | undefined;
}

/** A listening Unix socket. */
interface Listener {
  readonly inode: string;
  readonly path: string;
}

/** The last search. dockerd opens further sockets when it starts, so the same listeners give the same result. */
let last: { readonly listeners: readonly Listener[]; readonly daemon: DockerDaemon | undefined } | undefined;

/** Undefined: no Docker runs on this host. Without Docker's socket it costs one system call. */
export function findDocker(): DockerDaemon | undefined {
  const pid = last?.daemon?.pid;
  // dockerd closes its socket before it has stopped its containers.
  if (pid !== undefined && isDockerd(pid)) return last?.daemon;
  if (!existsSync(dockerSocket)) return undefined;
  const listeners = listenersIn(readText("/proc/self/net/unix") ?? "");
  if (pid !== undefined || !isDeepStrictEqual(listeners, last?.listeners))
    last = { listeners, daemon: daemonAmong(listeners) };
  return last?.daemon;
}

/**
 * The path by which this process reaches a file of dockerd, which may have a mount namespace of its own, as Ubuntu's snap does.
 * Undefined: it cannot see dockerd.
 */
export function pathInDocker(path: string): string | undefined {
  const pid = findDocker()?.pid;
  // The link /var/run is absolute, and would lead back to our own files.
  return pid === undefined ? undefined : `/proc/${pid}/root${path.replace(/^\/var\/run\//, "/run/")}`;
}

export function isDockerRunning(): boolean {
  return findDocker() !== undefined;
}

/** Whether a Docker is installed in the PATH, and none runs. */
export function isDockerStopped(): boolean {
  const folders = (process.env["PATH"] ?? "").split(":");
  return folders.some((folder) => existsSync(`${folder}/dockerd`)) && !isDockerRunning();
}

/** `table`: the text of /proc/net/unix, in which the flag 0x10000 marks a listener (proc_net(5)). */
function listenersIn(table: string): readonly Listener[] {
  const lines = table.matchAll(/^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (\/.*)$/gm);
  return Array.from(lines, ([, inode = "", path = ""]) => ({ inode, path }));
}

function daemonAmong(listeners: readonly Listener[]): DockerDaemon | undefined {
  const file = unlessUnreadable(() => ({ path: realpathSync(dockerSocket), owner: statSync(dockerSocket).uid }));
  // The package podman-docker links Docker's socket to podman's, which knows no plugins of Docker.
  if (file === undefined || file.path.endsWith("/podman.sock")) return undefined;
  const sockets = listeners
    .filter(({ path }) => path === dockerSocket || path === file.path)
    .map(({ inode }) => `socket:[${inode}]`);
  if (sockets.length === 0) return undefined;
  // Any user can name a process dockerd, and bind this path in a mount namespace of their own.
  const candidates = readdirSync("/proc")
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && isDockerd(pid) && [0, file.owner].includes(userOf(pid)))
    .map((pid) => ({ pid, files: openFilesOf(pid) }));
  const holder = candidates.find(({ files }) => files.some((name) => sockets.includes(name)));
  if (holder !== undefined) return { pid: holder.pid };
  // systemd keeps the socket of a Docker that is stopped.
  const isHeldByInit = openFilesOf(1).some((name) => sockets.includes(name));
  return isHeldByInit && candidates.every(({ files }) => files.length > 0) ? undefined : { pid: undefined };
}

/** The targets of a process's descriptors. Empty if they cannot be read. */
export function openFilesOf(pid: number): readonly string[] {
  const descriptors = unlessUnreadable(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return descriptors.flatMap((number) => unlessUnreadable(() => readlinkSync(`/proc/${pid}/fd/${number}`)) ?? []);
}

/** False for a zombie, which keeps its name. */
function isDockerd(pid: number): boolean {
  return /^\d+ \(dockerd[^)]*\) [^Z]/.test(readText(`/proc/${pid}/stat`) ?? "");
}

/** The real user id. */
function userOf(pid: number): number {
  return Number(/^Uid:\s+(\d+)/m.exec(readText(`/proc/${pid}/status`) ?? "")?.[1]);
}

/** A process may end, or close a file, while it is read. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
