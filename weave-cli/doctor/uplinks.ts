/**
 * Finds dead uplinks, and reverse-path filters that would keep a backup uplink from taking over.
 * No test packet leaves the host.
 */
import type { UplinkView } from "../../api/status.ts";
import { deadUplinkTexts } from "../../api/uplink-texts.ts";
import { type IpFamily, ipFamilies, isIp } from "../../base/ip.ts";
import { pushAll } from "../../base/lists.ts";
import { hasStrictFilter } from "../../host/devices/sysctl.ts";
import { lookUpRoute, routeTo } from "../../host/netlink/route.ts";
import { sendProbes } from "../../host/probe/probe.ts";
import { internetSample } from "../../host/underlay/route.ts";
import { readUplinks, type Uplink } from "../../host/underlay/uplinks.ts";
import { type Finding, okFinding, warn } from "./finding.ts";
import { isObstacle, obstacleText, remedyFor } from "./firewall.ts";
import type { UnderlayPath } from "./probe-paths.ts";

/** Turns the state of the uplinks, as the router reports it, into findings. */
export function uplinkFindings(uplinks: readonly UplinkView[]): readonly Finding[] {
  const dead = deadUplinkTexts(uplinks).map((text) =>
    warn(
      "uplink",
      text,
      "the backup may be slower or metered. Other programs on this host and internet traffic from containers still use the failed uplink",
      "check the modem or home router connected to that interface. The mesh switches back automatically when the uplink recovers",
    ),
  );
  const isUsed = uplinks.some(({ state }) => state === "in-use");
  const names = [...new Set(uplinks.map((uplink) => uplink.interface))].join(", ");
  if (dead.length > 0 || uplinks.length === 0) return dead;
  if (isUsed) return [okFinding("uplink", `the primary uplink is in use (${names})`)];
  return [
    warn(
      "uplink",
      `no host is responding through any uplink (${names})`,
      "either all of these uplinks are down, or the hosts that this host can connect to are offline",
      "test each uplink with ping -I INTERFACE ADDRESS, and run weave status on another host",
    ),
  ];
}

/**
 * Leaves out the paths that the kernel routes through a dead uplink. Doctor's pings and dials follow the kernel's
 * routes, so they would fail there, and doctor would wrongly blame the other hosts.
 */
export async function pathsAvoidingDeadUplinks(
  underlayPaths: readonly UnderlayPath[],
  uplinks: readonly UplinkView[],
): Promise<readonly UnderlayPath[]> {
  const dead = uplinks.filter(({ state }) => state === "dead").map((uplink) => uplink.interface);
  if (dead.length === 0) return underlayPaths;
  const routes = await Promise.all(
    underlayPaths.map(async ({ address }) => (isIp(address) ? routeTo(address) : undefined)),
  );
  return underlayPaths.filter((_, at) => routes[at]?.gateway === undefined || !dead.includes(routes[at].device ?? ""));
}

/**
 * Checks that replies which arrive on each backup uplink pass the reverse-path filters. Needs root, but no router.
 * @throws the errors of `sendProbes`
 */
export async function backupFilterFindings(port: number): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const family of ipFamilies)
    for (const backup of (await readUplinks(family)).uplinks.slice(1))
      pushAll(findings, await filterFindings(family, backup, port));
  return findings;
}

async function filterFindings(
  family: IpFamily,
  { device, addresses: [to] }: Uplink,
  port: number,
): Promise<readonly Finding[]> {
  if (to === undefined) return [];
  const what = `the backup uplink ${device} cannot take over`;
  const why =
    "if the primary uplink loses internet access while its link stays up, this host will be cut off from the mesh";
  const from = internetSample[family];
  // Look up the route too, because a routing rule for the backup's address can satisfy even a strict filter.
  if (
    family === "IPv4" &&
    (await hasStrictFilter(device)) &&
    (await lookUpRoute({ to, from, inputDevice: device })) === undefined
  ) {
    const next = `sysctl -w net/ipv4/conf/${device}/rp_filter=2 (add the setting to /etc/sysctl.d to make it persistent)`;
    return [
      warn("rp-filter", `${what}: the kernel drops replies that arrive on it (rp_filter is 1, strict)`, why, next),
    ];
  }
  const [{ fate } = {}] = await sendProbes([{ protocol: "udp", origin: { device }, from, to, port }]);
  // Only a drop in prerouting counts. Later chains drop the probe as a new connection, but would let a reply pass.
  if (!isObstacle(fate) || fate.kind !== "dropped" || !/prerouting/i.test(fate.by.chain)) return [];
  const opening = {
    nft: `iifname ${device}`,
    iptables: `-i ${device}`,
    ufw: `allow in on ${device}`,
    ufwFirst: `prepend allow in on ${device}`,
  };
  return [
    warn(
      "rp-filter",
      `${what}: ${family} replies that arrive on it are ${obstacleText(fate)}`,
      why,
      remedyFor(fate, from, opening),
    ),
  ];
}
