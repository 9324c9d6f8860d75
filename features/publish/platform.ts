/** What published ports need from the machine, in addition to `FeatureContext.kernel`. */
import { formatCidr } from "../../base/address.ts";
import { familyOf, type IpFamily, ipOf } from "../../base/ip.ts";
import { sandboxOf } from "../../host/containers/attachment.ts";
import { forgetByDestination, type TrackedDestination } from "../../host/filter/tracked-connections.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { hasTable } from "../../host/nftables/listing.ts";
import { type ListeningPorts, listeningPorts, listeningPortsIn } from "../../host/underlay/port-holder.ts";
import { outsideAddresses, ownNetworks } from "../../host/underlay/route.ts";
import { readSecondaryUplinks, type SecondaryUplinks } from "../../host/underlay/secondary-uplinks.ts";
import { containerKernel } from "../containers/container-kernel.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { ipv6ObstacleOfHost } from "./ipv6.ts";
import { returnRoutesTable } from "./return-route-rules.ts";

export interface PublishPlatform {
  /** Returns this host's IPv4 and IPv6 addresses, without prefix lengths. */
  ownAddresses(): Promise<readonly string[]>;
  /** Returns this host's own addresses and its networks outside the mesh, in CIDR notation. */
  localNetworks(): Promise<readonly string[]>;
  /** Returns why this host cannot forward IPv6 clients, or undefined if it can. `mtu` is the mesh's MTU in bytes. */
  ipv6Obstacle(mtu: number): Promise<string | undefined>;
  /** Returns the uplinks by which replies from some of this host's addresses must leave. */
  secondaryUplinks(family: IpFamily): Promise<SecondaryUplinks>;
  /** Returns the ports on which this host's programs listen. */
  listeningPorts(): ListeningPorts;
  /** Returns the ports on which the container listens, or undefined if its network namespace is gone. */
  listeningPortsOf(row: EndpointRow): Promise<ListeningPorts | undefined>;
  /** Deletes the host's conntrack entries that `isMeant` selects. */
  forgetFlows(isMeant: (flow: TrackedDestination) => boolean): Promise<void>;
  /** Whether the network namespace at this path has the nftables table of the return routes. */
  hasReturnRoutes(netns: string): Promise<boolean>;
  /** Whether the interface in the network namespace at this path has an IPv6 address. */
  hasIpv6Address(device: string, netns: string): Promise<boolean>;
}

export const realPublishPlatform: PublishPlatform = {
  ownAddresses,
  async localNetworks() {
    const own = (await ownAddresses()).filter((address) => familyOf(address) === "IPv4");
    const ipv4 = [...own.map((address) => `${address}/32`), ...(await ownNetworks()).map(formatCidr)];
    const { addresses, networks } = await outsideAddresses();
    return [...ipv4, ...[...addresses, ...networks].filter((network) => familyOf(network) === "IPv6")];
  },
  ipv6Obstacle: ipv6ObstacleOfHost,
  secondaryUplinks: readSecondaryUplinks,
  listeningPorts,
  async listeningPortsOf(row) {
    const key = sandboxOf(row);
    const namespace =
      (key === undefined ? undefined : await containerKernel.namespaceOfSandbox(key)) ??
      (await containerKernel.namespaceAt(row.inside?.netns ?? ""));
    // The namespace's path may name a process that has exited, and whose PID another process has now.
    if (namespace === undefined || namespace.identity !== row.inside?.identity) return undefined;
    return listeningPortsIn(namespace.netns);
  },
  forgetFlows: forgetByDestination,
  hasReturnRoutes: (netns) => hasTable(returnRoutesTable, netns),
  hasIpv6Address: async (device, netns) =>
    (await listAddresses(device, netns)).some(({ address }) => familyOf(address) === "IPv6"),
};

async function ownAddresses(): Promise<readonly string[]> {
  return (await listAddresses()).map(({ address }) => ipOf(address));
}
