"""Connections on which only the server sends, after one message of the client (streams.ts).

streams.py serve PORT...            serves TCP and UDP on these ports, in both families
streams.py hold PORT                accepts TCP connections on this port, and never sends
streams.py receive "tcp HOST PORT"  prints a line of JSON ten times a second: for each argument the messages so far, or "reset".
                                    A second port in an argument is the client's own
"""
import json
import os
import socket
import sys
import threading
import time


def start(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def send_forever(send, port):
    try:
        while True:
            send(b".")
            time.sleep(0.1)
    except OSError:
        # One write, so that the lines of two threads cannot mix.
        os.write(1, f"reset {port}\n".encode())


def serve(server, port):
    while True:
        if server.type == socket.SOCK_STREAM:
            start(send_forever, server.accept()[0].send, port)
        else:
            client = server.recvfrom(9)[1]
            start(send_forever, lambda data, to=client: server.sendto(data, to), port)


def receive(stream):
    protocol, host, port, *own_ports = stream.split()
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    client = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, kind)
    for own_port in own_ports:
        client.bind(("", int(own_port)))
    client.connect((host, int(port)))
    client.settimeout(1)
    while True:
        try:
            if received[stream] == 0 and protocol == "udp":
                client.send(b".")
            received[stream] += len(client.recv(999))
        except socket.timeout:
            pass
        except OSError:
            received[stream] = "reset"
            return


if sys.argv[1] == "serve":
    for number in map(int, sys.argv[2:]):
        for socket_type in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            listener = socket.socket(socket.AF_INET6, socket_type)
            listener.bind(("::", number))
            if socket_type == socket.SOCK_STREAM:
                listener.listen()
            start(serve, listener, number)
    print("listening", flush=True)
    threading.Event().wait()

if sys.argv[1] == "hold":
    listener = socket.create_server(("::", int(sys.argv[2])), family=socket.AF_INET6, dualstack_ipv6=True)
    print("listening", flush=True)
    held = []
    while True:
        held.append(listener.accept())
        print("accepted", flush=True)

received = dict.fromkeys(sys.argv[2:], 0)
for name in received:
    start(receive, name)
while True:
    print(json.dumps(received), flush=True)
    time.sleep(0.1)
