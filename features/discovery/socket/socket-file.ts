/**
 * The file NETWORK/docker.sock. Containers mount its directory, so the router never removes or replaces that directory.
 * A container may have mounted it read-write, so the router trusts nothing in it: it binds the socket elsewhere, and
 * renames a hard link into place, which follows no symbolic link.
 */
import { hash, randomUUID } from "node:crypto";
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
} from "node:fs";
import type { RunPaths } from "../../../api/paths.ts";
import { loadAddon } from "../../../host/addon.ts";
import { describeErrno } from "../../../host/netlink/socket.ts";

export type SocketPaths = Pick<RunPaths, "discovery" | "discoveryBindings" | "datapathSocket">;

export const socketName = "docker.sock";

export class SocketFile {
  /** The directory that containers mount. */
  readonly directory: string;
  /** The file name to which the socket is bound. It is a hash, because a socket's path may have only 107 bytes. */
  readonly boundName: string;
  readonly #paths: SocketPaths;
  readonly #boundPath: string;

  constructor(paths: SocketPaths, network: string) {
    this.#paths = paths;
    this.directory = `${paths.discovery}/${network}`;
    this.boundName = hash("sha1", network, "base64url");
    this.#boundPath = `${paths.discoveryBindings}/${this.boundName}`;
  }

  isBound(): boolean {
    return lstatSync(this.#boundPath, { throwIfNoEntry: false }) !== undefined;
  }

  /** Opens a new listening socket, and returns its descriptor. Clients find it after `publish`. */
  bind(): number {
    mkdirSync(this.#paths.discoveryBindings, { recursive: true, mode: 0o700 });
    rmSync(this.#boundPath, { force: true });
    const descriptor = loadAddon().listenAtPath(this.#boundPath);
    if (descriptor < 0) throw new Error(`cannot listen on ${this.#boundPath}: ${describeErrno(-descriptor).text}`);
    return descriptor;
  }

  /**
   * Puts the socket into its directory, and corrects owners and modes. It changes nothing that is correct.
   *
   * Anyone who reaches the socket may connect, because proxies run as any user. The parent directory keeps the host's
   * own users out, and a bind mount bypasses it. Docker creates both directories with mode 755 if it comes first.
   */
  publish(): void {
    mkdirSync(this.#paths.discovery, { recursive: true, mode: 0o700 });
    using parent = openDirectory(this.#paths.discovery);
    restrict(parent, 0o700);
    mkdirSync(this.directory, { recursive: true });
    using directory = openDirectory(this.directory);
    restrict(directory, 0o755);

    const bound = lstatSync(this.#boundPath);
    if ((bound.mode & 0o7777) !== 0o666) chmodSync(this.#boundPath, 0o666);
    const path = `${directory.path}/${socketName}`;
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.ino === bound.ino && found.dev === bound.dev) return;
    // Docker creates a directory here for a container that mounts the socket itself before it exists.
    if (found?.isDirectory()) moveAside(path);
    const link = `${this.#boundPath}.new`;
    rmSync(link, { force: true });
    linkSync(this.#boundPath, link);
    renameSync(link, path);
  }

  /** Removes the socket. The directory stays, so that running containers find a socket that is added later. */
  remove(): void {
    rmSync(this.#boundPath, { force: true });
    if (!lstatSync(this.directory, { throwIfNoEntry: false })?.isDirectory()) return;
    using directory = openDirectory(this.directory);
    const path = `${directory.path}/${socketName}`;
    if (lstatSync(path, { throwIfNoEntry: false })?.isSocket()) rmSync(path, { force: true });
  }
}

/** Removes the sockets of all networks, when the host leaves the mesh. */
export function removeSocketFiles(paths: SocketPaths): void {
  for (const network of existsSync(paths.discovery) ? readdirSync(paths.discovery) : [])
    new SocketFile(paths, network).remove();
  rmSync(paths.discoveryBindings, { recursive: true, force: true });
}

/** Opens a directory that is not a symbolic link. The returned path leads to it even if it is renamed meanwhile. */
function openDirectory(path: string) {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  return { descriptor, path: `/proc/self/fd/${descriptor}`, [Symbol.dispose]: () => closeSync(descriptor) };
}

function restrict({ descriptor }: { readonly descriptor: number }, mode: number): void {
  const found = fstatSync(descriptor);
  const owner = process.geteuid?.() ?? 0;
  if (found.uid !== owner) fchownSync(descriptor, owner, -1);
  if ((found.mode & 0o7777) !== mode) fchmodSync(descriptor, mode);
}

/** Frees the name of a directory. A recursive removal could be misled by a container that changes the contents. */
function moveAside(path: string): void {
  try {
    rmdirSync(path);
  } catch {
    renameSync(path, `${path}.${randomUUID()}`);
  }
}
