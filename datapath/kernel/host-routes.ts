/**
 * Makes the host's routes those of a plan (route-plan.ts), and the guard's sets agree with them: ways
 * that end go first, then who may be sent to and taken from changes, then direct ways come. One change at a time, asked
 * for again and again; what fails is tried again a second later.
 */

import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import type { HostId } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { ipOf } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import { overlayBridge } from "../../host/bridge.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import type { MacEntry } from "../../host/netlink/neighbour.ts";
import { listRoutes, type Route } from "../../host/netlink/route.ts";
import { tunnelDevices } from "../../host/network-devices.ts";
import { overlayTap } from "../../host/tap.ts";
import type { Ownership } from "../../ipam-crdt/ipam-types.ts";
import type { Carrier } from "../fast-path-types.ts";
import { type NextHop, planOf, type Way } from "./route-plan.ts";
import { refuseFormerBlocks, refuseFormerTunnels, routeTable, setRoutedConsent } from "./routed.ts";
import { tunnelProtocols } from "./routed-tunnels.ts";
import type { KernelPathParts } from "./settings.ts";

const retryMs = 1_000;
/** After a launch the other hosts return one by one. Until this time none of them counts as gone. */
const returnMs = 120_000;
/** This many renewals may fail. */
const renewalsInTime = 3;
const tunnelNames: readonly string[] = Object.values(tunnelDevices);

/** A way to a peer that the settings of both hosts allow. */
export interface PeerWay {
  /** For `RouteProbes`. */
  readonly id: string;
  readonly host: HostId;
  readonly carrier: Carrier;
  readonly hop: NextHop;
  /** The peer's address in the range for probes of this way; undefined: it offers none that it owns. */
  readonly target: Ipv4 | undefined;
}

/** The inputs of the routes. */
export interface Ingredients {
  readonly ownership: Ownership;
  readonly ways: readonly PeerWay[];
  /** Each peer's best way that works. */
  readonly best: readonly PeerWay[];
  /** Names of hosts that are not members any more. */
  readonly ejected: ReadonlySet<string>;
}

export class HostRoutes {
  readonly #parts: KernelPathParts;
  readonly #returnedAt = performance.now() + returnMs;
  /** By block. */
  #declared: ReadonlyMap<string, HostRoute> = new Map();
  #consent = "";
  #renewAt = Number.POSITIVE_INFINITY;
  /** The inputs of the current routes. */
  #made: { readonly ownership: Ownership; readonly ways: string } | undefined;
  #work: Promise<void> | undefined;
  #notBefore = 0;

  constructor(parts: KernelPathParts) {
    this.#parts = parts;
  }

  /** The guard was written again, and has lost the agreements. */
  doubt(): void {
    this.#consent = "";
    this.#renewAt = 0;
  }

  /** Call it often: it costs O(peers) while nothing changed. */
  reconcile(now: number, ingredients: Ingredients): void {
    const { ownership, best, ejected } = ingredients;
    const mayBeGone = now >= this.#returnedAt;
    const ways = JSON.stringify([ingredients.ways, best, [...ejected], mayBeGone]);
    const isMade = this.#made?.ownership === ownership && this.#made.ways === ways;
    if (isMade && now < this.#renewAt) return;
    if (this.#work || now < this.#notBefore) return;
    this.#work = this.#change(now, ingredients)
      .then(
        () => {
          this.#made = { ownership, ways };
        },
        (error: Error) => {
          this.#made = undefined;
          this.#notBefore = now + retryMs;
          this.#parts.event(event("warn", "routes-not-changed", { reason: error.message }));
        },
      )
      .finally(() => {
        this.#work = undefined;
      });
  }

  /** Stops sending and accepting direct traffic. Do not call `reconcile` afterwards. */
  async withdraw(): Promise<void> {
    await this.#work;
    const stays = [overlayBridge, overlayTap, undefined];
    await declareRoutes(
      (await listRoutes({ family: "IPv4", table: routeTable })).filter(({ device }) => stays.includes(device)),
    );
    await setRoutedConsent({ nextHops: [], blocks: new Set(), hosts: new Set() }, undefined);
  }

  async #change(now: number, ingredients: Ingredients): Promise<void> {
    const { ownership, ways, best, ejected } = ingredients;
    const probes = new Map(ways.flatMap(({ target, hop }) => (target === undefined ? [] : [[target, hop]])));
    if (ejected.size > 0) await refuseFormerTunnels();
    const all = new Set([...ownership.owned.keys()].filter((key) => !ejected.has(ownership.idOf(key))));
    await refuseFormerBlocks([...ownership.owned].flatMap(([key, ranges]) => (all.has(key) ? [] : ranges)));
    const plan = planOf(now < this.#returnedAt ? { ...ownership, present: all } : ownership, hopsOf(best), probes);
    const wanted = new Map([...plan].map(([block, way]) => [block, routeOf(block, way, this.#parts.settings.mtu)]));
    // A block keeps its route until its new direct one is allowed.
    const meanwhile = [...wanted].flatMap(([block, route]) =>
      plan.get(block)?.kind === "direct" ? (this.#declared.get(block) ?? []) : route,
    );
    // The kernel may refuse an outdated route. That must not keep the consent and the new routes from changing.
    await declareRoutes(meanwhile).catch(() => ignoreError("outdated-route-is-replaced"));
    await this.#allow(now, ingredients);
    this.#declared = wanted;
    await declareRoutes([...wanted.values()]);
  }

  /** Allows every way that is agreed, whether it works or not. */
  async #allow(now: number, { ownership, ways }: Ingredients): Promise<void> {
    const { consentMs } = this.#parts.settings;
    const blocksBehind = (isMeant: (way: PeerWay) => boolean) => {
      const plan = planOf(ownership, hopsOf(ways.filter(isMeant)), new Map());
      return new Set([...plan].flatMap(([block, { kind }]) => (kind === "direct" ? [block] : [])));
    };
    const consent = {
      nextHops: ways.map(({ hop }) => [hop.device, hop.address] as const),
      blocks: blocksBehind(({ carrier }) => carrier === "route"),
      hosts: new Set(ways.flatMap(({ target }) => (target === undefined ? [] : formatIpv4(target)))),
      tunnelBlocks: blocksBehind(({ carrier }) => carrier !== "route"),
      tunnelPeers: ways.flatMap(({ carrier, hop }) =>
        carrier === "route" ? [] : [[hop.address, tunnelProtocols[carrier]] as const],
      ),
    };
    const text = JSON.stringify(Object.values(consent).map((elements) => [...elements]));
    if (text === this.#consent && now < this.#renewAt) return;
    await setRoutedConsent(consent, consentMs);
    this.#renewAt = now + (consentMs ?? Number.POSITIVE_INFINITY) / renewalsInTime;
    this.#consent = text;
  }
}

const hopsOf = (ways: readonly PeerWay[]) => new Map(ways.map(({ host, hop }) => [host, hop]));

interface HostRoute extends Route {
  /** The MAC of a gateway that answers no ARP. */
  readonly mac?: string | undefined;
}

/** These become the only routes of the table. @throws HOST_NETLINK_REFUSED */
export function declareRoutes(routes: readonly HostRoute[], netns?: string): Promise<void> {
  const macEntries = routes.flatMap(({ gateway: address, device, mac }): MacEntry[] => {
    if (mac === undefined || device === undefined) return [];
    const kinds = device === tunnelDevices.vxlan ? (["tunnel", "neighbour"] as const) : (["neighbour"] as const);
    return kinds.map((kind) => ({ kind, mac, device, address }));
  });
  return kernelOf(netns).set("mesh routes", {
    claims: { routingNumbers: [routeTable], ruleTables: [] },
    macEntries,
    routes,
  });
}

/** A next hop for the owner's TAP device has the block's first address, which no other next hop has. */
export function routeOf(block: string, way: Way, mtu: number): HostRoute {
  const route = { table: routeTable, destination: block };
  switch (way.kind) {
    case "bridge":
      return { ...route, device: overlayBridge };
    case "unreachable":
      return { ...route, type: "unreachable" };
    case "sleeve":
      return { ...route, gateway: ipOf(block), device: overlayTap, isOnLink: true, mac: way.owner };
    case "direct": {
      const isTunnel = tunnelNames.includes(way.device);
      // A tunnel reports a small MTU of the underlay to this host, which would then send its probes in fragments.
      const lockedMtu = way.isProbe && isTunnel ? mtu : undefined;
      return { ...route, gateway: way.address, device: way.device, isOnLink: isTunnel, mac: way.mac, lockedMtu };
    }
  }
}
