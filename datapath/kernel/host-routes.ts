/**
 * Makes the host's routes those of a plan (route-plan.ts), by differences, and the guard's sets agree with them: ways
 * that end go first, then who may be sent to and taken from changes, then direct ways come. One change at a time, asked
 * for again and again; what fails is tried again a second later, from what the kernel lists.
 */

import { formatIpv4 } from "../../base/address.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { PeerName } from "../../base/peer-name.ts";
import { overlayBridge } from "../../host/bridge.ts";
import { tunnelDevices } from "../../host/network-devices.ts";
import { deleteHostRoutes, type HostRoute, listHostRoutes, setHostRoutes } from "../../host/route-table.ts";
import { overlayTap } from "../../host/tap.ts";
import type { Ownership } from "../../ipam-crdt/ipam-types.ts";
import { type NextHop, planOf, type Way } from "./route-plan.ts";
import { refuseFormerBlocks, refuseFormerTunnels, setRoutedConsent } from "./routed.ts";
import { type Tunnel, tunnelProtocols } from "./routed-tunnels.ts";

const retryMs = 1_000;
/** After a launch the others come back one by one; until then none of them is taken for gone. */
const returnMs = 120_000;
/** So many renewals may fail. */
const renewalsInTime = 3;
const tunnelNames: readonly string[] = Object.values(tunnelDevices);

/** What the routes follow from. */
export interface Ingredients {
  readonly ownership: Ownership;
  /** Of those who agree and are on a segment of ours. */
  readonly hops: ReadonlyMap<PeerName, NextHop>;
  /** Of those who agree, one for each tunnel that both hosts have. */
  readonly tunnelHops: readonly { readonly name: PeerName; readonly tunnel: Tunnel; readonly hop: NextHop }[];
  /** The best direct way that works. */
  readonly direct: ReadonlyMap<PeerName, NextHop>;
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
  /** As the kernel has them, by block. */
  #present: ReadonlyMap<string, string> = new Map();
  /** `#present` is to be listed. */
  #isStale = true;
  /** Of next hops in the sleeve and in VXLAN, by block: what no listing of routes shows. */
  #macs: ReadonlyMap<string, string | undefined> = new Map();
  #consent = "";
  #renewAt = Number.POSITIVE_INFINITY;
  /** What all of it was made of. */
  #made: { readonly ownership: Ownership; readonly ways: string } | undefined;
  #work: Promise<void> | undefined;
  #notBefore = 0;

  /** `mtu`: of containers. */
  constructor(report: (event: EventOutput) => void, consentMs: number | undefined, mtu: number) {
    this.#mtu = mtu;
    this.#event = report;
    this.#consentMs = consentMs;
  }

  /**
   * Reads the kernel's state again, because another program may have changed routes; `interfaces`: also next hops;
   * `rules`: also the guard.
   */
  doubt({ interfaces, rules }: { readonly interfaces: boolean; readonly rules: boolean }): void {
    this.#isStale = true;
    if (interfaces) this.#macs = new Map();
    if (rules) this.#consent = "";
  }

  /** To be called often: costs O(peers) while nothing changed. */
  follow(now: number, ingredients: Ingredients): void {
    const { ownership, hops, tunnelHops, direct, probes, ejected } = ingredients;
    const mayBeGone = now >= this.#returnedAt;
    const ways = JSON.stringify([[...hops], tunnelHops, [...direct], [...probes], [...ejected], mayBeGone]);
    const isMade = this.#made?.ownership === ownership && this.#made.ways === ways;
    if (isMade && !this.#isStale && now < this.#renewAt) return;
    if (this.#work || now < this.#notBefore) return;
    this.#work = this.#change(now, ingredients)
      .then(
        () => {
          this.#made = { ownership, ways };
        },
        (error: Error) => {
          this.#isStale = true;
          this.#notBefore = now + retryMs;
          this.#event(event("warn", "routes-not-changed", { reason: error.message }));
        },
      )
      .finally(() => {
        this.#work = undefined;
      });
  }

  /** Nothing goes directly any more, nor is it taken; not to be followed by `follow`. */
  async withdraw(): Promise<void> {
    await this.#work;
    const stays = [overlayBridge, overlayTap, undefined];
    const direct = (await listHostRoutes()).filter(({ device }) => !stays.includes(device));
    await deleteHostRoutes(direct.map(({ block }) => block));
    await setRoutedConsent({ nextHops: [], blocks: new Set(), hosts: new Set() }, undefined);
  }

  async #change(now: number, ingredients: Ingredients): Promise<void> {
    const { ownership, direct, probes, ejected } = ingredients;
    if (ejected.size > 0) await refuseFormerTunnels();
    const all = new Set([...ownership.owned.keys()].filter((key) => !ejected.has(ownership.nameOf(key))));
    await refuseFormerBlocks([...ownership.owned].flatMap(([key, ranges]) => (all.has(key) ? [] : ranges)));
    const plan = planOf(now < this.#returnedAt ? { ...ownership, present: all } : ownership, direct, probes);
    const isStale = this.#isStale;
    this.#isStale = false;
    const present = isStale ? await this.#listed() : this.#present;
    const wanted = [...plan].map(([block, way]) => routeOf(block, way, this.#mtu));
    const changed = wanted.filter((route) => present.get(route.block) !== textOf(route));
    const isDirect = ({ block }: HostRoute) => plan.get(block)?.kind === "direct";
    await setHostRoutes(changed.filter((route) => !isDirect(route)));
    await deleteHostRoutes([...present.keys()].filter((block) => !plan.has(block)));
    await this.#allow(now, ingredients);
    await setHostRoutes(changed.filter(isDirect));
    this.#present = new Map(wanted.map((route) => [route.block, textOf(route)]));
    this.#macs = new Map(wanted.map(({ block, mac }) => [block, mac]));
  }

  async #listed(): Promise<ReadonlyMap<string, string>> {
    const routes = await listHostRoutes();
    return new Map(routes.map((route) => [route.block, textOf({ ...route, mac: this.#macs.get(route.block) })]));
  }

  /** Allows every way that is agreed, whether it works or not. */
  async #allow(now: number, { ownership, hops, tunnelHops, probes }: Ingredients): Promise<void> {
    const blocksBehind = (owners: ReadonlyMap<PeerName, NextHop>) =>
      new Set(
        [...planOf(ownership, owners, new Map())].flatMap(([block, { kind }]) => (kind === "direct" ? [block] : [])),
      );
    const allHops = [...hops.values(), ...tunnelHops.map(({ hop }) => hop)];
    const consent = {
      nextHops: allHops.map(({ address, device }) => [device, address] as const),
      blocks: blocksBehind(hops),
      hosts: new Set([...probes.keys()].map(formatIpv4)),
      tunnelBlocks: blocksBehind(new Map(tunnelHops.map(({ name, hop }) => [name, hop]))),
      tunnelPeers: tunnelHops.map(({ tunnel, hop }) => [hop.address, tunnelProtocols[tunnel]] as const),
    };
    const text = JSON.stringify(Object.values(consent).map((elements) => [...elements]));
    if (text === this.#consent && now < this.#renewAt) return;
    await setRoutedConsent(consent, this.#consentMs);
    if (this.#consentMs !== undefined) this.#renewAt = now + this.#consentMs / renewalsInTime;
    this.#consent = text;
  }
}

/** A next hop for the owner's TAP device has the block's first address, which no other next hop has. */
function routeOf(block: string, way: Way, mtu: number): HostRoute {
  switch (way.kind) {
    case "bridge":
      return { block, via: undefined, device: overlayBridge };
    case "unreachable":
      return { block, via: undefined, device: undefined };
    case "sleeve":
      return { block, via: block.split("/")[0], device: overlayTap, mac: way.owner };
    case "direct": {
      // A tunnel reports a small MTU of the underlay to this host, which would then send its probes in fragments.
      const lockedMtu = way.isProbe && tunnelNames.includes(way.device) ? mtu : undefined;
      return { block, via: way.address, device: way.device, mac: way.mac, lockedMtu };
    }
  }
}

function textOf({ via, device, mac }: HostRoute): string {
  return `${via} ${device} ${mac}`;
}
