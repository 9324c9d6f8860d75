/**
 * The admins' records of a separate network's mesh-wide allowlist, and the list that follows from them
 * (README.md#mesh-wide-lists). Pure.
 *
 * Each admin writes its *version* of the list under a name of its own, and names the other admins' versions that it
 * replaces. So a concurrent edit cannot overwrite the removal of an entry: both versions stay, and only their common
 * entries are allowed.
 */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { parsed } from "../../base/json/schema.ts";
import { entriesMax, formatEntry, parseAllowlist, parseEntry } from "../containers/allowlist.ts";
import { defaultNetworkName, isNetworkName } from "../networks/network.ts";
import { SharedValue } from "../shared-value.ts";

const versionId = v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/));

export type AllowlistVersion = v.InferOutput<typeof AllowlistVersion>;
/** The object is strict, because an unknown field may be a restriction. */
const AllowlistVersion = v.strictObject({
  /** Random. */
  id: versionId,
  /** The ids of the other admins' versions that the author had. */
  replaces: v.array(versionId),
  entries: v.pipe(
    v.array(
      v.pipe(
        v.string(),
        parsed(parseEntry, "an allowlist entry"),
        v.transform((entry) => formatEntry(entry)),
      ),
    ),
    v.maxLength(entriesMax),
  ),
});

/** A value's id is `ADMIN/NETWORK`: see `recordIdOf`. */
export const meshAllowlistVersions: SharedValue<"allowlist/NAME", AllowlistVersion> = new SharedValue({
  name: "allowlist/NAME",
  restricts: "allowlists",
  schema: AllowlistVersion,
  check(name, value) {
    const network = networkOfRecord(meshAllowlistVersions.keyOf(name)?.id ?? "");
    if (network === undefined) throw new Error(`${name} does not refer to a separate network`);
    if (meshAllowlistVersions.read(value) !== undefined) return undefined;
    return { reason: "it has an unknown field or an invalid entry", scope: `network/${network}` };
  },
});

/**
 * Returns the id of the record in which an admin keeps its version. It has only a part of the admin's key, because a
 * name with a whole key would be void after that host's removal.
 */
export function recordIdOf(admin: PeerKey, network: string): string {
  return `${admin.slice(0, 16)}/${network}`;
}

/** Returns undefined unless the id is well-formed and names a separate network. */
export function networkOfRecord(id: string): string | undefined {
  const network = /^[0-9a-f]{16}\/(.*)$/.exec(id)?.[1];
  return network !== undefined && isNetworkName(network) && network !== defaultNetworkName ? network : undefined;
}

export interface StoredVersion {
  readonly recordId: string;
  /** Undefined if this release cannot read the record. */
  readonly version: AllowlistVersion | undefined;
}

export interface MeshList {
  /** The entries that are allowed, in their canonical form. */
  readonly entries: readonly string[];
  /** The entries that only some of the concurrent versions have. They are not allowed. */
  readonly disputed: readonly string[];
  /** Whether this release cannot read one of the records. The list is then empty. */
  readonly isUnreadable: boolean;
  /** The records of the versions that count. */
  readonly recordIds: readonly string[];
}

/** Merges the versions of one network's list. There must be at least one. O(entries of all versions). */
export function mergeVersions(stored: readonly StoredVersion[]): MeshList {
  const readable = stored.flatMap(({ recordId, version }) => (version ? { recordId, ...version } : []));
  if (readable.length < stored.length)
    return { entries: [], disputed: [], isUnreadable: true, recordIds: stored.map(({ recordId }) => recordId) };
  const replaced = new Set(readable.flatMap(({ replaces }) => replaces));
  const latest = readable.filter(({ id }) => !replaced.has(id));
  // Only forged versions can all replace each other.
  const counting = latest.length > 0 ? latest : readable;
  const sets = counting.map(({ entries }) => new Set(entries));
  const common = sets.reduce((a, b) => a.intersection(b));
  return {
    entries: [...common].toSorted(),
    disputed: [...new Set(counting.flatMap(({ entries }) => entries)).difference(common)].toSorted(),
    isUnreadable: false,
    recordIds: counting.map(({ recordId }) => recordId),
  };
}

/**
 * Returns the writes that replace all stored versions by these entries. Other hosts may receive the writes in any
 * order, so none is a withdrawal: a host that got it first would be left with an older list, or with none.
 */
export function writesFor(
  ownRecordId: string,
  id: string,
  entries: readonly string[],
  stored: readonly StoredVersion[],
): readonly (readonly [recordId: string, version: AllowlistVersion])[] {
  const others = stored.filter(({ recordId }) => recordId !== ownRecordId);
  const version = { id, replaces: others.flatMap((other) => other.version?.id ?? []), entries: [...entries] };
  // An unreadable record has no id by which it could be replaced, so it is overwritten.
  const unreadable = others.flatMap((other) => (other.version === undefined ? other.recordId : []));
  return [ownRecordId, ...unreadable].map((recordId) => [recordId, version]);
}

/** Returns the entries in their canonical form, sorted and without duplicates. @throws API_REQUEST_INVALID */
export function canonicalEntries(texts: readonly string[]): readonly string[] {
  return [...new Set(parseAllowlist(texts).map(formatEntry))].toSorted();
}

/**
 * Returns a list's entries after `weave egress add` or `rm`. Disputed entries are dropped, unless they are added.
 * @throws API_REQUEST_INVALID, ALLOWLIST_UNKNOWN, HOSTS_OUTDATED
 */
export function editedEntries(
  network: string,
  list: Omit<MeshList, "recordIds"> | undefined,
  add: readonly string[],
  remove: readonly string[],
): readonly string[] {
  const subject = `the mesh-wide allowlist of ${network}`;
  if (list?.isUnreadable)
    throw apiError(
      "HOSTS_OUTDATED",
      `this version of weave cannot read ${subject}. Upgrade weave on this host, or replace the allowlist with weave apply`,
    );
  const { entries = [], disputed = [] } = list ?? {};
  const removed = canonicalEntries(remove);
  const absent = removed.find((entry) => !entries.includes(entry) && !disputed.includes(entry));
  if (list === undefined && add.length === 0) throw noListOf(network);
  if (absent !== undefined) {
    const text = `${subject} has no entry ${absent}. Run weave egress ls to list its entries`;
    throw apiError("ALLOWLIST_UNKNOWN", text, { entry: absent });
  }
  const kept = entries.filter((entry) => !removed.includes(entry));
  return canonicalEntries([...new Set([...kept, ...canonicalEntries(add)])]);
}

export function noListOf(network: string): Error {
  const text = `network ${network} has no mesh-wide allowlist. Run weave egress ls to list allowlists`;
  return apiError("ALLOWLIST_UNKNOWN", text, { network });
}

/** @throws NETWORK_INVALID, NETWORK_REFUSED */
export function assertMayHaveList(network: string): void {
  if (!isNetworkName(network)) {
    const text = `${JSON.stringify(network)} is not a valid network name. Run weave network ls to list networks`;
    throw apiError("NETWORK_INVALID", text, { network });
  }
  if (network !== defaultNetworkName) return;
  const text = `network ${network} cannot have an allowlist, because all its containers could then reach each other. Create a separate network with weave network add`;
  throw apiError("NETWORK_REFUSED", text, { network });
}
