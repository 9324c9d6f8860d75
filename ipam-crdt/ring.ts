/**
 * The ring: the genesis (the mesh's founding values), the signed records since, and the state derived from them. A
 * conflict-free replicated data type: hosts that have the same records agree on the owners, in whatever order the
 * records came.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Identity } from "../crypto/identity.ts";
import { type RecordChanges, RecordSet, type RecordSetDeps } from "../gossip/record-set.ts";
import { AddressOwners } from "./address-owners.ts";
import { type AddressUsers, addressUsersOf } from "./address-users.ts";
import type { Genesis } from "./genesis.ts";
import type { Authority } from "./ipam-types.ts";
import { computeOwnership, type RingOwnership } from "./ownership.ts";
import {
  decisionsIn,
  encodeContent,
  namesOwner,
  type RingContent,
  ringKind,
  ringRecordKey,
  type Usage,
} from "./record.ts";

export type RecordOrder = { readonly epoch?: number; readonly version?: number };

export class Ring {
  readonly genesis: Genesis;
  readonly records: RecordSet<RingContent>;
  readonly #identity: Identity;
  #ownership: RingOwnership | undefined;
  #addressOwners: AddressOwners | undefined;
  #addressUsers: AddressUsers | undefined;

  constructor(genesis: Genesis, deps: RecordSetDeps, authority: Authority) {
    this.genesis = genesis;
    this.#identity = deps.identity;
    this.records = new RecordSet(ringKind(genesis, authority, deps.identity.key), deps, genesis.meshId);
  }

  merge(payload: Uint8Array): RecordChanges<RingContent> {
    return this.#noticed(this.records.merge(payload));
  }

  /** Removes the records of authors that lost the right to write, and adds waiting records whose authors gained it. */
  reviewAuthors(): RecordChanges<RingContent> {
    return this.#noticed(this.records.reviewAuthors());
  }

  /** Signs and adds a record. */
  write(content: RingContent, order: RecordOrder = {}): RecordChanges<RingContent> {
    const key = ringRecordKey(this.#identity.key, content, order.epoch);
    return this.#noticed(this.records.write(key, encodeContent(content), order));
  }

  #noticed(changes: RecordChanges<RingContent>): RecordChanges<RingContent> {
    const changed = [...changes.added, ...changes.removed].map(({ value }) => value);
    if (changed.some(({ kind }) => kind !== "usage")) {
      this.#ownership = undefined;
      this.#addressOwners = undefined;
    }
    if (changed.some((value) => value.kind !== "usage" || value.floating.length + value.borrowed.length > 0))
      this.#addressUsers = undefined;
    return changes;
  }

  /** The owner of each address. The object is cached until a record other than a usage record changes. */
  get ownership(): RingOwnership {
    this.#ownership ??= computeOwnership(
      this.genesis,
      [...this.records.records()].filter(({ value }) => namesOwner(value)),
    );
    return this.#ownership;
  }

  /** Looks up the owners of an address. The object is cached until `ownership` changes. */
  get addressOwners(): AddressOwners {
    this.#addressOwners ??= new AddressOwners(this.genesis, this.ownership.claims);
    return this.#addressOwners;
  }

  /**
   * The hosts that may use each address. Cached until `ownership` or a usage record with floating addresses changes.
   */
  get addressUsers(): AddressUsers {
    this.#addressUsers ??= addressUsersOf(this.genesis, this.ownership.claims, this.usages());
    return this.#addressUsers;
  }

  /** The sequence number of the latest takeover of removed hosts' addresses (a decision record); 0 before the first. */
  get epoch(): number {
    return decisionsIn(this.records)[0]?.epoch ?? 0;
  }

  usageOf(peer: PeerKey): Usage | undefined {
    const [record] = this.records.at(`usage/${peer}`);
    return record?.value.kind === "usage" ? record.value : undefined;
  }

  /** The usage record of each host, which lists the addresses that the host has assigned. */
  usages(): ReadonlyMap<PeerKey, Usage> {
    const usages = new Map<PeerKey, Usage>();
    for (const { author, value } of this.records.records()) if (value.kind === "usage") usages.set(author, value);
    return usages;
  }
}
