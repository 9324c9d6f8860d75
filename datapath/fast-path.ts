/**
 * Decides for each peer whether the kernel may send to it directly by VXLAN. Three things decide: whether this host
 * allows it (policy, underlay, kernel), whether both hosts agreed in the session's signed handshake, and whether the
 * datapath process's probes pass. The router gets the kernel's entries from here, and the process the list of peers to
 * probe. Only the process switches an agreed path on and off (native/liveness/fast_path.cc), so that this works while no router
 * runs. This machine also explains the state to users.
 *
 * After a restart, entries of the earlier router stay in the kernel and in the process until the peer's next handshake,
 * or for `inheritedTablesMs`. The number of MACs is limited in fast-path-macs.ts, and the kernel's entries change at most once
 * in `spacingMs`. Cost: O(1) for each MAC, O(MACs of agreed peers) for a change of the kernel's entries.
 */

import type { HostId, PeerKey } from "../base/host-id.ts";
import { familyOf, ipValue, isIp, isPrivate, linkLocalIpv6, parseIp, prefixContains, unmapped } from "../base/ip.ts";
import { event } from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import type { FastPathProbes } from "./datapath-types.ts";
import { FastPathMacs, fastMacsPerPeerMax } from "./fast-path-macs.ts";
import { type FastPathReason, notRoutedYet, reasonOfProbes } from "./fast-path-reason.ts";
import type {
  FastPathInherited,
  FastPathInput,
  FastPathOffer,
  FastPathOptions,
  FastPathOutput,
  FastPathPeer,
  RouteState,
} from "./fast-path-types.ts";
import type { FastPathDevicesEntry, FastPathEntry, PeerCounters } from "./process-messages.ts";
import { inheritedTablesMs, parts } from "./tables.ts";

/** The minimum time between two updates of the kernel's entries. */
const spacingMs: Millis = 100;
/** A fast path counts as busy for this time after its last traffic. Afterwards it is probed less often. */
const busyForMs: Millis = 60_000;

const none: FastPathOptions = {
  policy: { kind: "never", why: "this router has no fast path" },
  encrypted: true,
  port: 0,
};

interface FastPeer {
  peer: FastPathPeer;
  address: string | undefined;
  /**
   * A private address of the peer at which the fast path's policy allows VXLAN. It is set while the sleeve (the UDP
   * tunnel) reaches the peer over a private network.
   */
  privateAddress?: string | undefined;
  /** The peer's offer. It is "silent" if the peer's handshake had no offer, and undefined before a handshake. */
  offer?: FastPathOffer | "silent";
  counters?: PeerCounters["fast"];
  busyUntil: Millis;
  /** The peer's entry as last sent to the datapath process. Undefined if the process has no entry from this router. */
  told?: FastPathEntry | undefined;
}

/**
 * Why there is no fast path with a peer. `final` means that later information cannot change the refusal, so a fast path
 * that an earlier router set up must be removed.
 */
type Refusal = FastPathReason & { readonly final: boolean };

const refused = (why: string, final = true): Refusal => ({ state: "unavailable", why, final });

export class FastPath {
  readonly #options: FastPathOptions;
  readonly #peers = new Map<PeerKey, FastPeer>();
  readonly #byShortId = new Map<number, FastPeer>();
  /** How many peers have each underlay address. */
  readonly #addresses = new Map<string, number>();
  readonly #macs = new FastPathMacs();
  #kernel: Extract<FastPathInput, { readonly kind: "fast-path-kernel" }> | undefined;
  /** The state of the route to each peer. It is used only in a routed mesh. */
  #routes: ReadonlyMap<HostId, RouteState> = new Map();
  #ejected: ReadonlySet<string> = new Set();
  #graceEndsAt: Millis = never;
  #isGraceOver = false;
  #isDirty = false;
  #notBefore: Millis = 0;
  #busyChangesAt: Millis = never;
  #outputs: FastPathOutput[] = [];

  /** Without options the machine does nothing and sends no offers. */
  constructor(options = none) {
    this.#options = options;
  }

  step(now: Millis, input: FastPathInput): readonly FastPathOutput[] {
    // With the fast path disabled there is nothing to do, because the router removed the kernel's entries at launch.
    if (this.#options.policy.kind === "never") return [];
    if (this.#graceEndsAt === never && !this.#isGraceOver) this.#graceEndsAt = now + inheritedTablesMs;
    this.#take(now, input);
    if (this.#graceEndsAt <= now) this.#endGracePeriod();
    if (this.#busyChangesAt <= now) this.#tellProcess(now);
    this.#tellKernel(now);
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs;
  }

  wakeAt(): Millis {
    const kernelAt = this.#isDirty && this.#kernel?.unusable === undefined && this.#kernel ? this.#notBefore : never;
    return Math.min(this.#graceEndsAt, this.#busyChangesAt, kernelAt);
  }

  /** Returns this host's fast path offer for a session handshake with the peer, or undefined without a fast path. */
  offerTo(key: PeerKey): FastPathOffer | undefined {
    if (this.#options === none) return undefined;
    const { port } = this.#options;
    const peer = this.#peers.get(key);
    const consents = peer !== undefined && this.#objection(peer) === undefined;
    const { hostAddress, tunnelAddresses } = this.#kernel ?? {};
    return { consents, port, hostAddress, tunnelAddresses };
  }

  /** The state of the path to a peer, and why. */
  reasonOf(key: PeerKey): FastPathReason {
    const { policy } = this.#options;
    if (policy.kind === "never") return { state: "unavailable", why: policy.why };
    const peer = this.#peers.get(key);
    if (!peer) return { state: "unavailable", why: "the peer has left the mesh" };
    const refusal = this.#refusalOf(peer);
    if (refusal) return { state: refusal.state, why: refusal.why };
    if (this.#kernel?.isRouted) return this.#routes.get(peer.peer.id) ?? notRoutedYet;
    const reason = reasonOfProbes(peer.counters, this.#options);
    if (reason.state !== "in-use" || peer.address === undefined) return reason;
    return { ...reason, endpoint: { host: peer.address, port: this.#options.port } };
  }

  /**
   * Returns the probe statistics of the peer's fast path, or undefined until the datapath process has reported them.
   */
  probesOf(key: PeerKey): FastPathProbes | undefined {
    const { told, counters, address } = this.#peers.get(key) ?? {};
    if (told === undefined || counters === undefined || address === undefined) return undefined;
    const { rttMicros, probes, probesLost } = counters;
    return { address, rttMicros: rttMicros < 0 ? undefined : rttMicros, probes, probesLost };
  }

  #take(now: Millis, input: FastPathInput): void {
    switch (input.kind) {
      case "wake":
        break;
      case "peers":
        this.#peersSeen(now, input.peers);
        break;
      case "fast-path-kernel":
        // This host has just learned that the mesh is routed, so the datapath process must stop its VXLAN probes.
        if (input.isRouted && this.#byShortId.size > 0) this.#send([], [...this.#byShortId.keys()]);
        this.#kernel = input;
        this.#tellProcess(now, true);
        break;
      case "ejected":
        this.#ejected = input.names;
        this.#isDirty ||= !this.#isGraceOver && input.names.size > 0;
        break;
      case "fast-path-routes":
        this.#routes = input.routes;
        break;
      case "offered":
        this.#offered(input.peer, input.offer);
        this.#tellProcess(now);
        break;
      case "macs":
        for (const [mac, shortId] of input.macs) this.#macSeen(mac, shortId);
        break;
      case "counters":
        this.#countersReceived(now, input.peers);
        break;
      case "fast-path":
        this.#liveChanged(input.peer, input.live);
        break;
      case "fast-path-used":
        for (const shortId of input.peers) {
          const peer = this.#byShortId.get(shortId);
          if (peer) peer.busyUntil = now + busyForMs;
        }
        this.#tellProcess(now);
        break;
      case "process-known":
        for (const peer of this.#peers.values()) {
          peer.told = undefined;
          peer.counters = undefined;
        }
        this.#tellProcess(now, true);
    }
  }

  #peersSeen(now: Millis, peers: readonly FastPathPeer[]): void {
    const present = new Set(peers.map(({ key }) => key));
    for (const [key, gone] of this.#peers) {
      if (present.has(key)) continue;
      this.#peers.delete(key);
      this.#macs.forget(gone.peer.shortId);
      if (!gone.told) continue;
      this.#send([], [gone.peer.shortId]);
      this.#isDirty = true;
    }
    for (const peer of peers) this.#peerSeen(now, peer);
    this.#byShortId.clear();
    this.#addresses.clear();
    for (const known of this.#peers.values()) {
      this.#byShortId.set(known.peer.shortId, known);
      if (known.address) this.#addresses.set(known.address, (this.#addresses.get(known.address) ?? 0) + 1);
    }
    this.#tellProcess(now);
  }

  #peerSeen(now: Millis, peer: FastPathPeer): void {
    const known = this.#peers.getOrInsertComputed(peer.key, () => ({
      peer,
      address: addressOf(peer),
      busyUntil: now + busyForMs,
    }));
    // A peer whose router is not running keeps its last address.
    const address = this.#addressFor(peer, known.privateAddress) ?? known.address;
    // The kernel and the datapath process identify the peer by its short id, so a new id invalidates their entries.
    const hasNewId = known.peer.shortId !== peer.shortId;
    if (hasNewId) this.#macs.forget(known.peer.shortId);
    // The probes' results are for the old address. The sleeve carries the traffic until probes of the new address pass.
    if (address !== known.address) known.counters = undefined;
    if (hasNewId || address !== known.address) {
      if (known.told) this.#send([], [known.peer.shortId]);
      known.told = undefined;
      this.#isDirty = true;
    }
    known.address = address;
    known.peer = peer;
  }

  /**
   * Returns the underlay address for the fast path to the peer. If the sleeve (the UDP tunnel) reaches the peer over a
   * private network, VXLAN uses `privateAddress` too. The peer's address in the topology is used instead if it is
   * itself private and trusted, and always in a routed mesh.
   */
  #addressFor(peer: FastPathPeer, privateAddress: string | undefined): string | undefined {
    const address = addressOf(peer);
    const isGood = address !== undefined && isPrivate(address) && this.#trusts(address);
    return isGood || this.#kernel?.isRouted ? address : (privateAddress ?? address);
  }

  /**
   * Returns the peer's trusted private address, if the sleeve uses a private network. Each host accepts VXLAN from only
   * one address of a peer, so hosts that share several private networks must choose the same one. Both choose the
   * network with the lowest addresses, regardless of which network their sleeves use.
   */
  #privateAddressOf(peer: FastPeer, counters: PeerCounters): string | undefined {
    const { endpoint, paths } = counters;
    if (!counters.isPrivate || endpoint === undefined) return undefined;
    // The datapath process lists no paths for a peer without traffic, so keep the previous choice.
    if (paths.length === 0 && peer.privateAddress !== undefined) return peer.privateAddress;
    const others = paths.flatMap((path) => (path.kind === "private" && path.state !== "dead" && path.endpoint) || []);
    const trusted = [endpoint, ...others].map(({ host }) => host).filter((host) => this.#trusts(host));
    return trusted.toSorted(compareAddresses)[0];
  }

  #trusts(address: string): boolean {
    const { policy } = this.#options;
    return policy.kind !== "trusted" || policy.networks.some((network) => prefixContains(network, address));
  }

  #offered(key: PeerKey, offer: FastPathOffer | undefined): void {
    const peer = this.#peers.get(key);
    if (peer) peer.offer = offer ?? "silent";
    // In a routed mesh the offer may contain a new address of the peer, which the kernel's entries must follow.
    this.#isDirty ||= this.#kernel?.isRouted ?? false;
  }

  #macSeen(mac: string, shortId: number): void {
    const change = this.#macs.seen(mac, shortId);
    if (change === undefined) return;
    const isSteered = (owner: number | undefined) => this.#byShortId.get(owner ?? 0)?.told !== undefined;
    this.#isDirty ||= isSteered(change.before) || isSteered(shortId) || !this.#isGraceOver;
    if (this.#isGraceOver && shortId === 0) this.#macs.forgetOurs(mac);
    if (!change.metLimit) return;
    this.#outputs.push(event("warn", "fast-path-macs-full", { peer: shortId, limit: fastMacsPerPeerMax }));
  }

  #countersReceived(now: Millis, counters: readonly PeerCounters[]): void {
    let hasMoved = false;
    for (const entry of counters) {
      const { peer: shortId, fast } = entry;
      const peer = this.#byShortId.get(shortId);
      if (!peer) continue;
      peer.counters = fast;
      if (fast !== undefined && !peer.told && this.#isGraceOver) this.#send([], [shortId]);
      const privateAddress = this.#privateAddressOf(peer, entry);
      hasMoved ||= privateAddress !== peer.privateAddress;
      peer.privateAddress = privateAddress;
    }
    if (hasMoved)
      this.#peersSeen(
        now,
        Array.from(this.#peers.values(), ({ peer }) => peer),
      );
  }

  #liveChanged(shortId: number, live: boolean): void {
    const peer = this.#byShortId.get(shortId);
    if (!peer) return;
    if (peer.counters) peer.counters = { ...peer.counters, live };
    this.#outputs.push(event("info", live ? "fast-path-taken" : "fast-path-left", { peer: peer.peer.id }));
  }

  #endGracePeriod(): void {
    this.#graceEndsAt = never;
    this.#isGraceOver = true;
    this.#isDirty = true;
    this.#macs.forgetStrangers((shortId) => this.#byShortId.has(shortId));
    this.#macs.forgetOurs();
  }

  /** Returns why there is no fast path with the peer, or undefined if both hosts agree on one. */
  #refusalOf(peer: FastPeer): Refusal | undefined {
    const objection = this.#objection(peer);
    if (objection) return objection;
    const { offer } = peer;
    const { port } = this.#options;
    if (offer === undefined)
      return { state: "idle", why: "there is no session, so nothing has been negotiated with the peer", final: false };
    if (offer === "silent") return refused("the peer does not offer a fast path");
    if (!offer.consents) return refused("the peer declined it; run weave status connections on the peer to see why");
    if (offer.port === port) return undefined;
    return refused(`the two hosts use different VXLAN ports (${port} here, ${offer.port} there)`);
  }

  /** Returns this host's own reason against a fast path with the peer, or undefined if it has none. */
  #objection({ peer, address }: FastPeer): Refusal | undefined {
    // After a restart the view of the mesh is incomplete for a while. So a refusal for a missing peer or address
    // becomes final, and removes an earlier router's fast path, only when the grace period is over.
    const notYet = (why: string) => refused(why, this.#isGraceOver);
    if (this.#kernel === undefined) return notYet("this host is still configuring its kernel");
    if (this.#kernel.unusable !== undefined)
      return refused(`this host cannot use the fast path: ${this.#kernel.unusable}`);
    if (peer.networks)
      return refused("the peer is confined to specific networks, which the kernel cannot enforce on the fast path");
    if (!peer.hops.includes(peer.key)) return notYet("the peer's underlay address is unknown");
    if (address === undefined) return notYet("no underlay address is known for the peer");
    const isIpv6 = familyOf(address) === "IPv6";
    if (isIpv6 && (!isIp(address) || prefixContains(linkLocalIpv6, address))) {
      return refused(`cannot use VXLAN: the peer's underlay address ${address} is link-local`);
    }
    if (isIpv6 && this.#kernel.isRouted)
      return refused("the peer's underlay address is IPv6, but direct routes require an IPv4 underlay");
    if (isIpv6 && this.#kernel.devices.vxlan6 === 0) {
      return refused("the peer's underlay address is IPv6, but this host's kernel has no IPv6 VXLAN device");
    }
    if (!this.#trusts(address)) {
      return refused(`this host does not trust the underlay of ${address} (--fast-path trusted=)`);
    }
    if ((this.#addresses.get(address) ?? 0) > 1)
      return refused(`another peer also has the underlay address ${address}`);
    return undefined;
  }

  /** Sends the datapath process the fast path entries that have changed, and with `devices` also the VXLAN devices. */
  #tellProcess(now: Millis, devices = false): void {
    const set: FastPathEntry[] = [];
    const remove: number[] = [];
    this.#busyChangesAt = never;
    for (const peer of this.#peers.values()) {
      const refusal = this.#refusalOf(peer);
      const { shortId, id: mac } = peer.peer;
      if (!refusal && shortId !== 0) {
        const busy = now < peer.busyUntil;
        if (busy) this.#busyChangesAt = Math.min(this.#busyChangesAt, peer.busyUntil);
        if (!peer.told) this.#isDirty = true;
        if (peer.told?.busy === busy) continue;
        peer.told = { peer: shortId, mac, busy, ipv6: familyOf(peer.address ?? "") === "IPv6" };
        set.push(peer.told);
      } else if (peer.told || (refusal?.final && peer.counters !== undefined)) {
        this.#isDirty = true;
        peer.told = undefined;
        peer.counters = undefined;
        remove.push(shortId);
      } else if (refusal?.final) this.#isDirty ||= !this.#isGraceOver;
    }
    if (devices && this.#kernel) this.#send(set, remove, this.#kernel.devices);
    else if (set.length + remove.length > 0) this.#send(set, remove);
  }

  #send(set: readonly FastPathEntry[], remove: readonly number[], devices?: FastPathDevicesEntry): void {
    // In a routed mesh the router probes the paths itself, so the datapath process needs no entries.
    if (this.#kernel?.isRouted) return;
    const [first = { set: [], remove: [] }, ...others] = parts({ set, remove });
    const messages = [{ ...first, ...(devices && { devices }) }, ...others];
    for (const entries of messages)
      this.#outputs.push({ kind: "process", message: { kind: "fast-paths", ...entries } });
  }

  #tellKernel(now: Millis): void {
    if (!this.#isDirty || now < this.#notBefore || !this.#kernel || this.#kernel.unusable !== undefined) return;
    this.#isDirty = false;
    this.#notBefore = now + spacingMs;
    const agreed = [...this.#peers.values()].filter(({ told }) => told !== undefined);
    const macs = new Map<string, number>();
    for (const { peer } of agreed) for (const mac of this.#macs.behind(peer.shortId)) macs.set(mac, peer.shortId);
    const peers = agreed.map(({ peer: { key, shortId, id }, address, offer }) => ({
      key,
      shortId,
      address: address as string,
      mac: id,
      hostAddress: typeof offer === "object" ? offer.hostAddress : undefined,
      tunnelAddresses: typeof offer === "object" ? offer.tunnelAddresses : undefined,
    }));
    const inherited = this.#isGraceOver ? undefined : this.#againstInherited();
    this.#outputs.push({ kind: "fast-path", kernel: { peers, macs, inherited } });
  }

  #againstInherited(): FastPathInherited {
    const peers = [...this.#peers.values()];
    const refused = new Set(peers.flatMap((peer) => (this.#refusalOf(peer)?.final && peer.address) || []));
    for (const { told, address } of peers) if (told) refused.delete(address as string);
    const endpoints = new Map<string, string>();
    for (const [mac, shortId] of this.#macs.owners()) {
      const address = this.#byShortId.get(shortId)?.address;
      if (shortId === 0 || address !== undefined) endpoints.set(mac, address ?? "");
    }
    return { refused, ejected: this.#ejected, endpoints };
  }
}

/** Formats the address as `ip` and `bridge` print it, to compare it with their output. */
function addressOf({ underlay }: FastPathPeer): string | undefined {
  const ip = underlay && parseIp(underlay.host);
  return ip === undefined ? underlay?.host : unmapped(ip);
}

/** Orders addresses by their numeric value, so that the addresses of two networks sort alike for every host in them. */
function compareAddresses(a: string, b: string): number {
  const numberOf = (text: string) => {
    const ip = parseIp(text);
    return ip === undefined ? 0n : ipValue(ip);
  };
  return Number(numberOf(a) - numberOf(b));
}
