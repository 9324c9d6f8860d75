/** Finds the sockets that hold ports of this host. */
import { readText } from "./text-file.ts";

/** TCP_LISTEN, and TCP_CLOSE for a UDP socket without a peer. */
const listening = { tcp: "0A", udp: "07" };
/** 127.0.0.0/8, also mapped to IPv6, and ::1. The kernel prints each 4 bytes in reverse. */
const loopback = /^((0{16}FFFF0000)?.{6}7F|0{24}01000000)$/;

/** proc_net(5) has the columns. */
function socketsOf(protocol: "tcp" | "udp") {
  const lines = ["", "6"].flatMap((family) => readText(`/proc/net/${protocol}${family}`)?.split("\n").slice(1) ?? []);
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
  const portsOf = (protocol: "tcp" | "udp") =>
    socketsOf(protocol)
      .filter((one) => one.state === listening[protocol] && !loopback.test(one.address))
      .map(({ port }) => port);
  return { tcp: portsOf("tcp"), udp: portsOf("udp") };
}
