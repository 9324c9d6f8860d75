/**
 * The gateway of a route or of `weave expose --from` must forward packets that arrive on its other interfaces. `net.ipv4.ip_forward=1` would make it a
 * router between all its networks, also after `weave reset`. So where that setting is 0, a gateway turns on forwarding
 * for single interfaces, and ingress-rules.ts lets them forward only to the mesh. The guard also records them.
 */

import { listElements } from "../../host/nftables/listing.ts";
import { isSysctlKept, readSysctl, releaseSysctls, writeSysctls } from "../../host/sysctl.ts";
import { ingressTable, openedSet } from "./ingress-rules.ts";

export const forwardingOf = (name: string) => `net/ipv4/conf/${name}/forwarding`;

/**
 * Makes these interfaces forward, and turns forwarding off where an earlier call turned it on. `guard` must replace the guard; it gets
 * the interfaces that forward only for this reason.
 * @throws the errors of `guard`
 */
export async function forwardFrom(
  wanted: readonly string[],
  guard: (opened: readonly string[]) => Promise<void>,
): Promise<void> {
  const before = ((await listElements(ingressTable, openedSet)) ?? []).map(({ key }) => String(key[0]));
  const isRouter = (await readSysctl("net/ipv4/ip_forward")) === "1";
  const opened: string[] = [];
  for (const name of isRouter ? [] : wanted) {
    // A kept setting is ours also after another program flushed the guard.
    const isOurs = before.includes(name) || isSysctlKept(forwardingOf(name));
    const value = await readSysctl(forwardingOf(name));
    if (value === "0" || (isOurs && value !== undefined)) opened.push(name);
  }
  for (const setting of before.filter((name) => !opened.includes(name)).map(forwardingOf)) {
    releaseSysctls([setting]);
    if (!isRouter && (await readSysctl(setting)) === "1") await writeSysctls({ [setting]: "0" });
    releaseSysctls([setting]);
  }
  await guard(opened);
  await writeSysctls(Object.fromEntries(opened.map((name) => [forwardingOf(name), "1"])));
}
