/** Everything that policies need from the machine, apart from the kernel's reconciler. */
import { networkInterfaces } from "node:os";
import { filterBridgedFrames } from "../../host/devices/bridged-frames.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import { readText } from "../../host/files/text-file.ts";
import { forgetConnections, scanConnections, type TrackedConnection } from "../../host/filter/tracked-connections.ts";
import { ownAddresses } from "../../host/underlay/underlay-devices.ts";
import { PolicyEnforcement } from "./enforcement.ts";
import { EstablishedConnections, type EstablishedDeps } from "./established.ts";
import type { PolicyTable } from "./listing.ts";
import type { HostNetworkConfig } from "./viewpoint.ts";

export interface PolicyPlatform {
  /** Creates the writer of one nftables table. */
  createEnforcement(table: PolicyTable): Pick<PolicyEnforcement, "enforce" | "align" | "invalidate" | "counts">;
  trackEstablished(deps: EstablishedDeps): Pick<EstablishedConnections, keyof EstablishedConnections>;
  /** Enables br_netfilter on the mesh's bridges. A repeated call is cheap. @throws HOST_REQUIREMENT_MISSING */
  filterBridgedFrames(): Promise<void>;
  /** Deletes the conntrack entries of an address. @throws HOST_NETLINK_REFUSED */
  forgetConnections(address: string): Promise<void>;
  /** Passes the conntrack entries of these addresses to `visit`, in slices. @throws HOST_NETLINK_REFUSED */
  scanConnections(addresses: ReadonlySet<string>, visit: (slice: readonly TrackedConnection[]) => void): Promise<void>;
  /** Dumps the host's links and addresses. */
  readHostNetwork(): HostNetworkConfig;
  /** Reads only the field `hasProxy` of `readHostNetwork`, which is much cheaper. */
  hasDockerProxy(): boolean;
}

/** Without its proxy, Docker also translates connections to 127.0.0.1, and enables `route_localnet` for that. */
function hasDockerProxy(): boolean {
  return readText(`/proc/sys/net/ipv4/conf/${egressBridge}/route_localnet`)?.trim() !== "1";
}

export const realPolicyPlatform: PolicyPlatform = {
  createEnforcement: (table) => new PolicyEnforcement(table),
  trackEstablished: (deps) => new EstablishedConnections(deps),
  filterBridgedFrames,
  forgetConnections,
  scanConnections,
  readHostNetwork: () => ({
    addresses: ownAddresses(),
    egressGateways: (networkInterfaces()[egressBridge] ?? []).flatMap((info) => (info.scopeid ? [] : info.address)),
    hasProxy: hasDockerProxy(),
  }),
  hasDockerProxy,
};
