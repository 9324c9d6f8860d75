/** Single UDP datagrams with any source address. */
import type { MeshLab } from "../mesh-lab.ts";

const program = `
import socket, struct, sys
device, mac, source, target = sys.argv[1:]
(source, sport), (target, dport) = source.split(":"), target.split(":")
header = struct.pack("!BBHIBBH", 0x45, 0, 28, 0, 64, 17, 0) + socket.inet_aton(source) + socket.inet_aton(target)
checksum = struct.pack("!H", -sum(struct.unpack("!10H", header)) % 0xffff)
packet = header[:10] + checksum + header[12:] + struct.pack("!4H", int(sport), int(dport), 8, 0)
socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM).sendto(packet, (device, 0x0800, 0, 0, bytes.fromhex(mac.replace(":", ""))))`;

export interface Hop {
  /** A host or a container. */
  readonly from: string;
  readonly device: string;
  readonly toMac: string;
}

/** `source`, `target`: an IPv4 address and a port, as in `192.0.2.9:53`. */
export async function sendDatagram(lab: MeshLab, hop: Hop, source: string, target: string): Promise<void> {
  await lab.ok(hop.from, "python3", "-c", program, hop.device, hop.toMac, source, target);
}
