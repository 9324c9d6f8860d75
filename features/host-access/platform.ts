/** What access to the host needs from the machine, in addition to `FeatureContext.kernel`. */
import type { Ipv4 } from "../../base/address.ts";
import { closeWithoutAddress } from "../../host/devices/bridge.ts";
import { readFirewalldPorts } from "../../host/filter/firewalld-ports.ts";
import { type InterfaceAddress, listAddresses } from "../../host/netlink/address.ts";
import { listLinks } from "../../host/netlink/link.ts";
import { hasChain } from "../../host/nftables/listing.ts";
import { ipv4NameServers } from "../../host/system/resolved.ts";
import { ownNetworks, routeCovering, routesOverlapping } from "../../host/underlay/route.ts";
import { forwardFrom, outsideInterfaces } from "./forwarding-interfaces.ts";
import { announceAddresses, forwardsIpv6 } from "./gateway.ts";
import { ingressTable } from "./ingress-rules.ts";
import { allowUTurns } from "./u-turn-port.ts";

export interface HostAccessPlatform {
  /** Returns the addresses of one device, or of all. */
  listAddresses(device?: string): Promise<readonly InterfaceAddress[]>;
  /** Returns the names of all bridges, including those of other programs. */
  listBridges(): Promise<readonly string[]>;
  /** Whether the kernel has the rules of ingress-rules.ts, from this router or an earlier one. */
  hasIngressGuard(): Promise<boolean>;
  /** Returns the host's IPv4 DNS servers. */
  nameServers(): readonly Ipv4[];
  readonly readFirewalldPorts: typeof readFirewalldPorts;
  readonly ownNetworks: typeof ownNetworks;
  readonly routeCovering: typeof routeCovering;
  readonly routesOverlapping: typeof routesOverlapping;
  readonly outsideInterfaces: typeof outsideInterfaces;
  readonly forwardsIpv6: typeof forwardsIpv6;
  /** It must call and await its last argument, which writes the firewall rules. */
  readonly forwardFrom: typeof forwardFrom;
  readonly allowUTurns: typeof allowUTurns;
  readonly announceAddresses: typeof announceAddresses;
  readonly closeWithoutAddress: typeof closeWithoutAddress;
}

export const realHostAccessPlatform: HostAccessPlatform = {
  listAddresses,
  listBridges: async () => (await listLinks("bridge")).map(({ name }) => name),
  hasIngressGuard: () => hasChain(ingressTable, "input_access"),
  nameServers: ipv4NameServers,
  readFirewalldPorts,
  ownNetworks,
  routeCovering,
  routesOverlapping,
  outsideInterfaces,
  forwardsIpv6,
  forwardFrom,
  allowUTurns,
  announceAddresses,
  closeWithoutAddress,
};
