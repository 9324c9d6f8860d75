/** Senders and listeners of multicast groups in a lab, and counters of each host's packets on the underlay. */
import { counting, dataDatagrams, type LabProgram, type MeshLab, until } from "../mesh-lab.ts";

/** Longer than any other frame in these labs. */
const payloadBytes = 1_000;
let counters = 0;

const preamble = `import socket, struct, sys, time
device = socket.if_nametoindex(sys.argv[1])
def open_for(group):
  family = socket.AF_INET6 if ":" in group else socket.AF_INET
  return socket.socket(family, socket.SOCK_DGRAM), family
def join(s, family, group):
  address = socket.inet_pton(family, group)
  if family == socket.AF_INET: s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, address + struct.pack("Ii", 0, device))
  else: s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, address + struct.pack("I", device))
group = sys.argv[2]
s, family = open_for(group)
`;

const sender = `${preamble}
if family == socket.AF_INET: s.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, struct.pack("IIi", 0, 0, device))
else: s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_IF, device)
for number in range(2 ** 31):
  s.sendto(struct.pack("I", number).ljust(${payloadBytes}), (group, 5004))
  time.sleep(1 / int(sys.argv[3]))`;

const listener = `${preamble}
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind((group, 5004) if family == socket.AF_INET else (group, 5004, 0, device))
join(s, family, group)
while s.recv(2000): print(".", end="")`;

/** A socket may join 20 groups. */
const hoarder = `${preamble}
import resource
resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
sockets = []
for number in range(int(sys.argv[3])):
  if number % 20 == 0: sockets.append(open_for(group)[0])
  join(sockets[-1], family, socket.inet_ntoa(struct.pack(">I", struct.unpack(">I", socket.inet_aton(group))[0] + number)))
time.sleep(3600)`;

export function startStream(
  lab: MeshLab,
  member: string,
  group: string,
  perSecond = 100,
  device = "ethwe",
): LabProgram {
  return lab.start(member, "python3", "-c", sender, device, group, String(perSecond));
}

/** Waits until the container's host drops a frame for which no host has a listener. */
export async function awaitUnheard(lab: MeshLab, container: string): Promise<void> {
  const client = lab.client(container.replace(/c\d+$/, ""));
  const dropped = async () => (await client.call("GET /v1/status")).datapath.totals["dropNoListener"] ?? 0;
  const before = await dropped();
  await until(async () => (await dropped()) > before, {
    what: `no host to want the stream of ${container}`,
    everyMs: 200,
  });
}

/** Joins `count` IPv4 groups from `first` on, and reads nothing. */
export function joinMany(lab: MeshLab, member: string, first: string, count: number): LabProgram {
  return lab.start(member, "python3", "-c", hoarder, "ethwe", first, String(count));
}

/** Joins the group, and returns when the first datagram has come. */
export async function listen(lab: MeshLab, member: string, group: string, device = "ethwe") {
  const program = lab.start(member, "python3", "-uc", listener, device, group);
  /** Waits until so many more datagrams have come. */
  const receives = (more: number) => program.printed(".".repeat(program.stdout().length + more));
  await receives(1);
  return { receives, stop: () => program.stop() };
}

/** Starts counting the datagrams of a stream that a host gets on the underlay. The returned function reads the count. */
export function countUnderlay(lab: MeshLab, host: string): Promise<() => Promise<number>> {
  const ofStream = `udp dport 6783 ${dataDatagrams(payloadBytes)}`;
  return counting(lab, host, `stream${++counters}`, "input priority -400", ofStream);
}

/** Waits until `host` knows that exactly these hosts listen to the group, and that no host needs all groups but `unfiltered`. */
export async function awaitListeners(
  lab: MeshLab,
  host: string,
  group: string,
  listeners: readonly string[],
  unfiltered: readonly string[] = [],
): Promise<void> {
  await until(
    async () => {
      const view = await lab.client(host).call("GET /v1/multicast");
      const found = view.groups.find((one) => one.group === group)?.hosts.map(({ name }) => name) ?? [];
      const others = view.unfiltered.map((one) => one.host.name);
      return found.toSorted().join() === listeners.join() && others.toSorted().join() === unfiltered.join();
    },
    { what: `${host} to know the listeners [${listeners.join()}] of ${group}`, everyMs: 200 },
  );
}
