/** For tests: Python that makes frames by hand. `raw` is a packet socket on the interface `ethwe`. */
export const frameMaker = `
import socket, struct
raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); raw.bind(("ethwe", 0))
own = raw.getsockname()[4]
mac = lambda text: bytes.fromhex(text.replace(":", ""))
ip = lambda text: socket.inet_pton(socket.AF_INET6 if ":" in text else socket.AF_INET, text)
# To the port itself: a bridge does not forward this address (IEEE 802.1Q, 8.6.3).
lldp = "01:80:c2:00:00:0e"
def checksum(data):
    data += bytes(len(data) % 2)
    total = sum(struct.unpack("!%dH" % (len(data) // 2), data))
    while total >> 16: total = (total & 0xffff) + (total >> 16)
    return ~total & 0xffff
def frame(to, kind, payload): return mac(to) + own + kind + payload
def ipv4(to, source, target, protocol, payload):
    head = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 20 + len(payload), 0, 0, 64, protocol, 0, ip(source), ip(target))
    return frame(to, b"\\x08\\x00", head[:10] + struct.pack("!H", checksum(head)) + head[12:] + payload)
def udp(source, target): return struct.pack("!HHHH", source, target, 16, 0) + bytes(8)
def ipv6(to, source, target, next, payload):
    return frame(to, b"\\x86\\xdd", struct.pack("!IHBB", 0x60000000, len(payload), next, 255) + ip(source) + ip(target) + payload)
def icmpv6(source, target, message):
    pseudo = ip(source) + ip(target) + struct.pack("!II", len(message), 58)
    return message[:2] + struct.pack("!H", checksum(pseudo + message)) + message[4:]
def fragments(to, source, target, next, payload, first):
    head = lambda at, more: struct.pack("!BBHI", next, 0, at | more, 7)
    return [ipv6(to, source, target, 44, head(0, 1) + payload[:first]), ipv6(to, source, target, 44, head(first, 0) + payload[first:])]
# Default router for half an hour, and a prefix to make an address of.
def router(source):
    prefix = struct.pack("!BBBBIII", 3, 4, 64, 0xc0, 1800, 1800, 0) + ip("fd00:bad::")
    return icmpv6(source, "ff02::1", struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0) + prefix + bytes([1, 1]) + own)
# That a packet was too big on its way (ICMP errors hold its beginning).
def too_big(about_source, about_target):
    about = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 28, 0, 0, 64, 1, 0, ip(about_source), ip(about_target)) + bytes(8)
    message = struct.pack("!BBHHH", 3, 4, 0, 0, 1290) + about
    return message[:2] + struct.pack("!H", checksum(message)) + message[4:]
def too_big6(source, target, about_source, about_target):
    about = struct.pack("!IHBB", 0x60000000, 8, 58, 64) + ip(about_source) + ip(about_target) + bytes([128]) + bytes(7)
    return icmpv6(source, target, struct.pack("!BBHI", 2, 0, 0, 1300) + about)
# Duplicate address detection: another host is about to take the address.
def probe(subject):
    message = icmpv6("::", "ff02::1", struct.pack("!BBHI", 135, 0, 0, 0) + ip(subject))
    return ipv6("33:33:00:00:00:01", "::", "ff02::1", 58, message)
def neighbour(source, target, subject):
    return icmpv6(source, target, struct.pack("!BBHI", 136, 0, 0, 0x20000000) + ip(subject) + bytes([2, 1]) + own)
`;
