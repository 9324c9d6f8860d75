/**
 * Lets containers' IPv6 pass firewalld's reverse-path filter (decision 0097). That filter also sees bridged frames, and drops them
 * unless the host has a route to their source by the bridge. A route needs IPv6 switched on, so rules replace that switch in keeping
 * containers from a host without an IPv6 address (`closeWithoutAddress`).
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { familyOf } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { hasIpv6Guard, ipv6GuardTable } from "../../host/bridge.ts";
import { firewalldTable } from "../../host/firewall.ts";
import { type KernelState, stageChains } from "../../host/kernel/state.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { anyBridge, bridgeOf, defaultNetwork, isOverlayDevice } from "../../host/network-devices.ts";
import { hasTable } from "../../host/nftables/listing.ts";
import { drop, match, resetTcp } from "../../host/nftables/rules.ts";
import { coalesced } from "../../host/serialize.ts";
import { readSysctl } from "../../host/sysctl.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "./host-networks.ts";

const name = "IPv6 reverse path";
/** The routes lose against the host's own. Each network adds its number, because all bridges have the same link-local prefix. */
const firstMetric = 6783;

const switchOf = (network: number) => `net/ipv6/conf/${bridgeOf(network)}/disable_ipv6`;

export function reversePathFeature(context: FeatureContext, networks: Networks): Feature {
  /** It stays true, so that the routes are there when firewalld returns. */
  let isNeeded = false;

  const declare = coalesced(async () => {
    isNeeded ||= (await hasTable(firewalldTable)) || (await hasIpv6Guard());
    if (!isNeeded || (await readSysctl(switchOf(defaultNetwork))) === undefined) return;
    const { mode, ipv6Prefix } = context.ipam();
    if (mode !== "bridged" || ipv6Prefix === undefined) return;
    const all = [{ number: defaultNetwork, subnet: context.settings().range }, ...networks.usedHere()];
    const prefixes = new Map(all.map(({ number, subnet }) => [number, ipv6Of(ipv6Prefix, subnet)]));
    await context.kernel.set(name, reversePathState(prefixes, await addressedBridges()));
  });

  return {
    name,
    async begin() {
      networks.watch(declare);
      context.kernel.watch(({ rules, routes }) => ((isNeeded ? routes : rules) ? declare() : undefined));
      await declare();
    },
    // A host that joins learns the prefix with the owners. The reconciler reports a failure.
    ownersChanged: () => void (isNeeded && declare().catch(() => ignoreError("reverse-path-is-retried"))),
  };
}

/** ingress-rules.ts guards these. */
async function addressedBridges(): Promise<readonly string[]> {
  const own = (await listAddresses()).filter(
    ({ address }) => familyOf(address) === "IPv6" && !address.startsWith("fe80:"),
  );
  return [...new Set(own.map(({ device }) => device).filter(isOverlayDevice))];
}

/** `prefixes`: by the number of a network. */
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
    // A program of the host that tries a name's IPv6 address must get to the IPv4 address at once.
    output_access: [
      [...isClosed("oifname"), match("meta l4proto", "==", "tcp"), resetTcp("not_exposed")],
      [...isClosed("oifname"), drop("not_exposed")],
    ],
  });
  return {
    protection: "the guard against containers' IPv6",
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
