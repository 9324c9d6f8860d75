/**
 * The nftables rules that tell a container at once that its allowlist denies a connection
 * (features/allowlists/README.md#rejecting). The module is pure.
 */
import { type IpFamily, ipFamilies } from "../../base/ip.ts";
import { anyBridge, egressBridge } from "../../host/devices/network-devices.ts";
import { type ChainSpec, chainsFrom } from "../../host/kernel/state.ts";
import {
  discard,
  drop,
  goto,
  match,
  type NamedSet,
  type Rule,
  refusePort,
  resetTcp,
  type SetReference,
  set,
  update,
} from "../../host/nftables/rules.ts";
import { addressType } from "../../host/nftables/types.ts";

/** Denies the packet, and answers it with a TCP reset or an ICMP error. */
export const reject = goto("rejected");
/** Acts like `reject`, but drops a TCP connection's first SYN in silence, so that the client tries once more. */
export const rejectRetransmission = goto("retried");

const reason = "egress_label";
const fields = {
  IPv4: { attempts: "attempts4", icmp: "icmp", source: "ip saddr", destination: "ip daddr" },
  IPv6: { attempts: "attempts6", icmp: "icmpv6", source: "ip6 saddr", destination: "ip6 daddr" },
} as const;

/** The connections whose first SYN was dropped. If a set is full, further connections are rejected at once. */
export const rejectionSets: readonly NamedSet[] = ipFamilies.map((family) => ({
  name: fields[family].attempts,
  key: [addressType[family], "inet_service", addressType[family]],
  flags: ["dynamic", "timeout"],
  size: 65_535,
  // TCP retransmits a SYN after one second (RFC 6298, 2.1), and older systems after three.
  timeoutMs: 5_000,
}));

const retried: readonly Rule[] = [
  ...ipFamilies.map((family) => {
    const { attempts, source, destination } = fields[family];
    const connection = [source, "th sport", destination] as const;
    const isFirstSyn = [match("tcp flags", "==", "syn"), match(connection, "!=", set(attempts))];
    return [...isFirstSyn, update(attempts, connection), drop(reason)];
  }),
  [reject],
];

const rejected: readonly Rule[] = [
  // These two kinds of packets may belong to an allowed connection, which a reset would end: a segment outside the
  // window, and a server's segment after the connection has lost its conntrack entry.
  [match("ct state", "==", ["invalid", "untracked"]), drop(reason)],
  [match("ct state", "==", "new"), match("tcp flags", "!=", "syn"), drop(reason)],
  // A reset that bypasses the IP hooks would keep the translated address, which the client does not know.
  [match("meta l4proto", "==", "tcp"), match("ct status", "!=", "dnat"), resetTcp(reason)],
  [refusePort(reason)],
];

export const rejectionChains: readonly ChainSpec[] = chainsFrom({ retried, rejected });

/**
 * Keeps the host's ICMP messages for restricted containers on the containers' bridges. An error quotes the denied
 * packet, and a host without a route to the container would send it by its default route. The denied packet has been
 * counted already.
 * @param sendersOf returns the set of the containers' addresses
 */
export function errorRules(sendersOf: (family: IpFamily) => SetReference): readonly Rule[] {
  return ipFamilies.map((family) => [
    match("meta l4proto", "==", fields[family].icmp),
    match(fields[family].destination, "==", sendersOf(family)),
    match("oifname", "!=", anyBridge),
    match("oifname", "!=", egressBridge),
    discard,
  ]);
}
