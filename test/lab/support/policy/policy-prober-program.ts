/**
 * One process that is in all containers of a lab at once, for `python3 -c`: it enters each network namespace to open
 * sockets, and sockets stay where they were opened. It serves ports over TCP, UDP and SCTP on both families, and asks
 * them from other containers. A line of standard input is questions, `[[from, to, protocol, port], ...]`; when all are
 * decided, a line comes back with 1 (answered) or 0 for each. Where the kernel does not speak SCTP, a raw socket does:
 * an INIT is made by hand, and its receiver answers with an INIT ACK (RFC 9260, section 5.1).
 */

/** Questions that are under way at once. */
const underWayMax = 800;
/** The timeouts of the first and second attempt: a "no" may have been a lost packet. */
const attemptSeconds = [0.3, 1];
/** An attempt takes at least so many turns of the loop: when the process has to wait for a processor, answers do too. */
const attemptTurns = 5;
/**
 * Connection tracking remembers the ports of an answered datagram for 30 s, and lets the next one pass. So ports are taken in
 * turn, and a prober that starts later begins further on. Their number is a prime: the same questions again have other ports.
 */
const sourcePorts = { first: 10_000, count: 49_999, perSecond: 1_000 } as const;

/** `namespaces` are the containers' addresses by the path of their network; `ports` lie outside of the source ports. */
export function proberProgram(
  namespaces: Readonly<Record<string, readonly string[]>>,
  ports: readonly number[],
): string {
  return `
import asyncio, ctypes, json, os, resource, socket, struct, sys, time
ports = ${JSON.stringify(ports)}
libc = ctypes.CDLL(None, use_errno=True)
namespaces = {}
for path, addresses in ${JSON.stringify(namespaces)}.items():
    namespaces.update(dict.fromkeys(addresses, os.open(path, os.O_RDONLY)))

def enter(namespace):
    if libc.setns(namespace, 0x40000000) != 0:
        raise OSError(ctypes.get_errno(), "setns")

used = int(time.monotonic() * ${sourcePorts.perSecond})
def source_port():
    global used
    used += 1
    return ${sourcePorts.first} + used % ${sourcePorts.count}

crcs = list(range(256))
for _ in range(8):
    crcs = [crc >> 1 ^ (0x82f63b78 if crc & 1 else 0) for crc in crcs]
INIT, INIT_ACK = 1, 2
def sctp(source, destination, tag, kind):
    # The tag that answers must have, window, streams, first number; an INIT ACK has a cookie besides.
    chunk = struct.pack("!IIHHI", source, 65536, 1, 1, 1) + (struct.pack("!HHI", 7, 8, 1) if kind == INIT_ACK else b"")
    head = struct.pack("!HHI", source, destination, tag)
    body = struct.pack("!BBH", kind, 0, 4 + len(chunk)) + chunk
    crc = 0xffffffff
    for byte in head + bytes(4) + body:
        crc = crc >> 8 ^ crcs[(crc ^ byte) & 255]
    return head + struct.pack("<I", crc ^ 0xffffffff) + body

def accept(server):
    with server.accept()[0] as client:
        client.send(b"!")

def echo(server):
    server.sendto(*server.recvfrom(64))

def take_sctp(server):
    packet, (sender, *_) = server.recvfrom(256)
    if server.family == socket.AF_INET:
        packet = packet[4 * (packet[0] & 15):]
    source, destination, _, _, kind, _, _, tag = struct.unpack("!HHIIBBHI", packet[:20])
    if kind == INIT and destination in ports:
        server.sendto(sctp(destination, source, tag, INIT_ACK), (sender, 0))
    if kind == INIT_ACK and destination in asked:
        asked[destination].set()

async def ask(sender, receiver, protocol, port):
    if protocol == "SCTP":
        source = source_port()
        asked[source] = asyncio.Event()
        raw[sender].sendto(sctp(source, port, 0, INIT), (receiver, 0))
        await asked[source].wait()
        return
    enter(namespaces[sender])
    family = socket.AF_INET6 if ":" in sender else socket.AF_INET
    with socket.socket(family, socket.SOCK_STREAM if protocol == "TCP" else socket.SOCK_DGRAM) as client:
        client.setblocking(False)
        client.bind((sender, source_port()))
        if protocol == "TCP":
            # Ends with a reset: nothing stays behind.
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        await loop.sock_connect(client, (receiver, port))
        if protocol == "UDP":
            client.send(b"?")
        # docker-proxy accepts a connection before it has one to the container.
        if not await loop.sock_recv(client, 64):
            raise ConnectionResetError()

async def decide(question):
    async with places:
        for seconds in ${JSON.stringify(attemptSeconds)}:
            attempt = asyncio.ensure_future(ask(*question))
            for _ in range(${attemptTurns}):
                await asyncio.wait([attempt], timeout=seconds / ${attemptTurns})
                if attempt.done():
                    break
            if not attempt.done():
                attempt.cancel()
            elif isinstance(attempt.exception(), OSError):
                # Refused, or there was no room to send.
                await asyncio.sleep(seconds)
            else:
                attempt.result()
                return "1"
    return "0"

def take_all(take, server):
    try:
        while True:
            take(server)
    except BlockingIOError:
        pass

def serve(take, kind, address, protocol=0):
    enter(namespaces[address[0]])
    server = socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET, kind, protocol)
    server.setblocking(False)
    server.bind(address)
    if kind == socket.SOCK_STREAM:
        server.listen(4096)
    loop.add_reader(server, take_all, take, server)
    return server

async def main():
    global loop, places, raw, asked
    loop, places, raw, asked = asyncio.get_running_loop(), asyncio.Semaphore(${underWayMax}), {}, {}
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    for address in namespaces:
        raw[address] = serve(take_sctp, socket.SOCK_RAW, (address, 0), 132)
        for port in ports:
            serve(accept, socket.SOCK_STREAM, (address, port))
            serve(echo, socket.SOCK_DGRAM, (address, port))
    print("ready", flush=True)
    while line := await loop.run_in_executor(None, sys.stdin.readline):
        print("".join(await asyncio.gather(*map(decide, json.loads(line)))), flush=True)
asyncio.run(main())
`;
}
