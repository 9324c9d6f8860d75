/**
 * Reads and writes sysctls. A sysctl is named by its path below /proc/sys, such as `net/ipv4/conf/weave/arp_notify`,
 * because interface names may contain dots. A thread sees only the sysctls of its own network namespace, so those of
 * other namespaces are written by the addon, which enters the namespace.
 *
 * The router remembers the values that it sets, because `sysctl --system`, cloud-init or a hardening script may reset
 * them at any time. The reconciler restores them (kernel/sysctls.ts).
 */

import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { readText } from "../files/text-file.ts";
import { describeErrno } from "../netlink/socket.ts";
import { netnsIdentity } from "../netns.ts";
import { oneAtATime } from "../serialize.ts";

const root = "/proc/sys";

/** The values that this process has set in its own namespace, by name. */
const kept = new Map<string, string>();
/** The values that other programs wrote to sysctls in `kept`. They are stored until `restoreSysctls` reports them. */
let resets = new Map<string, string>();
/** Writes and restores must not overlap: a restore would mistake a new value for another program's, and revert it. */
const serialize = oneAtATime();

/** False when the kernel was started without IPv6. */
export const hasIpv6: boolean = existsSync(`${root}/net/ipv6`);

/** Whether an interface with this MTU supports IPv6. Below 1280 bytes (RFC 8200) the kernel disables IPv6 on it. */
export function carriesIpv6(mtu: number): boolean {
  return mtu >= 1280 && hasIpv6;
}

/**
 * Returns the sysctls that keep neighbour entries valid on a slow path. About twice a minute Linux probes a neighbour,
 * and stops sending to it if the reply takes over 3 seconds. Three more probes keep traffic flowing up to a round-trip
 * time of 6 seconds (docs/design/paths.md#detecting-a-dead-path).
 */
export function slowNeighbourSettings(device: string, mtu: number): Readonly<Record<string, string>> {
  const families = carriesIpv6(mtu) ? ["ipv4", "ipv6"] : ["ipv4"];
  return Object.fromEntries(families.map((family) => [`net/${family}/neigh/${device}/mcast_resolicit`, "3"]));
}

/** Reads a sysctl. Returns undefined if the kernel does not have it, for example because a module is not loaded. */
export async function readSysctl(name: string): Promise<string | undefined> {
  // Read synchronously: the router repeats these reads, and an asynchronous read would wake a pool thread four times.
  return readText(`${root}/${name}`)?.trim();
}

/**
 * Disables IPv6 on bridge ports and on interfaces to other hosts, which also removes the addresses and routes that a
 * router advertisement gave them. It skips interfaces that are gone or whose MTU is too small for IPv6.
 * `restoreSysctls` does not restore these settings, because there may be thousands. If another program resets one of
 * them, the rules of spoof.ts still protect the host.
 */
export async function switchOffIpv6(interfaces: readonly string[], netns?: string): Promise<void> {
  const settings = interfaces.flatMap((name) => [
    [`net/ipv6/conf/${name}/disable_ipv6`, "1"] as const,
    [`net/ipv6/conf/${name}/accept_ra`, "0"] as const,
  ]);
  if (netns !== undefined) return writeInNamespace(Object.fromEntries(settings), netns, "ENOENT");
  for (const [name, value] of settings) {
    const present = await readSysctl(name);
    if (present !== undefined && present !== value) await writeFile(`${root}/${name}`, value);
  }
}

/**
 * Writes sysctls. In the process's own namespace it skips unchanged values, and records all for `restoreSysctls`.
 * @throws the system's error, which names the file; with `netns`, HOST_NAMESPACE_INVALID or HOST_COMMAND_FAILED
 */
export async function writeSysctls(settings: Readonly<Record<string, string>>, netns?: string): Promise<void> {
  if (netns !== undefined) return writeInNamespace(settings, netns);
  await serialize(async () => {
    for (const [name, value] of Object.entries(settings)) {
      const found = await readSysctl(name);
      if (found !== value) await writeFile(`${root}/${name}`, value);
      if (found !== undefined && found !== value && kept.get(name) === value) resets.set(name, found);
      kept.set(name, value);
    }
  });
}

/**
 * Restores the settings that other programs changed. Returns the values that those programs have set since the last
 * call, by name. Settings of a deleted interface are skipped, because the function that recreates the interface sets
 * them. If a setting cannot be written, `refused` is called, and the next call tries the setting again.
 */
export function restoreSysctls(refused: (name: string, error: Error) => void): Promise<ReadonlyMap<string, string>> {
  return serialize(async () => {
    for (const [name, value] of kept) {
      const found = await readSysctl(name);
      // Check `kept` again, because `releaseSysctls` may have been called while the file was being read.
      if (found === undefined || found === value || kept.get(name) !== value) continue;
      try {
        await writeFile(`${root}/${name}`, value);
        resets.set(name, found);
      } catch (error) {
        refused(name, error as Error);
      }
    }
    const found = resets;
    resets = new Map();
    return found;
  });
}

/** Stops restoring these sysctls. They keep their current values. */
export function releaseSysctls(names: readonly string[]): void {
  for (const name of names) kept.delete(name);
}

/**
 * Stops restoring a deleted interface's sysctls. Otherwise the defaults of a new interface with the same name would
 * count as another program's changes.
 */
export function releaseSysctlsOf(device: string): void {
  releaseSysctls([...kept.keys()].filter((name) => name.includes(`/conf/${device}/`)));
}

/** @throws HOST_NAMESPACE_INVALID, HOST_COMMAND_FAILED */
async function writeInNamespace(
  settings: Readonly<Record<string, string>>,
  netns: string,
  tolerated = "",
): Promise<void> {
  await netnsIdentity(netns);
  for (const [name, value] of Object.entries(settings)) {
    const result = loadAddon().writeSysctl(netns, `${root}/${name}`, value);
    const { name: errno, text } = describeErrno(-result);
    if (result < 0 && errno !== tolerated)
      throw hostError("HOST_COMMAND_FAILED", `cannot set ${name} to ${value} in ${netns}: ${text}`, { errno });
  }
}
