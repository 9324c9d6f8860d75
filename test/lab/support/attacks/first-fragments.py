"""first-fragments.py ADDRESS COUNT: sends the first fragments of COUNT datagrams from the bridge weave, and never the rest."""
import json
import random
import socket
import struct
import subprocess
import sys
import time


def ip(*words):
    return json.loads(subprocess.check_output(["ip", "-json", "-4", *words]))[0]


target, count = sys.argv[1], int(sys.argv[2])
source = ip("address", "show", "weave")["addr_info"][0]["local"]
macs = ip("neighbour", "show", target)["lladdr"] + ":" + ip("-0", "link", "show", "weave")["address"]
# A packet socket bypasses this host's own connection tracking, which would hold the fragments back.
tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
tap.bind(("weave-tap", 0))
more_fragments, payload = 0x2000, bytes(1200)
for number, identification in enumerate(random.sample(range(65536), count)):
    start = struct.pack("!BBHHHBB", 0x45, 0, 20 + len(payload), identification, more_fragments, 64, socket.IPPROTO_UDP)
    addresses = socket.inet_aton(source) + socket.inet_aton(target)
    checksum = struct.pack("!H", -int.from_bytes(start + addresses, "big") % 0xFFFF)
    tap.send(bytes.fromhex(macs.replace(":", "") + "0800") + start + checksum + addresses + payload)
    if number % 50 == 0:
        time.sleep(0.005)
