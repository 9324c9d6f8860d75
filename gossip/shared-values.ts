/**
 * Small values under names that all hosts of a mesh share: names of containers, labels, policies. The newest value of a
 * name holds. A host that joins gets all of them; a change is broadcast, and anti-entropy repairs what that misses.
 *
 * A name that begins with a key belongs to the host with that key. The dependency `authors` decides which hosts may write the
 * others, and the answer may change: then values of authors that may not write leave. The newest value of each author
 * stays, so an older value of another author holds again, and hosts with the same answers end with the same values.
 *
 * A name such as `route/KEY/...` is about the host with that key. While that host is not a member, readers see no value. The record
 * stays, because an ejection can be undone.
 *
 * A value is read by the dependency `validate` before it is stored, in the same way as its users read it later. If that throws,
 * the value is refused, so no stored value can end a router or keep it from starting.
 */

import { bytesEqual, concatBytes, utf8Encode } from "../base/bytes.ts";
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
import type { ChannelState } from "./gossip-types.ts";
import { compareRecords } from "./record-limits.ts";
import {
  type RecordChanges,
  type RecordKind,
  RecordSet,
  type RecordSetStatus,
  type SignedRecord,
} from "./record-set.ts";
import { authorOf, decodeRecords, type Envelope, encodeRecords, type SignatureDomain } from "./signed-record.ts";

export type SharedValuesInput =
  | Wake
  /** A payload of the channel `values`. */
  | { readonly kind: "merge"; readonly payload: Uint8Array }
  /** Give `name` a value; undefined withdraws it. If that fails, the only output is `refused`. */
  | { readonly kind: "share"; readonly name: string; readonly value: Uint8Array | undefined }
  /** Answers of the dependency `authors` changed, or the router starts: they may have changed since the values were stored. */
  | { readonly kind: "authors-changed" }
  /** Sign all values that belong to no host, so that they stay when their authors may not write any more. */
  | { readonly kind: "sign-again" }
  /** Another host has our key, or has it no longer. */
  | { readonly kind: "fenced" | "fence-lifted" }
  /** Milliseconds since 1970, by this host's clock. */
  | { readonly kind: "unix-time"; readonly unixMs: number };

export type SharedValuesOutput =
  | { readonly kind: "publish"; readonly payload: Uint8Array }
  | PersistOutput
  | EventOutput
  | { readonly kind: "values-changed"; readonly names: ReadonlySet<string> }
  | Refusal;

export interface Refusal {
  readonly kind: "refused";
  readonly code: "NOT_AN_ADMIN" | "NETWORK_REFUSED" | "SHARED_VALUES_FULL" | "SHARED_VALUE_REFUSED";
  readonly message: string;
}

export interface SharedValuesDeps {
  readonly crypto: Crypto;
  readonly durable: DurableState;
  /** Reads a value as its users will. If it throws, the value is refused. Absent: every value is accepted. */
  readonly validate?: ((name: string, value: Uint8Array) => void) | undefined;
  /** Absent: every host may write every name that does not belong to another host. */
  readonly authors?: Authors | undefined;
}

export interface Authors {
  mayWrite(author: PeerKey, name: string): boolean;
  /** No other author can displace an admin's values. */
  isAdmin(author: PeerKey): boolean;
  /** Whether the name is about a host that is not a member. */
  isVoid?(name: string): boolean;
  /**
   * The test that each value of a confined host must pass; undefined: the host is not confined. It must be the same function while
   * its answers are the same. It may throw, and gets values whose signature is not checked yet.
   */
  confinementOf?(author: PeerKey): Confinement | undefined;
}

export type Confinement = (name: string, value: Uint8Array) => boolean;

/** A name with its value; undefined: withdrawn. */
export type NamedValue = readonly [name: string, value: Uint8Array | undefined];

export interface SharedValuesView {
  /** Undefined: the name never had a value, or it was withdrawn. */
  get(name: string): Uint8Array | undefined;
  /** Withdrawn ones too. */
  all(): Iterable<NamedValue>;
  /** The host that wrote the value that holds. */
  authorOf?(name: string): PeerKey | undefined;
}

/** Letters, digits and the few that names of Kubernetes' objects have; at most 512. */
const namePattern = /^[\w.:/-]{1,512}$/;
const ownedName = /^([0-9a-f]{64})(?:\/|$)/;
const nameAboutHost = /^[\w-]+\/([0-9a-f]{64})\//;
export const valueBytesMax = 131_072;
/** Maximum nesting of lists and objects. A NetworkPolicy has 13 levels. */
const depthMax = 32;
/** One member cannot use up the memory and disks of all hosts. */
const authorLimit = { records: 4_096, bytes: 4_194_304 };
const totalLimit = { records: 65_536, bytes: 268_435_456 };

/** Two clones that are not fenced would displace each other's values for ever. */
const repeatsMax = 3;

export const valuesDomain: SignatureDomain = { kind: "value", context: new Uint8Array(0) };

interface Named {
  readonly name: string;
  readonly value: Uint8Array | undefined;
}

export class SharedValues implements SharedValuesView, Machine<SharedValuesInput, SharedValuesOutput, RecordSetStatus> {
  readonly #self: PeerKey;
  readonly #authors: Authors | undefined;
  readonly #set: RecordSet<Named>;
  /** By name, a record of each author, the newest last. */
  readonly #byName = new Map<string, readonly SignedRecord<Named>[]>();
  /** All values are reviewed after each change of members, and reading them again would take long. */
  readonly #verdicts = new WeakMap<Named, { readonly confinement: Confinement; readonly passes: boolean }>();
  /** By name, the version of our record that left when we lost a right. Hosts that do not know that yet still have the record. */
  readonly #lostVersions = new Map<string, number>();
  /** The values that this launch shared, and how often each may still be shared again. */
  readonly #repeatsLeft = new WeakMap<Named, number>();
  /** The names whose values readers do not see (`Authors.isVoid`). */
  readonly #void = new Set<string>();
  #isFenced = false;

  constructor({ crypto, durable, validate, authors }: SharedValuesDeps, identity: Identity) {
    this.#self = identity.key;
    this.#authors = authors;
    const kind: RecordKind<Named> = {
      name: valuesDomain.kind,
      read: readNamed,
      isSound({ value: { name, value } }) {
        if (value === undefined) return true;
        if (!isShallow(value)) return false;
        validate?.(name, value);
        return true;
      },
      mayWrite: ({ author, value }) => this.#mayWrite(author, value.name) && this.#isWithinConfinement(author, value),
      rivalsMax: 1,
      limit: ({ author }) => ({ group: author, ...authorLimit }),
      // Without its own labels a host would not protect its containers.
      total: { ...totalLimit, isProtected: (author) => author === this.#self || this.#isAdmin(author as PeerKey) },
      isRateLimited: () => true,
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
        const displaced = changes.removed.filter((record) => this.#isDisplacedByForgotten(record, changes.added));
        const writes = changes.writes.map((write) => ({ ...write, mayWait: true }) as const);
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

  *all(): Iterable<NamedValue> {
    for (const name of this.#byName.keys()) yield [name, this.get(name)];
  }

  /** A twin withdraws our containers' names and labels. Its records wait at the neighbours until we may answer them. */
  #withoutOwn(payload: Uint8Array): Uint8Array {
    return encodeRecords(
      (decodeRecords(payload) ?? []).flatMap((bytes) => (authorOf(bytes) === this.#self ? [] : { bytes })),
    );
  }

  #shareAndKeep(named: Named, repeats: number): readonly SharedValuesOutput[] {
    const outputs = this.#share(named, 1);
    const written = outputs.some(({ kind }) => kind === "publish") && this.#newest(named.name);
    if (written && repeats > 0) this.#repeatsLeft.set(written.value, repeats);
    return outputs;
  }

  /** A restored store has forgotten records of ours. They may have a higher version than a value that this launch shared later. */
  #isDisplacedByForgotten(record: SignedRecord<Named>, added: readonly SignedRecord<Named>[]): boolean {
    if (!this.#repeatsLeft.has(record.value) || this.#newest(record.value.name) !== record) return false;
    return added.some(({ key }) => key === record.key);
  }

  #shareAgain(named: Named): readonly SharedValuesOutput[] {
    return keptOrReported(named, this.#shareAndKeep(named, (this.#repeatsLeft.get(named) ?? 0) - 1));
  }

  /** The values may be an attacker's. So they displace none of ours, and the small ones come first. */
  #signAgain(): readonly SharedValuesOutput[] {
    const values = [...this.#byName]
      // A withdrawal is needed only while it hides a value.
      .filter(([name, records]) => ownerOf(name) === undefined && records.some(({ value }) => value.value))
      .map(([name]) => ({ name, value: this.#newest(name)?.value.value }))
      .toSorted((a, b) => (a.value?.length ?? 0) - (b.value?.length ?? 0));
    // With the same version: the author may have chosen the highest valid one, and its next change must still win.
    return values.flatMap((named) => keptOrReported(named, this.#share(named, 0)));
  }

  #share(named: Named, versionsAhead: number): readonly SharedValuesOutput[] {
    const { name } = named;
    if (!this.#mayWrite(this.#self, name)) return [notAdmin];
    if (!this.#isWithinConfinement(this.#self, named)) return [confined];
    const [key, content] = [keyOf(this.#self, name), contentOf(named)];
    const limit = { group: this.#self, ...authorLimit };
    if (!this.#set.hasRoomFor(limit, key, content, this.#isAdmin(this.#self))) return [full];
    const version = versionsAhead + (this.#newest(name)?.version ?? this.#lostVersions.get(name) ?? 0);
    const [own] = this.#set.at(key);
    if (own?.version === version && bytesEqual(own.content, content)) return [];
    const changes = this.#set.write(key, content, { version });
    if (changes.added.length > 0)
      return [...this.#changed(changes), { kind: "publish", payload: encodeRecords(changes.added) }];
    const reason = changes.refused[0]?.reason ?? "version";
    const why = reason === "version" ? "its version is in the future. Check this host's clock" : "it is not valid";
    return [{ kind: "refused", code: "SHARED_VALUE_REFUSED", message: `cannot store ${name}: ${why}` }];
  }

  #isWithinConfinement(author: PeerKey, named: Named): boolean {
    const confinement = this.#authors?.confinementOf?.(author);
    if (confinement === undefined || named.value === undefined) return true;
    const known = this.#verdicts.get(named);
    if (known?.confinement === confinement) return known.passes;
    let passes = false;
    try {
      passes = isShallow(named.value) && confinement(named.name, named.value);
    } catch {
      // Refused like a value that fails the test.
      ignoreError("unreadable-value-is-refused");
    }
    this.#verdicts.set(named, { confinement, passes });
    return passes;
  }

  #isAdmin(author: PeerKey): boolean {
    return this.#authors?.isAdmin(author) === true;
  }

  /** A host keeps its own names also when it is not a member: it answers for its containers. */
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

  #newest(name: string): SignedRecord<Named> | undefined {
    return this.#byName.get(name)?.at(-1);
  }

  #add(record: SignedRecord<Named>): void {
    const { name } = record.value;
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), record].toSorted(compareRecords));
    if (this.#authors?.isVoid?.(name)) this.#void.add(name);
  }

  #remove(record: SignedRecord<Named>): void {
    const { name } = record.value;
    const left = (this.#byName.get(name) ?? []).filter((other) => other !== record);
    if (left.length > 0) this.#byName.set(name, left);
    else {
      this.#byName.delete(name);
      this.#void.delete(name);
    }
  }

  #changed({ added, removed, writes }: RecordChanges<Named>): readonly SharedValuesOutput[] {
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

/** For writes that no request waits for. */
function keptOrReported({ name }: Named, outputs: readonly SharedValuesOutput[]): readonly SharedValuesOutput[] {
  return outputs.map((output) => (output.kind === "refused" ? event("error", "value-not-kept", { name }) : output));
}

const notAdmin: Refusal = {
  kind: "refused",
  code: "NOT_AN_ADMIN",
  message:
    "this host is not an admin of the mesh, so other hosts would refuse the change. Run the command on an admin. If none is left, run weave recover first",
};
const confined: Refusal = {
  kind: "refused",
  code: "NETWORK_REFUSED",
  message:
    "this host is confined to other networks, so other hosts would refuse the change. `weave host ls` lists them",
};
const aboutStranger: Refusal = {
  kind: "refused",
  code: "SHARED_VALUE_REFUSED",
  message: "that host is not a member, so an approval would have no effect. `weave host ls` lists the members",
};
const full: Refusal = {
  kind: "refused",
  code: "SHARED_VALUES_FULL",
  message:
    "other hosts accept no more names, labels and policies from this host. Remove some. If another host has too many, `weave status` names it",
};

/**
 * The authors of a mesh: a member writes the names that begin with its key, and an admin all that belong to no host,
 * such as policies.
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
export function needsAdmin(name: string): boolean {
  return ownerOf(name) === undefined;
}

/** The host that alone may write this name. */
function ownerOf(name: string): string | undefined {
  return ownedName.exec(name)?.[1];
}

/** The key in the record set. A name that several hosts write has a record for each of them. */
function keyOf(author: PeerKey, name: string): string {
  return ownerOf(name) === undefined ? `${name} ${author}` : name;
}

function readNamed({ author, epoch, version, content }: Envelope): ReturnType<RecordKind<Named>["read"]> {
  const end = content.indexOf(0);
  const name = String.fromCharCode(...content.subarray(0, end === -1 ? content.length : end).subarray(0, 513));
  const value = end === -1 ? undefined : content.subarray(end + 1);
  if (!namePattern.test(name) || (value?.length ?? 0) > valueBytesMax) return failed("name-or-length");
  if (![undefined, author].includes(ownerOf(name) as PeerKey)) return failed("name-of-another-host");
  if (epoch !== 0 || version < 1) return failed("version");
  return ok({ key: keyOf(author, name), value: { name, value } });
}

/** Whether other hosts accept it: a host shares no others. */
export function isShareable(name: string, value: Uint8Array | undefined): boolean {
  return namePattern.test(name) && (value === undefined || (value.length <= valueBytesMax && isShallow(value)));
}

/** The name, and after a zero byte the value. Exported for tests that write records as another host. */
export function contentOf({ name, value }: Named): Uint8Array {
  return value === undefined ? utf8Encode(name) : concatBytes(utf8Encode(name), Uint8Array.of(0), value);
}

/**
 * Whether JSON has at most `depthMax` levels. Functions that handle nested data call themselves for each level, and how many levels
 * they survive depends on the stack at that moment: a value that was read without an exception once may end the process later.
 */
function isShallow(value: Uint8Array): boolean {
  let depth = 0;
  let isInText = false;
  for (let at = 0; at < value.length; at++) {
    const character = String.fromCharCode(value[at] as number);
    if (character === '"') isInText = !isInText;
    else if (isInText) at += character === "\\" ? 1 : 0;
    else if ("[{".includes(character) && ++depth > depthMax) return false;
    else if ("]}".includes(character)) depth--;
  }
  return true;
}
