/**
 * The DNS server inside a container's network namespace, in front of Docker's resolver (decision 0075). It answers the names that the
 * mesh has, and passes all other questions on to that resolver.
 */
import { closeSync } from "node:fs";
import { parseIpv4 } from "../../base/address.ts";
import { loadAddon } from "../../host/addon.ts";
import { describeErrno } from "../../host/netlink/socket.ts";
import { commitOwned } from "../../host/nftables/kernel.ts";
import { drop, match } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { changePort, dnsPort } from "./dns-address.ts";

/** The server's sockets in a namespace. */
export interface SandboxSockets {
  /** The namespace's path. */
  readonly netns: string;
  /** Descriptors. The server closes them. */
  readonly udp: number;
  readonly tcp: number;
}

export const dockersResolver = "127.0.0.11";
/** The source of the questions that we pass on, by which the rules know them. */
const forwarder = "127.0.67.83";

/** The mark of our sockets. A process of the container can take their ports when the router ends, a moment before the rules are gone. */
const ownMark = 0x6783;

/** The kernel chooses the ports, so no process of the container can occupy them first. @throws the system's error */
export function listenIn(netns: string): SandboxSockets {
  const udp = open(netns, false, dockersResolver);
  try {
    return { netns, udp, tcp: open(netns, true, dockersResolver) };
  } catch (error) {
    closeSync(udp);
    throw error;
  }
}

/** A descriptor of a socket for questions to Docker's resolver. Only one for TCP is connected. @throws the system's error */
export function connectIn(netns: string, isStream: boolean): number {
  return open(netns, isStream, forwarder, isStream ? dnsPort : 0);
}

function open(netns: string, isStream: boolean, address: string, peerPort = 0): number {
  const [own, peer] = [parseIpv4(address) ?? 0, parseIpv4(dockersResolver) ?? 0];
  const descriptor = loadAddon().openSocketIn(netns, isStream, own, ownMark, peer, peerPort);
  if (descriptor >= 0) return descriptor;
  throw new Error(`cannot bind ${address} in ${netns}: ${describeErrno(-descriptor).text}`);
}

/**
 * Sends the namespace's questions to our sockets, until the returned function is called or the router ends. Then Docker's resolver gets
 * them again.
 * @throws HOST_NFTABLES_REFUSED
 */
export function divertQuestions(netns: string, ports: Readonly<Record<"udp" | "tcp", number>>): Promise<() => void> {
  const transaction = new Transaction("ip", "weave_dns");
  transaction.addTable(true);
  // Before Docker's NAT, and after it.
  transaction.addChain("questions", { type: "filter", hook: "output", priority: -300 });
  transaction.addChain("answers", { type: "filter", hook: "postrouting", priority: 300 });
  for (const [protocol, port] of Object.entries(ports)) {
    const isIn = match("meta l4proto", "==", protocol);
    const isAnswer = [isIn, match("ip saddr", "==", dockersResolver), match("th sport", "==", port)];
    const toServer = changePort("to", dockersResolver, dnsPort, port);
    // Here, because the container's own rules may change the mark later.
    transaction.addRule("questions", [...isAnswer, match("meta mark", "!=", ownMark), drop]);
    transaction.addRule("questions", [isIn, match("ip saddr", "!=", forwarder), ...toServer]);
    transaction.addRule("answers", [isIn, ...changePort("from", dockersResolver, port, dnsPort)]);
  }
  return commitOwned(transaction, netns);
}
