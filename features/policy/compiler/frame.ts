/**
 * The fixed nftables rules that do not depend on policies. Every packet between a pod and another end passes the host's
 * forward hook once; bridged frames get there through br_netfilter. Packets between the host itself and its pods pass
 * the input and output hooks instead. Kubernetes allows these packets, unless a ClusterNetworkPolicy denies a pod its
 * own node. Outside Kubernetes, policies apply to them as to all other packets.
 *
 * Verdicts are about connections: their initiator, responder and port, as connection tracking knows them after NAT (`ct
 * original saddr`, `ct reply saddr`). So replies need no rule of their own, and a Service's address is judged by the
 * pod behind it.
 */
import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { anyBridge, clientDevice, egressBridge } from "../../../host/devices/network-devices.ts";
import {
  accept,
  drop,
  goto,
  hasLabel,
  jump,
  labelConnection,
  lacksLabel,
  match,
  type Rule,
  set,
} from "../../../host/nftables/rules.ts";
import { addressOf, setSuffixes } from "../objects/ip.ts";
import type { Direction } from "../objects/policy.ts";
import type { Chain, PolicySet, RuleGroup } from "./rule-set.ts";

/**
 * The base chain at which packets enter the policy rules, after destination NAT and before other programs' filters. The
 * table has two copies of the rules (`rule-set.ts`), and this chain's only rule goes to `start` in the active copy.
 */
export const entry = "forward";
export const start = "start";
/** The names of the chains, and of their rule groups, for packets to and from the host itself. */
export const toHost = "to_host";
export const fromHost = "from_host";
/**
 * The base chains for packets to and from the host. Each is named after its hook, and exists only while the rule set
 * contains the rule group `group`.
 */
export const hostEntries = [
  { hook: "input", group: toHost },
  { hook: "output", group: fromHost },
] as const;

/** For each direction, the name of the chain that gets the connections on which no policy rule decides. */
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

/**
 * The bit numbers of three of the kernel's 128 conntrack labels. After a change of the mesh's policies, the router sets
 * `older` and clears `allowed` on the connections of the affected containers (`established.ts`). The rules set
 * `allowed` again once they have checked the connection against the new policies. They set `reset` in `firstReset`.
 */
export const connectionLabels = { older: 104, allowed: 105, reset: 106 } as const;

/** The start of Linux's default range of ephemeral ports, from which clients get their source ports. */
export const firstClientPort = 32_768;

/**
 * Checks an established connection again after a change of policies. A forbidden connection keeps its conntrack entry,
 * so each of its packets matches this rule, whichever end sends it. An ICMP error (`related`) must not match: its
 * protocol differs from the connection's, so it could get the connection allowed.
 */
const whenOlder: Rule = [
  hasLabel(connectionLabels.older),
  lacksLabel(connectionLabels.allowed),
  match("ct state", "==", "established"),
  goto("older"),
];

/**
 * If a TCP connection has lost its conntrack entry, the kernel takes the sender of the next segment for the client. A
 * forbidden connection would then continue as a connection in the other direction. So a segment whose ports suggest
 * that a server sent it is dropped until the client has sent a segment.
 */
const whenReversed: Rule = [
  match("tcp flags", "!=", "syn"),
  match("th sport", "<", firstClientPort),
  match("th dport", ">=", firstClientPort),
  jump("reversed"),
];

const reversed: Chain = [
  [match("ip saddr", "==", set("ingress_subjects4")), goto("denied_ingress")],
  [match("ip6 saddr", "==", set("ingress_subjects6")), goto("denied_ingress")],
  [match("ip daddr", "==", set("egress_subjects4")), goto("denied_egress")],
  [match("ip6 daddr", "==", set("egress_subjects6")), goto("denied_egress")],
];

/** A pod may always reach itself, also by a Service. */
const toItself: Chain = ipFamilies.map((family) => [
  match([addressOf("client", family), addressOf("server", family)], "==", set(`selves${setSuffixes[family]}`)),
  accept,
]);

/**
 * Accepts one TCP reset of a connection that awaits its check. A connection that has been idle since an earlier change
 * still lacks `allowed`, so the reset with which the router ends it would be dropped. Further resets are checked like
 * any packet, because a container with a raw socket could carry data in them.
 */
const firstReset: Rule = [
  match("tcp flags", "==", "rst"),
  lacksLabel(connectionLabels.reset),
  labelConnection(connectionLabels.reset),
  accept,
];

const older: Chain = [
  firstReset,
  ...toItself,
  [jump("egress")],
  [jump("ingress")],
  [labelConnection(connectionLabels.allowed), accept],
];

const meshChains: readonly (readonly [string, Chain])[] = [
  ["older", older],
  ["reversed", reversed],
];

/**
 * Accepts neighbour discovery and MLD only if the host has not routed the packet. Linux routes these ICMPv6 types like
 * any others, so they could carry data to or from the internet. Routing lowers the hop limit (RFC 4861, 7.1).
 */
const onLink: Chain = [
  [match("ip6 hoplimit", "==", 255), accept],
  [match("ip6 daddr", "==", "ff00::/8"), accept],
];

const alwaysAccepted: Chain = [
  [match("ct state", "==", ["established", "related"]), accept],
  [match("icmpv6 type", "==", neighbourDiscovery), jump("on_link")],
  // Accept IGMP. Without its membership reports a pod would not receive even the multicast that a policy allows.
  [match("meta l4proto", "==", "igmp"), match("ip daddr", "==", "224.0.0.0/4"), accept],
];

/**
 * The first rules for containers outside Kubernetes, which also check established connections after a change. A cluster
 * uses only `alwaysAccepted`, because there established connections continue even if a new policy forbids them.
 */
const meshOpening: Chain = [whenOlder, ...alwaysAccepted, whenReversed];

export const resolverPort = 53;

/**
 * Exempts the queries that Docker's resolver sends to its upstream servers from inside the container. Egress rules do
 * not apply to these queries, but the DNS server's ingress rules do.
 */
const resolverQueries: Chain = ipFamilies.map((family) => [
  match("meta l4proto", "==", ["tcp", "udp"]),
  match("ct original proto-dst", "==", resolverPort),
  match(
    [addressOf("client", family), family === "IPv4" ? "ct original ip daddr" : "ct original ip6 daddr"],
    "==",
    set(`resolvers${setSuffixes[family]}`),
  ),
  { verdict: "return" },
]);

/**
 * Builds the fixed chains. They lead to the chains `egress_peers` and `ingress_peers`, which decide on the new
 * connections of selected pods (`direction-rules.ts`).
 * @param appliesToHost whether policies also apply to traffic with the host itself, as they do outside Kubernetes
 */
export function buildFrame(appliesToHost: boolean): RuleGroup {
  const subjects = (direction: Direction, subject: "client" | "server"): readonly [string, Chain] => [
    direction,
    [
      ...(appliesToHost && direction === "egress" ? resolverQueries : []),
      ...ipFamilies.map((family) => [
        match(addressOf(subject, family), "==", set(`${direction}_subjects${setSuffixes[family]}`)),
        goto(`${direction}_peers`),
      ]),
    ],
  ];
  const unlessEgressAddress = (field: `${"ip" | "ip6"} ${"saddr" | "daddr"}`) =>
    appliesToHost ? [match(field, "!=", set(field.startsWith("ip6") ? "docker_egress6" : "docker_egress4"))] : [];
  const chains: RuleGroup["chains"] = [
    [
      start,
      [
        ...(appliesToHost ? meshOpening : alwaysAccepted),
        // A packet to `clientDevice` passes here again with a new source (anonymous-client.ts), and is checked then.
        ...(appliesToHost ? [] : [[match("oifname", "==", clientDevice), accept]]),
        [match("iifname", "!=", anyBridge), jump("outside")],
        [match("ct state", "==", ["invalid", "untracked"]), goto("unknown")],
        ...toItself,
        [jump("egress")],
        [jump("ingress")],
      ],
    ],
    // Drops packets with a pod's address that do not come from its bridge. Such a forgery would create a connection
    // whose "replies" no rule checks. Addresses on Docker's egress interface are exempt: it has its own guard.
    [
      "outside",
      [
        [match("ip saddr", "==", set("ingress_subjects4")), ...unlessEgressAddress("ip saddr"), drop("forged_source")],
        [
          match("ip6 saddr", "==", set("ingress_subjects6")),
          ...unlessEgressAddress("ip6 saddr"),
          drop("forged_source"),
        ],
        [
          match("oifname", "!=", anyBridge),
          match("ip daddr", "==", set("egress_subjects4")),
          ...unlessEgressAddress("ip daddr"),
          drop("forged_source"),
        ],
        [
          match("oifname", "!=", anyBridge),
          match("ip6 daddr", "==", set("egress_subjects6")),
          ...unlessEgressAddress("ip6 daddr"),
          drop("forged_source"),
        ],
      ],
    ],
    // Invalid and untracked packets have no known initiator, so they are denied if either end is subject to a policy.
    [
      "unknown",
      [
        [match("ip saddr", "==", set("egress_subjects4")), goto("denied_egress")],
        [match("ip6 saddr", "==", set("egress_subjects6")), goto("denied_egress")],
        [match("ip daddr", "==", set("ingress_subjects4")), goto("denied_ingress")],
        [match("ip6 daddr", "==", set("ingress_subjects6")), goto("denied_ingress")],
      ],
    ],
    ["on_link", onLink],
    subjects("egress", "client"),
    subjects("ingress", "server"),
    // In Kubernetes, an unmatched packet to the node itself is not denied. It is recognized by having no outgoing
    // interface.
    [unmatched.egress, [[...(appliesToHost ? [] : [match("meta oif", "!=", 0)]), goto("denied_egress")]]],
    ["denied_egress", [[drop("policy_egress")]]],
    ["denied_ingress", [[drop("policy_ingress")]]],
    ...(appliesToHost ? meshChains : []),
  ];
  return { chains };
}

/**
 * Builds the rules for connections from pods to their own Kubernetes node.
 * @param senders returns the set of the addresses of pods that have a Deny rule for egress
 */
export function buildToNodeRules(senders: (family: IpFamily) => PolicySet): RuleGroup {
  const classified = ipFamilies.map((family) => [
    match(addressOf("client", family), "==", set(`${toHost}${setSuffixes[family]}`)),
    goto("egress_peers"),
  ]);
  return {
    tables: ipFamilies.map((family) => [`${toHost}${setSuffixes[family]}`, senders(family)] as const),
    chains: [[toHost, [...alwaysAccepted, ...classified]]],
  };
}

const isNotBy = (field: "iifname" | "oifname") => [anyBridge, egressBridge].map((name) => match(field, "!=", name));

/** The rules for connections from containers to a host outside Kubernetes, which includes the host's `docker-proxy`. */
export const toHostRules: RuleGroup = {
  chains: [
    [
      toHost,
      [
        [...isNotBy("iifname"), accept],
        ...meshOpening,
        // Accept queries to weave's DNS server. spoof-rules.ts has dropped all other packets to this address.
        [match("ip daddr", "==", linkLocalAddress), accept],
        [match("ct state", "==", ["invalid", "untracked"]), goto("unknown")],
        [goto("egress")],
      ],
    ],
  ],
};

/**
 * The rules for connections from the host to its own containers. `lo` is checked too, because for a published port the
 * output hook still sees the interface of the route before destination NAT.
 */
export const fromHostRules: RuleGroup = {
  chains: [
    [fromHost, [[...isNotBy("oifname"), match("oifname", "!=", "lo"), accept], ...meshOpening, [goto("ingress")]]],
  ],
};
