/**
 * The ports of the DNS server's sockets at `linkLocalAddress`, and the destination NAT that leads queries there. The
 * server does not listen on port 53, so that another program can have that port on all addresses of the host
 * (features/dns/README.md#port-53-stays-free).
 */
import { linkLocalAddress } from "../devices/bridge.ts";
import { match, type Rule, translateTo } from "../nftables/rules.ts";

export const dnsPort = 53;
/** Where Docker's resolver listens inside each of its containers. */
export const dockersResolver = "127.0.0.11";
/**
 * The DNS server's main port, for TCP and UDP. It is privileged, unassigned, and below the ports that bindresvport(3)
 * takes.
 */
export const socketPort = 293;
/** The UDP port for queries that exceed a container's rate limit. A flood fills only the queue of this socket. */
export const excessPort = 294;
/**
 * The UDP port for queries that NAT redirects here from an address other than `linkLocalAddress`. The rules do not
 * rate-limit these clients. With their own socket, they cannot fill the queue at `socketPort`, and lose no query to a
 * flood at `excessPort`.
 */
export const uncountedPort = 295;
/** All ports of the server. They are consecutive, so that a firewall needs one rule. */
export const serverPorts: readonly number[] = [socketPort, excessPort, uncountedPort];

/**
 * The conntrack zone for queries that exceed a client's rate limit (spoof-rules.ts). NAT sees only a flow's first
 * packet. In a separate zone these queries begin a new flow, which NAT can redirect to `excessPort`.
 */
export const excessZone = 6784;

/** Returns DNAT rules that redirect packets matching `condition` to the DNS server. For clients with no rate limit. */
export function uncountedQueryRules(condition: Rule): readonly Rule[] {
  return [
    [...condition, match("meta l4proto", "==", "tcp"), translateTo(linkLocalAddress, socketPort)],
    [...condition, match("meta l4proto", "==", "udp"), translateTo(linkLocalAddress, uncountedPort)],
  ];
}
