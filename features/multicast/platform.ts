/** What multicast needs from the machine, in addition to the datapath. */
import { type GroupEntry, listGroupEntries } from "../../host/netlink/neighbour.ts";

export interface MulticastPlatform {
  /** Lists the bridge ports behind which the kernel has seen listeners. */
  listGroupEntries(): Promise<readonly GroupEntry[]>;
}

export const realMulticastPlatform: MulticastPlatform = { listGroupEntries };
