/** What networks need from the machine, in addition to `FeatureContext.kernel` and the datapath's devices. */
import { familyOf } from "../../base/ip.ts";
import { hasIpv6Guard, overlayBridge } from "../../host/devices/bridge.ts";
import { isOverlayDevice } from "../../host/devices/network-devices.ts";
import { readSysctl } from "../../host/devices/sysctl.ts";
import { firewalldTable } from "../../host/filter/firewall.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { hasTable } from "../../host/nftables/listing.ts";
import { isDockerRunning } from "../../host/runtimes/docker-daemon.ts";

export interface NetworksPlatform {
  isDockerRunning(): boolean;
  /** Whether firewalld runs, or an earlier router has written the rules of reverse-path.ts because it ran then. */
  hasSeenFirewalld(): Promise<boolean>;
  /** Whether the kernel supports IPv6 on the default network's bridge. */
  supportsIpv6(): Promise<boolean>;
  /** Returns the bridges on which the host has an IPv6 address other than a link-local one. */
  bridgesWithIpv6(): Promise<readonly string[]>;
}

export const realNetworksPlatform: NetworksPlatform = {
  isDockerRunning,
  hasSeenFirewalld: async () => (await hasTable(firewalldTable)) || hasIpv6Guard(),
  supportsIpv6: async () => (await readSysctl(`net/ipv6/conf/${overlayBridge}/disable_ipv6`)) !== undefined,
  async bridgesWithIpv6() {
    const own = (await listAddresses()).filter(
      ({ address }) => familyOf(address) === "IPv6" && !address.startsWith("fe80:"),
    );
    return [...new Set(own.map(({ device }) => device).filter(isOverlayDevice))];
  },
};
