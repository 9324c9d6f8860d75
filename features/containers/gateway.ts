/**
 * The host as a neighbour of its containers: addresses of its own on the bridge, by which it reaches containers, they reach
 * it, and, where they have a route for that, what lies beyond it. Two kinds of translation, in a table of our own that is
 * replaced in one transaction:
 *
 *   leaving    what containers of these subnets send beyond the mesh bears the address of the interface by which it leaves
 *   entering   what others send to containers of these subnets bears the bridge's address, so that the answer comes back
 *              by this host, whatever routes the container has
 *
 * Traffic within the mesh is never translated, also where it is routed and not switched.
 */

import { type Cidr, formatCidr } from "../../base/address.ts";
import { closeWithoutAddress } from "../../host/bridge.ts";
import { sameAddress } from "../../host/inside.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import { addAddresses, listAddresses } from "../../host/netlink/address.ts";
import { getLink, setLink } from "../../host/netlink/link.ts";
import { deleteListed } from "../../host/netlink/rtnetlink.ts";
import { masquerade, match, type Rule } from "../../host/nftables/rules.ts";
import type { Table } from "../../host/nftables/transaction.ts";
import { carriesIpv6, readSysctl, releaseSysctls, writeSysctls } from "../../host/sysctl.ts";

/** A subnet in both families. */
export interface TranslatedSubnet {
  readonly ipv4: Cidr;
  /** `fd00::a20:0/108`; undefined when the host does not forward IPv6. */
  readonly ipv6: string | undefined;
}

export interface Translation {
  /** The whole mesh. */
  readonly range: TranslatedSubnet;
  readonly leaving: readonly TranslatedSubnet[];
  readonly entering: readonly TranslatedSubnet[];
}

const table: Table = { family: "inet", name: "weave_nat" };

const forwarding = "net/ipv4/ip_forward";

/**
 * Lets the host forward IPv4, for as long as the bridge has addresses. The host's IPv6 forwarding is its owner's: switched
 * on, it makes the host ignore the routers of its own network (accept_ra).
 */
export async function setForwarding(isWanted: boolean, netns?: string): Promise<void> {
  if (isWanted) await writeSysctls({ [forwarding]: "1" }, netns);
  else releaseSysctls([forwarding]);
}

/** Gives the bridge these addresses besides those that it has. */
export async function addBridgeAddresses(
  bridge: string,
  addresses: readonly Cidr[],
  ipv6: readonly string[],
  netns?: string,
): Promise<void> {
  if (addresses.length + ipv6.length === 0) return;
  await writeSysctls({ [`net/ipv4/conf/${bridge}/arp_notify`]: "1" }, netns);
  // Hosts that have IPv6 switched off for new interfaces refuse addresses otherwise.
  if (ipv6.length > 0) await writeSysctls({ [`net/ipv6/conf/${bridge}/disable_ipv6`]: "0" }, netns);
  const link = await getLink(bridge, netns);
  await addAddresses(
    [...addresses.map(formatCidr), ...ipv6].map((address) => ({ device: bridge, address })),
    netns,
  );
  // Setting the MAC, also to the same value, announces the addresses: another host may have had them before.
  if (link !== undefined) await setLink(bridge, { mac: link.mac }, netns);
}

/** Succeeds when they are gone already. */
export async function removeBridgeAddresses(
  bridge: string,
  addresses: readonly string[],
  netns?: string,
): Promise<void> {
  const present = await listAddresses(bridge, netns);
  await deleteListed(
    present.filter((one) => addresses.some((address) => sameAddress(one.address, address))),
    netns,
  );
  await closeWithoutAddress(bridge, netns);
}

/** Whether containers may be given this host as their way out in IPv6. */
export async function forwardsIpv6(mtu: number): Promise<boolean> {
  return carriesIpv6(mtu) && (await readSysctl("net/ipv6/conf/all/forwarding")) === "1";
}

/** Without a rule there is no table. */
export function translationTable(bridge: string, wanted: Translation): TableSpec {
  const rules = rulesOf(bridge, wanted);
  const hook = { type: "nat", hook: "postrouting", priority: 100 } as const;
  return { ...table, chains: rules.length === 0 ? [] : [{ name: "leaving", hook, rules }] };
}

const noUser = 0xffff_ffff;

function rulesOf(bridge: string, { range, leaving, entering }: Translation): readonly Rule[] {
  const translate = masquerade({ isRandom: true });
  const rules: Rule[] = [];
  const mesh = formatCidr(range.ipv4);
  for (const { ipv4, ipv6 } of leaving) {
    const isLeaving = match("oifname", "!=", bridge);
    rules.push([
      match("ip saddr", "==", formatCidr(ipv4)),
      match("ip daddr", "!=", [mesh, "224.0.0.0/4"]),
      isLeaving,
      translate,
    ]);
    if (ipv6 !== undefined && range.ipv6 !== undefined)
      rules.push([
        match("ip6 saddr", "==", ipv6),
        match("ip6 daddr", "!=", [range.ipv6, "ff00::/8"]),
        isLeaving,
        translate,
      ]);
  }
  for (const { ipv4, ipv6 } of entering) {
    // Not from the mesh: there any member can choose a source outside the range, and would get this host's address.
    // A bridged frame has neither an incoming interface here, nor a socket.
    const isRouted = [match("meta iif", "!=", 0), match("iifname", "!=", bridge)];
    for (const origin of [isRouted, [match("meta skuid", "!=", noUser)]]) {
      const entering = [...origin, match("oifname", "==", bridge), translate];
      rules.push([match("ip saddr", "!=", mesh), match("ip daddr", "==", formatCidr(ipv4)), ...entering]);
      if (ipv6 !== undefined && range.ipv6 !== undefined)
        rules.push([match("ip6 saddr", "!=", range.ipv6), match("ip6 daddr", "==", ipv6), ...entering]);
    }
  }
  return rules;
}
