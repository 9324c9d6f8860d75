/**
 * A gateway must forward the replies that arrive on its other interfaces. `net.ipv4.ip_forward=1` would make it a
 * router between all its networks, also after `weave reset`. So where that setting is 0, a gateway turns on forwarding
 * for single interfaces, and route-guard.ts lets them forward only to the mesh. The guard also records them.
 */

import { isSysctlKept, readSysctl, releaseSysctls, writeSysctls } from "../../host/sysctl.ts";
import { guardedInterfaces } from "./route-guard.ts";

const settingOf = (name: string) => `net/ipv4/conf/${name}/forwarding`;

/** True: the host's owner, Docker or `weave expose` has made the host a router. */
export async function forwardsEverywhere(): Promise<boolean> {
  return (await readSysctl("net/ipv4/ip_forward")) === "1";
}

/**
 * Makes these interfaces forward, and turns forwarding off where an earlier call turned it on. `guard` must replace the guard; it gets
 * the interfaces that forward only for this reason.
 * @throws the errors of `guard`
 */
export async function forwardFrom(
  wanted: readonly string[],
  guard: (opened: readonly string[]) => Promise<void>,
): Promise<void> {
  const before = await guardedInterfaces();
  const isRouter = await forwardsEverywhere();
  const opened: string[] = [];
  for (const name of isRouter ? [] : wanted) {
    // A kept setting is ours also after another program flushed the guard.
    const isOurs = before.includes(name) || isSysctlKept(settingOf(name));
    if (isOurs || (await readSysctl(settingOf(name))) === "0") opened.push(name);
  }
  for (const setting of before.filter((name) => !opened.includes(name)).map(settingOf)) {
    releaseSysctls([setting]);
    if (!isRouter && (await readSysctl(setting)) === "1") await writeSysctls({ [setting]: "0" });
    releaseSysctls([setting]);
  }
  await guard(opened);
  await writeSysctls(Object.fromEntries(opened.map((name) => [settingOf(name), "1"])));
}
