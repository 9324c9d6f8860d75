/**
 * The flood filter's XDP program (`host/native/flood-filter.bpf.c`). It runs in the drivers of the underlay's
 * interfaces, before the nftables rules. A driver cannot know which packets the host forwards, so here the rate limits
 * always apply to packets for the host's own addresses. When the router exits, the program is detached, and only the
 * nftables rules remain.
 */

import { closeSync } from "node:fs";
import { WeaveError } from "../../base/error.ts";
import { familyOf } from "../../base/ip.ts";
import { attachXdp, deleteElement, loadBpf, readElement, setElement } from "../../host/filter/bpf.ts";
import type { Limit } from "../../host/nftables/rules.ts";
import { encodeRegisterValue } from "../../host/nftables/types.ts";
import type { UnderlayDevice } from "../../host/underlay/underlay-devices.ts";
import { budgets, type FloodPorts, type Known } from "./flood-filter-rules.ts";

const onlyIndex = Buffer.alloc(4);
const present = Buffer.alloc(1);

/** The explanation for users of each errno with which attaching the XDP program can fail. */
const refusals: Readonly<Record<string, string>> = {
  EBUSY: "another XDP program is attached",
  EEXIST: "another XDP program is attached",
  ENOTSUP: "its driver does not support XDP",
};

export class XdpFilter {
  readonly #loaded = loadBpf<"weave_flood" | "settings" | "sessions" | "peers" | "own" | "dropped">("flood-filter");
  readonly #sessions = mirror(this.#loaded.sessions, (index: number) => encodeRegisterValue("session_index", index));
  readonly #peers = mirror(this.#loaded.peers, addressKey);
  readonly #own = mirror(this.#loaded.own, addressKey);
  /** The BPF links that attach the program to interfaces, by interface index. */
  readonly #links = new Map<number, { readonly name: string; readonly descriptor: number }>();

  runsOn({ index }: UnderlayDevice): boolean {
    return this.#links.has(index);
  }

  /** Updates the program's maps. `own` has this host's addresses. @throws HOST_BPF_REFUSED */
  write(ports: FloodPorts, known: Known, own: ReadonlySet<string>): void {
    this.#sessions(known.sessions);
    this.#peers(known.peers);
    this.#own(own);
    const times = BigUint64Array.from([budgets.udp, budgets.tcp].flatMap(nanosecondsOf));
    const numbers = Uint32Array.of(ports.control, ports.vxlan ?? 0);
    setElement(
      this.#loaded.settings,
      onlyIndex,
      Buffer.concat([Buffer.from(times.buffer), Buffer.from(numbers.buffer)]),
    );
  }

  /**
   * Attaches the program to the interfaces that lack it, and returns a reason for each interface that refused. The
   * program stays on an interface that no longer leads to a peer, because many drivers reset the link at each change.
   */
  attach(devices: readonly UnderlayDevice[]): readonly string[] {
    return devices.flatMap(({ name, index }) => {
      if (this.#links.has(index)) return [];
      try {
        const descriptor = attachXdp(this.#loaded.weave_flood, index);
        for (const [old, link] of this.#links) if (link.name === name) this.#detach(old);
        this.#links.set(index, { name, descriptor });
        return [];
      } catch (error) {
        const known = error instanceof WeaveError ? refusals[String(error.facts["errno"])] : undefined;
        return [`${name}: ${known ?? (error as Error).message}`];
      }
    });
  }

  /** Returns the number of packets that the XDP program has dropped since it was loaded. */
  dropped(): number {
    return Number(readElement(this.#loaded.dropped, onlyIndex, 8).readBigUInt64LE());
  }

  close(): void {
    for (const index of this.#links.keys()) this.#detach(index);
    for (const descriptor of Object.values(this.#loaded)) closeSync(descriptor);
  }

  #detach(index: number): void {
    const link = this.#links.get(index);
    if (link !== undefined) closeSync(link.descriptor);
    this.#links.delete(index);
  }
}

/** Returns a function that makes the map hold exactly the given keys. */
function mirror<Key>(map: number, encode: (key: Key) => Uint8Array): (keys: ReadonlySet<Key>) => void {
  let there: ReadonlySet<Key> = new Set();
  return (keys) => {
    for (const key of there.difference(keys)) deleteElement(map, encode(key));
    for (const key of keys.difference(there)) setElement(map, encode(key), present);
    there = new Set(keys);
  };
}

function addressKey(address: string): Uint8Array {
  if (familyOf(address) === "IPv6") return encodeRegisterValue("ipv6_addr", address);
  return Buffer.concat([Buffer.alloc(10), Buffer.from([0xff, 0xff]), encodeRegisterValue("ipv4_addr", address)]);
}

/** Converts a rate limit to the program's `struct budget`: the nanoseconds per packet, and those of a whole burst. */
function nanosecondsOf({ packets, burst }: Limit): readonly bigint[] {
  const interval = 1_000_000_000n / BigInt(packets);
  return [interval, interval * BigInt(burst)];
}
