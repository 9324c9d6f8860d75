/** Everything that allowlists need from the machine, apart from the kernel's reconciler. */
import { forgetConnections, scanConnections } from "../../host/filter/tracked-connections.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import type { PolicyPlatform } from "../policy/platform.ts";
import { endConnections } from "./end-connections.ts";

export interface AllowlistsPlatform extends Pick<PolicyPlatform, "scanConnections"> {
  readonly endConnections: typeof endConnections;
  /** Deletes the conntrack entries of an address. @throws HOST_NETLINK_REFUSED */
  forgetConnections(address: string): Promise<void>;
  /** Lists the addresses of all interfaces of the host, with their prefix lengths. @throws HOST_NETLINK_REFUSED */
  listAddresses(): Promise<readonly { readonly address: string }[]>;
}

export const realAllowlistsPlatform: AllowlistsPlatform = {
  endConnections,
  forgetConnections,
  listAddresses,
  scanConnections,
};
