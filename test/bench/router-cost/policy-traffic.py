"""The traffic of the situation `policy`.

hold SERVER_NETNS CLIENT_NETNS ADDRESS PORT COUNT
    Opens TCP connections, prints "open", and keeps them until the standard input ends.
watch SERVER NAME ROUTER_PID
    Resolves a name again and again, and prints "watching". When the standard input ends, it prints the worst figures as JSON.
"""
import ctypes
import json
import os
import resource
import select
import socket
import sys
import time


def enter(netns):
    with open(netns) as file:
        if ctypes.CDLL(None).setns(file.fileno(), 0) != 0:
            sys.exit(f"cannot enter {netns}")


def hold(server_netns, client_netns, address, port, count):
    files = 2 * int(count) + 100
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    enter(server_netns)
    server = socket.create_server((address, int(port)))
    enter(client_netns)
    held = []
    for _ in range(int(count)):
        client = socket.socket()
        client.connect((address, int(port)))
        held += [client, server.accept()]
    print("open", flush=True)
    sys.stdin.read()


def watch(server, name, pid):
    def main_thread_ms():
        with open(f"/proc/{pid}/task/{pid}/schedstat") as file:
            return int(file.read().split()[0]) / 1e6

    def private_mb():
        with open(f"/proc/{pid}/statm") as file:
            _, resident, shared, *_ = map(int, file.read().split())
        return (resident - shared) * resource.getpagesize() / 1e6

    # If this process had to wait for a CPU, the router's work after a response would count as part of the wait.
    os.nice(-20)
    client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    client.connect((server, 53))
    client.settimeout(60)
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    query = b"\0\1\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1"
    worst = {"cpuMs": 0, "wallMs": 0, "grownMb": 0}
    at_first = private_mb()
    print("watching", flush=True)
    while not select.select([sys.stdin], [], [], 0.01)[0]:
        cpu, wall = main_thread_ms(), time.monotonic()
        client.send(query)
        client.recv(512)
        now = {"cpuMs": main_thread_ms() - cpu, "wallMs": 1e3 * (time.monotonic() - wall), "grownMb": private_mb() - at_first}
        worst = {key: max(worst[key], now[key]) for key in worst}
    print(json.dumps(worst))


{"hold": hold, "watch": watch}[sys.argv[1]](*sys.argv[2:])
