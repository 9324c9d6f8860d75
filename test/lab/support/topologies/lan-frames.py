"""Raw frames on the interface eth0 of a device, for lan-lab.ts.

send HEX...              sends these frames
stream MAC NAME BYTES    sends numbered frames that are not IP to a MAC, 50 a second
watch                    prints the name, the number and the arrival time in ms of each numbered frame
stream-group GROUP NAME  the same as UDP to a multicast group
watch-group GROUP        joins the group, and prints as watch does
record TYPE              prints each frame of this EtherType that arrives, in hex
"""
import itertools
import socket
import struct
import sys
import time

NUMBERED = 0x88B7
PORT = 5000
SO_RCVBUFFORCE = 33


def raw(ether_type=0):
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    port.bind(("eth0", ether_type))
    return port


def stream(send, name):
    print("ready", flush=True)
    for number in itertools.count():
        send(f"{name} {number}".encode())
        time.sleep(0.02)


def watch(port, text_of):
    # A busy machine may not run this program for seconds.
    port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    print("ready", flush=True)
    while True:
        print(text_of(port.recv(2000)), flush=True)


def arrival(payload):
    return f"{payload.decode().strip()} {time.time() * 1000:.0f}"


command, *words = sys.argv[1:]
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
if command == "send":
    port = raw()
    for frame in words:
        port.send(bytes.fromhex(frame))
    print("ready")
elif command == "stream":
    port = raw()
    header = bytes.fromhex(words[0].replace(":", "")) + port.getsockname()[4] + NUMBERED.to_bytes(2, "big")
    stream(lambda text: port.send(header + text.ljust(int(words[2]))), words[1])
elif command == "watch":
    watch(raw(NUMBERED), lambda frame: arrival(frame[14:]))
elif command == "stream-group":
    stream(lambda text: udp.sendto(text, (words[0], PORT)), words[1])
elif command == "watch-group":
    udp.bind((words[0], PORT))
    request = struct.pack("4s4xi", socket.inet_aton(words[0]), socket.if_nametoindex("eth0"))
    udp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, request)
    watch(udp, arrival)
elif command == "record":
    watch(raw(int(words[0], 16)), bytes.hex)
