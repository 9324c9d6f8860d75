/** Names the firewall rule that stopped a probe, and the command that lets such packets pass. */

import { type Cidr, formatCidr } from "../../base/address.ts";
import { familyOf } from "../../base/ip.ts";
import type { Fate } from "../../host/probe/probe.ts";
import { isWeaves, placeText, type RulePlace } from "../../host/probe/trace.ts";
import { readText } from "../../host/text-file.ts";

/** An exception for some packets, in the language of each firewall. */
export interface Opening {
  /** Matches. */
  readonly nft: string;
  readonly iptables: string;
  /** Arguments of `ufw`. */
  readonly ufw: string;
  /** The same in front of the user's rules. It is more specific, because ufw does not insert a rule whose matches it has already. */
  readonly ufwFirst: string;
  /** The arguments of each `firewall-cmd --permanent`; absent where zones do not apply. */
  readonly firewalld?: readonly string[];
}

export type Obstacle = Exclude<Fate, { readonly kind: "passed" }>;

/** Weave's own rules, such as those of a network policy, drop on purpose. */
export function isObstacle(fate: Fate | undefined): fate is Obstacle {
  return fate?.kind === "lost" || (fate?.kind === "dropped" && !isWeaves(fate.by));
}

/** @example "dropped by the policy of ip filter INPUT (ufw)" */
export function obstacleText(obstacle: Obstacle): string {
  if (obstacle.kind === "dropped") return `dropped by ${placeText(obstacle.by)}${isUfws(obstacle.by) ? " (ufw)" : ""}`;
  if (obstacle.at === "start") return "lost before the firewall";
  if (obstacle.at === "routing") return "lost where the kernel routes it";
  return `dropped in ${obstacle.at.toUpperCase()} outside nftables, probably by iptables-legacy`;
}

const lasting = " (add it to the host's saved rules too)";

/** `address`: one of the probe's, for its family. */
export function remedyFor(obstacle: Obstacle, address: string, opening: Opening): string {
  const iptables = familyOf(address) === "IPv4" ? "iptables" : "ip6tables";
  if (obstacle.kind === "dropped") return remedyAt(obstacle.by, iptables, opening);
  const { at } = obstacle;
  if (at === "start")
    return "check that the interface is up and has no filter: ip link; tc filter show dev NAME ingress";
  if (at === "routing") return `check the routes, and that the interfaces are up: ip rule; ip route get ${address}`;
  if (at === "prerouting" || at === "postrouting")
    return `find the rule with ${iptables}-legacy-save -c, and delete it`;
  const ufw = isUfwEnabled() ? `ufw ${opening.ufwFirst}; if the rule is not ufw's: ` : "";
  return `${ufw}${iptables}-legacy -I ${at.toUpperCase()} ${opening.iptables} -j ACCEPT${lasting}`;
}

function remedyAt(place: RulePlace, iptables: string, opening: Opening): string {
  const { table, chain, handle } = place;
  if (isUfws(place)) return `ufw ${chain.includes("-user-") ? opening.ufwFirst : opening.ufw}`;
  if (table.name === "firewalld") return firewalldRemedy(chain, opening);
  if (table.name === "firewalld_policy_drop") return "firewall-cmd --panic-off";
  const where = `${table.family} ${table.name} ${chain}`;
  // The matches of an opening name bridges, and this family sees their ports.
  if (table.family === "bridge" && handle !== undefined) return `nft delete rule ${where} handle ${handle}`;
  // iptables refuses a table to which nft has added rules.
  const isOfIptables =
    table.family !== "inet" && ["filter", "mangle", "raw"].includes(table.name) && /^[A-Z]/.test(chain);
  return isOfIptables
    ? `${iptables} -t ${table.name} -I ${chain} ${opening.iptables} -j ACCEPT${lasting}`
    : `nft insert rule ${where} ${opening.nft} accept${lasting}`;
}

function firewalldRemedy(chain: string, { firewalld }: Opening): string {
  // Its reverse-path filter also sees bridged frames, and no zone is exempt. The router adds routes only for the mesh's addresses.
  if (chain === "filter_PREROUTING")
    return "sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf && firewall-cmd --reload (this turns off its check of IPv6 source addresses)";
  if (firewalld === undefined || /_(deny|pre)$/.test(chain))
    return "remove the rich rule or policy: firewall-cmd --list-all-zones and --list-all-policies show them";
  const zone = /^filter_IN_([\w-]+)$/.exec(chain)?.[1];
  const inZone = (words: string) =>
    zone === undefined || words.startsWith("--zone") ? words : `--zone=${zone} ${words}`;
  return firewalldCommand(firewalld.map(inZone));
}

export function firewalldCommand(changes: readonly string[]): string {
  return [...changes.map((words) => `firewall-cmd --permanent ${words}`), "firewall-cmd --reload"].join(" && ");
}

/** Lets other zones forward to the mesh. The router cannot do this itself: the reload discards the user's runtime rules. */
export function firewalldIngress(range: Cidr): readonly string[] {
  const rule = `rule family=ipv4 destination address=${formatCidr(range)} accept`;
  const parts = ["--add-ingress-zone=ANY", "--add-egress-zone=ANY", `--add-rich-rule='${rule}'`];
  return ["--new-policy=to-weave", ...parts.map((part) => `--policy=to-weave ${part}`)];
}

/** ufw has chains of its own, and sets the policies of iptables. Its chains `before` come before all rules of the user. */
function isUfws({ table, chain, handle }: RulePlace): boolean {
  const isPolicy = handle === undefined && table.name === "filter" && /^[A-Z]+$/.test(chain);
  return /^ufw6?-(?!before)/.test(chain) || (isPolicy && isUfwEnabled());
}

function isUfwEnabled(): boolean {
  return /^ENABLED=yes/m.test(readText("/etc/ufw/ufw.conf") ?? "");
}
