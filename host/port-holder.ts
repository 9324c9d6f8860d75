/** Finds the user whose socket keeps the router from binding a UDP port. */
import { readText } from "./text-file.ts";

/** The id of a user other than root that has bound the port, at any address. proc_net(5) has the columns. */
export function userOfUdpPort(port: number): number | undefined {
  const lines = ["udp", "udp6"].flatMap((file) => readText(`/proc/net/${file}`)?.split("\n").slice(1) ?? []);
  const sockets = lines.map((line) => line.trim().split(/\s+/));
  const held = sockets.filter(([, local = ""]) => Number.parseInt(local.split(":")[1] ?? "", 16) === port);
  return held.map((columns) => Number(columns[7])).find((user) => user > 0);
}
