/** The host operations that the Docker feature uses, in addition to `FeatureContext.kernel`. */
import { existsSync } from "node:fs";
import { pinForwardingEntries } from "../../host/devices/bridge.ts";
import { filterForeignBridge } from "../../host/devices/bridged-frames.ts";
import { readText } from "../../host/files/text-file.ts";
import { gateDevice } from "../../host/filter/gate.ts";
import { forgetByDestination, forgetConnections } from "../../host/filter/tracked-connections.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { getLink, type Link, linkReader } from "../../host/netlink/link.ts";
import { resolveNeighbours } from "../../host/netlink/neighbour.ts";
import { listRoutes, localTable, mainTable, ownProtocol } from "../../host/netlink/route.ts";
import { listChains } from "../../host/nftables/listing.ts";
import { type DockerApi, dockerApi } from "../../host/runtimes/docker.ts";
import { isDockerRunning, openFilesOf, pathInDocker } from "../../host/runtimes/docker-daemon.ts";
import {
  ensureDockerNetwork,
  installDockerPlugin,
  isEgressBridgeUnisolated,
  removeDockerNetworks,
} from "../../host/runtimes/docker-network.ts";
import type { FileReader } from "./daemon-files.ts";
import { readDockerDns } from "./docker-dns.ts";
import { areDockersRulesMissing } from "./docker-rules.ts";
import { ensureEgressBridge } from "./egress-bridge.ts";
import type { Addressing } from "./egress-nat.ts";
import { changeHostsFile } from "./hosts-file.ts";
import { raiseBarrier } from "./start-barrier.ts";
import type { SwarmKernel } from "./swarm-isolation.ts";
import { hostNameServers } from "./upstream-servers.ts";

export type Veth = Pick<Link, "name" | "mac" | "parent">;

/** The operations on docker_gwbridge and its ports, beyond `FeatureContext.kernel`. */
export interface EgressKernel extends SwarmKernel {
  ensureEgressBridge(): Promise<void>;
  readonly linkSummaries: typeof linkSummaries;
  getLink(name: string): Promise<Veth | undefined>;
  readonly gateDevice: typeof gateDevice;
  readonly pinForwardingEntries: typeof pinForwardingEntries;
  readonly resolveNeighbours: typeof resolveNeighbours;
  readonly forgetConnections: typeof forgetConnections;
  readonly forgetByDestination: typeof forgetByDestination;
  addressingIn(netns: string): Promise<Addressing>;
}

export interface DockerPlatform {
  readonly api: DockerApi;
  isRunning(): boolean;
  /** The wall clock, which Docker's events also use, in milliseconds since the Unix epoch. */
  readonly unixMs: () => number;
  /** Tells Docker that its plugin `weave` listens at this socket. */
  installPlugin(socket: string): void;
  readonly ensureNetwork: typeof ensureDockerNetwork;
  /** Removes weave's networks from Docker. */
  removeNetworks(): Promise<unknown>;
  /** Whether the kernel lacks Docker's own firewall rules. */
  areRulesMissing(): Promise<boolean>;
  readonly egress: EgressKernel;
  /** Returns the DNS servers that Docker finds on the host. */
  hostNameServers(): readonly string[];
  readonly readDockerDns: typeof readDockerDns;
  /** Reads dockerd's files. It is used only if `api.find` returns a process id, or a container has an allowlist. */
  readonly files: FileReader;
  readonly changeHostsFile: typeof changeHostsFile;
  readonly pathInDocker: typeof pathInDocker;
  readonly raiseBarrier: typeof raiseBarrier;
}

export const realDockerPlatform: DockerPlatform = {
  api: dockerApi,
  isRunning: isDockerRunning,
  unixMs: () => Date.now(),
  installPlugin: installDockerPlugin,
  ensureNetwork: ensureDockerNetwork,
  removeNetworks: removeDockerNetworks,
  areRulesMissing: areDockersRulesMissing,
  egress: {
    ensureEgressBridge,
    linkSummaries,
    getLink,
    gateDevice,
    pinForwardingEntries,
    resolveNeighbours,
    forgetConnections,
    forgetByDestination,
    async addressingIn(netns) {
      const readLinks = linkReader(netns);
      const [addresses, all] = await Promise.all([
        listAddresses(undefined, netns, readLinks),
        listRoutes({ family: "IPv4" }, netns, readLinks),
      ]);
      const routes = all.filter(
        ({ table, protocol }) => table === mainTable || (table === localTable && protocol === ownProtocol),
      );
      return { addresses, routes };
    },
    chainNames: async () => (await listChains()).map(({ name }) => name),
    isEgressBridgeUnisolated,
    filterForeignBridge,
  },
  hostNameServers,
  readDockerDns,
  files: { readText, exists: existsSync, openFilesOf },
  changeHostsFile,
  pathInDocker,
  raiseBarrier,
};
