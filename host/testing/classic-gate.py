"""
classic-gate.py WEAVE-ATTACH PROGRAM FRAMES: puts a program of the gate on a veth, sends frames through it, and prints whether each arrived.
Run it in new user and network namespaces, where the kernel refuses eBPF. FRAMES is a JSON list of {destination, etherType, mark}.
"""
import json, os, socket, subprocess, sys

attach, program, frames = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
# Frames that leave on one processor arrive in their order.
os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
subprocess.run("ip link add near up type veth peer name far; ip link set far up", shell=True, check=True)
request = f"id 1\ngate\noutside near\ningress none\negress {program}\n\n"
answer = subprocess.run([attach], input=request, capture_output=True, text=True, check=True).stdout
assert answer == "1 done set\n", answer

sender = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
receiver = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
receiver.bind(("far", 3))
receiver.settimeout(10)


def send(number, destination, etherType, mark):
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, mark)
    header = bytes.fromhex(destination.replace(":", "") + "020000000001") + etherType.to_bytes(2, "big")
    try:
        sender.sendto(header + bytes(46) + b"trial%03d" % number, ("near", etherType))
    except OSError:
        pass  # The kernel reports some drops to the sender.


for number, frame in enumerate(frames):
    send(number, **frame)
# Both programs pass the last frame, so the wait needs no timer.
send(len(frames), "02:00:00:00:00:02", 0x0800, 0x20)
arrived = set()
while len(frames) not in arrived:
    frame = receiver.recv(2000)
    if frame[-8:-3] == b"trial":
        arrived.add(int(frame[-3:]))
print(json.dumps([number in arrived for number in range(len(frames))]))
