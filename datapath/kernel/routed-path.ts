/**
 * Runs the fast path of a routed mesh. It gives this host its own address in the range, which peers learn in the signed
 * session handshake, probes the direct paths to the peers that agree, and supplies the inputs of the host's routes
 * (host-routes.ts). It checks every `reconcileEveryMs`, so a dead path is abandoned about 1.5 s after it failed.
 *
 * A peer has up to three paths (`DirectPeerPath`): a plain route, IPIP and VXLAN. The best one that works carries its packets.
 * Each path has its own address in the range at both ends, so that a host route selects the path that a probe takes.
 *
 * While no router runs, the routes stay as they are. Other hosts stop using the direct path to this host, because their
 * probes are not answered, and send through the sleeve.
 */

import { randomBytes } from "node:crypto";
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import type { HostId } from "../../base/host-id.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { Variable } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import { tunnelDevices } from "../../host/devices/network-devices.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { RoutedOwnership } from "../../ipam-crdt/ipam-types.ts";
import { notRoutedYet } from "../fast-path-reason.ts";
import type { Carrier, FastPathKernel, RouteState } from "../fast-path-types.ts";
import { type DirectPeerPath, HostRoutes } from "./host-routes.ts";
import { HostTunnels } from "./host-tunnels.ts";
import { openProbeSocket, type ProbeSocket } from "./probe-socket.ts";
import { type DirectNextHop, owns } from "./route-plan.ts";
import { RouteProbes } from "./route-probes.ts";
import { type CarrierState, routeStateOf } from "./route-reason.ts";
import { countRoutedPackets, ensureRouted, guardRouted, routedHolds, setHostAddress } from "./routed.ts";
import { routedTable } from "./routed-rules.ts";
import { tunnels } from "./routed-tunnels.ts";
import { segmentsOf, type UnderlaySegment, underlayProblem } from "./segment.ts";
import type { KernelPathParts } from "./settings.ts";

const reconcileEveryMs = 200;
const retryMs = 5_000;
const devices = { route: overlayTap, ...tunnelDevices } as const;

type Agreed = FastPathKernel["peers"][number] & { readonly id: HostId };

export class RoutedShell {
  readonly #parts: KernelPathParts;
  readonly #probes = new RouteProbes(() => randomBytes(8).toString("hex"));
  readonly #agreed = new Variable<readonly Agreed[]>([]);
  /** Whether this host may allocate its addresses in the range. */
  readonly #isOpen = new Variable(false);
  readonly #underlay: Controller;
  #segments: ReadonlyMap<string, UnderlaySegment> = new Map();
  #ejected: ReadonlySet<string> = new Set();
  #problems = "";
  readonly #tunnels: HostTunnels;
  /** This host's underlay addresses when the tunnels were last reconciled. */
  #sources: string | undefined;
  /** Serializes changes of devices, addresses and guard. */
  readonly #serialize = oneAtATime();
  /** Carriers for which `#openSocket` was called. */
  readonly #opened = new Set<Carrier>();
  /** The probe socket of each carrier. `own` is this host's address in the range, to which the socket is bound. */
  readonly #sockets = new Map<Carrier, ProbeSocket & { readonly own: Ipv4 }>();
  /** Peers' addresses in the range whose probes are answered, and the carrier of each. */
  #targets: ReadonlyMap<string, Carrier> = new Map();
  #offered = "";
  readonly #routes: HostRoutes;
  #told = "";
  #inUse: ReadonlyMap<HostId, Carrier | undefined> = new Map();
  #timer: NodeJS.Timeout | undefined;
  #packetsSent: number | undefined;
  #isEnded = false;

  constructor(parts: KernelPathParts) {
    this.#parts = parts;
    this.#tunnels = new HostTunnels(parts.kernel, parts.settings);
    this.#routes = new HostRoutes(parts, () => this.#plan(performance.now()));
    this.#underlay = parts.controllers.add({
      name: "the direct paths to other hosts",
      warningKind: "connections",
      inputs: { agreed: this.#agreed, isOpen: this.#isOpen },
      apply: async () => {
        await this.#findSegments();
        await this.#serialize(() => this.#repairTunnels(false));
      },
    });
  }

  /** Call it after `ensureRouted` has set up the guard and the TAP device. */
  begin(): void {
    this.#offer();
    this.#routes.start();
    void this.#underlay.start();
    this.#timer = setInterval(() => this.#reconcile(), reconcileEveryMs).unref();
    this.#parts.kernel.watch((changed) => this.#repair(changed));
  }

  /** Reports the addresses at which this host answers probes, if they have changed. Handshakes offer them to peers. */
  #offer(): void {
    const addressOf = (carrier: Carrier) => this.#sockets.get(carrier)?.own;
    const tunnelAddresses = Object.fromEntries(this.#tunnels.present.map((tunnel) => [tunnel, addressOf(tunnel)]));
    const addresses = { hostAddress: addressOf("route"), tunnelAddresses };
    if (JSON.stringify(addresses) === this.#offered) return;
    this.#offered = JSON.stringify(addresses);
    const { mtu, mac } = this.#parts.settings;
    const devices = { vxlan: 0, vxlan6: 0, tap: 0, mtu, mac };
    this.#parts.feed({ kind: "fast-path-kernel", devices, unusable: undefined, isRouted: true, ...addresses });
  }

  /** Allocates this host's addresses in the range, and opens the probe sockets on them. */
  open(): void {
    void this.#openSocket("route");
    this.#isOpen.set(true);
  }

  want({ peers, inherited }: FastPathKernel): void {
    this.#ejected = inherited?.ejected ?? new Set();
    this.#agreed.set(peers.map((peer) => ({ ...peer, id: peer.mac as HostId })));
  }

  /** Restores the parts of the host's network that other programs may have changed. */
  #repair(changed: KernelChanges): Promise<void> {
    return this.#serialize(async () => {
      if (this.#isEnded) return;
      await this.#repairRouted(changed);
      await this.#repairTunnels(changed.devices || changed.routes);
    });
  }

  async #repairRouted(changed: KernelChanges): Promise<void> {
    const { devices, routes } = changed;
    if (changed.table(routedTable.name)) this.#routes.invalidate();
    if (devices || routes || (await this.#haveSettingsChanged())) await this.#findSegments();
    if (devices) await this.#restoreRouted();
  }

  async #restoreRouted(): Promise<void> {
    if ((await routedHolds(this.#parts.settings)) || this.#isEnded) return;
    this.#parts.event(event("warn", "routed-network-restored"));
    await guardRouted(this.#parts.kernel, this.#parts.settings);
    await ensureRouted(this.#parts.kernel, this.#parts.settings);
    this.#routes.invalidate();
  }

  async #repairTunnels(isInvalidated: boolean): Promise<void> {
    // Each tunnel device needs an address in the mesh's range, and addresses can be allocated only after `open`.
    if (this.#isEnded || !this.#isOpen.get()) return;
    const segments = [...this.#segments.values()];
    const withoutRoute = segments.filter(({ why }) => why !== undefined);
    const served = withoutRoute.length > 0 ? withoutRoute : segments;
    const sources = [...new Set(served.flatMap(({ source }) => source ?? []))].sort();
    if (!isInvalidated && sources.join() === this.#sources) return;
    this.#sources = undefined;
    await this.#tunnels.repair(sources);
    for (const tunnel of this.#tunnels.present) if (!this.#opened.has(tunnel)) void this.#openSocket(tunnel);
    this.#offer();
    this.#sources = sources.join();
  }

  /** Stops sending and accepting direct traffic. */
  async end(): Promise<void> {
    this.#isEnded = true;
    clearInterval(this.#timer);
    for (const socket of this.#sockets.values()) socket.close();
    await this.#serialize(() => this.#routes.withdraw());
  }

  /** Resumes frequent probes of idle paths. Call it when a user asks for the status, which shows the paths. */
  noteStatus(): void {
    this.#probes.noteUse(performance.now());
  }

  async #openSocket(carrier: Carrier): Promise<void> {
    this.#opened.add(carrier);
    try {
      const own = await this.#parts.allocateHostAddress(devices[carrier]);
      const address = formatIpv4(own);
      if (this.#isEnded) return;
      await setHostAddress(this.#parts.kernel, devices[carrier], address);
      if (this.#isEnded) return;
      const socket = await openProbeSocket(address, this.#parts.settings, {
        answers: (from) => this.#targets.get(from) === carrier,
        answered: (probe) => this.#probes.answered(performance.now(), probe),
      });
      this.#sockets.set(carrier, { ...socket, own });
      this.#offer();
    } catch (error) {
      if (this.#isEnded) return;
      this.#parts.event(event("warn", "no-host-address", { reason: (error as Error).message }));
      setTimeout(() => void this.#openSocket(carrier), retryMs).unref();
    }
  }

  async #findSegments(): Promise<void> {
    this.#segments = await segmentsOf(this.#agreed.get().map(({ address }) => address));
  }

  /**
   * Whether the sysctls of the underlay's interfaces have changed. Probes cannot detect that forwarding was turned off,
   * because they are addressed to the host itself and are never forwarded.
   */
  async #haveSettingsChanged(): Promise<boolean> {
    const devices = new Set([...this.#segments.values()].flatMap(({ device }) => device ?? []));
    const problems = JSON.stringify(await Promise.all([...devices].map(underlayProblem)));
    const haveChanged = problems !== this.#problems;
    this.#problems = problems;
    return haveChanged;
  }

  /** Keeps probes frequent if containers have sent packets. A counter that cannot be read counts as traffic. */
  async #noteTraffic(): Promise<void> {
    const packets = await countRoutedPackets().catch(fallBackTo(undefined, "unreadable-counter-counts-as-traffic"));
    if (packets === undefined || packets !== this.#packetsSent) this.#probes.noteUse(performance.now());
    this.#packetsSent = packets;
  }

  #reconcile(): void {
    if (this.#agreed.get().length > 0) void this.#noteTraffic();
    const now = performance.now();
    const byPeer = this.#plan(now);
    if (byPeer) this.#tell(new Map([...byPeer].map(([peer, paths]) => [peer.id, this.#stateOf(now, peer, paths)])));
  }

  /** Sends the probes that are due, and passes the current paths on to the routes. Returns each peer's paths. */
  #plan(now: number): ReadonlyMap<Agreed, readonly DirectPeerPath[]> | undefined {
    const ownership = this.#parts.ownership();
    if (ownership === undefined || this.#isEnded) return undefined;
    const byPeer = new Map(this.#agreed.get().map((peer) => [peer, this.#pathsTo(peer, ownership)]));
    this.#probe(now, [...byPeer.values()]);
    const best = [...byPeer.values()].flatMap((paths) => paths.find(({ id }) => this.#probes.isAlive(id)) ?? []);
    this.#routes.want(now, { ownership, paths: [...byPeer.values()].flat(), best, ejected: this.#ejected });
    return byPeer;
  }

  /** Returns the possible direct paths to a peer, best first: a plain route, then IPIP, then VXLAN. */
  #pathsTo(
    { key, id, address, hostAddress, tunnelAddresses }: Agreed,
    ownership: RoutedOwnership,
  ): readonly DirectPeerPath[] {
    const { device, why } = this.#segments.get(address) ?? {};
    if (device === undefined) return [];
    const path = (carrier: Carrier, hop: DirectNextHop, offered: Ipv4 | undefined): DirectPeerPath => {
      // A host may only claim an address that it owns.
      const target = offered !== undefined && owns(ownership, key, offered) ? offered : undefined;
      return { id: `${id} ${carrier}`, host: id, carrier, hop, target };
    };
    // Use only tunnels that the peer has too. Only then does the peer stop its containers from forging tunnel packets.
    const common = this.#tunnels.present.filter((tunnel) => tunnelAddresses?.[tunnel] !== undefined);
    return [
      ...(why === undefined ? [path("route", { address, device }, hostAddress)] : []),
      ...common.map((tunnel) => {
        const hop = { address, device: devices[tunnel], ...(tunnel === "vxlan" && { mac: id }) };
        return path(tunnel, hop, tunnelAddresses?.[tunnel]);
      }),
    ];
  }

  /** Probes each peer's path in use and all better paths, but no worse ones: no tunnel while a plain route works. */
  #probe(now: number, byPeer: readonly (readonly DirectPeerPath[])[]): void {
    const probed = new Map<string, string>();
    const targets = new Map<string, Carrier>();
    for (const paths of byPeer) {
      let isServed = false;
      for (const { id, carrier, target } of paths) {
        if (target === undefined) continue;
        const address = formatIpv4(target);
        targets.set(address, carrier);
        if (!isServed) probed.set(id, address);
        isServed ||= this.#probes.isAlive(id);
      }
    }
    this.#targets = targets;
    this.#probes.reconcile(now, probed);
    for (const probe of this.#probes.due(now)) this.#sockets.get(targets.get(probe.address) as Carrier)?.probe(probe);
  }

  /** Reports the state of each peer's path if it has changed, for the status and `weave trace`. */
  #tell(routes: ReadonlyMap<HostId, RouteState>): void {
    const text = JSON.stringify([...routes]);
    if (text === this.#told) return;
    this.#told = text;
    for (const [id, { carrier, why }] of routes) {
      if (this.#inUse.get(id) === carrier) continue;
      this.#parts.event(event("info", carrier === undefined ? "route-left" : "route-taken", { peer: id, why }));
    }
    this.#inUse = new Map([...routes].map(([id, { carrier }]) => [id, carrier]));
    this.#parts.feed({ kind: "fast-path-routes", routes });
  }

  #stateOf(now: number, { address }: Agreed, paths: readonly DirectPeerPath[]): RouteState {
    const segment = this.#segments.get(address);
    if (segment === undefined) return notRoutedYet;
    if (segment.device === undefined) return { state: "unavailable", why: segment.why as string };
    const attempts = (["route", ...tunnels] as const).map((carrier): CarrierState => {
      const path = paths.find((candidate) => candidate.carrier === carrier);
      if (path !== undefined) return { carrier, state: this.#probedState(now, path), device: path.hop.device };
      const why = carrier === "route" ? segment.why : this.#tunnels.whyLacking(carrier);
      return { carrier, state: "unavailable", why: why ?? "the peer does not offer it" };
    });
    return routeStateOf(attempts, { ...this.#parts.settings, address });
  }

  #probedState(now: number, { id, target }: DirectPeerPath): Exclude<CarrierState["state"], "unavailable"> {
    if (target === undefined) return "unaddressed";
    if (this.#probes.isAlive(id)) return "alive";
    return this.#probes.awaits(now, id) === undefined ? "silent" : "recovering";
  }
}
