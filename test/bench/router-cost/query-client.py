"""query-client.py NAME COUNT DISTINCT: resolves COUNT names at Docker's resolver, one at a time.

The names are 0.NAME, 1.NAME and so on, and repeat after DISTINCT. Exits with an error if a response has no address.
"""
import socket
import sys
import time

name, count, distinct = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
for at in range(count):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in f"{at % distinct}.{name}".split("."))
    # Like the C library, use a new socket for each query.
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(15)
        client.connect(("127.0.0.11", 53))
        client.send(b"\0\1\1\0\0\1" + bytes(6) + labels + b"\0\0\1\0\1")
        if client.recv(512)[6:8] != b"\0\1":
            sys.exit(f"no address for {at % distinct}.{name}")
    # Let the servers go back to sleep, as they do between the queries of real programs.
    time.sleep(0.002)
