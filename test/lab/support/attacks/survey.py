"""Sends probes to a host from all sides, and prints those that arrive as JSON. survey.ts describes the request and the result.

Each probe is a frame for the MAC of the host, so it can have any source and destination. Raw sockets show what a namespace's IP stack accepts,
because Linux copies a packet to them after its firewall and its address translation.
"""
import contextlib
import ctypes
import json
import os
import select
import socket
import struct
import subprocess
import sys
import time

CLONE_NEWNET, SO_RCVBUFFORCE, ETH_P_ALL = 0x40000000, 33, 3
FAMILIES = {4: socket.AF_INET, 6: socket.AF_INET6}
NUMBERS = {("tcp", 4): 6, ("tcp", 6): 6, ("udp", 4): 17, ("udp", 6): 17, ("icmp", 4): 1, ("icmp", 6): 58}
ECHO_REQUEST, SYN = {4: 8, 6: 128}, 2
GROUPS = {"255.255.255.255": "ff:ff:ff:ff:ff:ff", "224.0.0.1": "01:00:5e:00:00:01", "ff02::1": "33:33:00:00:00:01"}
# Fewer frames than any queue on their way holds.
BATCH = 100

request = json.loads(sys.argv[1])
libc = ctypes.CDLL(None, use_errno=True)
# Each probe carries this and its index in `probes`, so a late packet of an earlier survey does not count.
nonce = os.urandom(4)
probes, arrivals, receivers = [], {}, {}


def enter(path):
    with open(path) as namespace:
        if libc.setns(namespace.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f"cannot enter {path}")


def output_in(path, *command):
    enter(path)
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def links_in(path):
    """Docker's egress interface is listed with the address that weave hides, and not with its copies of the mesh's addresses."""
    links = json.loads(output_in(path, "ip", "-json", "address"))
    hidden = [] if path == request["host"] else json.loads(output_in(path, *"ip -json -4 route show table local proto 87".split()))
    for route in hidden:
        link = named(links, "ifname", route["dev"])
        others = [one for one in link["addr_info"] if one["prefixlen"] not in (32, 128)]
        link["addr_info"] = [{"local": route["dst"], "scope": "global"}, *others]
    return links


def named(links, field, value):
    return next(link for link in links if link[field] == value)


def version_of(address):
    return 6 if ":" in address else 4


def packed(address):
    return socket.inet_pton(FAMILIES[version_of(address)], address)


def mac(text):
    return bytes.fromhex(text.replace(":", ""))


def addresses_of(links, *scopes):
    return [one["local"] for link in links for one in link["addr_info"] if one["scope"] in scopes]


def checksum(data):
    return struct.pack("!H", -int.from_bytes(data, "big") % 0xFFFF or 0xFFFF)


def packet(source, target, protocol, source_port, port, tag):
    """With its EtherType. The addresses are packed, and `tag` has 8 bytes. In TCP they are the sequence and acknowledgment numbers."""
    version = 4 if len(source) == 4 else 6
    number = NUMBERS[protocol, version]
    if protocol == "tcp":
        before, after = struct.pack("!HH8sBBH", source_port, port, tag, 0x50, SYN, 1000), bytes(2)
    elif protocol == "udp":
        before, after = struct.pack("!3H", source_port, port, 16), tag
    else:
        before, after = bytes([ECHO_REQUEST[version], 0]), struct.pack("!HH", source_port, 0) + tag
    length = len(before) + 2 + len(after)
    pseudo_header = b"" if number == 1 else source + target + struct.pack("!HH", number, length)
    payload = before + checksum(pseudo_header + before + after) + after
    if version == 6:
        return b"\x86\xdd" + struct.pack("!IHBB", 0x60000000, length, number, 64) + source + target + payload
    header = struct.pack("!BBHHHBB", 0x45, 0, 20 + length, 0, 0, 64, number)
    return b"\x08\x00" + header + checksum(header + source + target) + source + target + payload


def open_socket(*kind):
    opened = socket.socket(*kind)
    opened.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    opened.setblocking(False)
    return opened


def start_services():
    """The host's own servers, for as long as the survey runs."""
    enter(request["host"])
    servers = []
    for address, port in request["services"]:
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            servers.append(socket.socket(FAMILIES[version_of(address)], kind))
            if version_of(address) == 6:
                servers[-1].setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            servers[-1].bind((address, port))
            if kind == socket.SOCK_STREAM:
                servers[-1].listen()
    return servers


def listening_sockets():
    """Of the host, as (protocol, address, port). Also those of the kernel, such as VXLAN's."""
    lines = [line.split() for line in output_in(request["host"], "ss", "-Hlntu").splitlines()]
    ends = [(words[0], *words[4].rsplit(":", 1)) for words in lines]
    return {(protocol, address.split("%")[0].strip("[]"), int(port)) for protocol, address, port in ends}


def watch(machine, path):
    enter(path)
    for (protocol, version), number in NUMBERS.items():
        receiver = open_socket(FAMILIES[version], socket.SOCK_RAW, number)
        if version == 6:
            receiver.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
        receivers[receiver] = (machine, protocol, version)


def record(machine, protocol, version, data, ancillary):
    target, data = (data[16:20], data[4 * (data[0] & 15) :]) if version == 4 else (ancillary[0][2][:16], data)
    tag = data[4:12] if protocol == "tcp" else data[8:16]
    if tag[:4] != nonce or (protocol == "icmp" and data[0] != ECHO_REQUEST[version]):
        return
    sender, source, dialled = probes[int.from_bytes(tag[4:], "big")]
    port = 0 if protocol == "icmp" else int.from_bytes(data[2:4], "big")
    bound = ("*", "0.0.0.0" if version == 4 else "::", socket.inet_ntop(FAMILIES[version], target))
    if machine == "host" and protocol != "icmp" and not any((protocol, one, port) in listening for one in bound):
        return
    arrivals.setdefault((sender, source, machine, protocol, version, port), set()).add(dialled)


def receive(seconds=0):
    """Until nothing has arrived for that long, or for two seconds at most."""
    deadline = time.monotonic() + 2
    while time.monotonic() < deadline and (ready := select.select(list(receivers), [], [], seconds)[0]):
        for receiver in ready:
            try:
                while True:
                    record(*receivers[receiver], *receiver.recvmsg(128, 64)[:2])
            except BlockingIOError:
                pass


class Sender:
    """One interface of a machine. With `root`, its container's addresses are used on the bridge of another member, where no rule checks them."""

    def __init__(self, name, spec, link):
        self.name, self.own, self.own_mac = name, addresses_of([link], "global"), mac(link["address"])
        links = links_in(spec["root"]) if "root" in spec else host_links
        peer = named(links, "ifindex", link["link_index"])
        self.gateway = named(host_links, "ifname", peer.get("master", peer["ifname"]))
        self.is_remote = "root" in spec
        enter(spec.get("root", spec["path"]))
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
        self.socket.bind((peer["master"] if self.is_remote else link["ifname"], 0))
        self.forging_mac = self.socket.getsockname()[4]

    def frames(self):
        link_local = [one for one in addresses_of([self.gateway], "link") if version_of(one) == 6]
        without_tcp = [service for service in host_services if service[0] != "tcp"]
        for address, services in [*targets, *((one, host_services) for one in link_local), *((one, without_tcp) for one in GROUPS)]:
            target, to = packed(address), mac(GROUPS.get(address, self.gateway["address"]))
            sources = {"own": self.own, **{name: both for name, both in request["forged"].items() if not set(both) & set(self.own)}}
            for name, candidates in sources.items():
                for source in [packed(one) for one in candidates if version_of(one) == version_of(address)][:1]:
                    header = to + (self.own_mac if name == "own" else self.forging_mac)
                    for protocol, port in services:
                        yield header + self.probe(name, source, address, target, protocol, port)
                    if name == "own" and address not in GROUPS:
                        # A datagram in the victim's name makes the probe look like a reply.
                        port = request["ports"][0]
                        yield to + self.forging_mac + packet(target, source, "udp", port, next_source_port(), bytes(8))
                        yield header + self.probe("reply", source, address, target, "udp", port)

    def probe(self, name, source, address, target, protocol, port):
        made = packet(source, target, protocol, next_source_port(), port, nonce + struct.pack("!I", len(probes)))
        probes.append((self.name, name, address))
        return made

    def send_all(self):
        enter(request["host"])
        tap = open_socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) if self.is_remote else None
        for count, frame in enumerate(self.frames()):
            if count % BATCH == 0:
                self.settle(tap)
            self.socket.send(frame)
        self.settle(tap)

    def settle(self, tap):
        """Waits until a frame has crossed the mesh behind the others. A survey over a broken path would find nothing, and pass."""
        marker, deadline = os.urandom(8), time.monotonic() + 60
        header = mac(self.gateway["address"]) + self.own_mac
        while tap is not None:
            if time.monotonic() > deadline:
                sys.exit(f"no frame of {self.name} arrives at the host")
            self.socket.send(header + packet(packed(self.own[0]), packed("192.0.2.1"), "udp", 9, 9, marker))
            while tap is not None and select.select([tap], [], [], 0.2)[0]:
                tap = None if marker in tap.recv(256) else tap
        receive()


def next_source_port():
    return 20000 + len(probes) % 40000


def services_at(ports):
    return [("icmp", 0), *((protocol, port) for protocol in ("tcp", "udp") for port in ports)]


servers = start_services()
listening, host_links = listening_sockets(), links_in(request["host"])
host_services = sorted({*services_at(request["hostPorts"]), *((protocol, port) for protocol, _, port in listening)})
on_host = [one for one in addresses_of(host_links, "global", "host", "link") if not one.startswith("fe80:")]
targets = [(address, host_services) for address in [*on_host, *request["hostAddresses"]]]
senders = []
watch("host", request["host"])
for name, spec in request["machines"].items():
    links = [link for link in links_in(spec["path"]) if "link_index" in link and addresses_of([link], "global")]
    targets += [(address, services_at(request["ports"])) for address in addresses_of(links, "global")]
    watch(name, spec["path"])
    senders += [Sender(name, spec, link) for link in links if name in request["senders"]]
# The host learns its neighbours' MACs first. A probe that waits for a repeated ARP request would arrive too late.
enter(request["host"])
for address, _ in targets:
    with socket.socket(FAMILIES[version_of(address)], socket.SOCK_DGRAM) as greeting, contextlib.suppress(OSError):
        greeting.sendto(b"", (address, 9))
# An entry of an earlier survey would let a probe pass as part of its connection.
output_in(request["host"], "conntrack", "--flush")
for sender in senders:
    sender.send_all()
receive(0.2)
fields = ("sender", "source", "receiver", "protocol", "version", "port")
print(json.dumps([{**dict(zip(fields, key)), "dialled": sorted(dialled)} for key, dialled in arrivals.items()]))
