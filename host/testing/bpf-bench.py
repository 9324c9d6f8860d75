"""The kernel's side of bpf-bench.ts. It runs in a network namespace of its own.

bpf-bench.py BUILD_FOLDER

Each line of the input has an object file and trials. The answer is one line with their fates, or null if the kernel refuses the object.
A program for traffic control runs at the ingress of a TAP device, or at its egress for a frame of the host. In both places the kernel
handles a frame before the system call returns. An XDP program runs by BPF_PROG_TEST_RUN. So no trial waits.
"""
import contextlib
import ctypes
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys

SYS_BPF = {"x86_64": 321, "aarch64": 280}[os.uname().machine]
MAP_LOOKUP, MAP_UPDATE, MAP_DELETE, TEST_RUN, MAP_UPDATE_BATCH = 1, 2, 3, 10, 26
TUNSETIFF, TAP_WITH_OFFLOAD_HEADER, NEEDS_CHECKSUM = 0x400454CA, 0x5002, 1
NEW_FILTER, CREATE_OR_REPLACE, ALL_ETHER_TYPES = 44, 0x505, socket.htons(3)
CLSACT_INGRESS, CLSACT_EGRESS = 0xFFFFFFF2, 0xFFFFFFF3
DROP_REASONS = ["local_only", "rules_missing", "checksum_offload"]
XDP_VERDICTS = {1: "dropped", 2: "passed"}
FLOOD_BUDGETS = 513
FIRST = bytes(4)
libc = ctypes.CDLL(None, use_errno=True)


def bpf(command, layout, *fields):
    """A field that is a buffer stands for its address. Returns the request as the kernel has left it."""
    numbers = [field if isinstance(field, int) else ctypes.addressof(field) for field in fields]
    request = ctypes.create_string_buffer(struct.pack(layout, *numbers), 128)
    if libc.syscall(SYS_BPF, command, request, len(request)) < 0:
        raise OSError(ctypes.get_errno(), f"bpf command {command}")
    return request.raw


def write(table, key, value):
    bpf(MAP_UPDATE, "IQQ", table, ctypes.create_string_buffer(key), ctypes.create_string_buffer(value))


def read(table, layout):
    value = ctypes.create_string_buffer(struct.calcsize(layout))
    bpf(MAP_LOOKUP, "IQQ", table, ctypes.create_string_buffer(FIRST), value)
    return struct.unpack(layout, value.raw)


def load(file):
    """Returns descriptors by name, from the reply that bpf_object.h describes. It is empty if the kernel refuses the object."""
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with ours:
        with theirs:
            subprocess.run([f"{sys.argv[1]}/weave-bpf", file], stdout=theirs, stderr=subprocess.DEVNULL, check=False)
        reply, descriptors, _, _ = socket.recv_fds(ours, 4096, 16)
    if not reply:
        sys.exit(f"weave-bpf cannot read {file}")
    return {reply[4 + 64 * at :].split(b"\0")[0].decode(): descriptor for at, descriptor in enumerate(descriptors)}


def attach(hook, priority, program):
    attribute = lambda kind, value: struct.pack("HH", 4 + len(value), kind) + value
    # TCA_BPF_FD, and TCA_BPF_FLAGS with "direct action".
    options = attribute(6, struct.pack("I", program)) + attribute(8, struct.pack("I", 1))
    body = struct.pack("4xiIII", socket.if_nametoindex("bench"), 1, hook, priority << 16 | ALL_ETHER_TYPES)
    body += attribute(1, b"bpf\0") + attribute(2, options)
    netlink.send(struct.pack("IHH8x", 16 + len(body), NEW_FILTER, CREATE_OR_REPLACE) + body)
    if error := struct.unpack_from("i", netlink.recv(4096), 16)[0]:
        raise OSError(-error, "attach a filter")


def fate_at_port(loaded, program, frame, mark, tag, checksum, isOfHost=False):
    attach(CLSACT_EGRESS if isOfHost else CLSACT_INGRESS, 2, loaded[program])
    write(bench["state"], FIRST, struct.pack("3I", mark, tag, 0))
    before = read(loaded["drops"], "3Q")
    if isOfHost:
        # The last program drops every frame, which the sender sees as a full queue.
        with contextlib.suppress(OSError):
            sender.sendto(bytes.fromhex(frame), ("bench", int(frame[24:28], 16)))
    else:
        os.write(tap, struct.pack("<B5xHH", NEEDS_CHECKSUM if checksum else 0, *(checksum or (0, 0))) + bytes.fromhex(frame))
    mark, tag, has_passed = read(bench["state"], "3I")
    counts = zip(DROP_REASONS, before, read(loaded["drops"], "3Q"))
    counted = [reason for reason, old, new in counts for _ in range(new - old)]
    return " ".join([f"passed with mark {mark:#x} and tag {tag}" if has_passed else "dropped", *counted])


def fate_in_driver(loaded, program, frames, settings, sets):
    write(loaded["settings"], FIRST, bytes.fromhex(settings))
    indexes, unspent = (ctypes.c_uint32 * FLOOD_BUDGETS)(*range(FLOOD_BUDGETS)), (ctypes.c_uint64 * FLOOD_BUDGETS)()
    bpf(MAP_UPDATE_BATCH, "16xQQII", indexes, unspent, FLOOD_BUDGETS, loaded["spentUntil"])
    elements = [(loaded[name], bytes.fromhex(key)) for name, keys in sets.items() for key in keys]
    for table, key in elements:
        write(table, key, b"\0")
    for frame in map(bytes.fromhex, frames):
        before = read(loaded["dropped"], "Q")
        result = bpf(TEST_RUN, "IIIIQ", loaded[program], 0, len(frame), 0, ctypes.create_string_buffer(frame))
    for table, key in elements:
        bpf(MAP_DELETE, "IQ", table, ctypes.create_string_buffer(key))
    verdict = XDP_VERDICTS.get(struct.unpack_from("I", result, 4)[0], "unknown")
    return verdict if read(loaded["dropped"], "Q") == before else f"{verdict} flood"


tap = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"bench", TAP_WITH_OFFLOAD_HEADER))
subprocess.run("ip link set bench addrgenmode none && ip link set bench up && tc qdisc add dev bench clsact", shell=True, check=True)
netlink = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)
bench = load(f"{sys.argv[1]}/testing/bench.bpf.o")
sender = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
for hook in [CLSACT_INGRESS, CLSACT_EGRESS]:
    attach(hook, 1, bench["prepare"])
    attach(hook, 3, bench["observe"])

for line in sys.stdin:
    request = json.loads(line)
    loaded = load(request["file"])
    fate_of = lambda trial: (fate_in_driver if "frames" in trial else fate_at_port)(loaded, **trial)
    print(json.dumps([fate_of(trial) for trial in request["trials"]] if loaded else None), flush=True)
    for descriptor in loaded.values():
        os.close(descriptor)
