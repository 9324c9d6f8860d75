/** The ports behind which our bridges have seen listeners of multicast groups (bridge(8), "mdb"). */

import { listGroupEntries } from "../../host/netlink/neighbour.ts";
import { networkOfBridge } from "../../host/network-devices.ts";

export interface GroupPort {
  readonly network: number;
  readonly group: string;
  /** The bridge itself for a program of the host. */
  readonly port: string;
}

/** @throws HOST_NETLINK_REFUSED */
export async function listGroupPorts(): Promise<readonly GroupPort[]> {
  return (await listGroupEntries()).flatMap(({ bridge, port, group }) => {
    const network = networkOfBridge(bridge);
    return network === undefined ? [] : [{ network, group, port }];
  });
}
