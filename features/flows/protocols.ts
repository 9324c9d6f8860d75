/** Converts a flow's protocol between the kernel's numbers and the names that the API uses. */

const protocolNames: Readonly<Record<number, string>> = { 1: "icmp", 6: "tcp", 17: "udp", 58: "icmpv6", 132: "sctp" };

export function protocolName(protocol: number): string {
  return protocolNames[protocol] ?? String(protocol);
}

/** Returns the IP protocol number. For `icmp`, the family of the address `server` selects ICMP or ICMPv6. */
export function protocolNumber(name: "tcp" | "udp" | "icmp", server: string): number {
  return { tcp: 6, udp: 17, icmp: server.includes(":") ? 58 : 1 }[name];
}
