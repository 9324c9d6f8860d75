/**
 * The LAN ports of this host: stores the settings of `weave lan add`, and runs each port while its interface is usable.
 */

import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import type { LanPortView } from "../../api/lan.ts";
import type { Controller } from "../../base/controller.ts";
import { Revision } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import { bridgeOf } from "../../host/devices/network-devices.ts";
import { interfaceNamePattern } from "../../host/netlink/link.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { helloEveryMs, silenceMs } from "./election.ts";
import { isLanPort } from "./lan-interface.ts";
import { LanPort, type LanPortParts } from "./lan-port.ts";
import { type LanFilter, lanMtu, lanRules } from "./lan-rules.ts";
import { lanPorts, lanPortsMax, type PortSetting } from "./settings.ts";
import { endpointsOf, hostEndsOf, surplusEndsWarnings, tunnelEnds } from "./tunnel-ends.ts";

interface HostLanParts extends FeatureContext, Pick<LanPortParts, "reach" | "keepReachFresh" | "platform"> {
  readonly networks: Pick<Networks, "find" | "get" | "hold" | "release">;
  readonly directory: Pick<DirectoryView, "all" | "watch">;
}

/** The minimum time between two checks of the interfaces, which any change in the kernel triggers. */
const pauseMs = 2_000;
const routedRefusal = "a routed mesh (--mode routed) has no shared Ethernet segment. Use weave route add instead";
/** Matches VRRP's virtual MACs (RFC 9568, 7.3), which a router on the LAN may share with a container. */
const virtualRouterMac = /^00:00:5e:00:0[12]:/;
const holderOf = (port: string) => `LAN port ${port}`;

export class HostLan {
  readonly name = "LAN ports";
  readonly warningKind = "networks";
  readonly #parts: HostLanParts;
  readonly #serialize = oneAtATime();
  readonly #shared: ReturnType<typeof lanPorts.on>;
  readonly #ends: ReturnType<typeof tunnelEnds.on>;
  #settings: readonly PortSetting[];
  readonly #working = new Map<string, LanPort>();
  /** For each configured port that does not work, the reason. */
  readonly #unusable = new Map<string, string>();
  /** For each port, the JSON text of the `LanFilter` from which its present nftables rules were built. */
  readonly #written = new Map<string, string>();
  readonly #controllers: Readonly<Record<"ports" | "filters" | "ends", Controller>>;
  #isClosed = false;

  constructor(parts: HostLanParts) {
    this.#parts = parts;
    this.#shared = lanPorts.on(parts);
    this.#ends = tunnelEnds.on(parts);
    this.#settings = this.#shared.get({ host: parts.self })?.ports ?? [];
    const { controllers, kernel, directory, self } = parts;
    const { owners, members } = parts.revisions;
    const { warningKind } = this;
    const macs = new Revision();
    directory.watch(({ added, removed }) => {
      if ([...added, ...removed].some((entry) => entry.macs !== undefined)) macs.advance();
    });
    this.#controllers = {
      ports: controllers.add({
        name: "the LAN ports",
        warningKind,
        // If this host was restored from an older backup, the mesh sends it the settings that it stored after the backup.
        inputs: { stored: this.#shared.at({ host: self }), kernel: kernel.changes(() => true) },
        apply: () => this.#serialize(() => this.#readSettings()),
        pauseMs,
      }),
      filters: controllers.add({
        name: "the LAN port filters",
        warningKind,
        // The ring defines the mesh's address range, and a member's id is also the MAC of its bridges.
        inputs: { owners, members, macs, ends: this.#ends.entries },
        apply: () => this.#serialize(() => this.#reconcile(false)),
      }),
      ends: controllers.add({
        name: "this host's addresses in the LAN port filters",
        warningKind,
        inputs: { ports: this.#shared.entries, members, addresses: kernel.changes(({ host }) => host) },
        apply: () => this.#shareEnds(),
      }),
    };
  }

  /**
   * Tells other hosts that this host accepts packets of the LAN's MTU, as long as it has a LAN port. This is done
   * before connecting, and again after each change of the ports. Otherwise the LAN's devices would get ICMP errors for
   * large packets, and cache the smaller MTU for minutes.
   */
  beforeConnect(): void {
    this.#parts.datapath.acceptMtu(this.#settings.length > 0 ? lanMtu : undefined);
  }

  async begin(): Promise<void> {
    // Release interfaces that are not in the settings: the previous router may have stopped in the middle of
    // `weave lan add` or `weave lan rm`.
    await this.#parts.platform.releaseLanPorts(
      this.#parts.kernel,
      this.#settings.map(({ port }) => port),
    );
    const { ports, filters, ends } = this.#controllers;
    await ports.start();
    await ports.applied();
    await filters.start();
    await ends.start();
  }

  /**
   * Shares this host's underlay addresses (tunnel-ends.ts) while the mesh has a LAN port, and withdraws them otherwise.
   * @throws SHARED_VALUES_FULL
   */
  async #shareEnds(): Promise<void> {
    const { self: host, platform, port } = this.#parts;
    const isNeeded = this.#shared.all().length > 0 && this.#parts.confinement() === undefined;
    const value = isNeeded ? hostEndsOf(platform.ownAddresses(), port) : undefined;
    if (!this.#ends.has({ host }, value)) await this.#ends.set({ host }, value);
  }

  async #readSettings(): Promise<void> {
    const stored = this.#shared.get({ host: this.#parts.self })?.ports ?? [];
    for (const { port, network } of this.#settings)
      if (!this.#isClosed && !stored.some((setting) => setting.port === port && setting.network === network))
        await this.#release(port);
    if (!isDeepStrictEqual(stored, this.#settings)) {
      this.#settings = stored;
      this.beforeConnect();
    }
    await this.#reconcile(true);
  }

  /** Stops the ports' loops. The kernel keeps forwarding, so that a restart of the router loses no frames. */
  close(): void {
    this.#isClosed = true;
    for (const port of this.#working.values()) void port.stop();
  }

  statusLine(): string | undefined {
    const states = this.list().map(({ port, state }) => `${port} ${state}`);
    return states.join(", ") || undefined;
  }

  warnings(): readonly string[] {
    const ofPorts = this.list().flatMap(({ port, network, reason, neighbours }) => [
      ...(reason === null ? [] : [`LAN port ${port} is not working: ${reason}`]),
      ...neighbours
        .filter((neighbour) => neighbour.network !== network)
        .map(
          (neighbour) =>
            `the LAN on ${port} is bridged to network ${network} on this host and to network ${neighbour.network} at ${neighbour.host}:${neighbour.port}. Only one of these ports forwards traffic. Remove one with weave lan rm`,
        ),
    ]);
    const meshHasPorts = this.#shared.all().length > 0;
    return [...ofPorts, ...(meshHasPorts ? surplusEndsWarnings(this.#parts.platform.ownAddresses()) : [])];
  }

  /**
   * Makes an interface a LAN port. Resolves when the port forwards or stands by, or after some seconds.
   * @throws LAN_PORT_UNKNOWN, LAN_PORT_REFUSED, NETWORK_UNKNOWN
   */
  async bridge(wanted: Omit<PortSetting, "network"> & { readonly network?: string | undefined }): Promise<LanPortView> {
    const setting = { port: wanted.port, network: wanted.network ?? defaultNetworkName, shareDhcp: wanted.shareDhcp };
    await this.#serialize(() => this.#add(setting));
    const deadline = this.#parts.clock.now() + 2 * silenceMs;
    // The kernel reports the carrier of an interface that has just come up with a delay.
    while (["no-link", "listening"].includes(this.#viewOf(setting).state) && this.#parts.clock.now() < deadline)
      await this.#parts.clock.sleep(helloEveryMs);
    return this.#viewOf(setting);
  }

  /** Removes a LAN port, and restores its interface's former settings. @throws LAN_PORT_UNKNOWN */
  unbridge(port: string): Promise<void> {
    return this.#serialize(async () => {
      const others = this.#settings.filter((setting) => setting.port !== port);
      if (others.length === this.#settings.length) return this.#assertInterface(port);
      await this.#release(port);
      await this.#store(others);
      this.#unusable.delete(port);
    });
  }

  list(): readonly LanPortView[] {
    return this.#settings.map((setting) => this.#viewOf(setting));
  }

  #viewOf(setting: PortSetting): LanPortView {
    const { networks } = this.#parts;
    const working = this.#working.get(setting.port);
    return {
      ...setting,
      state: working?.state() ?? "unusable",
      reason: this.#unusable.get(setting.port) ?? null,
      neighbours: (working?.neighbours() ?? []).map(({ host, port, network, role }) => ({
        host: this.#parts.host(host)?.name ?? host.slice(0, 12),
        port,
        network: networks.find(network)?.name ?? `number ${network}`,
        forwards: role === "forwarding",
      })),
    };
  }

  async #assertInterface(port: string): Promise<void> {
    if (!interfaceNamePattern.test(port) || (await this.#parts.platform.getLink(port)) === undefined)
      throw apiError("LAN_PORT_UNKNOWN", `this host has no interface ${port}; run ip link to list interfaces`, {
        port,
      });
  }

  async #add(setting: PortSetting): Promise<void> {
    const { port, network } = setting;
    const refused = (reason: string) => apiError("LAN_PORT_REFUSED", `cannot bridge ${port}: ${reason}`, { port });
    await this.#assertInterface(port);
    this.#parts.networks.get(network);
    const before = this.#settings.find((stored) => stored.port === port);
    const others = this.#settings.filter((stored) => stored !== before);
    if (before !== undefined && before.network !== network)
      throw refused(`it is already bridged to network ${before.network}. Run weave lan rm ${port} first`);
    if (others.length >= lanPortsMax) throw refused(`a host can have at most ${lanPortsMax} LAN ports`);
    const reason = await this.#reconcilePort(setting);
    if (reason !== undefined) throw refused(reason);
    try {
      await this.#store([...others, setting]);
    } catch (error) {
      await (before === undefined ? this.#release(port) : this.#reconcilePort(before));
      throw error;
    }
  }

  async #store(settings: readonly PortSetting[]): Promise<void> {
    const sorted = settings.toSorted((a, b) => (a.port < b.port ? -1 : 1));
    await this.#shared.set({ host: this.#parts.self }, { ports: sorted });
    this.#settings = sorted;
    this.beforeConnect();
  }

  async #reconcile(hasKernelChanged: boolean): Promise<void> {
    for (const setting of this.#settings) {
      const { port } = setting;
      const written = this.#written.get(port);
      const isOutdated = written !== undefined && written !== JSON.stringify(this.#filterOf(setting));
      if (this.#isClosed || !(hasKernelChanged || isOutdated)) continue;
      const reason = await this.#reconcilePort(setting);
      if (reason === undefined || reason === this.#unusable.get(port)) continue;
      this.#unusable.set(port, reason);
      this.#parts.event(event("warn", "lan-port-unusable", { port, reason }));
    }
  }

  /** Starts or updates the port. If the port cannot work, releases its interface and returns the reason. */
  async #reconcilePort(setting: PortSetting): Promise<string | undefined> {
    const { port } = setting;
    const reason = await this.#ensure(setting).catch((error: Error) => {
      // A working port is not released after an exception, because a single failure must not disconnect its LAN.
      if (this.#working.has(port)) throw error;
      return error.message;
    });
    if (reason === undefined) this.#unusable.delete(port);
    else await this.#release(port);
    return reason;
  }

  async #ensure(setting: PortSetting): Promise<string | undefined> {
    const { port } = setting;
    if (this.#parts.settings().isRouted) return routedRefusal;
    const link = await this.#parts.platform.getLink(port);
    if (link === undefined) return "the interface is missing";
    const refusal = await this.#parts.platform.refusalOf(link);
    if (refusal !== undefined) return refusal;
    // An adapter that was unplugged and plugged in again is a new interface with the old name, so the old state is
    // dropped.
    if (this.#written.has(port) && !isLanPort(link)) await this.#release(port);
    try {
      const filter = this.#filterOf(setting);
      await this.#parts.kernel.set(holderOf(port), { tables: [lanRules(port, link.index, filter)] });
      this.#written.set(port, JSON.stringify(filter));
    } catch (error) {
      // Returning a reason releases the port, even if it has worked until now. Without the port's rules, the LAN's
      // devices could use containers' addresses.
      return (error as Error).message;
    }
    await this.#parts.platform.takeInterface(this.#parts.kernel, link);
    const working = this.#working.get(port);
    if (working !== undefined) {
      if (link.master === undefined) working.rejoin();
      return undefined;
    }
    const { number } = await this.#parts.networks.hold(setting.network, holderOf(port));
    const isForwarding = link.master === bridgeOf(number) && (await this.#parts.platform.isOpen(port));
    if (!this.#isClosed) this.#working.set(port, new LanPort(this.#portParts(), link, number, isForwarding));
    return undefined;
  }

  async #release(port: string): Promise<void> {
    await this.#working.get(port)?.stop();
    this.#working.delete(port);
    this.#written.delete(port);
    await this.#parts.platform.releaseInterface(this.#parts.kernel, port);
    await this.#parts.networks.release(holderOf(port));
  }

  #filterOf({ network, shareDhcp }: PortSetting): LanFilter {
    const own = hostEndsOf(this.#parts.platform.ownAddresses(), this.#parts.port);
    return {
      range: this.#parts.settings().range,
      ipv6Prefix: this.#parts.ipam().ipv6Prefix,
      meshMacs: this.#meshMacsOn(network),
      sharesDhcp: shareDhcp,
      tunnelEnds: endpointsOf([own, ...this.#ends.all().map(([, ends]) => ends)]),
    };
  }

  #meshMacsOn(network: string): readonly string[] {
    const { mac, members, directory, networks } = this.#parts;
    const ofContainers = directory
      .all()
      .flatMap((entry) => (entry.macs && networks.find(entry.network)?.name === network ? entry.macs : []))
      .map((containerMac) => containerMac.toLowerCase())
      .filter((containerMac) => !virtualRouterMac.test(containerMac));
    return [...new Set([mac, ...members().hosts.map(({ id }) => id), ...ofContainers])].sort();
  }

  #portParts(): LanPortParts {
    return {
      ...this.#parts,
      isKnown: (host, network) =>
        this.#parts.mayUseNetwork(host, network) &&
        (this.#parts.peers()?.has(host) === true || this.#shared.get({ host }) !== undefined),
      isOwnSession: (session) => [...this.#working.values()].some((port) => port.session === session),
    };
  }
}
