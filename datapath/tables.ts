/**
 * The tables of the datapath process: those that the overlay needs, those that the process has, and the difference as
 * commands. Pure; O(peers) for a change of the overlay.
 *
 * After a restart the process still forwards by the tables of the earlier router, while the new router's topology is
 * incomplete. So for `inheritedTablesMs` these *inherited* tables are kept and only extended: the old and new lists of next hops
 * are merged, for unicast and for floods, and nothing is removed. If a flood then arrives twice, the receiver drops the
 * duplicate. A host does not stop relaying within that time either, because its peers learn of such a change only from
 * new sessions.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Overlay } from "./datapath-types.ts";
import type { FloodEntry, PeerEntry, ToProcess } from "./process-messages.ts";

/**
 * How long an earlier router's tables are kept beside ours. It equals the default time that the mesh allows a router
 * for a restart.
 */
export const inheritedTablesMs = 120_000;
/** The most alternative hops to one peer that are sent to the process. */
export const peerHopsMax = 8;
/** The maximum number of entries in one message to the datapath process, so that a line stays below about 64 KiB. */
export const entriesPerMessageMax = 256;

export interface Tables {
  readonly shortId: number;
  readonly requireSealed: boolean;
  /** The rate limit for relayed unicast, in kbit/s. 0 disables relaying, and undefined means no limit. */
  readonly relayKbits?: number | undefined;
  readonly peers: ReadonlyMap<number, PeerEntry>;
  /** The flooding table, by the short id of the host from which a flooded frame originates. */
  readonly floods: ReadonlyMap<number, FloodEntry>;
}

export const emptyTables: Tables = { shortId: 0, requireSealed: true, peers: new Map(), floods: new Map() };

/**
 * Returns the tables that the process should have. A peer is left out while it has no short id, or while its short id
 * collides with that of another host.
 */
export function tablesOf(overlay: Overlay, requireSealed: boolean, relayKbits?: number): Tables {
  const shortIds = shortIdsOf(overlay);
  const toShortIds = (keys: readonly PeerKey[]) =>
    keys.map((key) => shortIds.get(key)).filter((shortId) => shortId !== undefined);
  const peers = new Map<number, PeerEntry>();
  for (const { key, id, networks, underlay, hops } of overlay.peers) {
    const shortId = shortIds.get(key);
    if (shortId === undefined) continue;
    const entry = {
      shortId,
      name: id,
      key,
      networks,
      endpoint: underlay,
      hops: toShortIds(hops).slice(0, peerHopsMax),
    };
    peers.set(shortId, entry);
  }
  const floods = new Map<number, FloodEntry>();
  for (const [sourceKey, hops] of overlay.floods) {
    const source = shortIds.get(sourceKey);
    if (source) floods.set(source, { source, hops: toShortIds(hops) });
  }
  return { shortId: overlay.self.shortId, requireSealed, relayKbits, peers, floods };
}

/** Removes peers that claim another host's short id: the process would mistake their session for that host's. */
export function withOwnShortIds(overlay: Overlay): Overlay {
  const shortIds = shortIdsOf(overlay);
  return { ...overlay, peers: overlay.peers.filter(({ key }) => shortIds.has(key)) };
}

/** Returns the short ids by key, including this host's. If peers claim the same id, the smallest key gets it. */
function shortIdsOf(overlay: Overlay): ReadonlyMap<PeerKey, number> {
  const taken = new Set([0, overlay.self.shortId]);
  const shortIds = new Map([[overlay.self.key, overlay.self.shortId]]);
  for (const { key, shortId } of overlay.peers.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
    if (taken.has(shortId)) continue;
    taken.add(shortId);
    shortIds.set(key, shortId);
  }
  return shortIds;
}

/** Returns the `desired` tables, extended by the entries and hops that only the `inherited` tables have. */
export function joinInherited(desired: Tables, inherited: Tables): Tables {
  const peers = new Map(inherited.peers);
  for (const [shortId, entry] of desired.peers) {
    const known = inherited.peers.get(shortId);
    const before = known?.key === entry.key ? known : undefined;
    const hops = joined(entry.hops, before?.hops ?? []).slice(0, peerHopsMax);
    peers.set(shortId, { ...entry, endpoint: entry.endpoint ?? before?.endpoint, hops });
  }
  const floods = new Map(inherited.floods);
  for (const [source, entry] of desired.floods) {
    floods.set(source, { source, hops: joined(entry.hops, inherited.floods.get(source)?.hops ?? []) });
  }
  const relayKbits = desired.relayKbits === 0 ? inherited.relayKbits : desired.relayKbits;
  return { ...desired, shortId: desired.shortId || inherited.shortId, relayKbits, peers, floods };
}

/** Removes the peers with these names. The process skips hops that lead to them. */
export function withoutPeers(tables: Tables, names: ReadonlySet<string>): Tables {
  if (names.size === 0) return tables;
  return { ...tables, peers: new Map([...tables.peers].filter(([, { name }]) => !names.has(name))) };
}

function joined(first: readonly number[], second: readonly number[]): number[] {
  return [...new Set([...first, ...second])];
}

/** The messages that turn `known` into `desired`, ordered so that no entry refers to a missing one. */
export function differences(known: Tables, desired: Tables): ToProcess[] {
  const messages: ToProcess[] = [];
  const { shortId, requireSealed, relayKbits } = desired;
  if (shortId !== known.shortId || requireSealed !== known.requireSealed || relayKbits !== known.relayKbits) {
    messages.push({ kind: "configure", shortId, requireSealed, ...(relayKbits !== undefined && { relayKbits }) });
  }
  for (const part of parts(changes(known.peers, desired.peers))) messages.push({ kind: "peers", ...part });
  for (const part of parts(changes(known.floods, desired.floods))) messages.push({ kind: "floods", ...part });
  return messages;
}

interface Changes<Entry> {
  readonly set: readonly Entry[];
  readonly remove: readonly number[];
}

function changes<Entry>(known: ReadonlyMap<number, Entry>, desired: ReadonlyMap<number, Entry>): Changes<Entry> {
  const set: Entry[] = [];
  const remove: number[] = [];
  for (const [id, entry] of desired) if (!isSameEntry(known.get(id), entry)) set.push(entry);
  for (const id of known.keys()) if (!desired.has(id)) remove.push(id);
  return { set, remove };
}

/** Compares two table entries deeply, treating an undefined field as absent. It runs for every entry at each change. */
function isSameEntry(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((element, index) => isSameEntry(element, b[index]));
  }
  const mine = a as Readonly<Record<string, unknown>>;
  const theirs = b as Readonly<Record<string, unknown>>;
  for (const field in mine) if (!isSameEntry(mine[field], theirs[field])) return false;
  for (const field in theirs) if (!(field in mine) && theirs[field] !== undefined) return false;
  return true;
}

/**
 * Splits changes into parts of at most `entriesPerMessageMax`. Removals come first, as a short id may be reassigned.
 */
export function parts<Entry>(changed: Changes<Entry>): Changes<Entry>[] {
  const slices: Changes<Entry>[] = [];
  for (let at = 0; at < changed.remove.length; at += entriesPerMessageMax) {
    slices.push({ set: [], remove: changed.remove.slice(at, at + entriesPerMessageMax) });
  }
  for (let at = 0; at < changed.set.length; at += entriesPerMessageMax) {
    slices.push({ set: changed.set.slice(at, at + entriesPerMessageMax), remove: [] });
  }
  return slices;
}
