/** Creates the modules that serve this host's containers, and connects them to each other. `launch.ts` starts them. */
import type { RunPaths } from "../api/paths.ts";
import { formatCidr } from "../base/address.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { PeerName } from "../base/peer-name.ts";
import type { SqliteStore } from "../base/store.ts";
import type { Identity } from "../crypto/identity.ts";
import type { KernelPath } from "../datapath/kernel/kernel-path.ts";
import { containersOf } from "../features/containers/attach.ts";
import { Entrances } from "../features/containers/entrances.ts";
import { exposureOf } from "../features/containers/exposure.ts";
import { FloatingAddresses } from "../features/containers/floating.ts";
import { Machines } from "../features/containers/machines.ts";
import { rangesOf } from "../features/containers/placement.ts";
import { RefusedSenders } from "../features/containers/refused-senders.ts";
import { DnsAddress } from "../features/dns/dns-address.ts";
import { HostNames } from "../features/dns/host-names.ts";
import { HostDocker } from "../features/docker/host-docker.ts";
import { HostFlows } from "../features/flows/host-flows.ts";
import type { Networks } from "../features/networks/host-networks.ts";
import { HostPolicy } from "../features/policy/host-policy.ts";
import { defaultNetwork } from "../host/network-devices.ts";
import { assertProtected } from "../host/protections.ts";
import type { RouterConfig } from "./config/config.ts";
import type { RouterCore } from "./core.ts";
import { presentIn, standingOf } from "./core-overlay.ts";
import { restAfterWork } from "./heap.ts";
import type { requestUnlessRefused } from "./refused-allocations.ts";
import { routesModule } from "./routes-module.ts";

interface ContainerModuleParts {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly core: RouterCore;
  readonly store: SqliteStore;
  /** This host's public key. */
  readonly key: Identity["key"];
  readonly name: PeerName;
  /** Of containers' interfaces, in bytes. */
  readonly mtu: number;
  readonly now: () => number;
  readonly report: (event: EventOutput) => void;
  readonly request: ReturnType<typeof requestUnlessRefused>;
  readonly networks: Networks;
  readonly kernelPath: KernelPath;
  /** Updates the exceptions in other programs' firewalls now. */
  allowForwarding(): Promise<void>;
}

export function containerModules(parts: ContainerModuleParts) {
  const { config, paths, core, store, key, name, mtu, now, report, request, networks, kernelPath } = parts;
  const ipam = () => core.ipamStatus();
  const share = (name: string, value: Uint8Array | undefined) => request({ kind: "share", name, value });
  const policy = new HostPolicy(
    {
      store,
      established: config.policyEstablished,
      isExpected: config.expectPolicy,
      podRanges: () => rangesOf(ipam()),
      rest: restAfterWork,
      // The rules that keep containers from using the addresses of others may be gone as well.
    },
    {
      self: key,
      event: report,
      values: core.values,
      share,
      present: () => presentIn(core.topology()),
      addressOwners: () => ipam().addressOwners,
    },
  );
  const hasDns = config.dns.listenAt.length > 0;
  const machines = new Machines({
    request,
    mac: name,
    ipam,
    pod: (uid, signal) => policy.podObject(uid, signal),
    pods: () => policy.machinePods(),
    event: report,
  });
  // The same address is the gateway of virtual machines.
  const dnsAddress = new DnsAddress(() =>
    hasDns || machines.interfaces().length > 0
      ? [{ number: defaultNetwork, subnet: ipam().range ?? config.range }, ...networks.usedHere()]
      : [],
  );
  const names = new HostNames(config.dns, {
    self: key,
    values: core.values,
    share,
    host: (peer) => standingOf(core.topology(), peer),
    ipam,
    isAdmin: (peer) => core.isAdmin(peer),
    separateNetworks: () => networks.usedHere(),
    networkName: (number) => networks.find(number)?.name,
    warn: (what, facts) => report(event("warn", what, facts)),
  });
  networks.watch(() => dnsAddress.follow());
  networks.watch(() => names.readClients());
  const docker = new HostDocker(
    { socket: paths.socket, domain: hasDns ? config.dns.domain : undefined, store },
    {
      subnet() {
        const { mode = config.mode, defaultSubnet = config.defaultSubnet ?? config.range } = ipam();
        return mode === "routed" ? undefined : formatCidr(defaultSubnet);
      },
      createNetwork: (network, subnet) => networks.create(network, subnet),
      publish: (attachment, wanted, former) => names.publish(attachment, wanted, former),
      event: report,
    },
  );
  const entrances: Entrances = new Entrances(
    { store, networks, ipam, routes: () => routes.destinations() },
    { range: config.range, origins: config.exposeFrom },
  );
  const { routes, handlers: routesApi } = routesModule({
    core,
    key,
    port: config.port,
    request,
    report,
    guardEntrances: () => entrances.apply(),
    async addressChanged() {
      await Promise.all([dnsAddress.restore(), parts.allowForwarding()]);
    },
  });
  const floating = new FloatingAddresses({ request, ipam, addressUsers: () => core.addressUsers(), event: report });
  const containers = containersOf(
    {
      request,
      networks,
      machines,
      ipam,
      now,
      event: report,
      async prepare(container, signal) {
        await kernelPath.changedOver();
        await Promise.all([dnsAddress.follow(), names.started(), docker.prepare(container)]);
        await floating.admit(container, signal);
        await routes.admit(container);
        await policy.admit(container, signal);
        assertProtected();
      },
      attached: (container, attachment, wanted) => names.greet(container, attachment, wanted),
      departed(container) {
        policy.dismiss(container);
        floating.dismiss(container);
        routes.dismiss(container);
        machines.dismiss(container);
      },
    },
    { mtu, mac: name },
  );
  const exposure = exposureOf(
    {
      request,
      networks,
      entrances,
      ipam,
      event: report,
      hidden: () => dnsAddress.restore(),
      changed: () => routes.follow(),
    },
    { mtu, mac: name, range: config.range },
  );
  const flows = new HostFlows(config.countFlows, (reason) => report(event("warn", "flows-not-counted", { reason })));
  const refusedSenders = new RefusedSenders(report);
  return {
    policy,
    dnsAddress,
    names,
    docker,
    containers,
    machines,
    floating,
    entrances,
    exposure,
    flows,
    refusedSenders,
    routes,
    routesApi,
  };
}
