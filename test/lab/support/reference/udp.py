"""udp.py serve PORT: answers each datagram with the host name, also those to the group 239.1.2.3.
udp.py ask PORT ADDRESS [BYTES]: prints the server's answer, or "failed".
Both bind the address in UDP_ADDRESS, or else all addresses."""
import os
import socket
import sys

role, port = sys.argv[1], int(sys.argv[2])
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.bind((os.environ.get("UDP_ADDRESS", ""), port if role == "serve" else 0))
if role == "serve":
    try:
        udp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.1.2.3") + bytes(4))
    except OSError:
        pass  # An internal network has no route for it.
    while True:
        udp.sendto(socket.gethostname().encode(), udp.recvfrom(65535)[1])

udp.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
udp.settimeout(0.5)
for _ in range(6):
    udp.sendto(bytes(int(sys.argv[4]) if len(sys.argv) > 4 else 1), (sys.argv[3], port))
    try:
        print(udp.recv(100).decode())
        break
    except TimeoutError:
        pass
else:
    print("failed")
