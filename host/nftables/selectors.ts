/**
 * The packet fields that a rule can match, by nft's names (nft(8), "primary expressions" and "payload expressions").
 */
import type { Expression } from "./expressions.ts";
import type { Scalar, TypeName } from "./types.ts";

/** The protocol that a packet must have before a field is read: only IPv4 has an IPv4 header. */
export type Header = "ethernet" | "ip" | "ip6" | "arp" | "icmp" | "icmpv6" | "igmp" | "tcp" | "udp";

export interface Selected {
  readonly type: TypeName;
  readonly of?: Header;
  /** The expression that loads the field. The compiler adds its destination register. */
  readonly load: Expression;
  /** Only these bits are selected. */
  readonly mask?: Scalar;
}

/** The keys of the `meta` expression (NFT_META_*). */
export const metaKeys = {
  protocol: 1,
  priority: 2,
  mark: 3,
  iif: 4,
  oif: 5,
  iifname: 6,
  oifname: 7,
  iiftype: 8,
  skuid: 10,
  nftrace: 12,
  nfproto: 15,
  l4proto: 16,
  pkttype: 19,
  iifkind: 26,
  oifkind: 27,
} as const;
/** The keys of the `ct` expression, which reads connection tracking state (NFT_CT_*). */
export const trackedKeys = {
  state: 0,
  direction: 1,
  status: 2,
  mark: 3,
  protoSrc: 11,
  protoDst: 12,
  labels: 13,
  zone: 17,
  ip: 19,
  ipDestination: 20,
  ip6: 21,
  ip6Destination: 22,
} as const;
/** The headers from which the `payload` expression counts its offset (NFT_PAYLOAD_*_HEADER). */
export const headers = { link: 0, network: 1, transport: 2 } as const;

const original = 0;
const reply = 1;

const meta = (type: TypeName, key: keyof typeof metaKeys): Selected => ({
  type,
  load: { name: "meta", key: metaKeys[key] },
});
const tracked = (type: TypeName, key: keyof typeof trackedKeys, direction?: number): Selected => ({
  type,
  load: { name: "ct", key: trackedKeys[key], ...(direction === undefined ? {} : { direction }) },
});
const payload = (
  type: TypeName,
  of: Header | undefined,
  base: keyof typeof headers,
  offset: number,
  len: number,
): Selected => ({
  type,
  ...(of === undefined ? {} : { of }),
  load: { name: "payload", base: headers[base], offset, len },
});

const table = {
  iifname: meta("ifname", "iifname"),
  oifname: meta("ifname", "oifname"),
  "meta iif": meta("ifindex", "iif"),
  "meta oif": meta("ifindex", "oif"),
  /** The type of the interface, as in `ip link add type`. An interface without a type matches no operand. */
  "meta iifkind": meta("ifname", "iifkind"),
  "meta oifkind": meta("ifname", "oifkind"),
  "meta protocol": meta("ether_type", "protocol"),
  "meta nfproto": meta("nf_proto", "nfproto"),
  "meta l4proto": meta("inet_proto", "l4proto"),
  "meta pkttype": meta("pkt_type", "pkttype"),
  "meta mark": meta("mark", "mark"),
  /** The packet mark as a bit mask: `==` matches if the mark has any of the operand's bits. */
  "meta mark &": meta("mark_bits", "mark"),
  "meta priority": meta("classid", "priority"),
  "meta skuid": meta("uid", "skuid"),
  "ct state": tracked("ct_state", "state"),
  "ct direction": tracked("ct_dir", "direction"),
  "ct status": tracked("ct_status", "status"),
  "ct mark": tracked("mark", "mark"),
  "ct original ip saddr": tracked("ipv4_addr", "ip", original),
  "ct original ip daddr": tracked("ipv4_addr", "ipDestination", original),
  "ct original ip6 saddr": tracked("ipv6_addr", "ip6", original),
  "ct original ip6 daddr": tracked("ipv6_addr", "ip6Destination", original),
  "ct reply ip saddr": tracked("ipv4_addr", "ip", reply),
  "ct reply ip daddr": tracked("ipv4_addr", "ipDestination", reply),
  "ct reply ip6 saddr": tracked("ipv6_addr", "ip6", reply),
  "ct reply ip6 daddr": tracked("ipv6_addr", "ip6Destination", reply),
  "ct original proto-dst": tracked("inet_service", "protoDst", original),
  "ct original zone": tracked("zone", "zone", original),
  "ct reply proto-src": tracked("inet_service", "protoSrc", reply),
  /**
   * 1 if the packet's socket is bound to all addresses, and 0 if to a single one (NFT_SOCKET_WILDCARD). A packet without
   * a socket matches neither.
   */
  "socket wildcard": { type: "boolean", load: { name: "socket", key: 2 } },
  /** The IPv4 next hop of the packet's route (NFT_RT_NEXTHOP4). */
  "rt ip nexthop": { type: "ipv4_addr", of: "ip", load: { name: "rt", key: 1 } },
  /** The offset and flags of an IPv6 fragment header, matched as a bit mask. The bits 0xfff8 are the offset. */
  "frag frag-off": { type: "fragment_bits", of: "ip6", load: { name: "exthdr", type: 44, offset: 2, len: 2 } },
  "ether daddr": payload("ether_addr", "ethernet", "link", 0, 6),
  "ether saddr": payload("ether_addr", "ethernet", "link", 6, 6),
  "ether type": payload("ether_type", "ethernet", "link", 12, 2),
  "arp saddr ether": payload("ether_addr", "arp", "network", 8, 6),
  "arp saddr ip": payload("ipv4_addr", "arp", "network", 14, 4),
  "arp daddr ip": payload("ipv4_addr", "arp", "network", 24, 4),
  "ip hdrlength": { ...payload("header_words", "ip", "network", 0, 1), mask: 0x0f },
  /** The flags and fragment offset of an IPv4 header, matched as a bit mask. The bits 0x1fff are the offset. */
  "ip frag-off": payload("fragment_bits", "ip", "network", 6, 2),
  "ip saddr": payload("ipv4_addr", "ip", "network", 12, 4),
  "ip daddr": payload("ipv4_addr", "ip", "network", 16, 4),
  "ip6 nexthdr": payload("inet_proto", "ip6", "network", 6, 1),
  "ip6 hoplimit": payload("hop_limit", "ip6", "network", 7, 1),
  "ip6 saddr": payload("ipv6_addr", "ip6", "network", 8, 16),
  "ip6 daddr": payload("ipv6_addr", "ip6", "network", 24, 16),
  /** The last byte of the source address. nft prints these as `ip saddr & 0.0.0.255` and `ip6 saddr & ::ff`. */
  "ip saddr & last byte": { ...payload("ipv4_addr", "ip", "network", 12, 4), mask: "0.0.0.255" },
  "ip6 saddr & last byte": { ...payload("ipv6_addr", "ip6", "network", 8, 16), mask: "::ff" },
  "icmp type": payload("icmp_type", "icmp", "transport", 0, 1),
  "icmp code": payload("icmp_code", "icmp", "transport", 1, 1),
  "icmpv6 type": payload("icmpv6_type", "icmpv6", "transport", 0, 1),
  "icmpv6 code": payload("icmpv6_code", "icmpv6", "transport", 1, 1),
  "igmp type": payload("igmp_type", "igmp", "transport", 0, 1),
  "tcp dport": payload("inet_service", "tcp", "transport", 2, 2),
  "tcp flags": payload("tcp_flag", "tcp", "transport", 13, 1),
  "udp sport": payload("inet_service", "udp", "transport", 0, 2),
  "udp dport": payload("inet_service", "udp", "transport", 2, 2),
  /** The ports of any transport protocol. TCP, UDP and SCTP have them at the same offsets. */
  "th sport": payload("inet_service", undefined, "transport", 0, 2),
  "th dport": payload("inet_service", undefined, "transport", 2, 2),
  /**
   * The target address of an ICMPv6 neighbour solicitation or advertisement. The name is nft's raw payload syntax:
   * header, offset in bits, length in bits.
   */
  "@th,64,128": payload("ipv6_addr", undefined, "transport", 8, 16),
  /** The destination address of the packet that an ICMP error quotes. The next selector is the same for ICMPv6. */
  "@th,192,32": payload("ipv4_addr", undefined, "transport", 24, 4),
  "@th,256,128": payload("ipv6_addr", undefined, "transport", 32, 16),
  /** The source address of the packet that an ICMP or ICMPv6 error quotes. */
  "@th,160,32": payload("ipv4_addr", undefined, "transport", 20, 4),
  "@th,128,128": payload("ipv6_addr", undefined, "transport", 16, 16),
  /** The EtherType of the frame in a VXLAN datagram (RFC 7348, 5). */
  "@th,224,16": payload("ether_type", undefined, "transport", 28, 2),
  /** The session index in a datagram of the sleeve, weave's UDP tunnel. */
  "@th,96,32": payload("session_index", undefined, "transport", 12, 4),
  /** The Next Header fields of the first three IPv6 extension headers, if the first two have 8 bytes each. */
  "@nh,320,8": payload("next_header", undefined, "network", 40, 1),
  "@nh,384,8": payload("next_header", undefined, "network", 48, 1),
  "@nh,448,8": payload("next_header", undefined, "network", 56, 1),
  "@ll,112,32": payload("mark", undefined, "link", 14, 4),
  /** The source address's type by the routing tables, such as `local` (NFT_FIB_RESULT_ADDRTYPE, NFTA_FIB_F_SADDR). */
  "fib saddr type": { type: "fib_addrtype", load: { name: "fib", result: 3, flags: 1 } },
  "fib daddr type": { type: "fib_addrtype", load: { name: "fib", result: 3, flags: 2 } },
  /** The destination address's type. It is `local` only if the address belongs to the packet's input interface. */
  "fib daddr . iif type": { type: "fib_addrtype", load: { name: "fib", result: 3, flags: 2 | 8 } },
  /** The interface of the route to the source address (NFT_FIB_RESULT_OIFNAME). */
  "fib saddr oifname": { type: "ifname", load: { name: "fib", result: 2, flags: 1 } },
  /**
   * The reverse path check: 0 (`missing`) unless a route to the source address leads through the packet's input
   * interface (NFT_FIB_RESULT_OIF, with NFTA_FIB_F_IIF and NFTA_FIB_F_PRESENT).
   */
  "fib saddr . iif oif": { type: "ifindex", load: { name: "fib", result: 1, flags: 1 | 8 | 32 } },
} as const satisfies Record<string, Selected>;

export type PacketSelector = keyof typeof table;
export const selectors: Readonly<Record<PacketSelector, Selected>> = table;
