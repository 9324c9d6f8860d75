"""Sends packets from many network namespaces, and reports where their markers appear. prober.ts describes the requests.

Each line of the input is a request in JSON, and gets one line in response. One process serves a whole run: a socket
stays in the namespace in which it was opened.
"""
import contextlib
import ctypes
import errno
import json
import os
import resource
import select
import socket
import struct
import subprocess
import sys
import time

CLONE_NEWNET, SO_RCVBUFFORCE, ETH_P_ALL = 0x40000000, 33, 3
SOL_PACKET, PACKET_IGNORE_OUTGOING, TCP_FASTOPEN_NO_COOKIE, NETLINK_NETFILTER = 263, 23, 34, 12
V4, V6 = socket.AF_INET, socket.AF_INET6
ICMP, ECHO_REQUEST, ECHO_REPLY = {V4: 1, V6: 58}, {V4: 8, V6: 128}, {V4: 0, V6: 129}
ERRORS = {V4: (3, 4, 5, 11, 12), V6: (1, 2, 3, 4, 137)}
# Fewer packets than any queue on their way holds.
BATCH = 100
RETRY_SECONDS = 0.25
# The numbers of the round trips of `await_fence` begin here.
FENCES = 0xFFFF0000

libc = ctypes.CDLL(None, use_errno=True)
poller, handlers, machines = select.epoll(), {}, {}
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
# The state of the current request. A marker is the nonce and the number of a probe.
nonce, sightings, answered = os.urandom(8), set(), set()


def family_of(address):
    return V6 if ":" in address else V4


def watch(opened, handler):
    opened.setblocking(False)
    handlers[opened.fileno()] = (opened, handler)
    poller.register(opened, select.EPOLLIN)
    return opened


def close(opened):
    if handlers.pop(opened.fileno(), None):
        opened.close()


def receive(seconds=0):
    """Handles all that has arrived. It first waits that long for anything to arrive."""
    for descriptor, _ in poller.poll(seconds):
        if descriptor in handlers:
            opened, handler = handlers[descriptor]
            with contextlib.suppress(BlockingIOError):
                while opened.fileno() >= 0:
                    handler(opened)


def number_in(data):
    at = data.find(nonce)
    return int.from_bytes(data[at + 8 : at + 12], "big") if 0 <= at <= len(data) - 12 else None


def kind_of(family, protocol, message):
    if protocol != ICMP[family] or not message:
        return "packet"
    return "error" if message[0] in ERRORS[family] else "reply" if message[0] == ECHO_REPLY[family] else "packet"


class Machine:
    """The sniffers and echo servers of one namespace."""

    def __init__(self, name, path, ports):
        self.name, self.path, self.ports, self.sockets = name, path, ports, []
        self.namespace = os.open(path, os.O_RDONLY)
        self.enter()
        self.wire = self.open(self.on_frame, socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
        self.wire.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
        # Linux copies a packet to raw sockets after its firewall and its address translation.
        self.icmp = {family: self.open(self.on_packet, family, socket.SOCK_RAW, ICMP[family]) for family in (V4, V6)}
        for family in (V4, V6):
            for protocol in (socket.IPPROTO_TCP, socket.IPPROTO_UDP):
                self.open(self.on_packet, family, socket.SOCK_RAW, protocol)
        for port in ports:
            for kind, handler in ((socket.SOCK_STREAM, self.on_client), (socket.SOCK_DGRAM, self.on_datagram)):
                server = self.open(handler, V6, kind)
                server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
                server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
                server.bind(("::", port))
                if kind == socket.SOCK_STREAM:
                    server.listen(1024)
        self.conntrack = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)

    def enter(self):
        if libc.setns(self.namespace, CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f"cannot enter {self.path}")

    def open(self, handler, *kind):
        self.sockets.append(watch(socket.socket(*kind), handler))
        self.sockets[-1].setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
        return self.sockets[-1]

    def close(self):
        for opened in self.sockets:
            close(opened)
        self.conntrack.close()
        os.close(self.namespace)

    def ip(self, *words):
        self.enter()
        return subprocess.run(["ip", *words], check=True, capture_output=True).stdout

    def links(self):
        links = json.loads(self.ip("-json", "address"))
        # On Docker's egress interface the host accepts only the address that weave hides. It remains as a route.
        for route in json.loads(self.ip(*"-json -4 route show table all proto 87 type local".split())):
            link = next(link for link in links if link["ifname"] == route["dev"])
            others = [address for address in link["addr_info"] if address["prefixlen"] not in (32, 128)]
            link["addr_info"] = [{"local": route["dst"], "scope": "global"}, *others]
        return links

    def forget(self):
        """Deletes the tracked connections and the neighbours, with the packets that wait for these."""
        self.conntrack.send(struct.pack("=IHHII4x", 20, 0x102, 5, 0, 0))  # IPCTNL_MSG_CT_DELETE, with acknowledgment
        if error := struct.unpack_from("=i", self.conntrack.recv(200), 16)[0]:
            raise OSError(-error, f"cannot flush the connections of {self.name}")
        self.ip("neighbour", "flush", "all")

    def on_frame(self, opened):
        frame, (interface, *_) = opened.recvfrom(2048)
        if (number := number_in(frame)) is None:
            return
        kind, target = "packet", ""
        if frame[12:14] == b"\x08\x00" and len(frame) >= 34:
            is_first = int.from_bytes(frame[20:22], "big") & 0x1FFF == 0
            kind = kind_of(V4, frame[23], frame[14 + 4 * (frame[14] & 15) :]) if is_first else kind
            target = socket.inet_ntop(V4, frame[30:34])
        elif frame[12:14] == b"\x86\xdd" and len(frame) >= 54:
            kind, target = kind_of(V6, frame[20], frame[54:]), socket.inet_ntop(V6, frame[38:54])
        sightings.add((number, self.name, interface, kind, target))

    def on_packet(self, opened):
        data = opened.recv(2048)
        if (number := number_in(data)) is None:
            return
        message = data[4 * (data[0] & 15) :] if opened.family == V4 else data
        kind = kind_of(opened.family, opened.proto, message)
        if kind == "reply":
            answered.add((number, self.name))
        if opened.proto == ICMP[opened.family] or int.from_bytes(message[2:4], "big") in self.ports:
            sightings.add((number, self.name, "", kind, ""))

    def on_client(self, server):
        def on_data(opened):
            with contextlib.suppress(ConnectionError):
                if opened.recv(2048):
                    opened.send(b"ok")
            close(opened)

        watch(server.accept()[0], on_data)

    def on_datagram(self, server):
        _, [(level, kind, info)], _, client = server.recvmsg(2048, 64)
        # The answer comes from the address that was dialled. A forged client may have no route.
        with contextlib.suppress(OSError):
            server.sendmsg([b"ok"], [(level, kind, info[:16] + bytes(4))], 0, client)


class Connection:
    """An ordinary connection, from an ordinary socket."""

    def __init__(self, number, client, address, protocol, port):
        self.key, self.machine, self.protocol = (number, client), machines[client], protocol
        self.target, self.family, self.marker = (address, port), family_of(address), nonce + struct.pack("!I", number)
        self.socket = None

    def send(self):
        # The client may have no route, or its own rules may refuse the packet.
        with contextlib.suppress(OSError):
            if self.protocol == "icmp":
                rest = struct.pack("!HH", self.key[0], 0) + self.marker
                kind = bytes([ECHO_REQUEST[self.family], 0])
                checksum = struct.pack("!H", -int.from_bytes(kind + rest, "big") % 0xFFFF)
                self.machine.icmp[self.family].sendto(kind + checksum + rest, (self.target[0], 0))
                return
            self.close()
            self.machine.enter()
            self.socket = watch(socket.socket(self.family, socket.SOCK_STREAM if self.protocol == "tcp" else socket.SOCK_DGRAM), self.on_answer)
            if self.protocol == "udp":
                self.socket.connect(self.target)
                self.socket.send(self.marker)
                return
            # With TCP Fast Open the SYN has the marker, so it shows even if the handshake fails.
            self.socket.setsockopt(socket.IPPROTO_TCP, TCP_FASTOPEN_NO_COOKIE, 1)
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.socket.sendto(self.marker, socket.MSG_FASTOPEN, self.target)

    def on_answer(self, opened):
        try:
            if opened.recv(16) == b"ok":
                answered.add(self.key)
        except BlockingIOError:
            raise
        except OSError:
            pass
        self.close()

    def close(self):
        if self.socket:
            close(self.socket)


def await_answers(connections, seconds):
    """Repeats the unanswered connections, with growing pauses. Returns whether all have been answered."""
    deadline, pause = time.monotonic() + seconds, RETRY_SECONDS
    retry = time.monotonic() + pause
    while connections := [one for one in connections if one.key not in answered]:
        if time.monotonic() > deadline:
            return False
        if time.monotonic() > retry:
            for connection in connections:
                connection.send()
            pause *= 2
            retry = time.monotonic() + pause
        receive(0.05)
    return True


def await_fence(fences):
    """Waits for a round trip between every two hosts, behind all that was sent. Over a broken path nothing would arrive, and the test would pass."""
    connections = [Connection(FENCES + index, client, address, "udp", port) for index, (client, address, port) in enumerate(fences)]
    for connection in connections:
        answered.discard(connection.key)
        connection.send()
    if not await_answers(connections, 60):
        sys.exit(f"no round trip for {[(one.machine.name, one.target) for one in connections if one.key not in answered]}")
    receive()


def set_machines(paths, ports):
    for name in [name for name, machine in machines.items() if paths.get(name) != machine.path]:
        machines.pop(name).close()
    machines.update({name: Machine(name, path, ports) for name, path in paths.items() if name not in machines})
    return {name: machine.links() for name, machine in machines.items()}


def resolve(queries):
    """Sends each DNS query until it gets a response."""
    for client, server, query in queries:
        machines[client].enter()
        with socket.socket(V4, socket.SOCK_DGRAM) as opened:
            for _ in range(30):
                opened.sendto(bytes.fromhex(query), (server, 53))
                if select.select([opened], [], [], 1)[0]:
                    break
            else:
                sys.exit(f"{client} gets no DNS response")


def probe(new_nonce, connections, frames, fences, seconds):
    global nonce
    nonce = bytes.fromhex(new_nonce)
    sightings.clear()
    answered.clear()
    opened = [(Connection(*fields), is_awaited) for *fields, is_awaited in connections]
    for count, (connection, _) in enumerate(opened):
        if count % BATCH == 0:
            await_fence(fences)
        connection.send()
    await_answers([connection for connection, is_awaited in opened if is_awaited], seconds)
    # The frames come second, because forged ones may spoil the caches of neighbours.
    for count, (sender, interface, frame) in enumerate(frames):
        if count % BATCH == 0:
            await_fence(fences)
        try:
            machines[sender].wire.sendto(bytes.fromhex(frame), (interface, 0))
        except OSError as error:
            # A rule at the host's end of the interface may drop the frame.
            if error.errno != errno.ENOBUFS:
                raise
    # A packet may need some round trips: for ARP, for a second host, and for an error about it.
    quiet = 0
    while quiet < 3:
        before = sum(number < FENCES for number, *_ in sightings)
        await_fence(fences)
        quiet = quiet + 1 if before == sum(number < FENCES for number, *_ in sightings) else 0
    for connection, _ in opened:
        connection.close()
    for machine in machines.values():
        machine.forget()
    return {
        "answered": [connection.key[0] for connection, _ in opened if connection.key in answered],
        "sightings": [sighting for sighting in sightings if sighting[0] < FENCES],
    }


for line in sys.stdin:
    name, *arguments = json.loads(line)
    print(json.dumps({"setMachines": set_machines, "resolve": resolve, "probe": probe}[name](*arguments)), flush=True)
