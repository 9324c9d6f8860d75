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
 * Whether the interface's reverse-path filter is strict. The kernel uses the larger of its setting and that of `all`.
 */
export async function hasStrictFilter(device: string): Promise<boolean> {
  const setting = async (name: string) => Number((await readSysctl(`net/ipv4/conf/${name}/rp_filter`)) ?? 0);
  return Math.max(await setting("all"), await setting(device)) === 1;
}

/**
 * Disables IPv6 on bridge ports and on interfaces to other hosts, which also removes the addresses and routes that a
 * router advertisement gave them. It skips interfaces that are gone or whose MTU is too small for IPv6.
 * These settings are not kept, because there may be thousands. If another program resets one of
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
 * Writes sysctls once. In the process's own namespace it skips unchanged values.
 * @throws the system's error, which names the file; with `netns`, HOST_NAMESPACE_INVALID or HOST_COMMAND_FAILED
 */
export async function writeSysctls(settings: Readonly<Record<string, string>>, netns?: string): Promise<void> {
  if (netns !== undefined) return writeInNamespace(settings, netns);
  for (const [name, value] of Object.entries(settings))
    if ((await readSysctl(name)) !== value) await writeFile(`${root}/${name}`, value);
}

/** The sysctls that a router has set. They are restored only in the process's own namespace. */
export class KeptSysctls {
  readonly #netns: string | undefined;
  readonly #values = new Map<string, string>();
  /** The values that other programs wrote to kept sysctls. They are stored until `restore` reports them. */
  #resets = new Map<string, string>();
  /** Writes and restores must not overlap: a restore would mistake a new value for another program's, and revert it. */
  readonly #serialize = oneAtATime();

  constructor(netns: string | undefined) {
    this.#netns = netns;
  }

  /** Writes sysctls, and records them for `restore`. @throws as `writeSysctls` */
  write(settings: Readonly<Record<string, string>>): Promise<void> {
    if (this.#netns !== undefined) return writeSysctls(settings, this.#netns);
    return this.#serialize(async () => {
      for (const [name, value] of Object.entries(settings)) {
        const found = await readSysctl(name);
        if (found !== value) await writeFile(`${root}/${name}`, value);
        if (found !== undefined && found !== value && this.#values.get(name) === value) this.#resets.set(name, found);
        this.#values.set(name, value);
      }
    });
  }

  /**
   * Restores the settings that other programs changed. Returns the values that those programs have set since the last
   * call, by name. Settings of a deleted interface are skipped, because the function that recreates the interface sets
   * them. If a setting cannot be written, `refused` is called, and the next call tries the setting again.
   */
  restore(refused: (name: string, error: Error) => void): Promise<ReadonlyMap<string, string>> {
    return this.#serialize(async () => {
      for (const [name, value] of this.#values) {
        const found = await readSysctl(name);
        // Check the value again, because `release` may have been called while the file was being read.
        if (found === undefined || found === value || this.#values.get(name) !== value) continue;
        try {
          await writeFile(`${root}/${name}`, value);
          this.#resets.set(name, found);
        } catch (error) {
          refused(name, error as Error);
        }
      }
      const found = this.#resets;
      this.#resets = new Map();
      return found;
    });
  }

  /** Stops restoring these sysctls. They keep their current values. */
  release(names: readonly string[]): void {
    for (const name of names) this.#values.delete(name);
  }

  /**
   * Stops restoring a deleted interface's sysctls. Otherwise the defaults of a new interface with the same name would
   * count as another program's changes.
   */
  releaseDevice(device: string): void {
    this.release([...this.#values.keys()].filter((name) => name.includes(`/conf/${device}/`)));
  }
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
