"""The wire of packet-bench.ts. It runs in the namespace that has the far end of each of a host's links.

packet-bench.py HOST_NAMESPACE LINKS_AS_JSON

Each line of the input is a list of trials. A trial is a list of packets, with the fate that is expected of the last one. The answer is one
line with the fates. With `stopsEarly` it ends at the first one that differs.
"""
import ctypes
import errno
import itertools
import json
import os
import select
import socket
import struct
import sys

TEXT = b"<probe!>"
HOST_MAC = "02:00:00:00:00:01"
PROTOCOLS = {"icmp": 1, "igmp": 2, "ipip": 4, "tcp": 6, "udp": 17, "icmpv6": 58, "udplite": 136}
HOP_BY_HOP, FRAGMENT, AUTHENTICATION = 0, 44, 51
NEXT_HOPS = {"host": HOST_MAC, "all": "ff:ff:ff:ff:ff:ff", "group": "01:00:5e:00:00:01"}
CLONE_NEWNET, NETLINK_NETFILTER, CONNTRACK_DELETE, ALL_ETHER_TYPES = 0x40000000, 12, 0x102, 3
CONNTRACK_NEW_GROUP = 1
# More than the veth pairs that a packet and its answer cross.
HOPS = 4
USER = 1000
identifications = itertools.cycle(range(1, 65536))
new_macs = (f"02:00:01:{number.to_bytes(3, 'big').hex(':')}" for number in itertools.count())


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def packed(address):
    return socket.inet_pton(family_of(address), address)


def packed_mac(name):
    return bytes.fromhex({**NEXT_HOPS, **macs}.get(name, name).replace(":", ""))


def checksum(data):
    data += bytes(len(data) % 2)
    return struct.pack("!H", -sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xFFFF or 0xFFFF)


def protocol_of(packet):
    name = packet.get("protocol", "udp")
    return PROTOCOLS["icmpv6" if name == "icmp" and ":" in packet["source"] else name]


def transport_of(packet):
    protocol, ports = protocol_of(packet), (packet.get("sourcePort", 999), packet.get("port", 9))
    quoted = ip_packets(packet["quotes"])[0][: -len(TEXT)] if "quotes" in packet else b""
    payload = bytes.fromhex(packet.get("payload", ""))
    if protocol in (PROTOCOLS["udp"], PROTOCOLS["udplite"], PROTOCOLS["ipip"]):
        data, checksum_at = struct.pack("!4H", *ports, 8 + len(quoted + payload + TEXT), 0) + quoted + payload + TEXT, 6
    elif protocol == PROTOCOLS["tcp"]:
        data, checksum_at = struct.pack("!HHIIBBHI", *ports, 1, 0, 0x50, packet.get("tcpFlags", 0x02), 999, 0) + payload[12:] + TEXT, 16
    else:
        body = quoted or packed(packet.get("subject", "::"))
        # With a port, the checksum field has that value, and the next field makes it right.
        data = struct.pack("!BBH4x", packet["type"], packet.get("code", 0), packet.get("port", 0)) + body + TEXT
        checksum_at = 4 if "port" in packet else 2
        if protocol == PROTOCOLS["igmp"] and "subject" in packet:
            data = data[:4] + body + bytes(4) + TEXT
    has_pseudo_header = protocol not in (PROTOCOLS["icmp"], PROTOCOLS["igmp"])
    pseudo_header = packed(packet["source"]) + packed(packet["target"]) + struct.pack("!HH", protocol, len(data))
    total = checksum((pseudo_header if has_pseudo_header else b"") + data)
    return data[:checksum_at] + total + data[checksum_at + 2 :]


def ip_packets(packet):
    """One packet, or its two fragments, or one of them."""
    if "fragment" in packet:
        first, last = ip_packets_with({**packet, "isFragmented": True}, packet["identification"])
        return [first if packet["fragment"] == "first" else last]
    return ip_packets_with(packet, next(identifications))


def ip_packets_with(packet, identification):
    data, protocol, addresses = transport_of(packet), protocol_of(packet), packed(packet["source"]) + packed(packet["target"])
    if ":" in packet["source"]:
        return ipv6_packets(packet, protocol, addresses, data, identification)

    def ipv4(offset_and_flags, part):
        options = bytes.fromhex(packet.get("options", ""))
        header = struct.pack("!BBHHHBB", 0x45 + len(options) // 4, 0, 20 + len(options + part), identification, offset_and_flags, 64, protocol)
        return header + checksum(header + addresses + options) + addresses + options + part

    return [ipv4(0x2000, data[:8]), ipv4(1, data[8:])] if packet.get("isFragmented") else [ipv4(0, data)]


def ipv6_packets(packet, protocol, addresses, data, identification):
    if packet.get("isAuthenticated"):
        protocol, data = AUTHENTICATION, struct.pack("!BB10x", protocol, 1) + data
    if packet.get("hasHopByHop"):
        protocol, data = HOP_BY_HOP, bytes([protocol, 0, 5, 2, 0, 0, 1, 0]) + data
    for kind, rest in reversed(packet.get("extensions", [])):
        protocol, data = kind, bytes([protocol]) + bytes.fromhex(rest) + data
    parts = [data]
    if packet.get("isFragmented"):
        parts = [struct.pack("!BxHI", protocol, offset, identification) + part for offset, part in [(1, data[:8]), (8, data[8:])]]
        protocol = FRAGMENT
    return [struct.pack("!IHBB", 0x60000000, len(part), protocol, packet.get("hopLimit", 255)) + addresses + part for part in parts]


def arp_request(packet):
    sender = packed_mac(packet.get("arpMac", packet["from"])) + packed(packet["source"])
    return struct.pack("!HHBBH", 1, 0x0800, 6, 4, 1) + sender + bytes(6) + packed(packet["target"]) + TEXT


def is_opaque(packet):
    """`describe` cannot read these packets. They count where they arrive unchanged."""
    has_extension = any(packet.get(name) for name in ("extensions", "isAuthenticated", "hasHopByHop", "isFragmented"))
    return packet.get("protocol") == "arp" or "etherType" in packet or (":" in packet["source"] and has_extension)


def send_from_host(packet, family, data, address):
    sender = senders[family, packet.get("isOfUser", False)]
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, packet.get("mark", 0))
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY, packet.get("priority", 0))
    try:
        sender.sendto(data, address)
    except OSError as error:
        # These mean that a rule or a route dropped it.
        if error.errno not in (errno.EPERM, errno.EACCES, errno.ENOBUFS):
            raise


def send(packet):
    """Returns the payloads of the frames."""
    link, family, is_arp = packet["from"], family_of(packet["source"]), packet.get("protocol") == "arp"
    payloads = [arp_request(packet)] if is_arp else ip_packets(packet)
    for data in payloads:
        if link == "host" and "device" not in packet:
            send_from_host(packet, family, data, (packet["target"], 0))
            continue
        addresses = packed_mac(packet.get("nextHop", "host")) + packed_mac(packet.get("mac", link))
        tag = b"\x81\x00\x00\x00" if packet.get("hasVlanTag") else b""
        ether_type = packet.get("etherType", 0x0806 if is_arp else 0x86DD if family == socket.AF_INET6 else 0x0800)
        frame = addresses + tag + struct.pack("!H", ether_type) + data
        if link == "host":
            send_from_host(packet, socket.AF_PACKET, frame, (packet["device"], ether_type))
        else:
            wires[link].send(frame)
    # The kernel queues frames for each processor in order, and this process stays on one. So each round trip waits for one more hop.
    for _ in range(HOPS):
        barrier.send(b".")
        barrier.recv(1)
    return payloads


def describe(place, data, packet):
    """What an IP packet at this place says about the fate of `packet`, or None."""
    if data[0] >> 4 == 6:
        family, protocol, source, target, payload = socket.AF_INET6, data[6], data[8:24], data[24:40], data[40:]
    else:
        family, protocol, source, target, payload = socket.AF_INET, data[9], data[12:16], data[16:20], data[(data[0] & 15) * 4 :]
        if data[6] & 0x20:
            first_fragments.add(place)
            return None
        if data[7]:
            return place if place in first_fragments else f"last fragment at {place}"
    if protocol == PROTOCOLS["tcp"] and payload[13] & 0x04:
        return "refused"
    if protocol == PROTOCOLS["icmp"] and payload[:2] == b"\x03\x03":
        return "refused"
    if protocol == PROTOCOLS["icmpv6"] and payload[:2] == b"\x01\x04":
        return "refused"
    if protocol != protocol_of(packet) or not payload.endswith(TEXT) or len(payload) != len(transport_of(packet)):
        return None
    source, target = socket.inet_ntop(family, source), socket.inet_ntop(family, target)
    port = struct.unpack("!H", payload[2:4])[0] if protocol in (PROTOCOLS["tcp"], PROTOCOLS["udp"], PROTOCOLS["udplite"]) else packet.get("port", 9)
    changes = [("from", source, packet["source"]), ("to", target, packet["target"]), ("port", port, packet.get("port", 9))]
    return " ".join([place, *(f"{word} {now}" for word, now, before in changes if now != before)])


def describe_opaque(place, frame, payloads):
    if frame[12:14] == b"\x08\x06" and frame[20:22] == b"\x00\x02":
        return "answered"
    if frame[14:] == payloads[0]:
        first_fragments.add(place)
    if frame[14:] != payloads[-1]:
        return None
    return place if place in first_fragments else f"last fragment at {place}"


def arrivals(packet, payloads):
    found = set()
    first_fragments.clear()
    while ready := select.select(list(places), [], [], 0)[0]:
        for one in ready:
            data, address = one.recvfrom(2000)
            if is_opaque(packet):
                if one.family == socket.AF_PACKET and address[2] != socket.PACKET_OUTGOING:
                    found.add(describe_opaque(places[one], data, payloads))
            elif one.family == socket.AF_INET6:  # Without the IP header.
                is_probe = one.proto == protocol_of(packet) and data.endswith(TEXT) and len(data) == len(transport_of(packet))
                found.add("host" if is_probe else "refused" if one.proto == PROTOCOLS["tcp"] and data[13] & 0x04 else None)
            elif one.family == socket.AF_INET:
                found.add(describe("host", data, packet))
            elif address[2] != socket.PACKET_OUTGOING and data[12:14] in (b"\x08\x00", b"\x86\xdd"):
                found.add(describe(places[one], data[14:], packet))
    # No program listens on the host, so its kernel refuses what the rules have let in.
    is_delivered = any(one and one.startswith("host") for one in found)
    return sorted(found - {None, "refused" if is_delivered else None})


def has_new_connection():
    """Since the last call. The kernel's count cannot tell, because it also falls when an entry of an earlier trial is freed."""
    events = []
    while select.select([new_connections], [], [], 0)[0]:
        events.append(new_connections.recv(2000))
    return len(events) > 0


def fate_of(trial, shows_tracking):
    if int(os.pread(connection_count, 20, 0)) > 0:
        conntrack.send(struct.pack("=IHHII4x", 20, CONNTRACK_DELETE, 1, 0, 0))
    macs["new"] = next(new_macs)
    identification = next(identifications)
    for packet in trial["packets"]:
        packet["identification"] = identification
        has_new_connection()
        found = arrivals(packet, send(packet))
    is_tracked = shows_tracking and has_new_connection()
    return ", ".join([*(found or ["dropped"]), *(["tracked"] if is_tracked else [])])


os.sched_setaffinity(0, [sorted(os.sched_getaffinity(0))[os.getpid() % len(os.sched_getaffinity(0))]])
macs, wires, first_fragments = json.loads(sys.argv[2]), {}, set()
for name in macs:
    wires[name] = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    wires[name].bind((name, ALL_ETHER_TYPES))
barrier = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
barrier.bind(("127.0.0.1", 0))
barrier.connect(barrier.getsockname())

if ctypes.CDLL(None).setns(os.open(sys.argv[1], os.O_RDONLY), CLONE_NEWNET) != 0:
    sys.exit(f"cannot enter {sys.argv[1]}")
families = (socket.AF_INET, socket.AF_INET6)
senders = {}
# A socket belongs to the user for file access that opened it. That user keeps the capabilities for networks.
for user in (USER, 0):
    ctypes.CDLL(None).setfsuid(user)
    for family in (*families, socket.AF_PACKET):
        senders[family, user == USER] = socket.socket(family, socket.SOCK_RAW, 0 if family == socket.AF_PACKET else socket.IPPROTO_RAW)
# A raw socket gets each packet that has passed the hook `input`.
receivers = [socket.socket(family, socket.SOCK_RAW, protocol) for family in families for protocol in PROTOCOLS.values()]
places = {**{wire: name for name, wire in wires.items()}, **{receiver: "host" for receiver in receivers}}
conntrack = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
new_connections = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
new_connections.bind((0, CONNTRACK_NEW_GROUP))
connection_count = os.open("/proc/sys/net/netfilter/nf_conntrack_count", os.O_RDONLY)

for line in sys.stdin:
    request, fates = json.loads(line), []
    for trial in request["trials"]:
        fates.append(fate_of(trial, request["showsTracking"]))
        if request["stopsEarly"] and fates[-1] != trial["fate"]:
            break
    print(json.dumps(fates), flush=True)
