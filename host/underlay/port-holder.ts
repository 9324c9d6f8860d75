/** Finds the sockets that are bound to this host's TCP and UDP ports, from /proc/net. */

import { readText } from "../files/text-file.ts";
import { run } from "../run.ts";

/** The state of a listening socket in /proc/net: TCP_LISTEN for TCP, and TCP_CLOSE for an unconnected UDP socket. */
const listening = { tcp: "0A", udp: "07" };
/** Matches 127.0.0.0/8, its IPv4-mapped form, and ::1 in /proc/net, which prints each 32-bit word byte-reversed. */
const loopback = /^((0{16}FFFF0000)?.{6}7F|0{24}01000000)$/;

const filesOf = (protocol: "tcp" | "udp") => [`/proc/net/${protocol}`, `/proc/net/${protocol}6`];

function socketsOf(protocol: "tcp" | "udp") {
  return socketsIn(filesOf(protocol).flatMap((file) => readText(file)?.split("\n").slice(1) ?? []));
}

/** Parses lines of /proc/net/tcp or /proc/net/udp. proc_net(5) describes the columns. */
function socketsIn(lines: readonly string[]) {
  return lines.map((line) => {
    const [, local = "", , state, , , , user] = line.trim().split(/\s+/);
    const [address = "", port = ""] = local.split(":");
    return { address, port: Number.parseInt(port, 16), state, user: Number(user) };
  });
}

/** Returns the id of a non-root user that has bound this UDP port on any address, or undefined if there is none. */
export function userOfUdpPort(port: number): number | undefined {
  return socketsOf("udp").find((socket) => socket.port === port && socket.user > 0)?.user;
}

export type ListeningPorts = Readonly<Record<"tcp" | "udp", readonly number[]>>;

/**
 * Lists the ports with a listener on a non-loopback address.
 * That includes the published ports of Docker and podman.
 */
export function listeningPorts(): ListeningPorts {
  return { tcp: listenersAmong(socketsOf("tcp"), "tcp"), udp: listenersAmong(socketsOf("udp"), "udp") };
}

/** Lists the ports with a non-loopback listener in another network namespace. @throws HOST_COMMAND_FAILED */
export async function listeningPortsIn(netns: string): Promise<ListeningPorts> {
  // grep filters out the established connections, which take megabytes on a busy server. The heading lines always
  // match, so status 1 (no match) is a failure. Status 2 (a file is missing) is accepted: the kernel may lack IPv6.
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
