/**
 * The ports of the DNS server's sockets at `linkLocalAddress`, and the destination NAT that leads queries there. The server does not
 * listen on port 53, so that another program can have that port on all addresses of the host (decision 0074).
 */
import { linkLocalAddress } from "./bridge.ts";
import { match, type Rule, translateTo } from "./nftables/rules.ts";

export const dnsPort = 53;
/** For TCP and UDP. It is privileged, unassigned, and below the ports that bindresvport(3) takes. */
export const socketPort = 293;
/**
 * For UDP only: a second socket takes a container's queries beyond its share, and the queries of clients that can forge their
 * addresses. A flood fills only this socket's queue.
 */
export const excessPort = 294;

/**
 * The connection tracking zone of queries beyond a client's share (spoof-rules.ts). NAT sees only a flow's first packet. In a zone of
 * their own, these queries begin a second flow, which NAT can lead to `excessPort`.
 */
export const excessZone = 6784;

/** Leads the TCP and UDP packets that match `condition` to the server. For clients whose share the rules do not count. */
export function uncountedQueryRules(condition: Rule): readonly Rule[] {
  return [
    [...condition, match("meta l4proto", "==", "tcp"), translateTo(linkLocalAddress, socketPort)],
    [...condition, match("meta l4proto", "==", "udp"), translateTo(linkLocalAddress, excessPort)],
  ];
}
