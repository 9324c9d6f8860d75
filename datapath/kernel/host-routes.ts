/**
 * Makes the host's routes match a plan (route-plan.ts), and updates the nftables sets of the guard (routed-rules.ts),
 * which lets packets pass directly only to and from agreed peers. First outdated routes are removed, then the sets of
 * permitted peers change, and then new direct routes are added.
 */

import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import type { HostId } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision, Variable } from "../../base/input.ts";
import { ipOf } from "../../base/ip.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { tunnelDevices } from "../../host/devices/network-devices.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import type { MacEntry } from "../../host/netlink/neighbour.ts";
import { listRoutes, type Route } from "../../host/netlink/route.ts";
import type { RoutedOwnership } from "../../ipam-crdt/ipam-types.ts";
import type { Carrier } from "../fast-path-types.ts";
import { type DirectNextHop, planHostRoutes, type RouteTarget } from "./route-plan.ts";
import { refuseFormerBlocks, refuseFormerTunnels, routeTable, setRoutedConsent } from "./routed.ts";
import { tunnelProtocols } from "./routed-tunnels.ts";
import type { KernelPathParts } from "./settings.ts";

/** For this time after a launch no host counts as gone, because the other hosts reconnect one by one. */
const returnMs = 120_000;
/** How many times the guard's set elements are renewed per timeout, so that they survive a failed renewal. */
const renewalsInTime = 3;
const tunnelNames: readonly string[] = Object.values(tunnelDevices);

/** A direct path to a peer (plain route, IPIP or VXLAN) that the settings of both hosts allow. */
export interface DirectPeerPath {
  /** The name under which `RouteProbes` tracks this path. */
  readonly id: string;
  readonly host: HostId;
  readonly carrier: Carrier;
  readonly hop: DirectNextHop;
  /** The peer's address in the mesh's range to which probes go. Undefined if the peer offers none that it owns. */
  readonly target: Ipv4 | undefined;
}

/** The inputs from which the host's routes are computed. */
export interface RouteInputs {
  readonly ownership: RoutedOwnership;
  readonly paths: readonly DirectPeerPath[];
  /** For each peer, the most preferred path whose probes are answered. */
  readonly best: readonly DirectPeerPath[];
  /** The ids of hosts that are no longer members. */
  readonly ejected: ReadonlySet<string>;
}

export class HostRoutes {
  readonly #parts: KernelPathParts;
  readonly #returnedAt = performance.now() + returnMs;
  /** The routes that were last declared to the reconciler, by destination block. */
  #declared: ReadonlyMap<string, HostRoute> = new Map();
  #consent = "";
  #renewAt = Number.POSITIVE_INFINITY;
  /** Undefined before the first call of `want`, and after `withdraw`. `text` stands for all fields but `ownership`. */
  readonly #wanted = new Variable<(RouteInputs & { readonly mayBeGone: boolean; readonly text: string }) | undefined>(
    undefined,
    (a, b) => a?.ownership === b?.ownership && a?.text === b?.text,
  );
  /** Advances when the guard's sets must be written again, even with the same content. */
  readonly #rewrites = new Revision();
  readonly #controller: Controller;

  /** @param refresh calls `want` with the current inputs. It lets the barrier see a change before the next tick does */
  constructor(parts: KernelPathParts, refresh: () => void) {
    this.#parts = parts;
    const get = () => {
      refresh();
      return this.#wanted.get();
    };
    this.#controller = parts.controllers.add({
      name: "the routes to other hosts",
      warningKind: "connections",
      inputs: { wanted: { get, watch: (changed) => this.#wanted.watch(changed) }, rewrites: this.#rewrites },
      apply: ({ wanted }) => wanted && this.#change(wanted, wanted.mayBeGone),
    });
  }

  start(): void {
    void this.#controller.start();
  }

  /** Forces the guard's sets to be written again. Call it after the guard was recreated, which empties them. */
  invalidate(): void {
    this.#renewAt = Number.POSITIVE_INFINITY;
    this.#rewrites.advance();
  }

  /** Starts a change of the routes if their inputs have changed. Call it often: otherwise it costs only O(peers). */
  want(now: number, inputs: RouteInputs): void {
    const { paths, best, ejected } = inputs;
    const mayBeGone = now >= this.#returnedAt;
    this.#wanted.set({ ...inputs, mayBeGone, text: JSON.stringify([paths, best, [...ejected], mayBeGone]) });
    if (now >= this.#renewAt) this.invalidate();
  }

  /** Stops sending and accepting direct traffic. Do not call `want` afterwards. */
  async withdraw(): Promise<void> {
    this.#wanted.set(undefined);
    // Wait for the change in progress.
    await this.#controller.applied().catch(() => ignoreError("outdated-route-is-replaced"));
    const stays = [overlayBridge, overlayTap, undefined];
    await declareRoutes(
      this.#parts.kernel,
      (await listRoutes({ family: "IPv4", table: routeTable })).filter(({ device }) => stays.includes(device)),
    );
    await setRoutedConsent({ nextHops: [], blocks: new Set(), hosts: new Set() }, undefined);
  }

  async #change(inputs: RouteInputs, mayBeGone: boolean): Promise<void> {
    const { ownership, paths, best, ejected } = inputs;
    const probes = new Map(paths.flatMap(({ target, hop }) => (target === undefined ? [] : [[target, hop]])));
    if (ejected.size > 0) await refuseFormerTunnels();
    const all = new Set([...ownership.owned.keys()].filter((key) => !ejected.has(ownership.idOf(key))));
    await refuseFormerBlocks([...ownership.owned].flatMap(([key, ranges]) => (all.has(key) ? [] : ranges)));
    const plan = planHostRoutes(mayBeGone ? ownership : { ...ownership, present: all }, hopsOf(best), probes);
    const wanted = new Map(
      [...plan].map(([block, path]) => [block, kernelRouteFor(block, path, this.#parts.settings.mtu)]),
    );
    // A block that gets a direct route keeps its old route until the guard permits the new one.
    const meanwhile = [...wanted].flatMap(([block, route]) =>
      plan.get(block)?.kind === "direct" ? (this.#declared.get(block) ?? []) : route,
    );
    // The kernel may refuse an outdated route. That must not block the update of the guard and of the new routes.
    await declareRoutes(this.#parts.kernel, meanwhile).catch(() => ignoreError("outdated-route-is-replaced"));
    await this.#allow(inputs);
    this.#declared = wanted;
    await declareRoutes(this.#parts.kernel, [...wanted.values()]);
  }

  /** Updates the guard's sets to permit every agreed path, whether its probes are answered or not. */
  async #allow({ ownership, paths }: RouteInputs): Promise<void> {
    const { consentMs } = this.#parts.settings;
    const blocksBehind = (isMeant: (path: DirectPeerPath) => boolean) => {
      const plan = planHostRoutes(ownership, hopsOf(paths.filter(isMeant)), new Map());
      return new Set([...plan].flatMap(([block, { kind }]) => (kind === "direct" ? [block] : [])));
    };
    const consent = {
      nextHops: paths.map(({ hop }) => [hop.device, hop.address] as const),
      blocks: blocksBehind(({ carrier }) => carrier === "route"),
      hosts: new Set(paths.flatMap(({ target }) => (target === undefined ? [] : formatIpv4(target)))),
      tunnelBlocks: blocksBehind(({ carrier }) => carrier !== "route"),
      tunnelPeers: paths.flatMap(({ carrier, hop }) =>
        carrier === "route" ? [] : [[hop.address, tunnelProtocols[carrier]] as const],
      ),
    };
    const text = JSON.stringify([this.#rewrites.get(), Object.values(consent).map((elements) => [...elements])]);
    if (text === this.#consent) return;
    const now = performance.now();
    // A failed write empties the sets.
    this.#consent = "";
    await setRoutedConsent(consent, consentMs);
    this.#renewAt = now + (consentMs ?? Number.POSITIVE_INFINITY) / renewalsInTime;
    this.#consent = text;
  }
}

const hopsOf = (paths: readonly DirectPeerPath[]) => new Map(paths.map(({ host, hop }) => [host, hop]));

interface HostRoute extends Route {
  /** The MAC of a gateway that answers no ARP. */
  readonly mac?: string | undefined;
}

/** Makes `routes` the only routes in the mesh's routing table. @throws HOST_NETLINK_REFUSED */
export function declareRoutes(kernel: Kernel, routes: readonly HostRoute[]): Promise<void> {
  const macEntries = routes.flatMap(({ gateway: address, device, mac }): MacEntry[] => {
    if (mac === undefined || device === undefined) return [];
    const kinds = device === tunnelDevices.vxlan ? (["tunnel", "neighbour"] as const) : (["neighbour"] as const);
    return kinds.map((kind) => ({ kind, mac, device, address }));
  });
  return kernel.set("mesh routes", {
    claims: { routingNumbers: [routeTable], ruleTables: [] },
    macEntries,
    routes,
  });
}

/**
 * Returns the kernel route for a CIDR block. A route into the sleeve (the UDP tunnel) needs a gateway address that a
 * static neighbour entry maps to the MAC of the owner's TAP device. The block's first address serves as that gateway,
 * because no other route uses it.
 */
export function kernelRouteFor(block: string, path: RouteTarget, mtu: number): HostRoute {
  const route = { table: routeTable, destination: block };
  switch (path.kind) {
    case "bridge":
      return { ...route, device: overlayBridge };
    case "unreachable":
      return { ...route, type: "unreachable" };
    case "sleeve":
      return { ...route, gateway: ipOf(block), device: overlayTap, isOnLink: true, mac: path.owner };
    case "direct": {
      const isTunnel = tunnelNames.includes(path.device);
      // Lock the MTU of a route for probes. Otherwise the kernel would learn a smaller underlay MTU from the tunnel and
      // fragment the probes, which then no longer test whether full-size packets pass.
      const lockedMtu = path.isProbe && isTunnel ? mtu : undefined;
      return { ...route, gateway: path.address, device: path.device, isOnLink: isTunnel, mac: path.mac, lockedMtu };
    }
  }
}
