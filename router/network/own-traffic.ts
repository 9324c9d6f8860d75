/**
 * Keeps this host's own tunnels and control connections out of the overlay
 * (docs/design/paths.md#what-may-carry-the-overlay). The kernel's route decides, so it makes no difference whether an
 * announced route, an exposed address or the user's own route leads there.
 */
import { lookup } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { invalidSetting } from "../../api/config-file.ts";
import { cidrContains } from "../../base/address.ts";
import { parseTarget } from "../../base/dial-target.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { familyOf, isIp } from "../../base/ip.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { anyBridge, isOverlayDevice, vxlanPortOf } from "../../host/devices/network-devices.ts";
import { sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { routeTo } from "../../host/netlink/route.ts";
import { accept, drop, match } from "../../host/nftables/rules.ts";
import { isOwnOverlayAddress } from "../../host/underlay/underlay-devices.ts";

const name = "own traffic";
/** The timeout for resolving a new target. A name that takes longer is accepted, and checked when it is dialled. */
const lookupMsMax = 2_000;

const throughOverlay = "the address is routed through the mesh itself";

export function ownTrafficFeature({ kernel, port }: FeatureContext): Feature {
  return { name, begin: () => kernel.set(name, { tables: [ownTrafficRules(port)] }) };
}

/**
 * Returns the rules that drop this host's own tunnel datagrams if they are routed into the overlay. A control
 * connection has no fixed source port to match, so `dialRefusal` checks its local address instead.
 */
export function ownTrafficRules(port: number): TableSpec {
  const rules = [
    [match("oifname", "!=", anyBridge), accept],
    [match("udp sport", "==", port), drop("loop")],
    // Exempt weave's tunnel devices, because a routed mesh sends probes through each tunnel to the VXLAN port.
    [match("oifname", "!=", "weave-*"), match("udp dport", "==", vxlanPortOf(port)), drop("loop")],
  ];
  return { ...sectionOf("inet", "own_traffic"), chains: stageChains({ output_access: rules }) };
}

/**
 * Resolves the HTTP proxy's name, and repeats that every minute. Routes into the mesh must exclude the proxy's
 * addresses before the first connection, or no connection could be made.
 */
export function proxyAddressesFeature(host: string): Feature & { addresses(): readonly string[] } {
  let addresses: readonly string[] = [];
  const run = async () => {
    const found = await lookup(host, { all: true }).catch(fallBackTo(undefined, "proxy-keeps-its-last-addresses"));
    if (found) addresses = found.map(({ address }) => address);
  };
  return {
    name: "proxy's addresses",
    begin: () => void run(),
    tasks: [{ everyMs: 60_000, run }],
    addresses: () => addresses,
  };
}

/** Returns why a connection that was dialled from this local address must not be used, or undefined if it may. */
export function dialRefusal(localAddress: string): string | undefined {
  return isOwnOverlayAddress(localAddress) ? throughOverlay : undefined;
}

/** @throws CONFIG_INVALID if only the overlay leads to the target */
export async function assertOutsideOverlay(context: FeatureContext, target: string): Promise<void> {
  const host = parseTarget(target, context.port)?.host ?? target;
  const found = await Promise.race([
    lookup(host, { all: true }).catch(fallBackTo([], "dial-reports-an-unknown-name")),
    sleep(lookupMsMax, [], { ref: false }),
  ]);
  const inside = await Promise.all(found.map(({ address }) => isInOverlay(context, address)));
  if (inside.length === 0 || inside.includes(false)) return;
  throw invalidSetting(
    `cannot connect to ${host}`,
    `${throughOverlay}. Use one of that host's addresses outside the mesh`,
  );
}

async function isInOverlay({ settings, ipam }: FeatureContext, address: string): Promise<boolean> {
  if (!isIp(address)) return false;
  const device = (await routeTo(address))?.device;
  if (isOwnOverlayAddress(address) || (device !== undefined && isOverlayDevice(device))) return true;
  const { range, isRouted } = settings();
  const ipv4 = parseAsIpv4(ipam().ipv6Prefix, address);
  if (ipv4 === undefined || !cidrContains(range, ipv4)) return false;
  // An address in the mesh's range is no proof by itself: the underlay of a bridged mesh may use the same IPv4
  // addresses as the containers.
  return isRouted || device === undefined || familyOf(address) === "IPv6";
}
