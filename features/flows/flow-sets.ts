/** The kernel's sets and counters in which packets count themselves. `flow-rules.ts` fills them, and `flow-counters.ts` reads them. */
import type { NamedSet } from "../../host/nftables/rules.ts";
import type { Selector } from "../../host/nftables/selectors.ts";

/** Elements of each set; one takes about 200 bytes of the kernel's memory. */
const size = 4_096;
/** A flow expires this long after its last packet, and in a spare set after its first. */
export const timeoutMs = 180_000;

export const versions = [4, 6] as const;
export type Version = (typeof versions)[number];

/** Each of these has a set, and a chain that counts in it. `opening`: packets that begin a connection, which policies judge. */
export const kinds = ["opening", "sent", "returned", "portless", "answered"] as const;
export type MainKind = (typeof kinds)[number];
/** `asked` stands in for `opening` and `sent`, and `replied` for `returned` without TCP's resets. */
export const spareKinds = ["asked", "replied"] as const;
export type Kind = MainKind | (typeof spareKinds)[number];

/**
 * These count packets. `spared`: it went to the spare sets. `missed`: no set counted it. `lost`: the same, and no set shows whose
 * connection is missing.
 */
export const flowCounters = ["spared", "missed", "lost"] as const;

export const isPortless = (kind: Kind) => kind === "portless" || kind === "answered";

/** Each key begins with the client and the server. */
export function keysOf(version: Version) {
  const ip = version === 4 ? "ip" : "ip6";
  const [source, destination] = [`${ip} saddr`, `${ip} daddr`] as const;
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
  } as const satisfies Record<Kind, readonly Selector[]>;
}

export function filledByPackets(name: string, key: NamedSet["key"]): NamedSet {
  return { name, key, size, flags: ["dynamic", "timeout"], timeoutMs };
}

export type FlowSet = NamedSet & { readonly kind: Kind };

function setsOf(some: readonly Kind[]): readonly FlowSet[] {
  return versions.flatMap((version) =>
    some.map((kind) => {
      const address = `ipv${version}_addr` as const;
      const port = isPortless(kind) ? [] : ["inet_service" as const];
      return { ...filledByPackets(`${kind}${version}`, [address, address, "inet_proto", ...port]), kind };
    }),
  );
}

export const mainSets = setsOf(kinds);
export const spareSets = setsOf(spareKinds);
