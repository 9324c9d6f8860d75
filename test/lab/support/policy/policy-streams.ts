/**
 * New connections without pause between two pods: a datagram every millisecond, each from a port of its own, and which of them
 * arrived. Python starts in a tenth of Node's time.
 */

import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { ScratchNamespace } from "../../../../host/testing/scratch-namespace.ts";
import { type LabProgram, programOf } from "../mesh-lab.ts";

const receiver = (port: number) => `
import socket, signal, sys
s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
s.bind(("", ${port}))
n = 0
def end(*_):
    print(n, flush=True)
    sys.exit(0)
signal.signal(signal.SIGTERM, end)
print("listening", flush=True)
while True:
    s.recv(100)
    n += 1`;

// The handler only sets a flag: a signal often arrives during `sendto`, before the datagram is counted.
const sender = (address: string, port: number) => `
import socket, signal, time
n = 0
ended = []
signal.signal(signal.SIGTERM, lambda *_: ended.append(True))
print("sending", flush=True)
left = 100
while left > 0:
    left -= len(ended)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        try:
            s.sendto(b"x", ("${address}", ${port}))
            n += 1
        except OSError:
            pass
    time.sleep(0.001)
print(n, flush=True)`;

const shouter = (broadcast: string, ipv6: string, port: number) => `
import ipaddress, socket, time
v4 = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
v4.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
v6 = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
scope = socket.if_nametoindex("eth0")
node = int(ipaddress.ip_address("ff02::1:ff00:0")) | int(ipaddress.ip_address("${ipv6}")) & 0xffffff
for n in range(10):
    for group in ("${broadcast}", "224.0.0.1"):
        v4.sendto(b"x", (group, ${port}))
    for group in ("ff02::1", str(ipaddress.ip_address(node))):
        v6.sendto(b"x", (group, ${port}, 0, scope))
    time.sleep(0.05)`;

/**
 * How many of 40 datagrams a pod receives that another pod sends to all: by broadcast, to all hosts of both families,
 * and to the hosts whose IPv6 address has the same end as the pod's.
 */
export async function heardOfAll(
  from: ScratchNamespace,
  to: ScratchNamespace,
  { broadcast, ipv6, port }: { readonly broadcast: string; readonly ipv6: string; readonly port: number },
): Promise<number> {
  const receiving = await started(to, receiver(port));
  await from.run("python3", "-c", shouter(broadcast, ipv6, port));
  await sleep(300);
  return countOf(receiving);
}

export interface Counts {
  readonly sent: number;
  readonly received: number;
}

/** `from` need not have a network yet. Returns a function that stops it after a hundred more attempts, and gives the counts. */
export async function startConnections(
  from: ScratchNamespace,
  to: ScratchNamespace,
  address: string,
  port: number,
): Promise<() => Promise<Counts>> {
  const receiving = await started(to, receiver(port));
  const sending = await started(from, sender(address, port));
  return async () => {
    const sent = await countOf(sending);
    // Packets in flight arrive by then.
    await sleep(300);
    return { sent, received: await countOf(receiving) };
  };
}

async function started(where: ScratchNamespace, script: string): Promise<LabProgram> {
  const program = programOf(spawn("nsenter", [`--net=${where.path}`, "--", "python3", "-c", script]), "a stream's end");
  await program.printed("\n");
  return program;
}

async function countOf(program: LabProgram): Promise<number> {
  await program.stop();
  return Number(program.stdout().trim().split("\n").at(-1));
}
