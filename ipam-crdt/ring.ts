/**
 * The ring: the genesis, the signed records since, and the state derived from them. A conflict-free replicated data
 * type: hosts that have the same records agree on owners and voters, in whatever order the records came.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Identity } from "../crypto/identity.ts";
import { type RecordChanges, RecordSet, type RecordSetDeps } from "../gossip/record-set.ts";
import { AddressOwners } from "./address-owners.ts";
import { type AddressUsers, addressUsersOf } from "./address-users.ts";
import type { Genesis } from "./genesis.ts";
import { type Authority, openMesh } from "./ipam-types.ts";
import { type Ownership, ownershipOf } from "./ownership.ts";
import { type Decision, encodeContent, isTransfer, keyOf, type RingContent, ringKind, type Usage } from "./record.ts";

export interface Voters {
  readonly keys: ReadonlySet<PeerKey>;
  /** Votes that are needed for a decision. */
  readonly majority: number;
}

export class Ring {
  readonly genesis: Genesis;
  readonly records: RecordSet<RingContent>;
  readonly #identity: Identity;
  #ownership: Ownership | undefined;
  #addressOwners: AddressOwners | undefined;
  #addressUsers: AddressUsers | undefined;

  constructor(genesis: Genesis, deps: RecordSetDeps, authority: Authority = openMesh) {
    this.genesis = genesis;
    this.#identity = deps.identity;
    this.records = new RecordSet(ringKind(deps.crypto, genesis, authority), deps, genesis.meshId);
  }

  merge(payload: Uint8Array): RecordChanges<RingContent> {
    return this.#noticed(this.records.merge(payload));
  }

  /** See `RecordSet.reviewAuthors`. */
  reviewAuthors(): RecordChanges<RingContent> {
    return this.#noticed(this.records.reviewAuthors());
  }

  /** Signs and adds a record. */
  write(
    content: RingContent,
    order: { readonly epoch?: number; readonly version?: number } = {},
  ): RecordChanges<RingContent> {
    return this.#noticed(this.records.write(keyOf(this.#identity.key, content), encodeContent(content), order));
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

  /** The same object until tokens, seed claims or decisions change. */
  get ownership(): Ownership {
    this.#ownership ??= ownershipOf(
      this.genesis,
      (index) => this.#keysOfMember(index),
      [...this.records.records()].filter(({ value }) => isTransfer(value)),
    );
    return this.#ownership;
  }

  /** The same object until `ownership` changes. */
  get addressOwners(): AddressOwners {
    this.#addressOwners ??= new AddressOwners(this.genesis, this.ownership.claims);
    return this.#addressOwners;
  }

  /** The same object until `ownership` or a usage record with floating addresses changes. */
  get addressUsers(): AddressUsers {
    this.#addressUsers ??= addressUsersOf(this.genesis, this.ownership.claims, this.usages());
    return this.#addressUsers;
  }

  /** A member's key, or for a member that is seeded by name, the peers that claim the name. */
  #keysOfMember(index: number): readonly PeerKey[] {
    const member = this.genesis.members[index];
    if (member === undefined) return [];
    return member.kind === "key"
      ? [member.key]
      : this.records
          .at(`seed/${member.name}`)
          .map(({ author }) => author)
          .toSorted();
  }

  /** The newest decision; its number is 0 before the first. A voted decision wins over a forced one with the same number. */
  get decision(): { readonly number: number; readonly value: Decision | undefined } {
    const records = this.records.at("decision");
    const values = records.flatMap(({ value }) => (value.kind === "decision" ? [value] : []));
    return { number: records[0]?.epoch ?? 0, value: values.find(({ forced }) => !forced) ?? values[0] };
  }

  /**
   * At first the members, later those that the newest decision names. A member whose key is not known, or that two keys
   * claim, counts for the majority and cannot vote.
   */
  get voters(): Voters {
    const { value } = this.decision;
    const members = this.genesis.members.map((_, index) => this.#keysOfMember(index));
    const keys = value?.voters ?? new Set(members.flatMap((claimants) => (claimants.length === 1 ? claimants : [])));
    return { keys, majority: Math.floor((value ? keys.size : members.length) / 2) + 1 };
  }

  usageOf(peer: PeerKey): Usage | undefined {
    const [record] = this.records.at(`usage/${peer}`);
    return record?.value.kind === "usage" ? record.value : undefined;
  }

  /** The usage record of each host. */
  usages(): ReadonlyMap<PeerKey, Usage> {
    const usages = new Map<PeerKey, Usage>();
    for (const { author, value } of this.records.records()) if (value.kind === "usage") usages.set(author, value);
    return usages;
  }
}
