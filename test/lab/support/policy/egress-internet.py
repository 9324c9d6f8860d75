"""The internet of the tests of weave.egress: a name server, web servers, and a record of every packet that arrives.

Usage: egress-internet.py FOLDER

Names of example.com and example.org lead by two CNAMEs to an address that changes with each query and has a TTL of 1 second. Other
names lead to the forbidden server, except those of .test, which do not exist. deb.example.com has an SRV record for apt, as Debian's
mirrors do. FOLDER/queries gets each queried name, and FOLDER/forbidden each packet that nothing may send.
"""

import http.server
import ipaddress
import itertools
import socket
import socketserver
import struct
import sys
import threading

folder = sys.argv[1]
NAME_SERVER, LAN = "192.168.5.53", "192.168.5.10"
FORBIDDEN = {4: "198.51.100.66", 6: "2001:db8:66::66"}
ROTATING = {4: ipaddress.ip_address("198.18.0.1"), 6: ipaddress.ip_address("2001:db8:1::1")}
rounds = itertools.count()
queries = open(f"{folder}/queries", "a", buffering=1)
forbidden = open(f"{folder}/forbidden", "a", buffering=1)


def encoded(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def record(name, kind, data):
    return encoded(name) + struct.pack("!HHIH", kind, 1, 1, len(data)) + data


def addresses_of(name, version):
    first = name.split(".")[0]
    # to-10-32-0-5.example.org leads to 10.32.0.5.
    if first.startswith("to-"):
        return [first[3:].replace("-", ".")] if version == 4 else []
    if not name.endswith((".example.com", ".example.org")):
        return [FORBIDDEN[version]]
    # The response for this name needs TCP.
    return [ROTATING[version] + next(rounds) % 65_000 for _ in range(120 if first == "many" else 1)]


def respond(query, room):
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1 : at + 1 + query[at]].decode("latin1"))
        at += 1 + query[at]
    name, kind = ".".join(labels).lower(), struct.unpack_from("!H", query, at + 1)[0]
    print(name, file=queries)
    records = []
    if name.endswith(".test"):
        return query[:2] + struct.pack("!5H", 0x8183, 1, 0, 0, 0) + query[12 : at + 5]
    if (name, kind) == ("_http._tcp.deb.example.com", 33):
        records = [record(name, 33, struct.pack("!3H", 0, 0, 80) + encoded("mirror.example.org"))]
    if kind in (1, 28):
        chain = [name, "edge.example.net", "node.edge.example.net"]
        records = [record(alias, 5, encoded(target)) for alias, target in zip(chain, chain[1:])]
        found = addresses_of(name, 4 if kind == 1 else 6)
        records += [record(chain[-1], kind, ipaddress.ip_address(address).packed) for address in found]
    is_cut = at + 5 + sum(map(len, records)) > room
    header = query[:2] + struct.pack("!5H", 0x8380 if is_cut else 0x8180, 1, 0 if is_cut else len(records), 0, 0)
    return header + query[12 : at + 5] + (b"" if is_cut else b"".join(records))


class Datagrams(socketserver.BaseRequestHandler):
    def handle(self):
        query, server = self.request
        server.sendto(respond(query, 512), self.client_address)


class Stream(socketserver.StreamRequestHandler):
    def handle(self):
        while length := self.rfile.read(2):
            response = respond(self.rfile.read(struct.unpack("!H", length)[0]), 65535)
            self.wfile.write(struct.pack("!H", len(response)) + response)


class Files(http.server.SimpleHTTPRequestHandler):
    def __init__(self, *arguments):
        super().__init__(*arguments, directory=f"{folder}/www")

    def log_message(self, *arguments):
        pass


class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(line)


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
    allow_reuse_address = daemon_threads = True
    request_queue_size = 256


servers = [
    socketserver.UDPServer((NAME_SERVER, 53), Datagrams),
    Server((f"::ffff:{NAME_SERVER}", 53), Stream),
    Server(("::", 80), Files),
    Server(("::", 81), Files),
    Server(("::", 7), Echo),
]
for server in servers:
    threading.Thread(target=server.serve_forever, daemon=True).start()

capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
capture.bind(("switch", 3))
watched = {ipaddress.ip_address(address).packed for address in [LAN, *FORBIDDEN.values()]}
print("listening", flush=True)
while True:
    packet, (_, protocol, *_) = capture.recvfrom(65536)
    if b"SECRET" in packet.upper() or {0x0800: packet[16:20], 0x86DD: packet[24:40]}.get(protocol) in watched:
        print(packet[:120].hex(), file=forbidden)
