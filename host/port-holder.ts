/** Finds the sockets that hold ports of this host. */
import { run } from "./run.ts";
import { readText } from "./text-file.ts";

/** TCP_LISTEN, and TCP_CLOSE for a UDP socket without a peer. */
const listening = { tcp: "0A", udp: "07" };
/** 127.0.0.0/8, also mapped to IPv6, and ::1. The kernel prints each 4 bytes in reverse. */
const loopback = /^((0{16}FFFF0000)?.{6}7F|0{24}01000000)$/;

const filesOf = (protocol: "tcp" | "udp") => [`/proc/net/${protocol}`, `/proc/net/${protocol}6`];

function socketsOf(protocol: "tcp" | "udp") {
  return socketsIn(filesOf(protocol).flatMap((file) => readText(file)?.split("\n").slice(1) ?? []));
}

/** proc_net(5) has the columns. */
function socketsIn(lines: readonly string[]) {
  return lines.map((line) => {
    const [, local = "", , state, , , , user] = line.trim().split(/\s+/);
    const [address = "", port = ""] = local.split(":");
    return { address, port: Number.parseInt(port, 16), state, user: Number(user) };
  });
}

/** The id of a user other than root that has bound the port, at any address. */
export function userOfUdpPort(port: number): number | undefined {
  return socketsOf("udp").find((one) => one.port === port && one.user > 0)?.user;
}

export type ListeningPorts = Readonly<Record<"tcp" | "udp", readonly number[]>>;

/** The ports at which programs wait for other machines. Docker and podman hold a socket for each port that they publish. */
export function listeningPorts(): ListeningPorts {
  return { tcp: listenersAmong(socketsOf("tcp"), "tcp"), udp: listenersAmong(socketsOf("udp"), "udp") };
}

/** As `listeningPorts`, in another network namespace. @throws HOST_COMMAND_FAILED */
export async function listeningPortsIn(netns: string): Promise<ListeningPorts> {
  // grep leaves out the connections, of which a busy server has megabytes. The headings always match, so status 1 is a failure.
  // Status 2: the kernel has no IPv6.
  const words = [
    "-E",
    `^ *[0-9]+: [^ ]+ [^ ]+ (${listening.tcp}|${listening.udp}) |local_address`,
    ...filesOf("tcp"),
    ...filesOf("udp"),
  ];
  const { stdout } = await run("grep", words, { netns, acceptStatus: [0, 2] });
  const portsOf = (protocol: "tcp" | "udp") => {
    const lines = stdout.split("\n").filter((line) => line.startsWith(`/proc/net/${protocol}`));
    return listenersAmong(socketsIn(lines.map((line) => line.slice(line.indexOf(":") + 1))), protocol);
  };
  return { tcp: portsOf("tcp"), udp: portsOf("udp") };
}

function listenersAmong(sockets: ReturnType<typeof socketsIn>, protocol: "tcp" | "udp"): readonly number[] {
  return sockets
    .filter(({ state, address }) => state === listening[protocol] && !loopback.test(address))
    .map(({ port }) => port);
}
