/**
 * Network namespaces. A namespace is entered by a path (`/run/netns/NAME`, `/proc/PID/ns/net`). It is identified by
 * the device and inode of that file, which are constant and unique for as long as the namespace exists.
 */
import { statSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { fallBackTo } from "../base/ignored-errors.ts";
import { hostError } from "./error.ts";

/** `DEVICE:INODE` of the namespace's file. */
export type NetnsIdentity = string;

const ownFile = statSync("/proc/self/ns/net", { bigint: true });
/**
 * The identity of this process's network namespace.
 * It is constant, because the process never leaves that namespace.
 */
export const ownNetnsIdentity: NetnsIdentity = identityOf(ownFile);

/** Where `ip netns` keeps named namespaces. */
export const namedNamespaces = "/run/netns";

/** @throws HOST_NAMESPACE_INVALID if the path is not a namespace, or no longer one. */
export async function netnsIdentity(path: string): Promise<NetnsIdentity> {
  const identity = await netnsIdentityIfAny(path);
  if (identity === undefined) throw notANamespace(path);
  return identity;
}

export function notANamespace(path: string): Error {
  return hostError("HOST_NAMESPACE_INVALID", `${path} is not a network namespace, or its container has exited`, {
    path,
  });
}

/** Returns the identity of the network namespace at `path`, or undefined if the path is not a namespace. */
export async function netnsIdentityIfAny(path: string): Promise<NetnsIdentity | undefined> {
  try {
    // Compare the device number: a live namespace is on the file system nsfs, as this process's own is. A deleted
    // namespace may leave an ordinary file on tmpfs.
    const file = await stat(path, { bigint: true });
    return file.dev === ownFile.dev ? identityOf(file) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a path for each network namespace that has a name or a process, except this process's. O(processes). */
export async function listNamespaces(): Promise<readonly string[]> {
  return [...(await namespacesByIdentity()).values()];
}

/** Returns the same paths as `listNamespaces`, keyed by the identity of their namespace. */
export async function namespacesByIdentity(): Promise<ReadonlyMap<NetnsIdentity, string>> {
  const names = await readdir(namedNamespaces).catch(fallBackTo([], "named-namespaces-are-unreadable"));
  const pids = (await readdir("/proc")).map(Number).filter(Number.isInteger);
  // Prefer low process ids: a namespace's oldest process usually has the lowest id, and is the last to exit.
  pids.sort((a, b) => a - b);
  const paths = new Map<NetnsIdentity, string>();
  for (const path of [...names.map(netnsOfName), ...pids.map(netnsOfProcess)]) {
    const identity = await netnsIdentityIfAny(path);
    if (identity !== undefined && identity !== ownNetnsIdentity && !paths.has(identity)) paths.set(identity, path);
  }
  return paths;
}

function identityOf({ dev, ino }: { readonly dev: bigint; readonly ino: bigint }): NetnsIdentity {
  return `${dev}:${ino}`;
}

/** The path of a process's namespace. */
export function netnsOfProcess(pid: number): string {
  return `/proc/${pid}/ns/net`;
}

/** The path of a namespace made by `ip netns add`. */
export function netnsOfName(name: string): string {
  return `${namedNamespaces}/${name}`;
}
