/** Names the firewall rule that stopped a probe, and the command that lets such packets pass. */

import { type Cidr, formatCidr } from "../../base/address.ts";
import { familyOf } from "../../base/ip.ts";
import { readText } from "../../host/files/text-file.ts";
import type { Fate } from "../../host/probe/probe.ts";
import { isWeaveTable, placeText, type RulePlace } from "../../host/probe/trace.ts";

/** A firewall exception that lets some packets pass, written in the syntax of each supported firewall. */
export interface Opening {
  /** The match expressions of an nftables rule, without the verdict. */
  readonly nft: string;
  readonly iptables: string;
  /** Arguments of `ufw`. */
  readonly ufw: string;
  /**
   * Arguments of `ufw` that insert the exception before the user's rules. They are more specific than those in `ufw`,
   * because ufw refuses to insert a rule whose matches equal those of an existing rule.
   */
  readonly ufwFirst: string;
  /** The arguments of each `firewall-cmd --permanent`; absent where zones do not apply. */
  readonly firewalld?: readonly string[];
}

export type Obstacle = Exclude<Fate, { readonly kind: "passed" }>;

/**
 * Whether a probe was lost, or dropped by another program's rule. Weave's own rules, such as policies, drop on purpose.
 */
export function isObstacle(fate: Fate | undefined): fate is Obstacle {
  return fate?.kind === "lost" || (fate?.kind === "dropped" && !isWeaveTable(fate.by));
}

/** @example "dropped by the policy of ip filter INPUT (ufw)" */
export function obstacleText(obstacle: Obstacle): string {
  if (obstacle.kind === "dropped") return `dropped by ${placeText(obstacle.by)}${isUfws(obstacle.by) ? " (ufw)" : ""}`;
  if (obstacle.at === "start") return "lost before reaching the firewall";
  if (obstacle.at === "routing") return "lost during routing";
  return `dropped in ${obstacle.at.toUpperCase()} outside nftables, probably by iptables-legacy`;
}

const lasting = " (also add it to the host's saved rules)";

/** Returns the command that removes the obstacle. `address` is an address of the probe, and selects IPv4 or IPv6. */
export function remedyFor(obstacle: Obstacle, address: string, opening: Opening): string {
  const iptables = familyOf(address) === "IPv4" ? "iptables" : "ip6tables";
  if (obstacle.kind === "dropped") return remedyAt(obstacle.by, iptables, opening);
  const { at } = obstacle;
  if (at === "start")
    return "check that the interface is up and has no filter: ip link; tc filter show dev NAME ingress";
  if (at === "routing") return `check the routes, and that the interfaces are up: ip rule; ip route get ${address}`;
  if (at === "prerouting" || at === "postrouting") return `find the rule with ${iptables}-legacy-save -c and delete it`;
  const ufw = isUfwEnabled() ? `ufw ${opening.ufwFirst}; if ufw does not manage the rule: ` : "";
  return `${ufw}${iptables}-legacy -I ${at.toUpperCase()} ${opening.iptables} -j ACCEPT${lasting}`;
}

function remedyAt(place: RulePlace, iptables: string, opening: Opening): string {
  const { table, chain, handle } = place;
  if (isUfws(place)) return `ufw ${chain.includes("-user-") ? opening.ufwFirst : opening.ufw}`;
  if (table.name === "firewalld") return firewalldRemedy(chain, opening);
  if (table.name === "firewalld_policy_drop") return "firewall-cmd --panic-off";
  const where = `${table.family} ${table.name} ${chain}`;
  // Suggest deleting the rule, because an exception would not match. The exceptions name bridges as interfaces, but
  // rules of the nftables family `bridge` see the bridges' ports.
  if (table.family === "bridge" && handle !== undefined) return `nft delete rule ${where} handle ${handle}`;
  // Change a table of iptables only with iptables, which refuses to use a table to which nft has added rules.
  const isOfIptables =
    table.family !== "inet" && ["filter", "mangle", "raw"].includes(table.name) && /^[A-Z]/.test(chain);
  return isOfIptables
    ? `${iptables} -t ${table.name} -I ${chain} ${opening.iptables} -j ACCEPT${lasting}`
    : `nft insert rule ${where} ${opening.nft} accept${lasting}`;
}

function firewalldRemedy(chain: string, { firewalld }: Opening): string {
  // firewalld's IPv6 reverse-path filter also sees bridged frames, and no zone is exempt from it. It drops packets
  // whose source has no route, and the router adds routes only for the mesh's addresses. So the filter must be off.
  if (chain === "filter_PREROUTING")
    return "sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf && firewall-cmd --reload (this disables firewalld's IPv6 source address check)";
  if (firewalld === undefined || /_(deny|pre)$/.test(chain))
    return "remove the rich rule or policy; to find it, run firewall-cmd --list-all-zones and firewall-cmd --list-all-policies";
  const zone = /^filter_IN_([\w-]+)$/.exec(chain)?.[1];
  const inZone = (words: string) =>
    zone === undefined || words.startsWith("--zone") ? words : `--zone=${zone} ${words}`;
  return firewalldCommand(firewalld.map(inZone));
}

export function firewalldCommand(changes: readonly string[]): string {
  return [...changes.map((words) => `firewall-cmd --permanent ${words}`), "firewall-cmd --reload"].join(" && ");
}

/**
 * Returns the `firewall-cmd` arguments that let other zones forward to the mesh. The router cannot apply them itself,
 * because the necessary reload discards the user's runtime rules.
 */
export function firewalldIngress(range: Cidr): readonly string[] {
  const rule = `rule family=ipv4 destination address=${formatCidr(range)} accept`;
  const parts = ["--add-ingress-zone=ANY", "--add-egress-zone=ANY", `--add-rich-rule='${rule}'`];
  return ["--new-policy=to-weave", ...parts.map((part) => `--policy=to-weave ${part}`)];
}

/**
 * Whether a rule belongs to ufw, which has its own chains and also sets the chain policies of iptables.
 * The `ufw-before-*` chains do not count, because they run before any rule that the user can add with ufw.
 */
function isUfws({ table, chain, handle }: RulePlace): boolean {
  const isPolicy = handle === undefined && table.name === "filter" && /^[A-Z]+$/.test(chain);
  return /^ufw6?-(?!before)/.test(chain) || (isPolicy && isUfwEnabled());
}

function isUfwEnabled(): boolean {
  return /^ENABLED=yes/m.test(readText("/etc/ufw/ufw.conf") ?? "");
}
