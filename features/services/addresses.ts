/**
 * Allocates this host's address for each service, and stores it (features/services/README.md#the-address). An address
 * never leaves its client's namespace, so hosts need no agreement. They mostly agree anyway, because the search for a
 * free address starts at a hash of the service's network and name.
 */
import * as v from "valibot";
import { type Cidr, cidrContains, cidrSize, formatCidr, formatIpv4, parseIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { jsonIn } from "../../base/json/values.ts";
import { recordTag } from "../../host/containers/attachment.ts";
import type { FeatureContext } from "../feature.ts";

/** Identifies a service. */
export interface ServiceName {
  /** The network's number. */
  readonly network: number;
  /** The fully qualified DNS name, such as `web.weave.internal`. */
  readonly name: string;
}

/** A service that containers currently declare with their label. */
export interface Declared extends ServiceName {
  /** The hosts of these containers. */
  readonly hosts: readonly PeerKey[];
}

export interface Allocation extends ServiceName {
  readonly address: string;
  /** The host against whose quota the address counts. */
  readonly host: PeerKey;
  /** Since when no container declares the service, in Unix milliseconds. Absent while a container does. */
  readonly retiredAt?: number | undefined;
}

/** The maximum number of addresses that the services of one host can occupy, including retired services. */
export const serviceAddressesPerHostMax = 512;
/** The minimum time for which a retired service keeps its address, unless its host needs the quota. */
export const retentionMs = 7 * 24 * 3_600_000;

const keyPrefix = "services/";
const AllocationSchema = v.object({
  network: v.number(),
  name: v.string(),
  address: v.string(),
  host: v.custom<PeerKey>((host) => typeof host === "string"),
  retiredAt: v.optional(v.number()),
});

export const serviceKey = ({ network, name }: ServiceName): string => `${network}/${name}`;

export class ServiceAddresses {
  readonly #store: FeatureContext["store"];
  readonly #block: Cidr;
  /** The allocations as they are in the store, by `serviceKey`. */
  #all = new Map<string, Allocation>();
  /** The keys of stored allocations that are unreadable, or outside the block since the block was changed. */
  #invalid: string[] = [];

  constructor(store: FeatureContext["store"], block: Cidr) {
    this.#store = store;
    this.#block = block;
    for (const key of store.keys(keyPrefix)) {
      const { success, output } = v.safeParse(AllocationSchema, jsonIn(store.get(key)));
      if (success && cidrContains(block, parseIpv4(output.address) ?? -1)) this.#all.set(serviceKey(output), output);
      else this.#invalid.push(key.slice(keyPrefix.length));
    }
  }

  /** The allocations by `serviceKey`. */
  get all(): ReadonlyMap<string, Allocation> {
    return this.#all;
  }

  /**
   * Gives each declared service an address, retires the other services, and frees the addresses that have expired.
   * Returns the reason for each service that gets no address, by `serviceKey`. O(services).
   * @param isHeld whether a running client may still use the address, which then stays allocated
   * @throws STORE_FULL, in which case nothing has changed
   */
  update(
    declared: readonly Declared[],
    unixMs: number,
    isHeld: (allocation: Allocation) => boolean,
  ): ReadonlyMap<string, string> {
    const declaredKeys = new Set(declared.map(serviceKey));
    const pool = new Pool(this.#block, isHeld);
    for (const [key, allocation] of this.#all) {
      const retiredAt = declaredKeys.has(key) ? undefined : (allocation.retiredAt ?? unixMs);
      const hasExpired = retiredAt !== undefined && unixMs - retiredAt >= retentionMs && !isHeld(allocation);
      if (!hasExpired) pool.add(retiredAt === allocation.retiredAt ? allocation : { ...allocation, retiredAt });
    }
    const refusals = new Map<string, string>();
    // Sort the new services, so that hosts which learn of colliding names together resolve the collision alike.
    const added = declared.filter((service) => !pool.all.has(serviceKey(service)));
    for (const service of added.toSorted((a, b) => (serviceKey(a) < serviceKey(b) ? -1 : 1))) {
      const refusal = pool.allocate(service);
      if (refusal !== undefined) refusals.set(serviceKey(service), refusal);
    }
    this.#save(pool.all);
    return refusals;
  }

  #save(all: Map<string, Allocation>): void {
    const removed = [...this.#invalid, ...this.#all.keys()].filter((key) => !all.has(key));
    const changed = [...all].filter(([key, allocation]) => allocation !== this.#all.get(key));
    const writes = [
      ...removed.map((key) => ({ key: keyPrefix + key, value: undefined })),
      ...changed.map(([key, allocation]) => ({ key: keyPrefix + key, value: utf8Encode(JSON.stringify(allocation)) })),
    ];
    if (writes.length > 0) this.#store.write(writes);
    this.#all = all;
    this.#invalid = [];
  }
}

/** The allocations during one update. */
class Pool {
  readonly all = new Map<string, Allocation>();
  readonly #taken = new Set<string>();
  readonly #byHost = new Map<PeerKey, Set<Allocation>>();
  /** The hosts whose quota is used up by allocations that must stay. */
  readonly #exhausted = new Set<PeerKey>();
  readonly #block: Cidr;
  readonly #isHeld: (allocation: Allocation) => boolean;

  constructor(block: Cidr, isHeld: (allocation: Allocation) => boolean) {
    this.#block = block;
    this.#isHeld = isHeld;
  }

  add(allocation: Allocation): void {
    this.all.set(serviceKey(allocation), allocation);
    this.#taken.add(allocation.address);
    this.#of(allocation.host).add(allocation);
  }

  /** Gives the service an address, or returns why it cannot have one. */
  allocate({ network, name, hosts }: Declared): string | undefined {
    const host =
      hosts.find((candidate) => this.#of(candidate).size < serviceAddressesPerHostMax) ??
      hosts.find((candidate) => this.#evictOldestOf(candidate));
    if (host === undefined)
      return `its host has used all ${serviceAddressesPerHostMax} of its service addresses. Remove services on that host, then restart the containers on this host that used them`;
    // The block's first and last address stay free, because some programs refuse them.
    const size = cidrSize(this.#block.prefixLength) - 2;
    if (this.#taken.size >= size)
      return `the range ${formatCidr(this.#block)} is full. Choose a larger range with weave set --service-range CIDR`;
    const addressAt = (offset: number) => formatIpv4(this.#block.address + 1 + (offset % size));
    let offset = Number.parseInt(recordTag(serviceKey({ network, name })), 16);
    while (this.#taken.has(addressAt(offset))) offset++;
    this.add({ network, name, host, address: addressAt(offset) });
    return undefined;
  }

  /** Frees the address of the host's longest-retired service that no client holds. Returns false if there is none. */
  #evictOldestOf(host: PeerKey): boolean {
    if (this.#exhausted.has(host)) return false;
    const [oldest] = [...this.#of(host)]
      .filter((allocation) => allocation.retiredAt !== undefined && !this.#isHeld(allocation))
      .sort((a, b) => (a.retiredAt ?? 0) - (b.retiredAt ?? 0));
    if (oldest === undefined) {
      this.#exhausted.add(host);
      return false;
    }
    this.all.delete(serviceKey(oldest));
    this.#taken.delete(oldest.address);
    return this.#of(host).delete(oldest);
  }

  #of(host: PeerKey): Set<Allocation> {
    return this.#byHost.getOrInsertComputed(host, () => new Set());
  }
}
