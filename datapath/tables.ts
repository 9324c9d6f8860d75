/**
 * The tables of the datapath process: those that the overlay needs, those that the process has, and the difference as commands.
 * Pure; O(peers) for a change of the overlay.
 *
 * After a restart the process still forwards by the tables of the earlier router, while the new router's topology is incomplete.
 * So for `settleMs` the *inherited* tables are kept and only extended: hops and floods are joined, nothing is removed. Receivers
 * drop repeated floods. A host does not stop relaying before then either, because its peers learn that from new sessions.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Overlay } from "./datapath-types.ts";
import type { FloodEntry, PeerEntry, ToProcess } from "./process-messages.ts";

/** How long an inherited table is kept beside ours: the default restart window of the mesh. */
export const settleMs = 120_000;
/** The most alternative hops to one peer that are sent to the process. */
export const peerHopsMax = 8;
/** Entries in one message, so that a line stays below about 64 KiB. */
export const entriesPerMessageMax = 256;

export interface Tables {
  readonly shortId: number;
  readonly requireSealed: boolean;
  /** As in `configure`. */
  readonly relayKbits?: number | undefined;
  readonly peers: ReadonlyMap<number, PeerEntry>;
  /** By source. */
  readonly floods: ReadonlyMap<number, FloodEntry>;
}

export const emptyTables: Tables = { shortId: 0, requireSealed: true, peers: new Map(), floods: new Map() };

/**
 * The tables that the process should have. Peers whose short id is missing or collides are left out until it is
 * resolved.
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

/** Includes this host's id. */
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

/** `desired`, with whatever `inherited` has and `desired` lacks. */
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

/** Entries are JSON, a few fields deep; a field that is undefined is as good as none. Asked for every entry at each change. */
function isSameEntry(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((element, index) => isSameEntry(element, b[index]));
  }
  const [mine, theirs] = [a, b] as [Readonly<Record<string, unknown>>, Readonly<Record<string, unknown>>];
  for (const field in mine) if (!isSameEntry(mine[field], theirs[field])) return false;
  for (const field in theirs) if (!(field in mine) && theirs[field] !== undefined) return false;
  return true;
}

/** Slices of at most `entriesPerMessageMax`. Removals come first: a short id may have changed hands. */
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
