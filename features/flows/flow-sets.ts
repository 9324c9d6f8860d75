/**
 * The nftables sets and counters in which flows are counted. `flow-rules.ts` fills them, and `flow-counters.ts` reads
 * them.
 */
import type { NamedSet } from "../../host/nftables/rules.ts";
import type { PacketSelector } from "../../host/nftables/selectors.ts";

/** The maximum number of elements in each set. An element takes about 200 bytes of kernel memory. */
const size = 4_096;
/** A flow's element expires this long after its last packet, or in a spare (overflow) set after its first packet. */
export const timeoutMs = 180_000;

export const versions = [4, 6] as const;
export type FlowIpVersion = (typeof versions)[number];

/**
 * The kinds of counted packets. Each kind has a set, and a chain that counts in that set. `opening` packets begin a
 * connection, and are those that policies judge. `sent` are the client's later packets, and `returned` the server's.
 * `portless` are packets of protocols without ports, and `answered` are ICMP echo replies.
 */
export const packetKinds = ["opening", "sent", "returned", "portless", "answered"] as const;
export type MainKind = (typeof packetKinds)[number];
/**
 * The kinds of packets in the spare (overflow) sets. `asked` covers the main kinds `opening` and `sent`, and `replied`
 * covers `returned` without TCP resets.
 */
export const spareKinds = ["asked", "replied"] as const;
export type Kind = MainKind | (typeof spareKinds)[number];

/**
 * The names of three packet counters. `spared` counts the packets that went to the spare (overflow) sets. `missed`
 * counts those that no set has counted. `lost` counts the uncounted packets of which no set shows even the client.
 */
export const flowCounters = ["spared", "missed", "lost"] as const;

export const isPortless = (kind: Kind) => kind === "portless" || kind === "answered";

/** Returns the packet fields that form the set key for each kind of packet. Each key begins with client and server. */
export function keysOf(version: FlowIpVersion) {
  const ip = version === 4 ? "ip" : "ip6";
  const source = `${ip} saddr` as const;
  const destination = `${ip} daddr` as const;
  const toServer = [source, destination, "meta l4proto", "th dport"] as const;
  const toClient = [destination, source, "meta l4proto", "th sport"] as const;
  return {
    opening: toServer,
    sent: toServer,
    asked: toServer,
    returned: toClient,
    replied: toClient,
    portless: [source, destination, "meta l4proto"],
    answered: [destination, source, "meta l4proto"],
  } as const satisfies Record<Kind, readonly PacketSelector[]>;
}

export function flowSetsFilledByPackets(name: string, key: NamedSet["key"]): NamedSet {
  return { name, key, size, flags: ["dynamic", "timeout"], timeoutMs };
}

export type FlowSet = NamedSet & { readonly kind: Kind };

function setsOf(some: readonly Kind[]): readonly FlowSet[] {
  return versions.flatMap((version) =>
    some.map((kind) => {
      const address = `ipv${version}_addr` as const;
      const port = isPortless(kind) ? [] : ["inet_service" as const];
      return { ...flowSetsFilledByPackets(`${kind}${version}`, [address, address, "inet_proto", ...port]), kind };
    }),
  );
}

export const mainSets = setsOf(packetKinds);
export const spareSets = setsOf(spareKinds);
