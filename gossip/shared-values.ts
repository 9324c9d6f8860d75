/**
 * A key-value store that all hosts of a mesh share, for small values: names of containers, labels, policies. The newest
 * value of a name wins. A host that joins gets all values. A change is broadcast, and anti-entropy repairs any loss.
 *
 * A name that begins with a host's key belongs to that host. The dependency `authors` decides which hosts may write all
 * other names. When an author loses that right, its values are removed. The newest value of each author is kept, so an
 * older value of another author then applies again, and hosts that agree on the rights end with the same values.
 *
 * A name such as `route/KEY/...` is about the host with that key. While that host is not a member, readers see no
 * value. The record stays, because an ejection can be undone.
 *
 * Before a value is stored, the dependency `validate` parses it in the same way as its readers will. If `validate`
 * throws, the value is refused. So no stored value can crash a router or keep it from starting.
 */

import { bytesEqual, concatBytes, latin1Decode, utf8Encode } from "../base/bytes.ts";
import { failed, ok } from "../base/error.ts";
import type { PeerKey } from "../base/host-id.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import {
  type DurableState,
  type EventOutput,
  event,
  type Machine,
  type PersistOutput,
  type Wake,
} from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import { rates } from "./budgets.ts";
import type { ChannelState } from "./gossip-types.ts";
import { compareSignedRecords, type RecordLimit } from "./record-limits.ts";
import {
  type RecordChanges,
  type RecordKind,
  RecordSet,
  type RecordSetStatus,
  type RecordSetView,
  type RecordVersion,
  type SignedRecord,
} from "./record-set.ts";
import { authorOf, decodeRecords, type Envelope, encodeRecords, type SignatureDomain } from "./signed-record.ts";
import { floorOf, oldestReusable, type RecordSlot, slotCovering, tombstonesKept } from "./tombstones.ts";

export type SharedValuesInput =
  | Wake
  /** A payload that gossip delivered on the channel `values`. */
  | { readonly kind: "merge"; readonly payload: Uint8Array }
  /** Give `name` a value; undefined withdraws it. If that fails, the only output is `refused`. */
  | { readonly kind: "share"; readonly name: string; readonly value: Uint8Array | undefined }
  /** The authors' rights (`Authors`) have changed. Also sent at start: they may have changed since the last run. */
  | { readonly kind: "authors-changed" }
  /** Re-sign, with this host's key, all values that no host owns, so that they stay if their authors lose rights. */
  | { readonly kind: "sign-again" }
  /** Another host uses this host's key (`fenced`), or has stopped using it (`fence-lifted`). */
  | { readonly kind: "fenced" | "fence-lifted" }
  /** Milliseconds since 1970, by this host's clock. */
  | { readonly kind: "unix-time"; readonly unixMs: number };

export type SharedValuesOutput =
  | { readonly kind: "publish"; readonly payload: Uint8Array }
  | PersistOutput
  | EventOutput
  | { readonly kind: "values-changed"; readonly names: ReadonlySet<string> }
  | ValueRefusal;

export interface ValueRefusal {
  readonly kind: "refused";
  readonly code: "NOT_AN_ADMIN" | "NETWORK_REFUSED" | "SHARED_VALUES_FULL" | "SHARED_VALUE_REFUSED";
  readonly message: string;
}

export interface SharedValuesDeps {
  readonly crypto: Crypto;
  readonly durable: DurableState;
  /** Reads a value as its users will. If it throws, the value is refused. Absent: every value is accepted. */
  readonly validate?: ((name: string, value: Uint8Array) => void) | undefined;
  /** Whether a name is of a kind that this release does not know. Absent: every kind is known. */
  readonly isUnknown?: ((name: string) => boolean) | undefined;
  /** Whether other hosts' values of this name are only cached (`DurableWrite.isCache`). Absent: none are. */
  readonly isCache?: ((name: string) => boolean) | undefined;
  /** Returns how many items readers index after a change. `stored` has the author's values, if it is confined. */
  readonly itemsOf?: ((change: NameAndValue, stored: readonly NameAndValue[]) => number) | undefined;
  /** Decides who may write what. If absent, every host may write every name that does not belong to another host. */
  readonly authors?: Authors | undefined;
}

export interface Authors {
  mayWrite(author: PeerKey, name: string): boolean;
  /** Whether `author` is an admin. An admin's values are never evicted to make room for those of another author. */
  isAdmin(author: PeerKey): boolean;
  /** Whether the name is about a host that is not a member. */
  isVoid?(name: string): boolean;
  /**
   * If `author` is a confined host, returns the test that each of its values must pass, and otherwise undefined. The
   * test's results are cached, so return the same function while they stay the same. The test may throw.
   */
  confinementOf?(author: PeerKey): Confinement | undefined;
}

export type Confinement = (name: string, value: Uint8Array) => boolean;

/** A name with its value. The value is undefined if it was withdrawn. */
export type NamedValue = readonly [name: string, value: Uint8Array | undefined];

export interface SharedValuesView {
  /** Returns the current value of `name`. Undefined if the name never had a value, or if the value was withdrawn. */
  get(name: string): Uint8Array | undefined;
  /** Returns all names with their values, including the withdrawn names that still have a tombstone. */
  all(): Iterable<NamedValue>;
  /** Returns the host that wrote the current value of `name`. */
  authorOf?(name: string): PeerKey | undefined;
}

/** A valid name: at most 512 letters, digits and the punctuation that the names of Kubernetes objects need. */
const namePattern = /^[\w.:/-]{1,512}$/;
const headPattern = /^([^ ]+)(?: ([^ ]+) ([1-9]\d{0,14}))?$/;
/** Two names, two spaces and a floor of 15 digits. */
const headBytesMax = 1_041;
const ownedName = /^([0-9a-f]{64})(?:\/|$)/;
const nameAboutHost = /^[\w-]+\/([0-9a-f]{64})\//;
export const valueBytesMax = 131_072;
/** Maximum nesting of lists and objects. A NetworkPolicy has 13 levels. */
const depthMax = 32;
/** Limits for each author and for the whole set, so that no member can use up the memory and disks of all hosts. */
const authorLimit = { records: 4_096, bytes: 4_194_304 };
const confinedLimit = { records: 1_024, bytes: 1_048_576 };
/** The quota for a confined host's values of unknown kinds, which cannot be checked against its confinement. */
const unknownLimit = { records: 16, bytes: 65_536 };
const totalLimit = { records: 65_536, bytes: 268_435_456 };
/** The costs (budgets.ts) of validating one element of a JSON list or object, and of indexing one item. */
const elementCost = 32;
const itemCost = 128;
/** After any change, readers may go through all values of the author again. A confined host pays this for each byte. */
const storedByteCost = 1 / 128;
const comma = 0x2c;

/**
 * How many times this host shares a value again after another record that is signed with this host's key has replaced
 * it. Without a limit, two machines with the same key (clones) that have not detected each other would overwrite each
 * other's values for ever.
 */
const repeatsMax = 3;

export const valuesDomain: SignatureDomain = { kind: "value", context: new Uint8Array(0) };

export interface NameAndValue {
  readonly name: string;
  readonly value: Uint8Array | undefined;
}

interface Stored extends NameAndValue {
  readonly slot: RecordSlot | undefined;
}

export class SharedValues implements SharedValuesView, Machine<SharedValuesInput, SharedValuesOutput, RecordSetStatus> {
  readonly #self: PeerKey;
  readonly #authors: Authors | undefined;
  readonly #isCache: SharedValuesDeps["isCache"];
  readonly #set: RecordSet<Stored>;
  /** For each name, the record of each author that wrote it, newest last. */
  readonly #byName = new Map<string, readonly SignedRecord<Stored>[]>();
  /** Caches the confinement tests: each membership change reviews all values, and parsing them again would be slow. */
  readonly #verdicts = new WeakMap<NameAndValue, { readonly confinement: Confinement; readonly passes: boolean }>();
  /**
   * For each name, the version of this host's record that was removed when this host lost the right to write it.
   * A later write must exceed that version, because hosts that have not learned of the loss still have the record.
   */
  readonly #lostVersions = new Map<string, number>();
  /** The values that this router has shared since its launch, and how often each may still be shared again. */
  readonly #repeatsLeft = new WeakMap<NameAndValue, number>();
  /** The names whose values readers do not see (`Authors.isVoid`). */
  readonly #void = new Set<string>();
  #isFenced = false;

  constructor(
    { crypto, durable, validate, isUnknown, isCache, itemsOf, authors }: SharedValuesDeps,
    identity: Identity,
  ) {
    this.#self = identity.key;
    this.#authors = authors;
    this.#isCache = isCache;
    const kind: RecordKind<Stored> = {
      name: valuesDomain.kind,
      read: readNamed,
      isSound({ value: { name, value } }) {
        if (value === undefined) return true;
        if (!isShallow(value)) return false;
        validate?.(name, value);
        return true;
      },
      mayWrite: ({ author, value }) => this.#mayWrite(author, value.name),
      mayContain: ({ author, value }) => this.#isWithinConfinement(author, value),
      rivalsMax: 1,
      covering: slotCovering(placeOf),
      limit: ({ author, value }) =>
        this.#isConfined(author) && isUnknown?.(value.name)
          ? { group: `${author} unknown`, ...unknownLimit }
          : this.#limitOf(author),
      // This host's own values are never evicted: without its labels, it could not enforce its containers' policies.
      total: { ...totalLimit, isProtected: (author) => author === this.#self || this.#isAdmin(author as PeerKey) },
      rateOf: (author) => (this.#isConfined(author) ? rates.smallAuthor : rates.author),
      // A policy or revocation must never wait, even if the admin's containers restart in a loop.
      exemptionOf: (author) => (this.#isAdmin(author) ? ({ value }) => isAdminOnlyName(value.name) : undefined),
      costOf: ({ author, value }) => {
        if (!this.#isConfined(author)) return readingCostOf(value, [], itemsOf);
        const stored = this.#set.inGroup(author).map((record) => record.value);
        return readingCostOf(value, stored, itemsOf) + storedByteCost * this.#set.usage(author).bytes;
      },
    };
    this.#set = new RecordSet(kind, { crypto, identity, durable });
    for (const record of this.#set.records()) this.#add(record);
  }

  get channelState(): ChannelState {
    return this.#set.channelState;
  }

  step(_now: Millis, input: SharedValuesInput): readonly SharedValuesOutput[] {
    switch (input.kind) {
      case "wake":
        return [];
      case "merge": {
        const changes = this.#set.merge(this.#isFenced ? this.#withoutOwn(input.payload) : input.payload);
        const displaced = this.#displacedByForgotten(changes);
        const isCache = [...changes.added, ...changes.removed].every(
          ({ author, value }) => author !== this.#self && this.#isCache?.(value.name),
        );
        const writes = changes.writes.map(
          (write) => ({ ...write, mayWait: true, ...(isCache && { isCache }) }) as const,
        );
        return [...this.#changed({ ...changes, writes }), ...displaced.flatMap(({ value }) => this.#shareAgain(value))];
      }
      case "fenced":
      case "fence-lifted":
        this.#isFenced = input.kind === "fenced";
        return [];
      case "authors-changed": {
        const changes = this.#set.reviewAuthors();
        for (const { author, value, version } of changes.removed)
          if (author === this.#self) this.#lostVersions.set(value.name, version);
        return [...this.#changed(changes), ...this.#reviewVoid()];
      }
      case "share":
        if (input.value !== undefined && this.#authors?.isVoid?.(input.name))
          return [this.#mayWrite(this.#self, input.name) ? aboutStranger : notAdmin];
        return this.#shareAndKeep(input, repeatsMax);
      case "sign-again":
        return this.#signAgain();
      case "unix-time":
        this.#set.setTime(input.unixMs);
        return [];
    }
  }

  wakeAt(): Millis {
    return never;
  }

  status(): RecordSetStatus {
    return this.#set.status();
  }

  get(name: string): Uint8Array | undefined {
    return this.#void.has(name) ? undefined : this.#newest(name)?.value.value;
  }

  authorOf(name: string): PeerKey | undefined {
    return this.#newest(name)?.author;
  }

  get records(): RecordSetView<unknown> {
    return this.#set;
  }

  /** Returns the record that gives `name` its current value, or withdraws it. */
  recordOf(name: string): RecordVersion | undefined {
    return this.#newest(name);
  }

  *all(): Iterable<NamedValue> {
    for (const name of this.#byName.keys()) yield [name, this.get(name)];
  }

  /**
   * Removes the records that are signed with this host's key from a payload. This is for a fenced host, whose key
   * another machine (a clone) uses too. The clone withdraws the names and labels of this host's containers, and this
   * host must not apply that. The neighbours keep the clone's records until this host may overwrite them.
   */
  #withoutOwn(payload: Uint8Array): Uint8Array {
    return encodeRecords(
      (decodeRecords(payload) ?? []).flatMap((bytes) => (authorOf(bytes) === this.#self ? [] : { bytes })),
    );
  }

  #shareAndKeep(named: NameAndValue, repeats: number): readonly SharedValuesOutput[] {
    const outputs = this.#share(named, 1);
    const written = outputs.some(({ kind }) => kind === "publish") && this.#newest(named.name);
    if (written && repeats > 0) this.#repeatsLeft.set(written.value, repeats);
    return outputs;
  }

  /**
   * Returns the values that were shared since this launch, and that other records of this host have just replaced or
   * hidden. A store that was restored from a backup has forgotten some of this host's records, and their versions may
   * be higher.
   */
  #displacedByForgotten({ added, removed }: RecordChanges<Stored>): readonly SignedRecord<Stored>[] {
    const forgotten = added.filter(({ author }) => author === this.#self);
    if (forgotten.length === 0) return [];
    // A forgotten record in another slot has another key, so it hides the current record without removing it.
    const hidden = forgotten.flatMap((record) => {
      const current = this.#newest(record.value.name);
      return current !== undefined && compareSignedRecords(record, current) > 0 ? current : [];
    });
    return [...new Set([...removed, ...hidden])].filter(
      (record) => this.#repeatsLeft.has(record.value) && this.#newest(record.value.name) === record,
    );
  }

  #shareAgain(named: NameAndValue): readonly SharedValuesOutput[] {
    return keptOrReported(named, this.#shareAndKeep(named, (this.#repeatsLeft.get(named) ?? 0) - 1));
  }

  /**
   * Re-signs, with this host's key, all values that no host owns, such as policies. An attacker may have written large
   * ones to use up this host's limit. So these values never evict this host's own, and the smallest are signed first.
   */
  #signAgain(): readonly SharedValuesOutput[] {
    const values = [...this.#byName]
      // A withdrawn value needs a new signature only while the withdrawal hides another author's older value.
      .filter(([name]) => ownerOf(name) === undefined && this.#hasAnyValue(name))
      .map(([name]) => ({ name, value: this.#newest(name)?.value.value }))
      .toSorted((a, b) => (a.value?.length ?? 0) - (b.value?.length ?? 0));
    // Do not raise the version. The original author may have chosen the highest valid one, and that author's next
    // change must still replace this host's copy.
    return values.flatMap((named) => keptOrReported(named, this.#share(named, 0)));
  }

  #share(named: NameAndValue, versionsAhead: number): readonly SharedValuesOutput[] {
    const { name } = named;
    if (!this.#mayWrite(this.#self, name)) return [notAdmin];
    if (!this.#isWithinConfinement(this.#self, named)) return [confined];
    const { slot, replaced } = this.#slotFor(name, versionsAhead);
    const key = keyOf(this.#self, name, slot);
    const content = encodeValueRecord(named, slot);
    const limit = this.#limitOf(this.#self);
    if (!this.#set.hasRoomFor(limit, replaced?.key ?? key, content, this.#isAdmin(this.#self))) return [full];
    const version = this.#versionFor(named, slot, versionsAhead);
    const [own] = this.#set.at(key);
    if (own?.version === version && bytesEqual(own.content, content)) return [];
    const changes = this.#set.write(key, content, { version });
    if (changes.added.length > 0)
      return [...this.#changed(changes), { kind: "publish", payload: encodeRecords(changes.added) }];
    const reason = changes.refused[0]?.reason ?? "version";
    const why = reason === "version" ? "its version is in the future. Check this host's clock" : "it is not valid";
    return [{ kind: "refused", code: "SHARED_VALUE_REFUSED", message: `cannot store ${name}: ${why}` }];
  }

  /** Returns the slot for this host's next record of `name`, and the tombstone that the record replaces, if any. */
  #slotFor(
    name: string,
    versionsAhead: number,
  ): { readonly slot: RecordSlot | undefined; readonly replaced?: SignedRecord<Stored> } {
    const own = this.#byName.get(name)?.findLast(({ author }) => author === this.#self);
    if (own !== undefined || ownerOf(name) !== undefined) return { slot: own?.value.slot };
    const records = this.#set.inGroup(this.#self);
    // A tombstone is still needed while it hides an older value, such as that of another admin.
    const tombstones = records.filter(({ value }) => value.slot && !value.value && !this.#hasAnyValue(value.name));
    const surplus = tombstones.slice(records.length < authorLimit.records ? tombstonesKept : 0);
    // A copy keeps the version of its original, so it fits only above a lower floor.
    const versionMax = versionsAhead === 0 ? (this.#newest(name)?.version ?? 0) : Number.POSITIVE_INFINITY;
    const replaced = oldestReusable(
      this.#set,
      surplus.filter(({ version }) => version < versionMax),
    );
    if (replaced?.value.slot === undefined) return { slot: firstSlotOf(name) };
    return { slot: { id: replaced.value.slot.id, floor: replaced.version }, replaced };
  }

  #versionFor({ name, value }: NameAndValue, slot: RecordSlot | undefined, versionsAhead: number): number {
    const previous = this.#newest(name)?.version ?? this.#lostVersions.get(name) ?? 0;
    // Tombstones are reused in the order of their versions, so a new one must exceed this host's other tombstones.
    const isRemoval = slot !== undefined && value === undefined && versionsAhead > 0;
    const latest = isRemoval
      ? this.#set.inGroup(this.#self).find((own) => own.value.slot && !own.value.value)
      : undefined;
    return Math.max(previous + versionsAhead, (latest?.version ?? 0) + 1, floorOf(this.#set, this.#self, slot) + 1);
  }

  /** Whether any record of `name` has a value, also one that a newer record hides. */
  #hasAnyValue(name: string): boolean {
    return this.#byName.get(name)?.some(({ value }) => value.value !== undefined) === true;
  }

  #isWithinConfinement(author: PeerKey, named: NameAndValue): boolean {
    const confinement = this.#authors?.confinementOf?.(author);
    if (confinement === undefined || named.value === undefined) return true;
    const known = this.#verdicts.get(named);
    if (known?.confinement === confinement) return known.passes;
    let passes = false;
    try {
      passes = isShallow(named.value) && confinement(named.name, named.value);
    } catch {
      // A value that makes the confinement test throw is refused like a value that fails the test.
      ignoreError("unreadable-value-is-refused");
    }
    this.#verdicts.set(named, { confinement, passes });
    return passes;
  }

  #limitOf(author: PeerKey): RecordLimit {
    return { group: author, ...(this.#isConfined(author) ? confinedLimit : authorLimit) };
  }

  #isConfined(author: PeerKey): boolean {
    return this.#authors?.confinementOf?.(author) !== undefined;
  }

  #isAdmin(author: PeerKey): boolean {
    return this.#authors?.isAdmin(author) === true;
  }

  /** Whether `author` may write `name`. This host may write its own names even as a non-member, for its containers. */
  #mayWrite(author: PeerKey, name: string): boolean {
    const isOwn = author === this.#self && ownerOf(name) === author;
    return isOwn || this.#authors?.mayWrite(author, name) !== false;
  }

  #reviewVoid(): readonly SharedValuesOutput[] {
    const isOutdated = (name: string) => this.#void.has(name) !== (this.#authors?.isVoid?.(name) === true);
    const names = new Set([...this.#byName.keys()].filter(isOutdated));
    for (const name of names) if (!this.#void.delete(name)) this.#void.add(name);
    return names.size > 0 ? [{ kind: "values-changed", names }] : [];
  }

  #newest(name: string): SignedRecord<Stored> | undefined {
    return this.#byName.get(name)?.at(-1);
  }

  #add(record: SignedRecord<Stored>): void {
    const { name } = record.value;
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), record].toSorted(compareSignedRecords));
    if (this.#authors?.isVoid?.(name)) this.#void.add(name);
  }

  #remove(record: SignedRecord<Stored>): void {
    const { name } = record.value;
    const left = (this.#byName.get(name) ?? []).filter((existing) => existing !== record);
    if (left.length > 0) this.#byName.set(name, left);
    else {
      this.#byName.delete(name);
      this.#void.delete(name);
    }
  }

  #changed({ added, removed, writes }: RecordChanges<Stored>): readonly SharedValuesOutput[] {
    if (added.length + removed.length === 0) return [];
    for (const record of removed) this.#remove(record);
    for (const record of added) this.#add(record);
    const names = new Set([...added, ...removed].map(({ value }) => value.name));
    return [
      { kind: "persist", writes },
      { kind: "values-changed", names },
    ];
  }
}

/** Estimates the work of a value's readers, which a short text can make large with many tiny elements or items. */
function readingCostOf(
  change: NameAndValue,
  stored: readonly NameAndValue[],
  itemsOf: SharedValuesDeps["itemsOf"],
): number {
  const { value = new Uint8Array() } = change;
  if (!isShallow(value)) return 0;
  let elements = 0;
  for (let at = value.indexOf(comma); at !== -1; at = value.indexOf(comma, at + 1)) elements++;
  let items = 0;
  try {
    items = itemsOf?.(change, stored) ?? 0;
  } catch {
    // `validate` throws for the same value, so no reader will index it.
    ignoreError("unreadable-value-is-refused");
  }
  return Math.max(elementCost * elements, itemCost * items);
}

/** Turns refusals into the event `value-not-kept`. Used for writes that have no API request to report a refusal to. */
function keptOrReported({ name }: NameAndValue, outputs: readonly SharedValuesOutput[]): readonly SharedValuesOutput[] {
  return outputs.map((output) => (output.kind === "refused" ? event("error", "value-not-kept", { name }) : output));
}

const notAdmin: ValueRefusal = {
  kind: "refused",
  code: "NOT_AN_ADMIN",
  message:
    "this host is not an admin, so other hosts would reject the change. Run the command on an admin host. If there are no admins left, run weave admin add first",
};
const confined: ValueRefusal = {
  kind: "refused",
  code: "NETWORK_REFUSED",
  message:
    "this host is confined to other networks, so other hosts would reject the change. Run `weave host ls` to see which networks it can use",
};
const aboutStranger: ValueRefusal = {
  kind: "refused",
  code: "SHARED_VALUE_REFUSED",
  message: "that host is not a member, so an approval would have no effect. Run `weave host ls` to list the members",
};
const full: ValueRefusal = {
  kind: "refused",
  code: "SHARED_VALUES_FULL",
  message:
    "other hosts will not accept any more names, labels or policies from this host. Remove some. If a different host has too many, `weave status` shows which one",
};

/**
 * Returns the write permissions of a mesh: a member may write the names that begin with its key, and an admin may
 * write all names that belong to no host, such as policies.
 */
export function authorsOf(members: { isMember(peer: PeerKey): boolean; isAdmin(peer: PeerKey): boolean }): Authors {
  return {
    isAdmin: (author) => members.isAdmin(author),
    isVoid(name) {
      const host = nameAboutHost.exec(name)?.[1] as PeerKey | undefined;
      return host !== undefined && !members.isMember(host);
    },
    mayWrite(author, name) {
      const owner = ownerOf(name);
      return owner === undefined ? members.isAdmin(author) : owner === author && members.isMember(author);
    },
  };
}

/** Whether only admins may write this name. */
export function isAdminOnlyName(name: string): boolean {
  return ownerOf(name) === undefined;
}

/** Returns the key of the only host that may write `name`, or undefined if the name belongs to no host. */
function ownerOf(name: string): string | undefined {
  return ownedName.exec(name)?.[1];
}

/** Returns a value's key in the record set. A name that several hosts may write has a record for each author. */
function keyOf(author: PeerKey, name: string, slot: RecordSlot | undefined): string {
  return slot === undefined ? name : `${headOf(name, slot)} ${author}`;
}

/** Returns the author and the slot's id in a result of `keyOf`, or undefined if the name belongs to a host. */
function placeOf(key: string): { readonly author: string; readonly id: string } | undefined {
  const [name = "", ...rest] = key.split(" ");
  const author = rest.pop();
  return author === undefined ? undefined : { author, id: rest[0] ?? name };
}

/** Returns the slot of a value that has not taken over a tombstone. */
function firstSlotOf(name: string): RecordSlot | undefined {
  return ownerOf(name) === undefined ? { id: name, floor: 0 } : undefined;
}

/** Returns the text before a record's value: `NAME`, or `NAME SLOT FLOOR` if the value has taken over a tombstone. */
function headOf(name: string, slot: RecordSlot | undefined): string {
  return slot?.floor ? `${name} ${slot.id} ${slot.floor}` : name;
}

function readNamed({ author, epoch, version, content }: Envelope): ReturnType<RecordKind<Stored>["read"]> {
  const end = content.indexOf(0);
  const head = content.subarray(0, end === -1 ? content.length : end).subarray(0, headBytesMax + 1);
  const [, name = "", id, floor] = headPattern.exec(latin1Decode(head)) ?? [];
  const value = end === -1 ? undefined : content.subarray(end + 1);
  if (!namePattern.test(name) || (value?.length ?? 0) > valueBytesMax) return failed("name-or-length");
  const owner = ownerOf(name);
  if (owner !== undefined && owner !== author) return failed("name-of-another-host");
  if (id !== undefined && (owner !== undefined || !namePattern.test(id))) return failed("slot");
  const slot = id === undefined ? firstSlotOf(name) : { id, floor: Number(floor) };
  if (epoch !== 0 || version <= (slot?.floor ?? 0)) return failed("version");
  return ok({ key: keyOf(author, name, slot), value: { name, value, slot } });
}

/** Whether the name's form and the value's size and nesting are within the limits that other hosts enforce. */
export function isShareableValue(name: string, value: Uint8Array | undefined): boolean {
  return namePattern.test(name) && (value === undefined || (value.length <= valueBytesMax && isShallow(value)));
}

/** Encodes a record's content: the head, a zero byte and the value. Exported for tests that write as another host. */
export function encodeValueRecord({ name, value }: NameAndValue, slot?: RecordSlot): Uint8Array {
  const head = utf8Encode(headOf(name, slot));
  return value === undefined ? head : concatBytes(head, Uint8Array.of(0), value);
}

/**
 * Whether the JSON text in `value` has at most `depthMax` levels. Functions that handle nested data are recursive, and
 * the depth at which they overflow depends on the stack at that moment. So a deeply nested value that was parsed once
 * without an exception could still crash the process later.
 */
function isShallow(value: Uint8Array): boolean {
  let depth = 0;
  let isInText = false;
  for (let at = 0; at < value.length; at++) {
    const character = String.fromCharCode(value[at] as number);
    if (character === '"') isInText = !isInText;
    else if (isInText) {
      if (character === "\\") at++;
    } else if ("[{".includes(character)) {
      depth++;
      if (depth > depthMax) return false;
    } else if ("]}".includes(character)) depth--;
  }
  return true;
}
