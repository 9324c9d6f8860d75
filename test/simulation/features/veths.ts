/** A model of one host's veth pairs and of its containers' network namespaces. It outlives the router. */
import { isDeepStrictEqual } from "node:util";
import { formatIpv4 } from "../../../base/address.ts";
import { pushAll } from "../../../base/lists.ts";
import type { ContainerKernel } from "../../../features/containers/container-kernel.ts";
import type { EgressKernel } from "../../../features/docker/platform.ts";
import { type Attachment, hostInterfaceName } from "../../../host/containers/attachment.ts";
import { portIdentityOf } from "../../../host/containers/port.ts";
import { egressBridge } from "../../../host/devices/network-devices.ts";
import { addressChanges } from "../../../host/kernel/addresses.ts";
import { routeChanges } from "../../../host/kernel/routes.ts";
import { sharedRouteChanges } from "../../../host/kernel/shared-routes.ts";
import type { KernelState, TableSpec } from "../../../host/kernel/state.ts";
import type { InterfaceAddress } from "../../../host/netlink/address.ts";
import type { LinkSummary } from "../../../host/netlink/link-message.ts";
import { ownProtocol, type Route } from "../../../host/netlink/route.ts";
import { notANamespace } from "../../../host/netns.ts";
import { type AntiSpoofing, egressInterfacesOf } from "../../../host/spoofing/spoof.ts";

export interface Netns {
  /** As an inode's number, it is used again when the namespace has ended. */
  readonly number: number;
  readonly paths: string[];
  /** The main table, and the routes that weave adds to the local table. */
  routes: (Route & { readonly protocol: number })[];
  addresses: InterfaceAddress[];
  readonly sysctls: Record<string, string>;
  /** Its nftables tables, by name. */
  readonly tables: Map<string, TableSpec>;
}

export interface Veth {
  readonly port: string;
  /** The inner end has the next index. */
  readonly index: number;
  /** The number of weave's network; undefined: the port is on docker_gwbridge. */
  readonly network: number | undefined;
  readonly mac: string;
  readonly address: string;
  /** The inner end's name, and its namespace unless it is in the host's. */
  device: string;
  netns: Netns | undefined;
  /** The gate's programs drop its frames until the rules name it. */
  isGated: boolean;
}

/** A call to the kernel. One that `mayFail` is refused when the scenario says so. */
export type InKernel = <T>(call: () => T, options?: { readonly mayFail: boolean }) => Promise<T>;

const bridgeIndex = 1;
const mayFail = { mayFail: true };

export class Veths {
  /** By port. */
  readonly pairs = new Map<string, Veth>();
  readonly namespaces = new Set<Netns>();
  readonly #changed: (part: string) => void;
  readonly #announce: () => void;
  #lastIndex = bridgeIndex;

  constructor(announce: () => void, changed: (part: string) => void) {
    this.#changed = changed;
    this.#announce = announce;
  }

  addNamespace(...paths: string[]): Netns {
    const used = new Set(Array.from(this.namespaces, ({ number }) => number));
    let number = 0;
    while (used.has(number)) number++;
    const netns = { number, paths, routes: [], addresses: [], sysctls: {}, tables: new Map() };
    this.namespaces.add(netns);
    return netns;
  }

  namespaceAt(path: string): Netns | undefined {
    return [...this.namespaces].find(({ paths }) => paths.includes(path));
  }

  removeNamespace(netns: Netns | undefined): void {
    if (netns === undefined) return;
    for (const veth of this.within(netns)) this.remove(veth.port);
    this.namespaces.delete(netns);
  }

  within(netns: Netns): readonly Veth[] {
    return [...this.pairs.values()].filter((veth) => veth.netns === netns);
  }

  add(settings: Omit<Veth, "index">): Veth {
    this.#lastIndex += 2;
    const veth = { ...settings, index: this.#lastIndex };
    this.pairs.set(veth.port, veth);
    this.#announce();
    return veth;
  }

  /** The inner end loses its routes and addresses, and gets its own address in a container. */
  move(veth: Veth, to: Netns | undefined, device = veth.device): void {
    if (veth.netns) veth.netns.routes = veth.netns.routes.filter((route) => route.device !== veth.device);
    if (veth.netns) veth.netns.addresses = veth.netns.addresses.filter((address) => address.device !== veth.device);
    Object.assign(veth, { netns: to, device });
    to?.addresses.push({ device, address: `${veth.address}/16` });
    this.#announce();
  }

  remove(port: string): void {
    const veth = this.pairs.get(port);
    if (veth !== undefined) this.move(veth, undefined);
    this.pairs.delete(port);
  }

  /** As `reconcileAttachments` at a launch. `ended` has the recorded ports that are gone. */
  adopt(recorded: readonly Attachment[]) {
    const present = recorded.filter(({ hostInterface }) => this.pairs.has(hostInterface));
    const identities = new Map(present.map((attachment) => [attachment.hostInterface, portIdentityOf(attachment)]));
    for (const { port, network } of this.pairs.values())
      if (network !== undefined && !identities.has(port)) this.remove(port);
    return {
      ended: recorded.flatMap(({ hostInterface }) => (identities.has(hostInterface) ? [] : hostInterface)),
      restorePorts: (spoofing: AntiSpoofing) => spoofing.restorePorts(identities, egressInterfacesOf(present)),
    };
  }

  containerKernel(inKernel: InKernel): ContainerKernel {
    const existing = (path: string) => {
      const netns = this.namespaceAt(path);
      if (netns === undefined) throw notANamespace(path);
      return netns;
    };
    const namespaceAt = (netns: string) =>
      inKernel(() => this.namespaceAt(netns) && { netns, identity: identityOf(existing(netns)) });
    return {
      // As the real function, it writes the rules first, and leaves nothing of a new port after a failure.
      attachContainer: async (spoofing, request) => {
        const { network, mac = "", waitsAs, addresses } = request;
        const port = hostInterfaceName(request.containerId, request.interface);
        const attachment = { ...request, routes: undefined, hostInterface: port, mac };
        try {
          await spoofing.allowPort(port, portIdentityOf(attachment));
          await inKernel(() => {
            const netns = waitsAs === undefined ? existing(request.netns) : undefined;
            const [device, address] = [waitsAs ?? request.interface, formatIpv4(addresses[0]?.address ?? 0)];
            // As `attachAgain`, it replaces a pair whose inner end is not in that namespace.
            if (netns === undefined || this.pairs.get(port)?.netns !== netns) this.remove(port);
            if (!this.pairs.has(port)) this.add({ port, network, mac, address, device, netns, isGated: true });
          }, mayFail);
          return attachment;
        } catch (error) {
          if (!this.pairs.has(port)) await spoofing.forgetPorts([port]);
          throw error;
        }
      },
      detachContainers: async (spoofing, containers) => {
        const ports = containers.map((gone) => hostInterfaceName(gone.containerId, gone.interface));
        await inKernel(() => ports.map((port) => this.remove(port)), mayFail);
        await spoofing.forgetPorts(ports);
        return ports.length;
      },
      changePortIdentity: (spoofing, _before, after) => spoofing.allowPort(after.hostInterface, portIdentityOf(after)),
      peerIndexesOf: (ports) =>
        inKernel(() => [...this.pairs.values()].flatMap(({ port, index }) => (ports.includes(port) ? index + 1 : []))),
      ethernetsIn: (netns) => inKernel(() => this.within(existing(netns)).map(({ device }) => device)),
      interfacesIn: (netns, attached) =>
        inKernel(() =>
          this.within(existing(netns)).flatMap(({ port, device }) => {
            const attachment = attached.find(({ hostInterface }) => hostInterface === port);
            return attachment === undefined ? [] : { attachment, name: device, mtu: 1_400, isUp: true };
          }),
        ),
      namespacesByIdentity: () =>
        inKernel(() => new Map(Array.from(this.namespaces, (netns) => [identityOf(netns), netns.paths[0] ?? ""]))),
      namespaceAt,
      namespaceOfSandbox: namespaceAt,
      locatePort: (port) =>
        inKernel(() => {
          if (!this.pairs.has(port)) return "gone";
          return this.pairs.get(port)?.netns ? "in a container" : "in the host";
        }),
      workingLinks: async () => new Set([...this.pairs.values()].flatMap(({ netns, port }) => (netns ? port : []))),
      writeInside: async (netns, _owner, state) => {
        if (state.addresses === undefined) return inKernel(() => this.#write(existing(netns), state), mayFail);
        for (const step of this.#stepsOf(state)) await inKernel(() => step(existing(netns)), mayFail);
      },
      dropWaitingPackets: () => inKernel(() => {}),
    };
  }

  egressKernel(inKernel: InKernel): EgressKernel {
    const nothing = () => inKernel(() => {});
    return {
      ensureEgressBridge: nothing,
      linkSummaries: async () => new Map(this.#links().map((link) => [link.index, link])),
      getLink: (name) =>
        inKernel(() => {
          const veth = this.pairs.get(name);
          if (veth)
            return { name, mac: "02:00:00:00:00:01", parent: { index: veth.index + 1, netns: veth.netns?.number } };
          const waiting = [...this.pairs.values()].find(({ device, netns }) => device === name && netns === undefined);
          return waiting && { name, mac: waiting.mac, parent: { index: waiting.index, netns: undefined } };
        }),
      gateDevice: (_kernel, name, role) =>
        inKernel(() => void Object.assign(this.pairs.get(name) ?? {}, { isGated: role === "container" }), mayFail),
      pinForwardingEntries: nothing,
      resolveNeighbours: nothing,
      forgetConnections: nothing,
      forgetByDestination: nothing,
      addressingIn: (path) =>
        inKernel(() => {
          const netns = this.namespaceAt(path);
          if (netns === undefined) throw notANamespace(path);
          return { addresses: [...netns.addresses], routes: [...netns.routes] };
        }),
      chainNames: async () => [],
      isEgressBridgeUnisolated: async () => false,
      filterForeignBridge: nothing,
    };
  }

  #links(): readonly LinkSummary[] {
    const link = { kind: "veth", isUp: true, hasCarrier: true, masterIndex: 0 };
    const ends = [...this.pairs.values()].flatMap(({ port, index, network, device, netns }) => [
      { ...link, index, name: port, masterIndex: network === undefined ? bridgeIndex : bridgeIndex + 1 },
      ...(netns === undefined ? [{ ...link, index: index + 1, name: device }] : []),
    ]);
    return [{ ...link, kind: "bridge", index: bridgeIndex, name: egressBridge }, ...ends];
  }

  /** The reconciler's steps for a state with addresses, in its order. A crash or a refusal may come between any two. */
  #stepsOf({ tables = [], sysctls, addresses = [], routes = [], claims }: KernelState) {
    const has = (netns: Netns, { device }: { readonly device?: string | undefined }) =>
      this.within(netns).some((veth) => veth.device === device);
    const changesIn = (netns: Netns) =>
      addressChanges(
        netns.addresses,
        addresses.map(({ device, address }) => ({ device, address })),
        {
          former: claims?.addresses ?? [],
          labels: [],
        },
      );
    const steps: readonly ((netns: Netns) => void)[] = [
      (netns) => this.#write(netns, { sysctls, tables: tables.filter(({ chains }) => chains.length > 0) }),
      (netns) =>
        pushAll(
          netns.addresses,
          changesIn(netns).missing.filter((address) => has(netns, address)),
        ),
      (netns) => {
        const { missing } = routeChanges(netns.routes, routes, []);
        for (const route of missing) if (has(netns, route)) netns.routes.push({ ...route, protocol: ownProtocol });
      },
      (netns) => {
        const { stale } = changesIn(netns);
        netns.addresses = netns.addresses.filter((address) => !stale.includes(address));
      },
      (netns) => this.#write(netns, { tables: tables.filter(({ chains }) => chains.length === 0) }),
    ];
    return steps;
  }

  #write(netns: Netns, { sysctls, sharedRoutes, tables = [] }: KernelState): void {
    for (const table of tables) {
      const before = netns.tables.get(table.name);
      if (table.chains.length > 0) netns.tables.set(table.name, table);
      else if (before?.family === table.family) netns.tables.delete(table.name);
      if (!isDeepStrictEqual(before, netns.tables.get(table.name))) this.#changed(`container's table ${table.name}`);
    }
    Object.assign(netns.sysctls, sysctls);
    if (sharedRoutes === undefined) return;
    const { missing, stale } = sharedRouteChanges(netns.routes, sharedRoutes);
    const usable = missing.filter((route) => this.within(netns).some(({ device }) => device === route.device));
    netns.routes = [
      ...netns.routes.filter((route) => !stale.includes(route)),
      ...usable.map((route) => ({ ...route, protocol: ownProtocol })),
    ];
  }
}

function identityOf({ number }: Netns): string {
  return `4:${number}`;
}
