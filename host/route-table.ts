/**
 * The routes of a mesh that routes: a table of their own (`ip route show table 6783`), and two rules that lead there,
 * for the mesh's range alone. The first rule asks the host's main table, but ignores its default route. So the host's
 * own networks keep their routes, and no route of another program is ever replaced.
 */

import { type Cidr, formatCidr } from "../base/address.ts";
import { ipBatch } from "./link.ts";
import { tunnelDevices } from "./network-devices.ts";
import { run } from "./run.ts";

/** The control port's number, so that users recognize the table. */
export const routeTable = "6783";
/** For `ip rule add`. systemd-networkd deletes the rules of every other protocol. */
export const ruleProtocol = "protocol kernel";
/** Before the main table's 32766. */
const preferences = { main: 6_781, mesh: 6_782 } as const;

interface RuleRecord {
  readonly priority: number;
  readonly dst?: string;
  readonly dstlen?: number;
  readonly table?: string;
}

/** What is right already stays. @throws HOST_COMMAND_FAILED */
export async function ensureRouteRules(range: Cidr, netns?: string): Promise<void> {
  const present = await ourRules(netns);
  if (areFor(range, present)) return;
  const to = formatCidr(range);
  await deleteRules(present, netns);
  await ipBatch(
    [
      `rule add pref ${preferences.main} to ${to} lookup main suppress_prefixlength 0 ${ruleProtocol}`,
      `rule add pref ${preferences.mesh} to ${to} lookup ${routeTable} ${ruleProtocol}`,
    ],
    netns,
  );
}

export async function routeRulesHold(range: Cidr, netns?: string): Promise<boolean> {
  return areFor(range, await ourRules(netns));
}

export async function removeRouteTable(netns?: string): Promise<void> {
  await deleteRules(await ourRules(netns), netns);
  // There is none where no route ever was.
  await run("ip", ["-4", "route", "flush", "table", routeTable], { netns, acceptStatus: [0, 1, 2] });
}

async function ourRules(netns?: string): Promise<readonly RuleRecord[]> {
  const { stdout } = await run("ip", ["-j", "-4", "rule", "show"], { netns });
  const rules = JSON.parse(stdout.trim() || "[]") as RuleRecord[];
  const isOurs = ({ priority, table, dstlen }: RuleRecord) =>
    dstlen !== undefined &&
    ((priority === preferences.main && table === "main") || (priority === preferences.mesh && table === routeTable));
  return rules.filter(isOurs);
}

function areFor(range: Cidr, rules: readonly RuleRecord[]): boolean {
  const isDue = (rule: RuleRecord) => `${rule.dst}/${rule.dstlen}` === formatCidr(range);
  return rules.length === 2 && rules.every(isDue) && rules[0]?.priority !== rules[1]?.priority;
}

async function deleteRules(rules: readonly RuleRecord[], netns?: string): Promise<void> {
  const lines = rules.map(({ priority, dst, dstlen }) => `rule del pref ${priority} to ${dst}/${dstlen}`);
  await ipBatch(lines, netns);
}

export interface HostRoute {
  /** `10.32.64.0/18`. */
  readonly block: string;
  /** Undefined: what the block's own addresses are behind. */
  readonly via: string | undefined;
  /** Undefined: no host has the addresses, and senders get an ICMP error. */
  readonly device: string | undefined;
  /** The MAC of a next hop that answers no ARP. */
  readonly mac?: string | undefined;
  /** The host does not fragment its own packets up to this size, whatever path MTU it has learned. */
  readonly lockedMtu?: number | undefined;
}

/** The routes that are there, without MACs and MTUs. */
export async function listHostRoutes(netns?: string): Promise<readonly HostRoute[]> {
  const { status, stdout } = await run("ip", ["-j", "-4", "route", "show", "table", routeTable], {
    netns,
    // The table comes with its first route.
    acceptStatus: [0, 2],
  });
  if (status !== 0) return [];
  const rows = JSON.parse(stdout.trim() || "[]") as { dst: string; dev?: string; gateway?: string }[];
  return rows.map(({ dst, dev, gateway }) => ({
    block: dst.includes("/") ? dst : `${dst}/32`,
    via: gateway,
    device: dev,
  }));
}

/** Two programs for any number of routes. @throws HOST_COMMAND_FAILED; those before the one that failed are set */
export async function setHostRoutes(routes: readonly HostRoute[], netns?: string): Promise<void> {
  const byVxlan = routes.filter(({ device }) => device === tunnelDevices.vxlan);
  const entries = new Set(byVxlan.map(({ via, device, mac }) => `fdb replace ${mac} dev ${device} self dst ${via}\n`));
  if (entries.size > 0) await run("bridge", ["-batch", "-"], { netns, input: [...entries].join("") });
  const lines = routes.flatMap((route) => {
    const { via, device, mac } = route;
    const neighbour = mac === undefined ? [] : [`neigh replace ${via} lladdr ${mac} dev ${device} nud permanent`];
    return [...neighbour, `route replace ${wayTo(route)} table ${routeTable}`];
  });
  await ipBatch(lines, netns);
}

function wayTo({ block, via, device, mac, lockedMtu }: HostRoute): string {
  if (device === undefined) return `unreachable ${block}`;
  if (via === undefined) return `${block} dev ${device} scope link`;
  const onlink = mac !== undefined || device === tunnelDevices.ipip ? " onlink" : "";
  return `${block} via ${via} dev ${device}${onlink}${lockedMtu === undefined ? "" : ` mtu lock ${lockedMtu}`}`;
}

/** What is gone already is no failure. */
export async function deleteHostRoutes(blocks: readonly string[], netns?: string): Promise<void> {
  if (blocks.length === 0) return;
  const input = blocks.map((block) => `route del ${block} table ${routeTable}\n`).join("");
  await run("ip", ["-force", "-batch", "-"], { netns, input, acceptStatus: [0, 1, 2] });
}
