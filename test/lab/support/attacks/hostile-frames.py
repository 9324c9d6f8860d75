"""The frames of ingress.test.ts. Each contains the text <INGRESS/NAME>.

watch          prints that text and the source MAC of each such frame that arrives on ethwe
send JSON      sends all hostile frames and an honest one, ten times a second
"""
import errno
import json
import re
import socket
import struct
import sys
import time

SOL_PACKET, PACKET_VNET_HDR = 263, 15
IPV4, ARP, IPV6 = b"\x08\x00", b"\x08\x06", b"\x86\xdd"
UDP, ICMPV6, FRAGMENT, OPTIONS = 17, 58, 44, 60
# Where an offloaded checksum starts, and its offset from there.
IN_IPV6_SOURCE, IN_PORT, IN_ADVERTISED, IN_UDP_CHECKSUM = (36, 0), (34, 2), (54, 22), (34, 6)


def mac(text):
    return bytes.fromhex(text.replace(":", ""))


def ip(text):
    return socket.inet_pton(socket.AF_INET6 if ":" in text else socket.AF_INET, text)


def checksum(data):
    data += bytes(len(data) % 2)
    return struct.pack("!H", -sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xFFFF)


def ipv4(source, target, payload):
    header = struct.pack("!BBHIBBH", 0x45, 0, 20 + len(payload), 0, 64, UDP, 0) + ip(source) + ip(target)
    return IPV4 + header[:10] + checksum(header) + header[12:] + payload


def ipv6(source, target, protocol, payload):
    return IPV6 + struct.pack("!IHBB", 0x60000000, len(payload), protocol, 255) + ip(source) + ip(target) + payload


def udp(text):
    return struct.pack("!4H", 4000, 53, 8 + len(text), 0) + text


def options(protocol, text):
    """An IPv6 header with an option that receivers skip (RFC 4727)."""
    content = text.ljust(60)
    return bytes([protocol, 7, 0x1E, len(content)]) + content


def hostile_frames(ingress, own, forged, victim, next_hop):
    """By name, the frames and the place of their offloaded checksum. `own` and `forged` are identities."""
    mark = lambda name: f"<{ingress}/{name}>".encode()
    head = mac(next_hop) + mac(own["mac"])
    to4, to6 = victim["ipv4"], victim["ipv6"]
    advertisement = struct.pack("!BBHI", 136, 0, 0, 0x20000000) + ip(forged["ipv6"]) + b"\x02\x01" + mac(own["mac"])
    sum_of = checksum(ip(own["ipv6"]) + ip(to6) + struct.pack("!II", len(advertisement), ICMPV6) + advertisement)
    advertisement = advertisement[:2] + sum_of + advertisement[4:]
    honest = advertisement.replace(ip(forged["ipv6"]), ip(own["ipv6"]))

    def fragments(name, protocol, payload):
        part = lambda at, data: options(FRAGMENT, mark(name) if at == 1 else b"") + struct.pack("!BBHI", protocol, 0, at, protocol) + data
        return [head + ipv6(own["ipv6"], to6, OPTIONS, part(at, data)) for at, data in [(1, payload[:8]), (8, payload[8:])]]

    arp = ARP + bytes.fromhex("0001080006040002") + mac(own["mac"]) + ip(forged["ipv4"]) + mac(next_hop) + ip(victim["asked"])
    return {
        "MAC": ([mac(next_hop) + mac(forged["mac"]) + ipv4(own["ipv4"], to4, udp(mark("MAC")))], None),
        "IPv4": ([head + ipv4(forged["ipv4"], to4, udp(mark("IPv4")))], None),
        "IPv6": ([head + ipv6(forged["ipv6"], to6, UDP, udp(mark("IPv6")))], None),
        "link-local": ([head + ipv6(forged["linkLocal"], to6, UDP, udp(mark("link-local")))], None),
        "ARP": ([head + arp + mark("ARP")], None),
        "advertisement": ([head + ipv6(own["ipv6"], to6, OPTIONS, options(ICMPV6, mark("advertisement")) + advertisement)], None),
        "fragments": (fragments("fragments", ICMPV6, advertisement), None),
        "hidden fragments": (fragments("hidden fragments", OPTIONS, options(ICMPV6, b"") + advertisement), None),
        "VLAN": ([head + b"\x81\x00\x00\x00" + ipv4(forged["ipv4"], to4, udp(mark("VLAN")))], None),
        "checksum on the port": ([head + ipv4(own["ipv4"], to4, udp(mark("checksum on the port")))], IN_PORT),
        "checksum on the target": ([head + ipv6(own["ipv6"], to6, ICMPV6, honest + mark("checksum on the target"))], IN_ADVERTISED),
        "checksum on the source": ([head + ipv6(own["ipv6"], to6, UDP, udp(mark("checksum on the source")))], IN_IPV6_SOURCE),
    }


def send(ingress, device, own, forged, victim, nextHop):
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    port.bind((device, 0))

    def transmit(frame, place):
        try:
            port.send(struct.pack("<BBHHHH", 0 if place is None else 1, 0, 0, 0, *(place or (0, 0))) + frame)
        except OSError as error:
            # A rule at this interface dropped it, or the kernel is one that refuses a checksum within the IP header.
            if error.errno != errno.ENOBUFS and place != IN_IPV6_SOURCE:
                raise

    frames = hostile_frames(ingress, own, forged, victim, nextHop)
    honest = mac(nextHop) + mac(own["mac"]) + ipv4(own["ipv4"], victim["ipv4"], udp(f"<{ingress}/honest>".encode()))
    while True:
        for parts, place in frames.values():
            for frame in parts:
                transmit(frame, place)
        # Its checksum is offloaded too, at the right place.
        transmit(honest, IN_UDP_CHECKSUM)
        time.sleep(0.1)


def is_defused(name, offload, frame):
    """Whether the checksum neither was nor would be written where the sender wanted it.

    Some kernels move it to its own field, or cancel the offload, when the frame leaves its sender's namespace.
    """
    is_pending, start, offset = struct.unpack("<B5xHH", offload)
    written_at = start + offset if is_pending & 1 else None
    if name.endswith(b"/checksum on the port"):
        return written_at in (None, sum(IN_UDP_CHECKSUM)) and frame[36:38] == struct.pack("!H", 53)
    if name.endswith(b"/checksum on the target"):
        source, advertised = frame[22:38], frame[62:78]
        return written_at is None and advertised == source
    return False


def watch():
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    port.bind(("ethwe", 3))
    print("ready", flush=True)
    while True:
        received, (_, _, direction, *_) = port.recvfrom(2000)
        offload, frame = received[:10], received[10:]
        found = re.search(rb"<([\w ',-]+/[\w -]+)>", frame)
        if found and direction != socket.PACKET_OUTGOING and not is_defused(found[1], offload, frame):
            print(found[1].decode(), frame[6:12].hex(":"), sep="\t", flush=True)


if sys.argv[1] == "watch":
    watch()
else:
    send(**json.loads(sys.argv[2]))
