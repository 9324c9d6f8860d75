/**
 * Lets containers' IPv6 pass firewalld's reverse-path filter (docs/design/firewalls.md#firewalld-and-network-managers).
 * That filter also sees bridged frames, and drops them unless the host has a route to their source through the bridge.
 *
 * Such a route needs IPv6 enabled on the bridge. Normally weave disables IPv6 on a bridge where the host has no IPv6
 * address, so that containers cannot reach the host (`closeWithoutAddress`). This module enables it, and blocks that
 * access with firewall rules instead.
 */
import { isDeepStrictEqual } from "node:util";
import { derived } from "../../base/input.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { ipv6GuardTable } from "../../host/devices/bridge.ts";
import { anyBridge, bridgeOf, defaultNetwork } from "../../host/devices/network-devices.ts";
import { type KernelState, stageChains } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { drop, match, resetTcp } from "../../host/nftables/rules.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "./host-networks.ts";
import type { NetworksPlatform } from "./platform.ts";

const name = "IPv6 reverse path";
/**
 * The base metric of the routes to the bridges. It is high, so that the host's own routes win. Each network adds its
 * number, because all bridges have the same link-local prefix.
 */
const firstMetric = 6783;

const switchOf = (network: number) => `net/ipv6/conf/${bridgeOf(network)}/disable_ipv6`;

export function reversePathFeature(context: FeatureContext, networks: Networks, platform: NetworksPlatform): Feature {
  /**
   * Whether firewalld has been seen on this host. It never becomes false again, so that the routes are in place when
   * firewalld restarts.
   */
  let isNeeded = false;

  // A joining host learns the IPv6 prefix together with the address owners.
  const readMesh = () => {
    const { mode, ipv6Prefix } = context.ipam();
    return { mode, ipv6Prefix, range: context.settings().range };
  };
  const controller = context.controllers.add({
    name: "the routes for firewalld's reverse-path filter",
    warningKind: "protection",
    inputs: {
      mesh: derived({ owners: context.revisions.owners }, readMesh, isDeepStrictEqual),
      bridges: networks.bridgesRevision,
      kernel: context.kernel.changes(({ rules, routes }) => (isNeeded ? routes : rules)),
    },
    async apply({ mesh: { mode, ipv6Prefix, range } }) {
      isNeeded ||= await platform.hasSeenFirewalld();
      if (!isNeeded || mode !== "bridged" || ipv6Prefix === undefined || !(await platform.supportsIpv6())) return;
      const all = [{ number: defaultNetwork, subnet: range }, ...networks.usedHere()];
      const prefixes = new Map(all.map(({ number, subnet }) => [number, ipv6Of(ipv6Prefix, subnet)]));
      await context.kernel.set(name, reversePathState(prefixes, await platform.bridgesWithIpv6()));
    },
  });

  return {
    name,
    async begin() {
      // A new network's first container waits for its routes.
      networks.watch(() => controller.applied());
      await controller.start();
      await controller.applied();
    },
  };
}

/**
 * Returns the routes, sysctls and rules that let IPv6 pass the reverse-path filter.
 * @param prefixes the IPv6 prefix of each network, keyed by its number
 * @param addressed the bridges that need no rules here, because ingress-rules.ts guards them
 */
export function reversePathState(prefixes: ReadonlyMap<number, string>, addressed: readonly string[]): KernelState {
  const isClosed = (side: "iifname" | "oifname") => [
    match(side, "==", anyBridge),
    match("meta nfproto", "==", "ipv6"),
    ...addressed.map((bridge) => match(side, "!=", bridge)),
  ];
  const chains = stageChains({
    input_access: [[...isClosed("iifname"), drop("not_exposed")]],
    forward_isolation: [
      [...isClosed("iifname"), match("oifname", "!=", anyBridge), drop("not_exposed")],
      [...isClosed("oifname"), match("iifname", "!=", anyBridge), drop("not_exposed")],
    ],
    // Reset TCP connections, so that a program of the host that tries a container's IPv6 address falls back to IPv4 at
    // once.
    output_access: [
      [...isClosed("oifname"), match("meta l4proto", "==", "tcp"), resetTcp("not_exposed")],
      [...isClosed("oifname"), drop("not_exposed")],
    ],
  });
  return {
    protection: "the guard against IPv6 traffic from containers",
    tables: [{ ...ipv6GuardTable, chains }],
    sysctls: Object.fromEntries(Array.from(prefixes.keys(), (network) => [switchOf(network), "0"])),
    routes: [...prefixes].flatMap(([network, prefix]) =>
      [prefix, "fe80::/64"].map((destination) => ({
        table: mainTable,
        destination,
        device: bridgeOf(network),
        metric: firstMetric + network,
      })),
    ),
  };
}
