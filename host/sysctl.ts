/**
 * The kernel's settings under /proc/sys, by path below it (`net/ipv4/conf/weave/arp_notify`: interface names may hold
 * dots). Our own namespace's are read and written as files; another's by the addon, which enters it, since a thread sees
 * its own namespace's settings only.
 *
 * The router keeps what it sets: `sysctl --system`, cloud-init or a hardening script may reset a setting at any time. The
 * reconciler restores them (kernel/sysctls.ts).
 */

import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { loadAddon } from "./addon.ts";
import { hostError } from "./error.ts";
import { describeErrno } from "./netlink/socket.ts";
import { netnsIdentity } from "./netns.ts";
import { oneAtATime } from "./serialize.ts";
import { readText } from "./text-file.ts";

const root = "/proc/sys";

/** The values that this process has set in its own namespace, by name. */
const kept = new Map<string, string>();
/** The values that other programs gave to kept settings, until `restoreSysctls` reports them. */
let resets = new Map<string, string>();
/** A restore during a write would take the new value for another program's, and write the old one again. */
const serialize = oneAtATime();

/** False when the kernel was started without IPv6. */
export const hasIpv6: boolean = existsSync(`${root}/net/ipv6`);

/** Whether interfaces of this MTU have IPv6 at all: below 1280 bytes (RFC 8200) the kernel takes it off them. */
export function carriesIpv6(mtu: number): boolean {
  return mtu >= 1280 && hasIpv6;
}

/**
 * About twice a minute Linux confirms a neighbour, and stops sending to it if the answer takes over 3 seconds. Three more
 * requests keep traffic flowing up to a round trip of 6 seconds (decision 0087).
 */
export function slowNeighbourSettings(device: string, mtu: number): Readonly<Record<string, string>> {
  const families = carriesIpv6(mtu) ? ["ipv4", "ipv6"] : ["ipv4"];
  return Object.fromEntries(families.map((family) => [`net/${family}/neigh/${device}/mcast_resolicit`, "3"]));
}

/** Undefined when the kernel has no such setting (a module is not loaded). */
export async function readSysctl(name: string): Promise<string | undefined> {
  // An asynchronous read would wake a thread of the pool four times, and the router repeats these reads.
  return readText(`${root}/${name}`)?.trim();
}

/**
 * Interfaces that are ports of the bridge, or lead to other hosts, have no IPv6 of their own; addresses and routes that a
 * router advertisement gave them go with it. Interfaces that are gone, or too narrow for IPv6, are left out. These settings are not kept
 * (`restoreSysctls`), because there may be thousands: where another program resets one, the rules of spoof.ts protect the host.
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

/** Writes the values that differ. A file that cannot be written fails with the system's own error, which names it. */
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
 * Restores the settings that other programs changed. Returns the values that they had set, by name, since the last
 * call. Settings of an interface that is gone are left out: the function that makes the interface sets them. A setting
 * that cannot be written goes to `refused`, and the next call tries it again.
 */
export function restoreSysctls(refused: (name: string, error: Error) => void): Promise<ReadonlyMap<string, string>> {
  return serialize(async () => {
    for (const [name, value] of kept) {
      const found = await readSysctl(name);
      // It may have been released while the file was read.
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

/** Stops maintaining these settings. */
export function releaseSysctls(names: readonly string[]): void {
  for (const name of names) kept.delete(name);
}

/** For an interface that is removed: a new one of its name has the kernel's defaults, which no other program has set. */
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
