"""Opens connections, and prints a line with the state of each. A target is PROTOCOL,HOST,PORT, such as tcp,db,7.

egress-connections.py serve PORT...    echoes TCP and UDP
egress-connections.py try TARGET...    connects once
egress-connections.py hold TARGET...   connects, and reports again for each line of its input
"""

import errno
import os
import socket
import struct
import sys
import threading

TIMEOUT_SECONDS = 20
# The offset of tcpi_total_retrans in struct tcp_info.
RETRANSMISSIONS = 100


def echo(connection):
    with connection:
        try:
            while data := connection.recv(100):
                connection.sendall(data)
        except ConnectionError:
            # One write, so that the lines of two threads cannot mix.
            os.write(1, f"reset {connection.getsockname()[1]}\n".encode())


def serve_streams(server):
    while True:
        threading.Thread(target=echo, args=[server.accept()[0]]).start()


def serve_datagrams(server):
    while True:
        # The packet information makes the reply come from the address that the client has used.
        data, information, _, client = server.recvmsg(100, 100)
        server.sendmsg([data], information, 0, client)


def serve(port):
    streams = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
    datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    datagrams.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
    datagrams.bind(("::", port))
    threading.Thread(target=serve_streams, args=[streams]).start()
    threading.Thread(target=serve_datagrams, args=[datagrams]).start()


def state_after(action):
    try:
        action()
        return "open"
    except OSError as error:
        return errno.errorcode.get(error.errno, "silent")


def exchange(client):
    client.send(b"ping\n")
    if client.recv(100) != b"ping\n":
        raise OSError(errno.EPIPE, "closed")


def connect(target):
    protocol, host, port = target.split(",")
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    client = socket.socket(family, socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM)
    client.settimeout(TIMEOUT_SECONDS)
    state = state_after(lambda: (client.connect((host, int(port))), exchange(client)))
    if protocol == "tcp" and state != "open":
        (count,) = struct.unpack_from("I", client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104), RETRANSMISSIONS)
        state += " after a retransmission" if count > 0 else ""
    return client, state


command, *words = sys.argv[1:]
if command == "serve":
    for word in words:
        serve(int(word))
    print("listening", flush=True)
else:
    clients, states = zip(*map(connect, words))
    print(*states, sep=",", flush=True)
    for _ in sys.stdin if command == "hold" else []:
        print(*(state_after(lambda: exchange(client)) for client in clients), sep=",", flush=True)
