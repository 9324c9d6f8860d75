/**
 * Creates the features, connects them, and lists them in the order in which they begin. `features/README.md` shows how
 * to add one. The product and the simulator both run this file, each with its own platform.
 *
 * No connection can be left out unnoticed:
 *
 * - A feature gets what it needs as required parameters, from features that are created above it.
 * - Where two features need each other, the earlier one gets a `late` hook. A hook that is not set ends the launch.
 * - A feature that others use is in `shared`, and ends the launch if it is missing from the list. The others are created
 *   in the list itself.
 */

import type { RunPaths } from "../api/paths.ts";
import type { ReadyView } from "../api/status.ts";
import type { Cidr } from "../base/address.ts";
import { cached } from "../base/cached.ts";
import { LateValues } from "../base/late.ts";
import { cniFeature } from "../cni/feature.ts";
import { allowlistsContribution } from "../features/allowlists/decision.ts";
import { AllowlistEnforcer } from "../features/allowlists/feature.ts";
import { MeshAllowlists } from "../features/allowlists/mesh-lists.ts";
import { entryForNames } from "../features/allowlists/permissions.ts";
import { NodeRole } from "../features/cluster/feature.ts";
import { intrudersFeature } from "../features/cluster/intruders.ts";
import { confinementFeature } from "../features/confinement/feature.ts";
import { Containers } from "../features/containers/containers.ts";
import { containersContribution } from "../features/containers/decision.ts";
import { Directory } from "../features/containers/directory.ts";
import type { EndpointTable } from "../features/containers/endpoint-table.ts";
import { ExposedFlag } from "../features/containers/exposed-flag.ts";
import { FloatingAddresses } from "../features/containers/floating.ts";
import { containersHandlers } from "../features/containers/handlers.ts";
import { HostAllowlists } from "../features/containers/host-allowlists.ts";
import { HostRecord } from "../features/containers/host-record.ts";
import { LabelWarnings } from "../features/containers/label-warnings.ts";
import { overlayOfRouter } from "../features/containers/overlay.ts";
import { ownerBy, routeOwner } from "../features/containers/owners.ts";
import { RefusedSenders } from "../features/containers/refused-senders.ts";
import { readRuntimePorts, runtimePortsContribution } from "../features/containers/runtime-ports.ts";
import { StoredContainers } from "../features/containers/stored-containers.ts";
import { StoredNames } from "../features/containers/stored-names.ts";
import { Decisions } from "../features/decision/feature.ts";
import type { Contribution } from "../features/decision/model.ts";
import { Discovery } from "../features/discovery/feature.ts";
import { discoverySocketFeature } from "../features/discovery/socket/feature.ts";
import { withoutDomain } from "../features/dns/answer.ts";
import { dnsAddressFeature, namesFeature } from "../features/dns/feature.ts";
import { hostResolverFeature } from "../features/dns/host-resolver.ts";
import { HostDocker } from "../features/docker/host-docker.ts";
import type { MeshQueries } from "../features/enforcement/deps.ts";
import { enforcementFeature } from "../features/enforcement/feature.ts";
import type { Feature, FeatureContext } from "../features/feature.ts";
import { HostFlows } from "../features/flows/feature.ts";
import { hostAccessContribution } from "../features/host-access/decision.ts";
import { Exposure } from "../features/host-access/exposure.ts";
import { hostAccessHandlers } from "../features/host-access/handlers.ts";
import { HostAddress } from "../features/host-access/host-address.ts";
import { Ingress } from "../features/host-access/ingress.ts";
import { lanContribution } from "../features/lan/decision.ts";
import { lanFeature } from "../features/lan/feature.ts";
import { levelsContribution } from "../features/levels/decision.ts";
import { FeatureLevels } from "../features/levels/feature.ts";
import { MeshFileFeature } from "../features/mesh-file/feature.ts";
import { HostMulticast } from "../features/multicast/host-multicast.ts";
import { addressReserveFeature } from "../features/networks/address-reserve.ts";
import { networksContribution } from "../features/networks/decision.ts";
import { Networks } from "../features/networks/host-networks.ts";
import { limitReportFeature } from "../features/networks/limit-report.ts";
import { reversePathFeature } from "../features/networks/reverse-path.ts";
import { planFeature } from "../features/plan/feature.ts";
import { podmanFeature } from "../features/podman/feature.ts";
import { policyContribution, policyIdentityOf } from "../features/policy/decision.ts";
import { policyFeature } from "../features/policy/feature.ts";
import type { HostPolicy } from "../features/policy/host-policy.ts";
import { SelectedLabels } from "../features/policy/selected-labels.ts";
import { publishContribution } from "../features/publish/decision.ts";
import { publishFeature } from "../features/publish/feature.ts";
import { publishedPortsIn, publishersIn } from "../features/publish/ports.ts";
import { servicesContribution } from "../features/services/decision.ts";
import { Services } from "../features/services/feature.ts";
import { sourcesContribution } from "../features/sources/decision.ts";
import { sourcesFeature } from "../features/sources/feature.ts";
import { AcceptedRoutes } from "../features/subnet-routes/accepted-routes.ts";
import { routesContribution } from "../features/subnet-routes/decision.ts";
import { routesFeature } from "../features/subnet-routes/feature.ts";
import { routeAccessOf } from "../features/subnet-routes/route-access.ts";
import { probePort } from "../features/subnet-routes/route-guard.ts";
import { suggestFeature } from "../features/suggest/feature.ts";
import { wasReplaced } from "../mesh/members/member-records.ts";
import type { RouterConfig } from "./config/config.ts";
import { kindOf } from "./core/shared-values.ts";
import type { RouterDrive } from "./drive.ts";
import { assertListed } from "./feature-list.ts";
import { hostNameFeature } from "./joining/host-name.ts";
import { publishedPorts } from "./map/published-ports.ts";
import { ownTrafficFeature } from "./network/own-traffic.ts";
import type { Platform } from "./platform.ts";
import { flowRecordIn } from "./state/state-dir.ts";
import { containerReport } from "./status/container-report.ts";
import { Overview } from "./status/overview.ts";
import { readiness } from "./status/readiness.ts";

export type Features = ReturnType<typeof createFeatures>;

interface RouterParts {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly drive: RouterDrive;
  readonly queries: MeshQueries;
}

const refusedFreshMs = 1_000;

/** Creates all features. Returns them as an ordered list, and by name those that others use. */
export function createFeatures(
  context: Omit<FeatureContext, "endpoints"> & { readonly endpoints: EndpointTable },
  { config, paths, drive, queries }: RouterParts,
  platform: Platform,
) {
  const status = () => drive.status();
  const late = new LateValues();
  const lateContainers = late.add<Containers>("the containers");
  const latePolicy = late.add<HostPolicy>("the policies");
  const lateSelectedLabels = late.add<SelectedLabels>("the selected labels");
  const lateRoutes = late.add<ReturnType<typeof routesFeature>>("the routes");
  const lateFlows = late.add<HostFlows>("the flows");
  const lateAllowlists = late.add<AllowlistEnforcer>("the allowlists");
  const lateServices = late.add<Services>("the services");
  const lateDiscoverySockets = late.add<ReturnType<typeof discoverySocketFeature>>("the discovery sockets");
  const lateNodeRole = late.add<NodeRole>("the node role");
  const lateContributions = late.add<readonly Contribution[]>("the models of the packet filter");

  const enforcement = enforcementFeature({ ...context, restrictions: queries.restrictions, ask: queries.ask });
  const levels = new FeatureLevels(context, kindOf);
  const decisions = new Decisions({
    ...context,
    contributions: () => lateContributions.get(),
    isEnforcedBy: (host, kind) => levels.readsAll(kind) && enforcement.isEnforcedBy(host, kind),
    isInUse: (kind) => queries.restrictions[kind].get().length > 0,
    confirm: (kinds, timeoutMs) => enforcement.ask({ kinds }, timeoutMs),
  });

  // Networks, this host's containers, and the directory of all hosts' containers.
  const networks = new Networks(context, config, platform.networks);
  const networkDeclarations = networks.declaring;
  const table = context.endpoints;
  const storedNames = new StoredNames(context.store);
  const stored = new StoredContainers(
    {
      ...context,
      unixMs: platform.containers.unixMs,
      uptimeMs: platform.containers.uptimeMs,
      isSelected: (key) => lateSelectedLabels.get().has(key),
      imageLabels: (runtime, image) => lateContainers.get().imageLabels(runtime, image),
    },
    table,
  );
  const isExposed = new ExposedFlag(context.store);
  const testedKeys: HostPolicy["testedKeys"] = {
    get: () => latePolicy.get().testedKeys.get(),
    watch: (changed) => latePolicy.get().testedKeys.watch(changed),
  };
  const record = new HostRecord({ ...context, isExposed, testedKeys }, table, storedNames, stored);
  const directory = new Directory(context, record);
  const meshAllowlists = new MeshAllowlists({ ...context, networks, serviceRange: config.serviceRange });
  const lists = new HostAllowlists({ ...context, table, stored, meshLists: meshAllowlists.lists });
  const containers = new Containers(
    { ...context, networks, table, record, stored, storedNames, allowlists: lists },
    config.dns.domain,
    platform.containers,
  );
  lateContainers.set(containers);
  const namespaces = containers.namespaces;

  // DNS and policies. A DNS response waits until the rules that depend on it are in force.
  const names = namesFeature(context, config.dns, {
    networks,
    directory,
    own: containers.names,
    paths,
    platform: platform.dns,
    queryHooks: {
      screen: () => lateAllowlists.get().screen,
      resolved: (row, name) => lateFlows.get().resolvedName(row, name),
      resolvers: () => lateRoutes.get().resolvers(),
      services: (port, seen) => lateServices.get().namesFor(port, seen),
      awaitAllowlist: (row) => lateAllowlists.get().rules.awaitFor(row),
      awaitPolicies: (row) => latePolicy.get().resolvedRules.awaitFor(row),
    },
  });
  const services = new Services(config.serviceRange, {
    ...context,
    containers,
    directory,
    domain: containers.names.domain,
    index: names.server.index,
    platform: platform.services,
    networkName: names.networkName,
    routedNetworks: () =>
      lateRoutes
        .get()
        .elections()
        .map(({ network }) => network),
  });
  lateServices.set(services);
  const policy = policyFeature(
    {
      ...context,
      levels,
      directory,
      record,
      platform: platform.policy,
      responses: {
        resolvedNames: names.server.resolvedNames,
        isPublic: (address) => names.isPublic(address),
        domain: config.dns.domain,
        replicasOf: (name, interfaces) => names.replicasOf(name, interfaces),
        namesRevision: names.server.index.revision,
      },
      serviceRange: config.serviceRange,
      services: () => lateRoutes.get().services(),
      assertTakesPods: () => lateNodeRole.get().assertTakesPods(),
      enforced: () => lateFlows.get().noteChange(),
    },
    config,
    platform.collectGarbageAfterWork,
  );
  latePolicy.set(policy);
  const selectedLabels = new SelectedLabels(context, policy.policies);
  lateSelectedLabels.set(selectedLabels);

  // The host as a part of the mesh: its address, the guard around it, and routes to other networks.
  // A Kubernetes node on which weave is only the secondary pod network is treated like any other host here.
  const isNode = config.expectPolicy;
  const access = { ...context, networks, isExposed, platform: platform.hostAccess };
  const ingress = new Ingress(
    { ...access, isNode, forwardingFile: paths.forwarding, destinations: () => lateRoutes.get().destinations() },
    config.exposeFrom,
    names.servedDomain() !== undefined,
  );
  const accepted = new AcceptedRoutes(context.store);
  const isAccepted = (range: Cidr) => accepted.covers(range);
  const hostAddress = new HostAddress(
    { ...access, ingress, configuredRange: config.range, isAccepted },
    !config.isNode,
  );
  const exposure = new Exposure({ ...access, ingress, hostAddress });
  const routes = routesFeature(
    context,
    {
      ingress,
      // A Kubernetes node takes no second address for routes. That address could become the source of the node's own
      // packets, and policies would not recognize it as the node's.
      hostAddress: isNode
        ? { take: () => exposure.nodeAddress(), setNeededByRoutes: () => hostAddress.setNeededByRoutes(false) }
        : hostAddress,
      accepted,
      addresses: {
        assertIndependentOf: (network) => exposure.assertIndependentOf(network),
        acceptanceChanged: (network) => hostAddress.acceptanceChanged(network),
      },
      containerRoutes: containers.hostRoutes,
      isNode,
      hasServices: config.isNode,
      dns: {
        domain: config.dns.domain,
        takeoversOf: (gateway, name) => names.takeoversOf(routeOwner, name, gateway),
      },
    },
    platform.routes,
  );
  lateRoutes.set(routes);

  // The container runtimes. Their plugins all work through `overlay`.
  const ready = async (): Promise<ReadyView> => {
    await context.datapath.refreshCounters();
    return readiness(status(), context.clock.now(), {
      bridge: await platform.bridgeProblem(),
      protection: context.kernel.protections.missing().join("; ") || undefined,
      policy: policy.state().problem ?? undefined,
      level: levels.problem(),
      names: names.problem() ?? docker.namesProblem(),
      starts: docker.startsProblem(),
    });
  };
  const overlay = overlayOfRouter({ ...context, containers, exposure, networks, table, ingress, policy, ready });
  const labelWarnings = new LabelWarnings({
    ...context,
    stored,
    allowlists: containers.allowlists,
    paths,
    unixMs: platform.containers.unixMs,
  });
  const docker = new HostDocker(
    context,
    paths.socket,
    {
      overlay,
      names,
      labelWarnings,
      needsFirstQueries: (row) => policy.hasDomainNames || services.concerns(row),
      defersStarts: config.defersStarts,
    },
    platform.docker,
  );

  // Flows, and the allowlists of the label weave.egress, whose refused queries they show.
  const overview = new Overview({ ...context, status, directory, networks }, platform.overview);
  const flows = new HostFlows(
    {
      ...context,
      directory,
      decisions,
      hosts: () => overview.hosts(),
      testedKeys,
      routes: () => routes.elections().map(({ network, gateway }) => ({ network, gateway: gateway.host })),
      servicesAt: (address) =>
        services.table
          .get()
          .withReplicaAt(address)
          .map(({ name }) => withoutDomain(name, config.dns)),
      resolvedNames: (id, address) => names.server.resolvedNames.namesOf(id, address),
      domain: config.dns.domain,
      isMeshName: (row, name) => names.replicasOf(name, [row]).length > 0,
      lists,
      platform: platform.flows,
      gatewayProbePort: probePort,
      file: flowRecordIn(config.stateDirectory),
    },
    config.countFlows,
  );
  lateFlows.set(flows);
  const allowlists = new AllowlistEnforcer({
    ...context,
    lists,
    stored,
    directory,
    networksRead: () => containers.refreshNetworks(),
    names,
    platform: platform.allowlists,
    serviceRange: config.serviceRange,
    hasNamesInPolicy: (row) => policy.permitsByName(row),
    filterBridgedFrames: () => policy.filterBridgedFrames(),
    domain: config.dns.domain,
    hadAllowlists: lists.ofContainers().length + lists.ofNetworks().length > 0,
    refusedName: (row, name, denying) => flows.refusedName(row, name, denying),
  });
  lateAllowlists.set(allowlists);

  // Published ports, and the features that change several of the above.
  const publishing = {
    names: names.server.index,
    domain: config.dns.domain,
    namespaces,
    isNode: config.isNode,
    platform: platform.publish,
  };
  const publish = publishFeature({ ...context, ...publishing, table, record, directory, ingress, networks });
  const returnRoutes = publish.returnRoutes;
  const sources = sourcesFeature(
    { ...context, table, announced: routes.announcements, returnRoutes },
    platform.sources,
  );
  const discovery = new Discovery({
    ...context,
    table,
    directory,
    networks,
    domain: config.dns.domain,
    socketsDirectory: paths.discovery,
    socketsApplied: () => lateDiscoverySockets.get().applied(),
  });
  const discoverySockets = discoverySocketFeature(
    { ...context, endpoints: table },
    discovery.listings,
    paths,
    platform.discoverySocket,
  );
  lateDiscoverySockets.set(discoverySockets);
  const meshFile = new MeshFileFeature({
    ...context,
    networks,
    exposure,
    routes,
    names: containers.names,
    publications: publish.stored,
    discovery: discovery.served,
    allowlists: () => meshAllowlists.settings(),
  });
  const nodeRole = new NodeRole({
    ...context,
    isDedicated: config.isNode,
    isKeyOfMesh: (key) => key === context.members().recoveryKey || wasReplaced(context.store, key),
    disconnect: (pod) => containers.leave(ownerBy(pod)),
    applyGuard: () => exposure.applied(),
    async forgetCluster() {
      await policy.forgetCluster();
      await routes.announcements.offer([], undefined);
      await routes.applied();
    },
  });
  lateNodeRole.set(nodeRole);

  // What this host reports about its containers.
  const refusedSenders = new RefusedSenders({ ...context, table, networks, platform: platform.containers });
  const refused = cached(refusedFreshMs, () => context.clock.now(), platform.containers.readRefusedSenders);
  const refusals = async () => refusedSenders.refusals((await refused()) ?? []);
  const ownReport = async () => containerReport(table.all(), await refusals());

  // The models behind `decide`. If several checks would stop a packet on one host, the first one is reported.
  lateContributions.set([
    containersContribution({
      ...context,
      containers,
      directory,
      networks,
      platform: platform.containers,
      identityOf: policyIdentityOf,
    }),
    levelsContribution(() => levels.releases()),
    networksContribution,
    lanContribution(context),
    sourcesContribution(() => sources.lists()),
    servicesContribution(() => services.facts()),
    // A port of `weave publish` is translated before Docker's.
    publishContribution(publish.facts),
    runtimePortsContribution(() =>
      readRuntimePorts(containers.bridged(), table.all(), platform.policy.hasDockerProxy()),
    ),
    allowlistsContribution(
      () => allowlists.facts(),
      (address, isService) => entryForNames(directory.at(address)?.names ?? [], isService, config.dns.domain),
      () => ({
        lists: meshAllowlists.lists.get(),
        domain: config.dns.domain,
        replicasOf: (name, interfaces) => names.replicasOf(name, interfaces),
      }),
    ),
    routesContribution(
      () => ({
        routes: routes.announcements.all(context.ipam().range),
        access: routeAccessOf(context.values, undefined, context.settings().range, publishersIn(context.values), () =>
          publishedPortsIn(context.values),
        ),
      }),
      () => routes.facts(),
    ),
    // Its source NAT comes after that of published ports and routes.
    hostAccessContribution(ingress, exposure),
    policyContribution(() => policy.domains(), {
      domain: config.dns.domain,
      replicasOf: (name, interfaces) => names.replicasOf(name, interfaces),
    }),
  ]);

  const shared = {
    decisions,
    enforcement,
    networks,
    networkDeclarations,
    record,
    directory,
    containers,
    namespaces,
    names,
    services,
    levels,
    policy,
    selectedLabels,
    ingress,
    hostAddress,
    exposure,
    routes,
    labelWarnings,
    docker,
    overview,
    flows,
    meshAllowlists,
    allowlists,
    publish,
    returnRoutes,
    sources,
    discovery,
    discoverySockets,
    meshFile,
    nodeRole,
    refusedSenders,
  };

  // Features begin in this order, and their hooks run in it. The order is a safety property.
  const records = {
    directory,
    routeNames: () => names.routeNames.all(),
    domain: config.dns.domain,
    records: () => flows.week("all"),
  };
  const list: readonly Feature[] = [
    networks,
    directory,
    new FloatingAddresses(context),
    // Policies must be in force before a container is attached. This feature also adds the pods' labels to the record
    // that this host publishes about its containers, before that record is first published.
    policy,
    levels,
    selectedLabels,
    ownTrafficFeature(context),
    lanFeature(context, { networks, directory }, platform.lan),
    flows,
    suggestFeature({
      ...records,
      members: context.members,
      endpoints: context.endpoints,
      lists,
      policy,
      ownRecord: () => flows.week("self"),
    }),
    planFeature({ ...context, ...records, decisions, policy }),
    // Claims the addresses that containers have, before anything allocates one.
    containers,
    // Not a warning, which would fail `weave doctor` and fire an alert for a day after the clients have been reloaded.
    {
      name: "Changed addresses",
      statusLine() {
        const networkName = (number: number) => networks.find(number)?.name ?? String(number);
        return stored.changeNotices({ networkName, defersStarts: config.defersStarts }).join("; ") || undefined;
      },
    },
    dnsAddressFeature(context, config.dns, { networks, hostAddress }, platform.dns),
    ingress,
    hostAddress,
    // A Kubernetes node needs no reserve of addresses: while it is cut off from the API server, it gets no new pods.
    ...(config.isNode ? [] : [addressReserveFeature(context, networks)]),
    hostResolverFeature(context, platform.dns.resolved, () => {
      const domain = hostAddress.inUse.get() && !config.isNode ? names.servedDomain() : undefined;
      return domain === undefined ? undefined : { domain, zones: [...routes.resolvers().keys()] };
    }),
    exposure,
    networkDeclarations,
    returnRoutes,
    record,
    meshAllowlists,
    // Allowlists can name containers, so they begin after the directory is complete.
    allowlists,
    // Services need the complete directory too, and DNS needs their addresses.
    services,
    // DNS answers the queries that were queued during the restart, so the directory must have this host's entries
    // first.
    names,
    reversePathFeature(context, networks, platform.networks),
    hostNameFeature(context, config),
    limitReportFeature(context),
    confinementFeature({
      ...context,
      directory,
      index: names.server.index,
      trustsUnderlay: config.fastPath.kind === "trusted",
    }),
    routes,
    sources,
    // This feature ends the host's role as a Kubernetes node if that was revoked while no router ran. That changes
    // other features, so it begins after them.
    nodeRole,
    intrudersFeature(context),
    publish,
    discovery,
    discoverySockets,
    labelWarnings,
    docker,
    new HostMulticast({ ...context, networks, platform: platform.multicast }),
    refusedSenders,
    overview,
    meshFile,
    decisions,
    enforcement,
    { name: "containers' API", handlers: containersHandlers({ ...context, containers, dns: names }) },
    { name: "host access API", handlers: hostAccessHandlers({ ...context, containers, exposure, record, dns: names }) },
    cniFeature(overlay, platform.cni),
    podmanFeature(overlay, names.servedDomain(), labelWarnings, platform.podman),
    // This feature writes into containers' namespaces, so it follows all features that declare state there.
    namespaces,
  ];
  late.assertSet();
  assertListed(Object.values(shared), list);
  return {
    ...shared,
    list,
    refusals,
    ownReport,
    published: () => publishedPorts(table.all(), publish.publications()),
    ready,
  };
}
