/**
 * How many TCP connections a pod opens and closes, one after the other, each second. The programs are Python: three system calls
 * a connection take it a few microseconds, which is little beside the kernel's work.
 *
 * Packets between namespaces of one machine are walked through all of their way, rules included, while the sender waits in its
 * system call. So the sender's processor time shows the cost of a connection even where others take most of the machine.
 */
import { run, runInBackground } from "../../../host/run.ts";

export interface ConnectionReading {
  readonly perSecond: number;
  /** Processor time of the caller, both ways through both hosts included. */
  readonly microseconds: number;
}

/** Both ends on one processor: with two processors the results differ by a third from run to run. */
const pinned = "import os; os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})";

const acceptor = `
${pinned}
import socket, sys
listener = socket.create_server(("", int(sys.argv[1])), backlog=4096)
while True: listener.accept()[0].close()
`;

/**
 * They end by a reset, which leaves no port waiting: there are only 28,000. The median is of a hundred connections
 * each, so that other activity does not count.
 */
const caller = `
${pinned}
import json, socket, statistics, struct, sys, time
address, seconds = (sys.argv[1], int(sys.argv[2])), float(sys.argv[3])
reset = struct.pack("ii", 1, 0)
def connect():
    with socket.socket() as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, reset)
        connection.connect(address)
elapsed, busy, start = [], [], time.monotonic()
while time.monotonic() < start + seconds:
    before = time.monotonic(), time.process_time()
    for _ in range(100): connect()
    elapsed.append(time.monotonic() - before[0])
    busy.append(time.process_time() - before[1])
print(json.dumps({
    "perSecond": 100 / statistics.median(elapsed),
    "microseconds": statistics.median(busy) / 100 * 1e6,
}))
`;

/** A permitted connection is accepted or refused at once. */
const knocker = `
import socket, sys
try: socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=0.5)
except ConnectionRefusedError: pass
except TimeoutError: sys.exit(1)
`;

/** Accepts all connections, until the process whose id is returned is ended. */
export function acceptConnections(netns: string, port: number): Promise<number> {
  return runInBackground("python3", ["-c", acceptor, String(port)], { netns });
}

export async function connectionReading(
  netns: string,
  address: string,
  port: number,
  seconds: number,
): Promise<ConnectionReading> {
  const words = ["-c", caller, address, String(port), String(seconds)];
  const { stdout } = await run("python3", words, { netns, timeoutMs: seconds * 1_000 + 30_000 });
  return JSON.parse(stdout) as ConnectionReading;
}

/** Whether anything on the way lets a connection pass, accepted or not. */
export async function isLetThrough(netns: string, address: string, port: number): Promise<boolean> {
  const { status } = await run("python3", ["-c", knocker, address, String(port)], { netns, acceptStatus: [0, 1] });
  return status === 0;
}
