/** Everything that allowlists need from the machine, apart from the kernel's reconciler. */
import { forgetConnections } from "../../host/filter/tracked-connections.ts";

export interface AllowlistsPlatform {
  /** Deletes the conntrack entries of an address. @throws HOST_NETLINK_REFUSED */
  forgetConnections(address: string): Promise<void>;
}

export const realAllowlistsPlatform: AllowlistsPlatform = { forgetConnections };
