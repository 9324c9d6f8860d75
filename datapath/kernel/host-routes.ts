/**
 * Makes the host's routes those of a plan (route-plan.ts), and the guard's sets agree with them: ways
 * that end go first, then who may be sent to and taken from changes, then direct ways come. One change at a time, asked
 * for again and again; what fails is tried again a second later.
 */

import { formatIpv4 } from "../../base/address.ts";
import type { HostId } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { ipOf } from "../../base/ip.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { overlayBridge } from "../../host/bridge.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import type { MacEntry } from "../../host/netlink/neighbour.ts";
import { listRoutes, type Route } from "../../host/netlink/route.ts";
import { tunnelDevices } from "../../host/network-devices.ts";
import { overlayTap } from "../../host/tap.ts";
import type { Ownership } from "../../ipam-crdt/ipam-types.ts";
import { type NextHop, planOf, type Way } from "./route-plan.ts";
import { refuseFormerBlocks, refuseFormerTunnels, routeTable, setRoutedConsent } from "./routed.ts";
import { type Tunnel, tunnelProtocols } from "./routed-tunnels.ts";

const retryMs = 1_000;
/** After a launch the other hosts return one by one. Until this time none of them counts as gone. */
const returnMs = 120_000;
/** This many renewals may fail. */
const renewalsInTime = 3;
const tunnelNames: readonly string[] = Object.values(tunnelDevices);

/** The inputs of the routes. */
export interface Ingredients {
  readonly ownership: Ownership;
  /** The next hops of peers that agree and are on one of our segments. */
  readonly hops: ReadonlyMap<HostId, NextHop>;
  /** For peers that agree: one hop for each tunnel that both hosts have. */
  readonly tunnelHops: readonly { readonly id: HostId; readonly tunnel: Tunnel; readonly hop: NextHop }[];
  /** The best direct way that works. */
  readonly direct: ReadonlyMap<HostId, NextHop>;
  /** By a peer's own addresses in the range. */
  readonly probes: ReadonlyMap<number, NextHop>;
  /** Names of hosts that are not members any more. */
  readonly ejected: ReadonlySet<string>;
}

export class HostRoutes {
  readonly #event: (event: EventOutput) => void;
  readonly #consentMs: number | undefined;
  readonly #mtu: number;
  readonly #returnedAt = performance.now() + returnMs;
  /** By block. */
  #declared: ReadonlyMap<string, HostRoute> = new Map();
  #consent = "";
  #renewAt = Number.POSITIVE_INFINITY;
  /** The inputs of the current routes. */
  #made: { readonly ownership: Ownership; readonly ways: string } | undefined;
  #work: Promise<void> | undefined;
  #notBefore = 0;

  /** `mtu`: of containers. */
  constructor(report: (event: EventOutput) => void, consentMs: number | undefined, mtu: number) {
    this.#mtu = mtu;
    this.#event = report;
    this.#consentMs = consentMs;
  }

  /** The guard was written again, and has lost the agreements. */
  doubt(): void {
    this.#consent = "";
    this.#renewAt = 0;
  }

  /** Call it often: it costs O(peers) while nothing changed. */
  reconcile(now: number, ingredients: Ingredients): void {
    const { ownership, hops, tunnelHops, direct, probes, ejected } = ingredients;
    const mayBeGone = now >= this.#returnedAt;
    const ways = JSON.stringify([[...hops], tunnelHops, [...direct], [...probes], [...ejected], mayBeGone]);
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
          this.#event(event("warn", "routes-not-changed", { reason: error.message }));
        },
      )
      .finally(() => {
        this.#work = undefined;
      });
  }

  /** Stops sending and accepting direct traffic. Do not call `follow` afterwards. */
  async withdraw(): Promise<void> {
    await this.#work;
    const stays = [overlayBridge, overlayTap, undefined];
    await declareRoutes(
      (await listRoutes({ family: "IPv4", table: routeTable })).filter(({ device }) => stays.includes(device)),
    );
    await setRoutedConsent({ nextHops: [], blocks: new Set(), hosts: new Set() }, undefined);
  }

  async #change(now: number, ingredients: Ingredients): Promise<void> {
    const { ownership, direct, probes, ejected } = ingredients;
    if (ejected.size > 0) await refuseFormerTunnels();
    const all = new Set([...ownership.owned.keys()].filter((key) => !ejected.has(ownership.idOf(key))));
    await refuseFormerBlocks([...ownership.owned].flatMap(([key, ranges]) => (all.has(key) ? [] : ranges)));
    const plan = planOf(now < this.#returnedAt ? { ...ownership, present: all } : ownership, direct, probes);
    const wanted = new Map([...plan].map(([block, way]) => [block, routeOf(block, way, this.#mtu)]));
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
  async #allow(now: number, { ownership, hops, tunnelHops, probes }: Ingredients): Promise<void> {
    const blocksBehind = (owners: ReadonlyMap<HostId, NextHop>) =>
      new Set(
        [...planOf(ownership, owners, new Map())].flatMap(([block, { kind }]) => (kind === "direct" ? [block] : [])),
      );
    const allHops = [...hops.values(), ...tunnelHops.map(({ hop }) => hop)];
    const consent = {
      nextHops: allHops.map(({ address, device }) => [device, address] as const),
      blocks: blocksBehind(hops),
      hosts: new Set([...probes.keys()].map(formatIpv4)),
      tunnelBlocks: blocksBehind(new Map(tunnelHops.map(({ id, hop }) => [id, hop]))),
      tunnelPeers: tunnelHops.map(({ tunnel, hop }) => [hop.address, tunnelProtocols[tunnel]] as const),
    };
    const text = JSON.stringify(Object.values(consent).map((elements) => [...elements]));
    if (text === this.#consent && now < this.#renewAt) return;
    await setRoutedConsent(consent, this.#consentMs);
    this.#renewAt = now + (this.#consentMs ?? Number.POSITIVE_INFINITY) / renewalsInTime;
    this.#consent = text;
  }
}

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
