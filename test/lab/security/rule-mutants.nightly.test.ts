/**
 * Each rule that decides access, and each of its matches, is needed for a trial to pass
 * (docs/design/access-tests.md#rule-trials). A new survivor needs a trial in its module's folder `testing`, or an entry
 * here that says why no packet can tell the difference.
 */
import { existsSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { strangerSetUps } from "../../../datapath/flood-filter/testing/stranger-trials.ts";
import { fastPathSetUps } from "../../../datapath/kernel/testing/fast-path-trials.ts";
import { routedSetUps } from "../../../datapath/kernel/testing/routed-trials.ts";
import { allowlistSetUps } from "../../../features/allowlists/testing/allowlist-trials.ts";
import { dnsPortSetUps } from "../../../features/dns/testing/port-trials.ts";
import { sandboxSetUps } from "../../../features/dns/testing/sandbox-trials.ts";
import { dockerDnsSetUps } from "../../../features/docker/testing/dns-trials.ts";
import { swarmSetUp } from "../../../features/docker/testing/swarm-trials.ts";
import { gatewaySetUps } from "../../../features/host-access/testing/gateway-trials.ts";
import { ingressSetUps } from "../../../features/host-access/testing/ingress-trials.ts";
import { lanSetUps } from "../../../features/lan/testing/port-trials.ts";
import { reversePathSetUps } from "../../../features/networks/testing/reverse-path-trials.ts";
import { compiledSetUps } from "../../../features/policy/testing/compiled-trials.ts";
import { guardSetUps } from "../../../features/policy/testing/guard-trials.ts";
import { forwardingSetUps } from "../../../features/publish/testing/forwarding-trials.ts";
import { returnSetUps } from "../../../features/publish/testing/return-trials.ts";
import { translationSetUps } from "../../../features/services/testing/translation-trials.ts";
import { clientSetUps } from "../../../features/subnet-routes/testing/client-trials.ts";
import { routeSetUps } from "../../../features/subnet-routes/testing/route-trials.ts";
import { egressSetUps } from "../../../host/testing/egress-trials.ts";
import type { SetUp } from "../../../host/testing/packet-bench.ts";
import { RuleMutants } from "../../../host/testing/rule-mutants.ts";
import { sourceSetUp } from "../../../host/testing/source-trials.ts";
import { spoofSetUps } from "../../../host/testing/spoof-trials.ts";
import { ownPortSetUps } from "../../../router/testing/own-port-trials.ts";

interface Subject {
  readonly name: string;
  readonly setUps: readonly SetUp[];
  /** By the reason, patterns for the names of mutants that are harmless. */
  readonly harmless: Readonly<Record<string, readonly RegExp[]>>;
}

const needsFlood = "only a flood reaches this limit, and the bench sends single packets";
const acceptsOthers = "the rule then accepts only packets that no later rule drops";

const subjects: readonly Subject[] = [
  {
    name: "anti-spoofing",
    setUps: spoofSetUps,
    harmless: {
      "the rule only saves time: later rules accept the same packets (decision 0136)": [
        /^frame_source: \[(iifname vethwepl\* )?meta pkttype (other|host) .* senders4 .* accept\]$/,
        /^remote: \[ether type ip ip saddr != \S+ accept\]$/,
        /^switch_destination: \[oifname weave-\* iifname != weave-\* accept\]$/,
      ],
      "such an early rule has accepted the packets that would differ": [/^remote: ether type ip \[ip saddr \S+\] drop/],
      "the match only saves a look-up": [
        /^frame_source: \[iifname vethwepl\*\] meta pkttype other /,
        /^switch_destination: \[iifname weave-\*\] iifname weave-tap,/,
      ],
      "the only other port with such a name is the anonymous client's, which has trials of its own": [
        /^switch_destination: iifname weave-\* \[iifname weave-tap,\S+\] oifname /,
      ],
      "only frames on Docker's bridge differ, and the trials of egress interfaces have those": [
        /^switch_destination: \[oifname weave-\*\] iifname != weave-\* accept$/,
      ],
      "a match of a header's field implies the frame's type": [
        /\[ether type arp\] (iifname,)?arp [sd]addr /,
        /\[ether type ip\] ip [sd]addr /,
        /^sent6: \[ether type ip6\] frag /,
      ],
      "the rule only decides which of the dropped senders the router reports": [
        /^refused: .* change add,refused[46],/,
        /^addressed: \[arp saddr ip 0\.0\.0\.0 drop spoofed\]$/,
      ],
      [needsFlood]: [
        /^dns: .* drop dns_limited\]?$/,
        /^checked: \[meta pkttype broadcast,multicast\]? change update,storms,/,
        /^frame_source: \[meta pkttype host\] /,
      ],
    },
  },
  {
    name: "egress interfaces",
    setUps: egressSetUps,
    harmless: {
      "the match only saves a lookup: all ports in the set are veths": [/^source_check: \[iifname veth\*\] /],
      "the match only saves a lookup: an earlier stage has dropped this unicast": [
        /^switch_destination: \[meta pkttype != other\] /,
      ],
    },
  },
  {
    name: "the guards of policies",
    setUps: guardSetUps,
    harmless: {
      "the only later rule drops nothing but these groups": [
        /^(switch_access|frame_from_host): \[ip6 daddr ff02::1,\S+\] meta l4proto icmpv6 accept$/,
      ],
    },
  },
  {
    name: "announced routes",
    setUps: routeSetUps,
    harmless: {
      "another match of the rule implies this one": [/\[meta nfproto ipv4\] ct status dnat ct original ip daddr /],
      "an earlier rule has accepted the packets that were not translated": [
        /^forward_access: meta nfproto ipv4 \[ct status dnat\] /,
      ],
      "a packet for the host's own address is forwarded only after a translation": [
        /^snat_routes: .* \[ct status dnat\] ct original ip daddr exitAddresses /,
      ],
    },
  },
  {
    name: "LAN ports",
    setUps: lanSetUps,
    harmless: {
      "the rules before it admit or drop DHCP from other sources in the same way": [
        /^arriving: \[ip saddr 0\.0\.0\.0\] udp dport 67 /,
      ],
      "a MAC in this range is dropped on arrival, also if it is not in the set": [
        /^leaving: \[ether saddr \S+ change update,containers,/,
      ],
      "the router reads these sets to announce MACs after a handover; no rule does": [
        /^admitted: .* \[change delete,remotes,ether saddr\] /,
        /^leaving: \[change delete,devices,/,
      ],
      [needsFlood]: [
        /^admitted: .* drop storm\]?$/,
        /^admitted: \[(change update,devices,ether saddr|drop lan_full)\]/,
      ],
    },
  },
  {
    name: "the source check",
    setUps: [sourceSetUp(0, true), sourceSetUp(0, false)],
    harmless: {
      "since Linux 5.13 the reverse-path check passes these packets by itself": [
        /^for_all: \[ip6 saddr :: meta l4proto icmpv6 return\]$/,
      ],
      "the match only lets other traffic take the early exit": [
        /^input_access: \[iifname weave\*\] meta priority /,
        /^output_access: \[meta l4proto icmp(v6)?\] /,
      ],
      "the rule only saves time: later rules accept the same packets (decision 0136)": [
        /^source_check: \[iifname weave meta pkttype host .* accept\]$/,
      ],
    },
  },
  {
    name: "published ports",
    setUps: forwardingSetUps,
    harmless: {
      "without a container the packet is lost either way": [
        / \[(iifname != weave\*|fib saddr \. iif oif != 0)\] .*drop no_gateway$/,
      ],
      "a connection to the container that was first for a public address has been translated": [
        /\[ct status dnat\] .* takeSource ct original ip6? daddr$/,
      ],
      "another match of the rule implies this one": [
        /^dnat_ports: .* \[ip6 daddr 2000::,fe00::\] .* ip6 daddr 2000::\/3 /,
        // These addresses include no group, so the host has accepted the packet as its own.
        /^input_reject: .* ip6 daddr 2000::,fe00:: \[fib daddr type local\] /,
      ],
    },
  },
  { name: "Swarm's isolation", setUps: [swarmSetUp], harmless: {} },
  { name: "return routes", setUps: returnSetUps, harmless: {} },
  {
    name: "the ingress guard",
    setUps: ingressSetUps,
    harmless: {
      "the rule only saves time: later rules accept the same packets (decision 0136)": [
        /^input_access: \[iifname != weave\* (ip6? daddr != \S+ )+accept\]$/,
      ],
      "such an early rule has accepted the packets that would differ": [
        /^input_access: iifname != weave\* (ip6? saddr \S+|iifname wg0) \[ip6? daddr [^!]\S+\] /,
        /^input_access: \[iifname != weave\* accept\]$/,
        /^input_access: \[iifname weave\*\] ct state related jump errors$/,
      ],
      "another match of the rule implies this one": [
        /\[meta nfproto ipv[46]\] ct original ip6? daddr /,
        /\[iifname != weave\*\] iifname wg0 /,
        /ip daddr != 10\.32\.0\.0\/13 \[ip daddr != 10\.32\.255\.1\]/,
        // A packet for the host's own address is forwarded only after a translation.
        /^leaving: iifname \S+ \[ct status dnat\] meta nfproto ipv[46] ct original ip6? daddr [^,]+ accept$/,
        /^leaving: iifname weave \[ct status dnat\] .* proto-dst 30000,32767 accept$/,
        // Only the ports of our bridges give this priority, and no route to another plugin's pod leads through them.
        /^route_marks: \[iifname (!= )?weave\*\] /,
      ],
      "all packets that enter the mesh get this mark later": [
        /^forward_access: \[iifname weave\*\] oifname weave\* ct status dnat addToMark /,
        /^route_marks: iifname != weave\* \[ip6? saddr \S+\] /,
      ],
      "kube-proxy and Docker translate the ports of no other protocol": [
        / \[meta l4proto tcp,udp,sctp\] ct original proto-dst 30000,32767 accept$/,
      ],
      "an earlier rule drops these packets on a closed bridge, and a later one accepts them on an exposed bridge": [
        /^input_access: \[iifname weave\] ct status dnat .* proto-dst 30000,32767 accept$/,
      ],
      "where each gateway's bridge is exposed too, an earlier rule drops the same packets": [
        /^input_access: \[?iifname weave\* \[?meta mark & != 16\]? iifname != weave iifname != weavenet0007 drop not_exposed\]?$/,
      ],
    },
  },
  {
    name: "policies",
    setUps: compiledSetUps,
    harmless: {
      "the rule only counts": [/^rule_\w+: \[ct state new/],
      "the label only saves time: without it each packet of an allowed connection is judged": [
        /^older: \[labelConnection/,
      ],
      "the host's packets for groups, and its neighbour discovery, have no subject as their server": [
        /^from_host: \[(icmpv6 type|meta l4proto igmp)/,
      ],
      "the match only saves time: the host is open to a pod without a Deny rule": [
        /^to_host: \[ct original ip6? saddr to_host[46]\] /,
      ],
      "only SCTP to port 53 of the pod's own resolver differs, and not every kernel tracks its ports": [
        /^egress: \[meta l4proto tcp,udp\] ct original proto-dst 53 /,
      ],
    },
  },
  {
    name: "the fast path",
    setUps: fastPathSetUps,
    harmless: {
      [acceptsOthers]: [/^(input|output)_tunnels: .*\[(th dport 6784|meta l4proto udp)\] .* accept$/],
      "the gate drops the frame, which lacks its mark": [/^flips: \[drop local_only\]$/],
    },
  },
  {
    name: "routed mode",
    setUps: routedSetUps,
    harmless: {
      "the rule only counts": [/ counter sent\]?$/],
      [acceptsOthers]: [/^output_tunnels: .*\[(meta nfproto|meta l4proto|th dport) \w+\] .*tunnel_peers accept$/],
    },
  },
  {
    name: "the flood filter",
    setUps: strangerSetUps,
    harmless: {
      [acceptsOthers]: [/^(input_limit|sort): \[th dport 6783\] .* accept$/],
      "both chains test the port": [
        /^sort: \[th dport 6783\] meta l4proto udp goto budget$/,
        /^flood_limit: \[th dport \d+\] /,
      ],
      "packets on loopback skip this stage": [/^sort: \[th dport 6783 iifname lo accept\]$/],
    },
  },
  { name: "the router's ports", setUps: ownPortSetUps, harmless: {} },
  { name: "a gateway", setUps: gatewaySetUps, harmless: {} },
  {
    name: "the reverse path of IPv6",
    setUps: reversePathSetUps,
    harmless: {
      "the kernel resets only TCP, and drops the rest as the next rule does": [/\[meta l4proto tcp\] tcp reset /],
    },
  },
  { name: "the anonymous client", setUps: clientSetUps, harmless: {} },
  {
    name: "Docker's DNS",
    setUps: dockerDnsSetUps,
    harmless: {
      "another part of the rules is only for IPv4": [
        /\[meta nfproto ipv4\] iifname \S+ ip [sd]addr /,
        /^dnat_dns: .*\[meta nfproto ipv4\] /,
      ],
      "only dockerd's own queries reach these rules, and the bench has no control group": [
        /^output_(zone|dnat_dns): [^[]*\[(th|meta) .* cgroup /,
      ],
    },
  },
  {
    name: "the DNS server's ports",
    setUps: dnsPortSetUps,
    harmless: {
      "the match only keeps other protocols from a port that no socket of theirs has": [/\[meta l4proto tcp,udp\] /],
    },
  },
  {
    name: "allowlists",
    setUps: allowlistSetUps,
    harmless: {
      "the match lets other packets take the early exit": [
        /^forward_access: \[oifname \S+\] connectionLabel /,
        /^output_access: \[meta l4proto icmp(v6)?\] /,
      ],
      "the next rule rejects TCP too, and the bench does not tell its ICMP error from a reset": [
        /^rejected: .*ct status != dnat.* tcp reset/,
      ],
      "in a kernel without UDP-Lite only SCTP differs, which the bench does not send": existsSync("/proc/net/udplite")
        ? []
        : [/^job: .*\[meta l4proto tcp,udp\] ct original /],
      "a receiver ignores neighbour discovery with another hop limit, and no router forwards these sources": [
        /^sources: .*\[ip6 hoplimit 255\]/,
      ],
    },
  },
  { name: "DNS in a container", setUps: sandboxSetUps, harmless: {} },
  {
    name: "service addresses",
    setUps: translationSetUps,
    harmless: {
      "the next rule refuses TCP too, and the bench does not tell its ICMP error from a reset": [
        /^rejected: \[meta l4proto tcp tcp reset no_gateway\]$/,
      ],
    },
  },
];

describe.each(subjects)("$name", ({ setUps, harmless }) => {
  const mutants = new RuleMutants();

  test.each(setUps)("$name", (setUp) => mutants.try(setUp));

  test("only harmless mutants survive, and each exception is still needed", async ({ annotate }) => {
    const [survivors, patterns] = [mutants.survivors(), Object.values(harmless).flat()];
    await annotate(`${mutants.count} mutants, ${survivors.length} survivors`);
    expect(mutants.count).toBeGreaterThan(0);
    const unexplained = survivors.filter((name) => !patterns.some((pattern) => pattern.test(name)));
    const unused = patterns.filter((pattern) => !survivors.some((name) => pattern.test(name)));
    // The assertion's own message would shorten the lists.
    expect({ unexplained, unused }, [...unexplained, ...unused, ""].join("\n")).toEqual({
      unexplained: [],
      unused: [],
    });
  });
});
