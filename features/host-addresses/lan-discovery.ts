/**
 * Runs `Beacons` in the router. Beacons leave from a socket of their own, and arrive through the datapath process,
 * which owns the UDP port.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { defaultPort } from "../../api/defaults.ts";
import { fromHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type Input, Variable } from "../../base/input.ts";
import { familyOf, parseIp } from "../../base/ip.ts";
import type { FromProcess } from "../../datapath/process-messages.ts";
import { getLink } from "../../host/netlink/link.ts";
import type { SpareAddress } from "../../mesh/mesh-types.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { beaconKeyOf, looksLikeBeacon } from "./beacon-wire.ts";
import { Beacons, type BeaconsDeps, intervalMsMin, type Lan } from "./beacons.ts";

interface LanDiscoveryParts extends Pick<BeaconsDeps, "addresses" | "isEjected"> {
  /**
   * Returns the secrets of the mesh's handshakes, the current one first. Empty while this host must not look for
   * members.
   */
  secrets(): readonly Uint8Array[];
  members(): readonly PeerKey[];
}

export interface LanDiscoveryPlatform {
  /** Sends the datagram to these UDP ports of all hosts on the LAN. @throws the socket's error */
  broadcast(lan: Lan, ports: ReadonlySet<number>, datagram: Uint8Array): Promise<void>;
}

export const realLanDiscoveryPlatform: LanDiscoveryPlatform = { broadcast };

export class LanDiscovery implements Feature {
  readonly name = "LAN discovery";
  readonly tasks = [{ everyMs: intervalMsMin, run: () => this.#sendDue() }];
  readonly #context: FeatureContext;
  readonly #parts: LanDiscoveryParts;
  readonly #platform: LanDiscoveryPlatform;
  readonly #beacons: Beacons;
  readonly #heard = new Variable<readonly SpareAddress[]>([], isDeepStrictEqual);
  /** The addresses on this host's LANs from which members have recently sent beacons. */
  readonly heard: Input<readonly SpareAddress[]> = this.#heard;
  /** The mesh's id. It is cached, because it never changes and reading it costs O(hosts). */
  #meshId: Uint8Array | undefined;

  constructor(context: FeatureContext, parts: LanDiscoveryParts, platform: LanDiscoveryPlatform) {
    this.#context = context;
    this.#parts = parts;
    this.#platform = platform;
    const { crypto, random, self, port } = context;
    this.#beacons = new Beacons({ ...parts, crypto, random, self, port, keys: () => this.#keys() });
  }

  processMessage(message: FromProcess): void {
    if (message.kind !== "probe" || !looksLikeBeacon(message.datagram)) return;
    const datagram = fromHex(message.datagram);
    const source = parseIp(message.endpoint.host);
    if (!datagram || !source || message.local === undefined) return;
    const now = this.#context.clock.now();
    if (this.#beacons.received(now, datagram, source, message.local)) this.#heard.set(this.#beacons.heard(now));
  }

  #keys(): readonly Uint8Array[] {
    this.#meshId ??= this.#context.ipam().meshId;
    const meshId = this.#meshId;
    return meshId ? this.#parts.secrets().map((secret) => beaconKeyOf(this.#context.crypto, secret, meshId)) : [];
  }

  async #sendDue(): Promise<void> {
    const { self, port, clock } = this.#context;
    // Addresses expire unless beacons keep coming.
    this.#heard.set(this.#beacons.heard(clock.now()));
    const peers = this.#context.peers();
    const others = this.#parts.members().filter((member) => member !== self);
    const missing = others.filter((member) => peers?.get(member)?.reachable !== true || peers.get(member)?.stale);
    // Ignore a failed send, so that the other LANs still get their beacons. A firewall may refuse the datagram, or the
    // address may be gone.
    for (const { datagram, ...lan } of this.#beacons.due(clock.now(), new Set(missing), others.length - missing.length))
      await this.#platform
        .broadcast(lan, new Set([port, defaultPort]), datagram)
        .catch(() => ignoreError("beacon-is-repeated"));
  }
}

/**
 * Broadcasts a beacon on one LAN. It skips point-to-point links and cellular modems that imitate Ethernet, because both
 * may be metered.
 */
async function broadcast(lan: Lan, ports: ReadonlySet<number>, datagram: Uint8Array): Promise<void> {
  if (lan.device.startsWith("ww") || (await getLink(lan.device))?.isBroadcast !== true) return;
  const isIpv4 = familyOf(lan.source) === "IPv4";
  await using socket = createSocket(isIpv4 ? "udp4" : "udp6");
  await once(socket.bind(0, lan.source), "listening");
  socket.setBroadcast(true);
  const to = isIpv4 ? lan.broadcast : `${lan.broadcast}%${lan.device}`;
  for (const port of ports)
    await new Promise((resolve, reject) =>
      socket.send(datagram, port, to, (error) => (error ? reject(error) : resolve(undefined))),
    );
}
