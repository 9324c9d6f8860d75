/** The operations that services need from the machine, in addition to the writes into containers' namespaces. */
import type { Cidr } from "../../base/address.ts";
import { scanSockets } from "../../host/containers/container-sockets.ts";
import { hasServiceRules } from "../../host/containers/service-rules.ts";
import { dnsPort } from "../../host/filter/dns-ports.ts";
import {
  countConnections,
  forgetByDestination,
  ipProtocols,
  type TrackedDestination,
} from "../../host/filter/tracked-connections.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import { tableChanges } from "../../host/kernel/tables.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { type OverlappingRoute, routesOverlapping } from "../../host/underlay/route.ts";

export interface ServicesPlatform {
  /** Deletes the conntrack entries that `isMeant` selects in the network namespace at this path. */
  forgetFlows(isMeant: (flow: TrackedDestination) => boolean, netns: string): Promise<void>;
  /** Turns a table that has the contents of `known` into `wanted`. @throws HOST_NFTABLES_REFUSED */
  changeTable(known: TableSpec, wanted: TableSpec, netns: string): Promise<void>;
  /** Whether the network namespace still has the rules that translate service addresses. */
  hasRules(netns: string): Promise<boolean>;
  /** Whether a program in the network namespace receives DNS queries from outside the namespace. */
  servesDns(netns: string): Promise<boolean>;
  /** Returns the host's routes and addresses that overlap a range. */
  routesOverlapping(range: Cidr): Promise<readonly OverlappingRoute[]>;
  unixMs(): number;
}

export const realServicesPlatform: ServicesPlatform = {
  async forgetFlows(isMeant, netns) {
    // A dump searches the hash table of the whole machine, which takes milliseconds even for an idle namespace.
    if ((await countConnections(netns)) > 0) await forgetByDestination(isMeant, netns);
  },
  changeTable: (known, wanted, netns) => commit(tableChanges(known, wanted), netns),
  hasRules: hasServiceRules,
  async servesDns(netns) {
    const isLoopback = (address: string) => address.startsWith("127.") || address === "::1";
    let isServing = false;
    await scanSockets(netns, ipProtocols.UDP, "all", (sockets) => {
      isServing ||= sockets.some(({ local }) => local.port === dnsPort && !isLoopback(local.address));
    });
    return isServing;
  },
  routesOverlapping,
  unixMs: () => Date.now(),
};
