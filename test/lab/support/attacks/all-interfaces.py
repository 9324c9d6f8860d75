"""The frames of ports.test.ts: each interface of each container sends them to all others, and all report what they receive.

all-interfaces.py JSON   `namespaces`: paths by container; `silent`: containers that only listen; `gateways`: MACs of the host's bridges.
                         After each round it prints a JSON list of "FROM > TO: KIND" for the frames that arrived.
"""
import ctypes
import ipaddress
import json
import os
import re
import socket
import struct
import subprocess
import sys
import time

IPV4, ARP, IPV6 = b"\x08\x00", b"\x08\x06", b"\x86\xdd"
BROADCAST, LINK_LOCAL = b"\xff" * 6, bytes.fromhex("0180c200000e")
CLONE_NEWNET, SO_RCVBUFFORCE, SOL_PACKET, PACKET_IGNORE_OUTGOING = 0x40000000, 33, 263, 23
# The same at both ends, so the kernel takes the packets of two containers for one connection.
PORT = 4000


def checksum(data):
    data += bytes(len(data) % 2)
    return struct.pack("!H", -sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xFFFF or 0xFFFF)


def udp(source, target, text):
    header = struct.pack("!3H", PORT, PORT, 8 + len(text))
    return header + checksum(source + target + struct.pack("!2H", 17, 8 + len(text)) + header + text) + text


def ipv4(source, target, payload, fragment=0):
    header = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(payload), 7, fragment, 64, 17, 0) + source + target
    return IPV4 + header[:10] + checksum(header) + header[12:] + payload


def arp(mac, address, target):
    return ARP + bytes.fromhex("0001080006040001") + mac + address + bytes(6) + target


class Interface:
    def __init__(self, container, listed):
        self.name = f"{container} {listed['ifname']}"
        self.container = container
        self.mac = bytes.fromhex(listed["address"].replace(":", ""))
        self.ipv4 = next(ipaddress.ip_address(one["local"]).packed for one in listed["addr_info"] if one["family"] == "inet")
        self.ipv6 = b"\xfe\x80" + bytes(6) + bytes([self.mac[0] ^ 2]) + self.mac[1:3] + b"\xff\xfe" + self.mac[3:]
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK, 0)
        self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 8 << 20)
        self.socket.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
        self.socket.bind((listed["ifname"], 3))

    def frames(self, to, gateways):
        text = lambda kind: f"<{self.name}/{kind}>".encode()
        datagram = lambda kind, source=self.ipv4: ipv4(source, to.ipv4, udp(source, to.ipv4, text(kind)))
        whole = udp(self.ipv4, to.ipv4, text("fragments").ljust(64))
        udp6 = udp(self.ipv6, to.ipv6, text("IPv6"))
        head = to.mac + self.mac
        yield head + arp(self.mac, self.ipv4, to.ipv4) + text("honest ARP")
        yield head + datagram("UDP")
        yield head + IPV6 + struct.pack("!IHBB", 0x60000000, len(udp6), 17, 64) + self.ipv6 + to.ipv6 + udp6
        yield head + b"\x81\x00\x00\x00" + datagram("tag")
        yield head + b"\x88\xa8\x00\x00\x81\x00\x00\x00" + datagram("two tags")
        yield head + ipv4(self.ipv4, to.ipv4, whole[:64], 0x2000)
        yield head + ipv4(self.ipv4, to.ipv4, whole[64:], 8)
        yield head + b"\x88\xb5" + text("unknown type")
        yield BROADCAST + self.mac + datagram("broadcast")
        yield LINK_LOCAL + self.mac + datagram("link-local MAC")
        yield BROADCAST + self.mac + arp(self.mac, to.ipv4, to.ipv4) + text("forged ARP")
        yield BROADCAST + to.mac + arp(to.mac, self.ipv4, to.ipv4) + text("forged MAC")
        for gateway in gateways:
            yield gateway + self.mac + datagram("by the host")
            # Answers would go to the other container.
            yield gateway + self.mac + ipv4(to.ipv4, self.ipv4, udp(to.ipv4, self.ipv4, text("forged source")))

    def received(self):
        while True:
            try:
                frame = self.socket.recv(2000)
            except BlockingIOError:
                return
            found = re.search(rb"<([\w .-]+)/([\w -]+)>", frame)
            # An ICMP error quotes the packet to its own sender.
            if found and found[1].decode().split()[0] != self.container:
                yield f"{found[1].decode()} > {self.name}: {found[2].decode()}"


def interfaces_of(container, path):
    assert ctypes.CDLL(None).setns(os.open(path, os.O_RDONLY), CLONE_NEWNET) == 0
    listed = json.loads(subprocess.check_output(["ip", "-json", "address"]))
    # On Docker's egress interface the host accepts only the address that weave hides. It remains as a route.
    routes = json.loads(subprocess.check_output("ip -json -4 route show table local proto 87".split()))
    for route in routes:
        next(one for one in listed if one["ifname"] == route["dev"])["addr_info"] = [{"family": "inet", "local": route["dst"]}]
    return [Interface(container, one) for one in listed if one["link_type"] == "ether" and "UP" in one["flags"]]


def main(namespaces, silent, gateways):
    interfaces = [one for container, path in namespaces.items() for one in interfaces_of(container, path)]
    macs = [bytes.fromhex(one.replace(":", "")) for one in gateways]
    pairs = [(a, b) for a in interfaces for b in interfaces if a.container != b.container and a.container not in silent]
    frames = [(a.socket, frame) for a, b in pairs for frame in a.frames(b, macs)]
    while True:
        for port, frame in frames:
            try:
                port.send(frame)
            except OSError:
                pass  # A rule at the host's end dropped it.
        time.sleep(0.05)
        print(json.dumps(sorted({one for interface in interfaces for one in interface.received()})), flush=True)


main(**json.loads(sys.argv[1]))
