/**
 * Samples records from the disks during a run, so that merges are also tested with superseded ones. It keeps the latest
 * few topology records of each host, and all ring records up to a limit.
 */
import { bytesEqual } from "../../base/bytes.ts";
import { rememberedPrefix } from "../../mesh/known-mesh.ts";
import type { Host } from "./host.ts";

const peerRecordsOfHostMax = 6;
const ringRecordsMax = 400;
/** Reading every disk each time would slow down large meshes. */
const hostsPerTake = 4;

export class RecordSamples {
  /** By the key under which a host remembers another. */
  readonly #peers = new Map<string, Uint8Array[]>();
  /** By the key in the store, which is the same on all hosts. */
  readonly #ring = new Map<string, Uint8Array>();
  readonly #seen = new WeakSet<Uint8Array>();
  #takes = 0;

  /** Reads the disks of the next few hosts. */
  take(hosts: readonly Host[]): void {
    for (let left = Math.min(hostsPerTake, hosts.length); left > 0; left--) {
      const host = hosts[this.#takes++ % hosts.length] as Host;
      this.#takePeers(host);
      this.#takeRing(host);
    }
  }

  get peers(): readonly Uint8Array[] {
    return [...this.#peers.values()].flat();
  }

  get ring(): readonly Uint8Array[] {
    return [...this.#ring.values()];
  }

  #takePeers(host: Host): void {
    for (const key of host.disk.keys(rememberedPrefix)) {
      const record = host.disk.get(key);
      if (!record || this.#seen.has(record)) continue;
      this.#seen.add(record);
      const samples = this.#peers.get(key) ?? [];
      if (samples.some((sample) => bytesEqual(sample, record))) continue;
      samples.push(record);
      if (samples.length > peerRecordsOfHostMax) samples.shift();
      this.#peers.set(key, samples);
    }
  }

  #takeRing(host: Host): void {
    for (const key of host.disk.keys("ring/")) {
      const value = host.disk.get(key);
      if (value && this.#ring.size < ringRecordsMax) this.#ring.set(key, value);
    }
  }
}
