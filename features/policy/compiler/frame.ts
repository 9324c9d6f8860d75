/**
 * The rules that do not depend on policies. Every packet between a pod and another end passes the host's forward hook once,
 * bridged frames by br_netfilter. Packets between the host itself and its pods do not, and NetworkPolicy always allows them. But
 * a ClusterNetworkPolicy can deny a pod its own node: only then there are rules in the input hook, too. Outside Kubernetes
 * the output hook judges the host's connections to its pods.
 *
 * Verdicts are about connections: their initiator, responder and port, as connection tracking knows them after NAT (`ct original
 * saddr`, `ct reply saddr`). So replies need no rule of their own, and a Service's address is judged by the pod behind it.
 */
import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { anyBridge } from "../../../host/network-devices.ts";
import {
  accept,
  counterNamed,
  drop,
  goto,
  jump,
  limitPerSecond,
  log,
  match,
  set,
} from "../../../host/nftables/rules.ts";
import type { Hook } from "../../../host/nftables/transaction.ts";
import { addressOf, version } from "../objects/ip.ts";
import type { Direction } from "../objects/policy.ts";
import type { Chain, RuleGroup, Table } from "./rule-set.ts";

/** The nfnetlink_log group that receives a sample of the dropped packets. */
export const dropGroup = 6783;

/**
 * Where the kernel sends packets to the rules, behind the translation of addresses and before others' filters. There is one for both
 * copies, and its one rule leads to `start` in one of them.
 */
export const entry = "forward";
export const entryHook: Hook = { type: "filter", hook: "forward", priority: -10 };
export const start = "start";
/** Packets to and from the host itself. Each is the name of a chain and of its rule group. */
export const toHost = "to_host";
export const fromHost = "from_host";
/** Their base chains, which have the names of their hooks and exist only with their group. */
export const hostEntries = [
  { hook: "input", group: toHost },
  { hook: "output", group: fromHost },
] as const;

/** The chain for connections on which no rule decides. */
export const unmatched = { egress: "unmatched_egress", ingress: "denied_ingress" } as const;

/** Neighbour discovery and MLD, which IPv6 needs and connection tracking does not track. */
const neighbourDiscovery = [
  "nd-neighbor-solicit",
  "nd-neighbor-advert",
  "nd-router-solicit",
  "nd-router-advert",
  "nd-redirect",
  "mld-listener-query",
  "mld-listener-report",
  "mld-listener-done",
  "mld2-listener-report",
];

/** Established connections continue, even if a new policy forbids them. */
const alwaysAccepted: Chain = [
  [match("ct state", "==", ["established", "related"]), accept],
  [match("icmpv6 type", "==", neighbourDiscovery), accept],
  // Without its reports a pod gets no multicast that a policy allows.
  [match("meta l4proto", "==", "igmp"), match("ip daddr", "==", "224.0.0.0/4"), accept],
];

/**
 * `isLogging`: the kernel can log packets to programs; where it cannot it refuses such rules.
 *
 * They lead to the chains `egress_peers` and `ingress_peers`, which judge new connections of subjects (`direction-rules.ts`).
 */
export function frameOf(isLogging: boolean): RuleGroup {
  const denied = (direction: Direction): readonly [string, Chain] => {
    const sample = [limitPerSecond({ packets: 20, burst: 40 }), log(direction, dropGroup, 128)];
    return [`denied_${direction}`, [...(isLogging ? [sample] : []), [counterNamed(`denied_${direction}`), drop]]];
  };
  const subjects = (direction: Direction, subject: "client" | "server"): readonly [string, Chain] => [
    direction,
    ipFamilies.map((family) => [
      match(addressOf(subject, family), "==", set(`${direction}_subjects${version[family]}`)),
      goto(`${direction}_peers`),
    ]),
  ];
  const chains: RuleGroup["chains"] = [
    [
      start,
      [
        ...alwaysAccepted,
        [match("iifname", "!=", anyBridge), jump("outside")],
        [match("ct state", "==", ["invalid", "untracked"]), goto("unknown")],
        // A pod may always reach itself, also by a Service.
        ...ipFamilies.map((family) => [
          match([addressOf("client", family), addressOf("server", family)], "==", set(`selves${version[family]}`)),
          accept,
        ]),
        [jump("egress")],
        [jump("ingress")],
      ],
    ],
    // A pod's packets pass its bridge. A forged one elsewhere would begin a connection whose "replies" no rule checks.
    [
      "outside",
      [
        [match("ip saddr", "==", set("ingress_subjects4")), drop],
        [match("ip6 saddr", "==", set("ingress_subjects6")), drop],
        [match("oifname", "!=", anyBridge), match("ip daddr", "==", set("egress_subjects4")), drop],
        [match("oifname", "!=", anyBridge), match("ip6 daddr", "==", set("egress_subjects6")), drop],
      ],
    ],
    // Untracked packets: their initiator is unknown.
    [
      "unknown",
      [
        [match("ip saddr", "==", set("egress_subjects4")), goto("denied_egress")],
        [match("ip6 saddr", "==", set("egress_subjects6")), goto("denied_egress")],
        [match("ip daddr", "==", set("ingress_subjects4")), goto("denied_ingress")],
        [match("ip6 daddr", "==", set("ingress_subjects6")), goto("denied_ingress")],
      ],
    ],
    subjects("egress", "client"),
    subjects("ingress", "server"),
    // A packet to the host itself has no outgoing interface.
    [unmatched.egress, [[match("meta oif", "!=", 0), goto("denied_egress")]]],
    denied("egress"),
    denied("ingress"),
  ];
  return { counters: ["denied_egress", "denied_ingress"], chains };
}

/** Judges connections to the host itself. `senders`: the addresses of pods that have a Deny rule for egress. */
export function toHostOf(senders: (family: IpFamily) => Table): RuleGroup {
  const judged = ipFamilies.map((family) => [
    match(addressOf("client", family), "==", set(`${toHost}${version[family]}`)),
    goto("egress_peers"),
  ]);
  return {
    tables: ipFamilies.map((family) => [`${toHost}${version[family]}`, senders(family)] as const),
    chains: [[toHost, [...alwaysAccepted, ...judged]]],
  };
}

/** Judges the host's connections to its own pods. */
export const fromHostRules: RuleGroup = {
  chains: [[fromHost, [[match("oifname", "!=", anyBridge), accept], ...alwaysAccepted, [goto("ingress")]]]],
};
