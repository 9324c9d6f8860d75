/**
 * The rules that do not depend on policies. Every packet between a pod and another end passes the host's forward hook once,
 * bridged frames by br_netfilter. Packets between the host itself and its pods pass the input and output hooks instead. Kubernetes
 * allows them, unless a ClusterNetworkPolicy denies a pod its own node. Outside Kubernetes they are judged like all others.
 *
 * Verdicts are about connections: their initiator, responder and port, as connection tracking knows them after NAT (`ct original
 * saddr`, `ct reply saddr`). So replies need no rule of their own, and a Service's address is judged by the pod behind it.
 */
import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { linkLocalAddress } from "../../../host/bridge.ts";
import { anyBridge, clientDevice, egressBridge } from "../../../host/network-devices.ts";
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
import { addressOf, version } from "../objects/ip.ts";
import type { Direction } from "../objects/policy.ts";
import type { Chain, RuleGroup, Table } from "./rule-set.ts";

/**
 * Where the kernel sends packets to the rules, behind the translation of addresses and before others' filters. There is one for both
 * copies, and its one rule leads to `start` in one of them.
 */
export const entry = "forward";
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

/**
 * Two of the kernel's 128 labels for connections. When the mesh's policies have changed, the router sets `older` on the connections
 * of all subjects and clears `allowed` (`established.ts`). The rules set `allowed` once they have judged such a connection again.
 */
export const connectionLabels = { older: 104, allowed: 105 } as const;

/** Linux gives clients the ports from this one on. */
export const firstClientPort = 32_768;

/**
 * A forbidden connection keeps its entry in connection tracking, so each of its packets comes here, whichever end sends it. An ICMP
 * error (`related`) must not come here: its protocol is not the connection's, so it could get the connection allowed.
 */
const whenOlder: Rule = [
  hasLabel(connectionLabels.older),
  lacksLabel(connectionLabels.allowed),
  match("ct state", "==", "established"),
  goto("older"),
];

/**
 * If a TCP connection has lost its entry, the kernel takes the sender of the next segment for the client. A forbidden connection would
 * then continue as one in the other direction. So a segment that looks like a server's waits until the client has sent one.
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
  match([addressOf("client", family), addressOf("server", family)], "==", set(`selves${version[family]}`)),
  accept,
]);

const meshChains: readonly (readonly [string, Chain])[] = [
  ["older", [...toItself, [jump("egress")], [jump("ingress")], [labelConnection(connectionLabels.allowed), accept]]],
  ["reversed", reversed],
];

const alwaysAccepted: Chain = [
  [match("ct state", "==", ["established", "related"]), accept],
  [match("icmpv6 type", "==", neighbourDiscovery), accept],
  // Without its reports a pod gets no multicast that a policy allows.
  [match("meta l4proto", "==", "igmp"), match("ip daddr", "==", "224.0.0.0/4"), accept],
];

/** A cluster has only `alwaysAccepted`: there established connections continue, even if a new policy forbids them. */
const meshOpening: Chain = [whenOlder, ...alwaysAccepted, whenReversed];

export const resolverPort = 53;

/** Docker's resolver asks some servers from inside the container. No egress rule applies to that, but the server's ingress rules do. */
const resolverQueries: Chain = ipFamilies.map((family) => [
  match("meta l4proto", "==", ["tcp", "udp"]),
  match("ct original proto-dst", "==", resolverPort),
  match(
    [addressOf("client", family), family === "IPv4" ? "ct original ip daddr" : "ct original ip6 daddr"],
    "==",
    set(`resolvers${version[family]}`),
  ),
  { verdict: "return" },
]);

/**
 * `judgesHost`: as in `Cluster`.
 *
 * They lead to the chains `egress_peers` and `ingress_peers`, which judge new connections of subjects (`direction-rules.ts`).
 */
export function frameOf(judgesHost: boolean): RuleGroup {
  const subjects = (direction: Direction, subject: "client" | "server"): readonly [string, Chain] => [
    direction,
    [
      ...(judgesHost && direction === "egress" ? resolverQueries : []),
      ...ipFamilies.map((family) => [
        match(addressOf(subject, family), "==", set(`${direction}_subjects${version[family]}`)),
        goto(`${direction}_peers`),
      ]),
    ],
  ];
  const unlessEgressAddress = (field: `${"ip" | "ip6"} ${"saddr" | "daddr"}`) =>
    judgesHost ? [match(field, "!=", set(field.startsWith("ip6") ? "docker_egress6" : "docker_egress4"))] : [];
  const chains: RuleGroup["chains"] = [
    [
      start,
      [
        ...(judgesHost ? meshOpening : alwaysAccepted),
        // The packet returns as one of the anonymous client, and is judged then.
        ...(judgesHost ? [] : [[match("oifname", "==", clientDevice), accept]]),
        [match("iifname", "!=", anyBridge), jump("outside")],
        [match("ct state", "==", ["invalid", "untracked"]), goto("unknown")],
        ...toItself,
        [jump("egress")],
        [jump("ingress")],
      ],
    ],
    // A pod's packets pass its bridge. A forged one elsewhere would begin a connection whose "replies" no rule checks.
    // Docker's egress interface has a guard of its own against that.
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
    [unmatched.egress, [[...(judgesHost ? [] : [match("meta oif", "!=", 0)]), goto("denied_egress")]]],
    ["denied_egress", [[drop("policy_egress")]]],
    ["denied_ingress", [[drop("policy_ingress")]]],
    ...(judgesHost ? meshChains : []),
  ];
  return { chains };
}

/** Judges connections to a Kubernetes node itself. `senders`: the addresses of pods that have a Deny rule for egress. */
export function toNodeOf(senders: (family: IpFamily) => Table): RuleGroup {
  const judged = ipFamilies.map((family) => [
    match(addressOf("client", family), "==", set(`${toHost}${version[family]}`)),
    goto("egress_peers"),
  ]);
  return {
    tables: ipFamilies.map((family) => [`${toHost}${version[family]}`, senders(family)] as const),
    chains: [[toHost, [...alwaysAccepted, ...judged]]],
  };
}

const isNotBy = (field: "iifname" | "oifname") => [anyBridge, egressBridge].map((name) => match(field, "!=", name));

/** Judges connections to any other host itself, and so to its `docker-proxy`. */
export const toHostRules: RuleGroup = {
  chains: [
    [
      toHost,
      [
        [...isNotBy("iifname"), accept],
        ...meshOpening,
        // The DNS server. spoof-rules.ts has dropped all other packets for this address.
        [match("ip daddr", "==", linkLocalAddress), accept],
        [match("ct state", "==", ["invalid", "untracked"]), goto("unknown")],
        [goto("egress")],
      ],
    ],
  ],
};

/** Judges the host's connections to its own pods. For a published port this hook still sees `lo`, the interface of the first route. */
export const fromHostRules: RuleGroup = {
  chains: [
    [fromHost, [[...isNotBy("oifname"), match("oifname", "!=", "lo"), accept], ...meshOpening, [goto("ingress")]]],
  ],
};
