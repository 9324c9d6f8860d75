/** Ends established connections that an allowlist denies (features/allowlists/README.md#ending-denied-connections). */
import {
  ipProtocols,
  relabelConnections,
  scanConnections,
  type TrackedConnection,
} from "../../host/filter/tracked-connections.ts";
import { packetsGone } from "../../host/nftables/kernel.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { Resets } from "../policy/established.ts";
import { policyAddresses } from "../policy/pod-interface.ts";
import { deniedLabel } from "./rules.ts";

interface Request {
  /** The interfaces whose connections are checked. */
  readonly rows: readonly EndpointRow[];
  readonly deniedAmong: (connections: readonly TrackedConnection[]) => readonly TrackedConnection[];
  /** Whether containers translate this address to a replica of a service. */
  readonly isServiceAddress: (address: string) => boolean;
}

/**
 * Aborts the containers' sockets of the denied TCP connections, and makes the rules reject the further packets of all
 * denied connections. Call it when the rules deny new connections of these kinds.
 * @throws HOST_NETLINK_REFUSED
 */
export async function endConnections({ rows, deniedAmong, isServiceAddress }: Request): Promise<void> {
  // Wait until no packet is traversing the previous rules, because it could still open a connection.
  await packetsGone();
  const addresses = new Set(rows.flatMap(policyAddresses));
  const resets = new Resets(rows, { isServiceAddress });
  let hasDenied = false;
  await scanConnections(addresses, async (connections) => {
    const denied = deniedAmong(connections);
    hasDenied ||= denied.length > 0;
    await resets.add(denied.filter(({ protocol }) => protocol === ipProtocols.TCP));
  });
  if (!hasDenied) return;
  // Abort the sockets first, because the rules would drop their resets once the connections have the label.
  await resets.flush();
  await scanConnections(addresses, (connections) => relabelConnections(deniedAmong(connections), { set: deniedLabel }));
}
