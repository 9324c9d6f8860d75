/**
 * The ports of the DNS server's sockets at `linkLocalAddress`, and the destination NAT that leads queries there. The server does not
 * listen on port 53, so that another program can have that port on all addresses of the host (decision 0074).
 */
import { linkLocalAddress } from "./bridge.ts";
import { match, type Rule, translateTo } from "./nftables/rules.ts";

export const dnsPort = 53;
/** Where Docker's resolver listens inside each of its containers. */
export const dockersResolver = "127.0.0.11";
/** For TCP and UDP. It is privileged, unassigned, and below the ports that bindresvport(3) takes. */
export const socketPort = 293;
/** For UDP only: a second socket takes a container's queries beyond its share. A flood fills only this socket's queue. */
export const excessPort = 294;
/**
 * For UDP only: a third socket takes the queries that were sent to another address, and whose shares the rules do not count. So these
 * clients cannot fill the first socket, and lose no query to a flood at the second.
 */
export const uncountedPort = 295;
/** All ports of the server. They are consecutive, so that a firewall needs one rule. */
export const serverPorts: readonly number[] = [socketPort, excessPort, uncountedPort];

/**
 * The connection tracking zone of queries beyond a client's share (spoof-rules.ts). NAT sees only a flow's first packet. In a zone of
 * their own, these queries begin a second flow, which NAT can lead to `excessPort`.
 */
export const excessZone = 6784;

/** Leads the TCP and UDP packets that match `condition` to the server. For clients whose share the rules do not count. */
export function uncountedQueryRules(condition: Rule): readonly Rule[] {
  return [
    [...condition, match("meta l4proto", "==", "tcp"), translateTo(linkLocalAddress, socketPort)],
    [...condition, match("meta l4proto", "==", "udp"), translateTo(linkLocalAddress, uncountedPort)],
  ];
}
