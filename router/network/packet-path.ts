/**
 * Connects the parts that move packets: the datapath process, the kernel's own path, the networks' devices and the
 * flood filter.
 */

import type { Cidr } from "../../base/address.ts";
import type { Barrier } from "../../base/barrier.ts";
import type { Controllers } from "../../base/controller.ts";
import { type Input, Revision, Variable } from "../../base/input.ts";
import { areSameItems } from "../../base/lists.ts";
import type { EventOutput } from "../../base/machine.ts";
import { FloodFilter } from "../../datapath/flood-filter/flood-filter.ts";
import { KernelPath } from "../../datapath/kernel/kernel-path.ts";
import { allowsKernelPath, type KernelSettings } from "../../datapath/kernel/settings.ts";
import { handOverTap } from "../../datapath/process-client.ts";
import type { ToProcess } from "../../datapath/process-messages.ts";
import { addressOwner } from "../../features/containers/owners.ts";
import type { DatapathContext, EndpointsView, RequestIpam } from "../../features/feature.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import type { UnderlayDevice, UsableAddress } from "../../host/underlay/underlay-devices.ts";
import { controlEndpoints } from "../core/core-overlay.ts";
import type { RouterCore } from "../core.ts";
import type { Drive } from "../drive.ts";
import type { FeatureList } from "../feature-list.ts";
import { type ProcessEnvironment, superviseProcess } from "./datapath-process.ts";
import type { Nat64 } from "./nat64.ts";
import { type HostDevices, HostNetwork } from "./network.ts";
import { NetworkPorts } from "./network-ports.ts";
import type { PrivateAddresses } from "./private-addresses.ts";
import { probeCeilingFor } from "./underlay.ts";

interface PacketPathParts extends ProcessEnvironment {
  readonly kernel: Kernel;
  readonly controllers: Pick<Controllers, "add">;
  readonly barrier: Pick<Barrier, "track">;
  readonly core: RouterCore;
  readonly driver: Drive<unknown>;
  readonly request: RequestIpam;
  readonly list: FeatureList;
  readonly report: (event: EventOutput) => void;
  readonly settings: KernelSettings;
  readonly network: HostDevices;
  readonly endpoints: EndpointsView;
  readonly privateAddresses: PrivateAddresses;
  readonly nat64: Nat64;
  /** The underlay's interfaces, and this host's addresses, at launch. */
  readonly devices: readonly UnderlayDevice[];
  readonly addresses: readonly UsableAddress[];
}

/** Creates and connects the parts that move packets. It starts none of them: `launch.ts` does, in the right order. */
export function createPacketPath(parts: PacketPathParts) {
  const { config, paths, log, kernel, controllers, barrier, core, driver, list, report, settings, network } = parts;
  const { nat64 } = parts;
  const floodFilter = new FloodFilter({ kernel, controllers, event: report }, config.floodFilter, settings);
  const process = superviseProcess(
    parts,
    probeCeilingFor(parts.devices, settings.mtu),
    allowsKernelPath(settings),
    (raw) => {
      const input = raw.kind === "process" ? { ...raw, message: nat64.fromProcess(raw.message) } : raw;
      if (input.kind === "process" && input.message.kind === "state") updateTranslatedPeers();
      // Tell the flood filter before the core. The core may react by removing a session that this message still lists,
      // and the filter must see that removal last.
      if (input.kind === "process") floodFilter.message(input.message);
      driver.feed(input);
      if (input.kind === "process") list.notify((feature) => feature.processMessage?.(input.message));
      if (input.kind === "process-down") list.notify((feature) => feature.processDown?.());
    },
  );
  const send = (message: ToProcess) => process.send(nat64.toProcess(message));
  function updateTranslatedPeers(): void {
    const set = nat64.outdatedPeers();
    if (set.length > 0) send({ kind: "peers", set, remove: [] });
  }
  nat64.watch(updateTranslatedPeers);
  const kernelPath = new KernelPath({
    kernel,
    controllers,
    settings,
    event: report,
    feed: (input) => driver.feed(input),
    async allocateHostAddress(device) {
      const owner = addressOwner("this-host", device);
      const given = await parts.request({ kind: "allocate", owner, subnet: undefined });
      return (given.addresses[0] as Cidr).address;
    },
    ownership: () => core.machines.ipam.ownership(),
  });
  const ports = new NetworkPorts({
    kernel,
    controllers,
    bridge: network.bridge,
    endpoints: parts.endpoints,
    kernelPath,
    send: (message) => process.send(message),
    handOver: (tap, number) => handOverTap(paths.datapathSocket, tap, number),
    event: report,
  });
  const overlay = new Revision();
  const hostNetwork = new HostNetwork({
    overlay,
    kernel,
    controllers,
    settings,
    log,
    isNode: config.expectPolicy,
    isRouted: () => kernelPath.isRouted,
    hasSeparateNetworks: () => ports.present().length > 0,
    foreignControlPorts() {
      const topology = core.topology();
      // Leave out this host's own port number, which the rules already close at every address.
      return topology ? controlEndpoints(topology).filter(({ port }) => port !== config.port) : [];
    },
  });

  driver.on("process", ({ message }) => {
    // Keep only unsolicited probes from going to a private address through the internet. A probe that has a local
    // address is the reply to a probe that has arrived.
    if (message.kind === "probe" && message.local === undefined)
      parts.privateAddresses.guard(message.endpoint.host, () => send(message));
    else send(message);
    floodFilter.message(message);
  });
  driver.on("fast-path", ({ kernel: wanted }) => {
    kernelPath.want(wanted);
    floodFilter.fastPath(wanted);
  });
  driver.on("neighbour-up", ({ peer, endpoint }) => floodFilter.neighbourUp(peer, nat64.outgoing(endpoint.host)));
  driver.on("neighbour-down", ({ peer }) => floodFilter.neighbourDown(peer));
  driver.on("ring-known", () => kernelPath.ringKnown());
  driver.on("overlay-changed", () => overlay.advance());
  barrier.track({
    name: "the datapath's tables",
    problem: undefined,
    pending: () => (core.hasDeferredTables ? Promise.resolve(driver.feed({ kind: "flush" })) : undefined),
  });
  barrier.track(process);

  let { devices, addresses } = parts;
  const underlayAddresses = new Variable<readonly string[]>(
    addresses.map(({ address }) => address),
    areSameItems,
  );
  let withheld: readonly string[] = [];
  const announced = () => addresses.filter(({ address }) => !withheld.includes(address));
  const tellProcess = () => process.setUnderlay(probeCeilingFor(devices, settings.mtu), announced());
  const useUnderlay = (found: readonly UnderlayDevice[]) => {
    devices = found;
    floodFilter.underlay(found);
    tellProcess();
  };
  const useAddresses = (found: readonly UsableAddress[]) => {
    addresses = found;
    underlayAddresses.set(addresses.map(({ address }) => address));
    tellProcess();
    driver.feed({ kind: "interfaces", addresses });
    driver.feed({ kind: "own-addresses", addresses: announced().map(({ address }) => address) });
  };
  const withhold = (standby: readonly string[]) => {
    withheld = standby;
    useAddresses(addresses);
  };
  const context: DatapathContext = {
    status: () => core.machines.datapath.status(),
    refreshCounters: () => process.refreshCounters(),
    send: (message) => process.send(message),
    acceptMtu: (mtu) => driver.feed({ kind: "accept-mtu", mtu }),
    isRouted: () => kernelPath.isRouted,
    changedOver: () => kernelPath.changedOver(),
    devices: ports,
  };
  return {
    /** Advances when the topology has changed. */
    overlay,
    process,
    kernelPath,
    ports,
    hostNetwork,
    floodFilter,
    context,
    useUnderlay,
    useAddresses,
    withhold,
    underlayAddresses: underlayAddresses as Input<readonly string[]>,
    /** `usableAddresses` without the public addresses of backup uplinks, which other hosts must not use. */
    announcedAddresses: announced,
    /** The addresses at which other hosts may reach this one now, best first. */
    usableAddresses: () => addresses,
  };
}
