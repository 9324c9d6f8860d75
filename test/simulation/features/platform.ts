/**
 * The platform of a simulated router (`router/platform.ts`). Calls that change what the rules judge lead to the model
 * of the kernel. The others answer as a plain host does: one without other networks, listeners or traffic.
 */

import { formatIpv4, type Ipv4 } from "../../../base/address.ts";
import { assert } from "../../../base/assert.ts";
import { ipOf, type Prefix } from "../../../base/ip.ts";
import type { Millis } from "../../../base/time.ts";
import { MemoryDnsPlatform } from "../../../features/dns/testing/memory-platform.ts";
import { noInterfaces } from "../../../features/host-access/forwarding-interfaces.ts";
import { memoryPolicyPlatform } from "../../../features/policy/testing/memory-platform.ts";
import { returnRoutesTable } from "../../../features/publish/return-route-rules.ts";
import { removeGatewayRoutes, setGatewayRoutes } from "../../../features/subnet-routes/gateway-routes.ts";
import { servicesTableId } from "../../../host/containers/service-rules.ts";
import { hostError } from "../../../host/error.ts";
import type { DockerApi } from "../../../host/runtimes/docker.ts";
import type { PodmanProgram } from "../../../host/runtimes/podman.ts";
import type { Platform } from "../../../router/platform.ts";
import { unixStartMs } from "../host-options.ts";
import { kernelMs, type RouterView, type SiteView } from "./views.ts";

/** Beside runtimes, policies take effect this late, so that a port which does not wait for them is open first. */
const slowRulesMs: Millis = 40;
const nothing = async () => {};
const none = async () => [];
const notModelled = (what: string) => (): never => assert(false, `the simulator has no model of ${what}`) as never;

const absentDocker: DockerApi = { find: () => undefined, ask: async () => undefined, watch: async () => undefined };
const absentPodman: PodmanProgram = {
  monitors: () => "",
  databaseVersion: notModelled("a database without podman"),
  run: () => Promise.reject(hostError("HOST_COMMAND_MISSING", "podman is not installed")),
  watch: notModelled("events without podman"),
};

/** Returns the date that all features see, in milliseconds since the Unix epoch. */
export function unixMsOf({ skippedMs, time }: SiteView["world"]): number {
  return Math.floor(unixStartMs + skippedMs + time.now);
}

/** `router` is still under construction, so the platform may use it only when it is called. */
export function simulatedPlatform(site: SiteView, router: RouterView): Platform {
  const { machine, world, runtimes } = site;
  const { inKernel } = router;
  const unixMs = () => unixMsOf(world);
  const ownAddresses = () => machine.addresses().map(({ address }) => ipOf(address));
  const namespaceOf = async ({ netns }: { readonly netns: string }) => netns;
  const cniCheck = notModelled("the parsing of CNI calls");
  return {
    allowlists: {
      forgetConnections: () => inKernel(() => {}),
      endConnections: () => inKernel(() => {}),
      scanConnections: nothing,
      listAddresses: async () => machine.addresses(),
    },
    cni: {
      namespaceOf,
      macLeftByChain: cniCheck,
      filterBridgedFrames: nothing,
      getLink: cniCheck,
      listAddresses: cniCheck,
      routesThrough: cniCheck,
    },
    containers: {
      kernel: machine.veths.containerKernel(inKernel),
      resolveContainer: notModelled("containers that a user names"),
      readRefusedSenders: none,
      readHostAddresses: () =>
        machine.addresses().map(({ device, address }) => ({ interface: device, prefix: address as Prefix })),
      listHostRoutes: none,
      randomMac: () => ["02", ...Buffer.from(router.context.random.bytes(5)).toString("hex").match(/../g)!].join(":"),
      unixMs,
      uptimeMs: () => world.skippedMs + world.time.now,
    },
    discoverySocket: { openSockets: () => ({ serve() {}, close() {} }), listDirectories: () => [], listMounts: none },
    dns: new MemoryDnsPlatform(machine.journals),
    docker: { ...dockerPlatform(site, router), unixMs },
    flows: {
      countFlows: async () => machine.table("flows") && { flows: [], missed: 0, lost: 0, excessive: [] },
      countAttachedPackets: () => 0,
      areBridgedFramesFiltered: async () => true,
      ownAddresses,
      searchDomainsIn: () => [],
      unixMs,
      readRecordFile: async () => undefined,
      writeRecordFile: nothing,
      removeRecordFile: nothing,
    },
    hostAccess: hostAccessPlatform(site, router),
    lan: site.lan.kernelOf(site, inKernel),
    multicast: { listGroupEntries: none },
    networks: {
      isDockerRunning: () => runtimes !== undefined,
      hasSeenFirewalld: async () => false,
      supportsIpv6: async () => true,
      bridgesWithIpv6: none,
    },
    overview: { unixMs },
    podman: { program: runtimes?.podmanFor(router) ?? absentPodman, namespaceOf, restoreNameServer: nothing, unixMs },
    // Simulated hosts have no pods, so only the mesh's table is written.
    policy: memoryPolicyPlatform(async (_table, rules) => {
      if (runtimes) await router.clock.sleep(slowRulesMs);
      await router.writeRules(() => machine.setPolicyRules(rules));
    }),
    publish: {
      ownAddresses: async () => ownAddresses(),
      localNetworks: none,
      ipv6Obstacle: async () => "the model has no IPv6",
      secondaryUplinks: async () => ({ uplinks: [], captured: [], withoutGateway: [] }),
      listeningPorts: () => ({ tcp: [], udp: [] }),
      listeningPortsOf: async () => undefined,
      forgetFlows: () => inKernel(() => {}),
      hasReturnRoutes: (netns) =>
        inKernel(() => machine.veths.namespaceAt(netns)?.tables.has(returnRoutesTable.name) ?? false),
      hasIpv6Address: async () => false,
    },
    routes: routesPlatform(site, router),
    services: {
      forgetFlows: () => inKernel(() => {}),
      changeTable: (_known, wanted, netns) =>
        machine.veths.containerKernel(inKernel).writeInside(netns, "services", { tables: [wanted] }),
      hasRules: (netns) => inKernel(() => machine.veths.namespaceAt(netns)?.tables.has(servicesTableId.name) ?? false),
      servesDns: async () => false,
      routesOverlapping: none,
      unixMs,
    },
    sources: { outsideAddresses: () => inKernel(() => ({ addresses: [], networks: [] })) },
    bridgeProblem: async () => undefined,
    collectGarbageAfterWork() {},
  };
}

function dockerPlatform({ machine, runtimes }: SiteView, router: RouterView): Omit<Platform["docker"], "unixMs"> {
  return {
    api: runtimes?.dockerFor(router) ?? absentDocker,
    isRunning: () => runtimes !== undefined,
    installPlugin() {},
    ensureNetwork: async () => ({ state: "there" }),
    removeNetworks: nothing,
    areRulesMissing: async () => false,
    egress: machine.veths.egressKernel(router.inKernel),
    hostNameServers: () => [],
    readDockerDns: async (domain) => ({ domain, bridges: [], servers: [], routedClients: [], cgroup: undefined }),
    files: runtimes?.dockerFiles ?? { readText: () => undefined, exists: () => false, openFilesOf: () => [] },
    changeHostsFile: nothing,
    // The router cannot see dockerd's process, so it refuses to start what needs `raiseBarrier`.
    pathInDocker: () => undefined,
    raiseBarrier: notModelled("pausing a container's start"),
  };
}

function hostAccessPlatform({ machine }: SiteView, { inKernel }: RouterView): Platform["hostAccess"] {
  return {
    listAddresses: (device) =>
      inKernel(() => machine.addresses().filter((own) => own.device === (device ?? own.device))),
    listBridges: none,
    readFirewalldPorts: async () => undefined,
    hasIngressGuard: () => inKernel(() => machine.table("ingress") !== undefined),
    nameServers: () => [],
    ownNetworks: none,
    routeCovering: async () => undefined,
    routesOverlapping: none,
    outsideInterfaces: none,
    forwardsIpv6: async () => false,
    forwardFrom: (_kernel, _wanted, _file, guard) => guard(noInterfaces),
    allowUTurns: nothing,
    announceAddresses: () => inKernel(() => {}),
    closeWithoutAddress: nothing,
  };
}

function routesPlatform({ machine, host, lan }: SiteView, router: RouterView): Platform["routes"] {
  /** The gateway's kernel answers a probe, over the datapath and without its router. */
  const answers = (address: Ipv4) => {
    const text = formatIpv4(address);
    const twins = lan.members.flatMap((member) => (member.machine.routes?.address === text ? member.host.twin : []));
    return twins.some((twin) => host.twin.send(twin.shortId) && twin.send(host.twin.shortId));
  };
  return {
    hasRouteGuard: () => router.inKernel(() => machine.table("routes") !== undefined),
    async setGatewayRoutes(kernel, routes) {
      await setGatewayRoutes(kernel, routes);
      machine.routes = routes;
    },
    async removeGatewayRoutes(kernel) {
      await removeGatewayRoutes(kernel);
      machine.routes = undefined;
    },
    setAnonymousClient: nothing,
    setOutsideNetworks: notModelled("a routed mesh"),
    ownNetworks: none,
    ownIpv4Addresses: none,
    nameServers: () => [],
    probe(address, answered) {
      if (answers(address)) router.clock.after(kernelMs, answered);
    },
  };
}
