/**
 * Finds members on this host's LANs without the help of any other host (features/host-addresses/README.md#beacons).
 * While a member is missing, this host broadcasts beacons. A member that hears a beacon uses its source as a spare
 * address, which is an address to dial as a fallback. The control connection then proves who is there. Beacons get no
 * reply.
 *
 * Pure. Costs O(members) for each call of `due`.
 */
import { formatEndpoint } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import {
  familyOf,
  type Ip,
  ipFromValue,
  masked,
  type Prefix,
  prefixContains,
  prefixOf,
  rangeOf,
} from "../../base/ip.ts";
import { areSameItems } from "../../base/lists.ts";
import { setLatest } from "../../base/maps.ts";
import { type Random, randomFraction } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { UsableAddress } from "../../host/underlay/underlay-devices.ts";
import type { SpareAddress } from "../../mesh/mesh-types.ts";
import { beaconNonceBytes, decodeBeacon, encodeBeacon } from "./beacon-wire.ts";

/**
 * The interval between beacons is a fifth of the time for which a member has been missing, within these limits. Each
 * host multiplies it by the number of hosts that it reaches, so that together they send as much as one host. A host
 * that has just come back reaches no others, so its interval stays short and they hear it at once.
 */
export const intervalMsMin: Millis = 5_000;
const intervalMsMax: Millis = 300_000;
/**
 * How long a beacon's source stays a spare address, which the router dials as a fallback. Spare addresses are dialled
 * one after the other, so this address may have to wait until the attempts at others have timed out.
 */
const offeredMs: Millis = 60_000;
const offeredMax = 64;
const noncesMax = 4_096;
/** The IPv6 all-nodes multicast group (RFC 4291, 2.7.1). Switches forward it without a membership report. */
const allNodes = "ff02::1" as Ip;

export interface BeaconsDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly self: PeerKey;
  /** This host's control port. */
  readonly port: number;
  /**
   * Returns the keys from `beaconKeyOf`; the first is used for sending. Empty while this host must not look for
   * members.
   */
  keys(): readonly Uint8Array[];
  addresses(): readonly UsableAddress[];
  isEjected(host: PeerKey): boolean;
}

/** A network in which one datagram reaches all hosts. */
export interface Lan {
  readonly network: Prefix;
  readonly device: string;
  readonly source: Ip;
  readonly broadcast: Ip;
}

export class Beacons {
  readonly #deps: BeaconsDeps;
  #missing: ReadonlySet<PeerKey> = new Set();
  /** This host's addresses in its LANs, as last seen. */
  #sources: readonly Ip[] = [];
  /** When a member last went missing, or the LANs changed. */
  #since: Millis = 0;
  /** When the last beacon was sent. Undefined if none was sent after `#since`. */
  #sentAt: Millis | undefined;
  /** A random number, uniform in [0, 1). It keeps hosts that miss the same member from sending at the same time. */
  #jitter = 0;
  /** The senders of recent beacons, keyed by address and port. The most recent entry is last. */
  readonly #offered = new Map<string, { readonly peer: PeerKey; readonly until: Millis }>();
  readonly #nonces = new Map<string, true>();

  constructor(deps: BeaconsDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the beacons to send now. Call it every `intervalMsMin`.
   * @param reached the number of other members that are not missing
   */
  due(
    now: Millis,
    missing: ReadonlySet<PeerKey>,
    reached: number,
  ): readonly (Lan & { readonly datagram: Uint8Array })[] {
    const { crypto, random, self: sender, port } = this.#deps;
    const isNewlyMissing = [...missing].some((member) => !this.#missing.has(member));
    this.#missing = missing;
    const [key] = missing.size > 0 ? this.#deps.keys() : [];
    if (key === undefined) return [];
    const lans = lansOf(this.#deps.addresses());
    const sources = lans.map(({ source }) => source);
    if (isNewlyMissing || !areSameItems(sources, this.#sources)) {
      this.#since = now;
      this.#sentAt = undefined;
      this.#sources = sources;
      this.#jitter = randomFraction(random);
    }
    if (now < this.#dueAt(reached)) return [];
    this.#sentAt = now;
    this.#jitter = randomFraction(random);
    return lans.map((lan) => ({
      ...lan,
      datagram: encodeBeacon(crypto, key, lan.source, { nonce: random.bytes(beaconNonceBytes), sender, port }),
    }));
  }

  /** Handles a received datagram. Returns true if it is a new beacon from another host of this mesh. */
  received(now: Millis, datagram: Uint8Array, source: Ip, destination: string): boolean {
    const { crypto, self } = this.#deps;
    // Accept only a LAN's broadcast destination. IP routers do not forward it, so an ejected host, which still knows
    // the key, cannot send a beacon from afar.
    const isOnLink = ({ network, broadcast }: Lan) => destination === broadcast && prefixContains(network, source);
    if (!lansOf(this.#deps.addresses()).some(isOnLink)) return false;
    const [beacon] = this.#deps.keys().flatMap((key) => decodeBeacon(crypto, key, source, datagram) ?? []);
    if (!beacon || beacon.sender === self || this.#nonces.has(toHex(beacon.nonce))) return false;
    setLatest(this.#nonces, toHex(beacon.nonce), true, noncesMax);
    // Refuse only ejected hosts. An unknown sender is accepted, because it may have joined while this host was off.
    if (this.#deps.isEjected(beacon.sender)) return false;
    const target = formatEndpoint({ host: source, port: beacon.port });
    setLatest(this.#offered, target, { peer: beacon.sender, until: now + offeredMs }, offeredMax);
    return true;
  }

  /** Returns the addresses from which members have recently sent beacons. */
  heard(now: Millis): readonly SpareAddress[] {
    return [...this.#offered].flatMap(([target, { peer, until }]) => (now < until ? { target, peer } : []));
  }

  #dueAt(reached: number): Millis {
    if (this.#sentAt === undefined) return this.#since + 2 * this.#jitter * reached * intervalMsMin;
    const intervalMs = Math.min(intervalMsMax, Math.max(intervalMsMin, (this.#sentAt - this.#since) / 5));
    return this.#sentAt + (0.5 + this.#jitter) * (reached + 1) * intervalMs;
  }
}

/**
 * Returns one LAN for each network among the addresses. It skips IPv4 /31 and /32, which have no broadcast address.
 * IPv6 prefixes are cut to /64, because DHCPv6 assigns a /128 on a link that has a /64.
 */
function lansOf(addresses: readonly UsableAddress[]): readonly Lan[] {
  const lans = new Map<Prefix, Lan>();
  for (const { address: source, prefixLength, device, isTunnel } of addresses) {
    const isIpv4 = familyOf(source) === "IPv4";
    if (isTunnel || (isIpv4 && prefixLength > 30)) continue;
    const network = masked(prefixOf(source, Math.min(prefixLength, 64)));
    const broadcast = isIpv4 ? ipFromValue("IPv4", rangeOf(network).last) : allNodes;
    if (!lans.has(network)) lans.set(network, { network, device, source, broadcast });
  }
  return [...lans.values()];
}
