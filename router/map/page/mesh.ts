/**
 * Converts `GET /v1/map` for the page: pairs of hosts with both ends' reports of the path between them, and problems
 * that need attention. Pure.
 */
import type { MapHostView, MapPathView, MapRingPartView, MapView } from "../../../api/mesh-map.ts";
import { formatShare } from "./format.ts";

/** How a path between two hosts is drawn: by its kind, or by its fault. */
export const tones = ["cut", "lossy", "relay", "sleeve", "fast", "idle"] as const;
export type Tone = (typeof tones)[number];

export const toneTexts: Readonly<Record<Tone, string>> = {
  cut: "no way",
  lossy: "loses packets",
  relay: "over a relay",
  sleeve: "direct, by the sleeve",
  fast: "direct, by the kernel",
  idle: "no traffic lately",
};

export interface Pair {
  readonly id: string;
  /** The host with the smaller name. */
  readonly a: MapHostView;
  readonly b: MapHostView;
  /** From `a` to `b`, as `a` reports it. */
  readonly there: MapPathView | undefined;
  readonly back: MapPathView | undefined;
  readonly tone: Tone;
  /** Both ways; null when neither end counts. */
  readonly bytesPerSecond: number | null;
}

export interface Mesh {
  readonly view: MapView;
  readonly hosts: ReadonlyMap<string, MapHostView>;
  readonly pairs: ReadonlyMap<string, Pair>;
  readonly troubles: readonly Trouble[];
}

export interface Trouble {
  /** The host whose page has the details. */
  readonly host: string;
  readonly text: string;
  readonly isGrave: boolean;
}

/** A busy link loses this much now and then; more slows every connection. */
const lossFelt = 0.01;

export function meshOf(view: MapView): Mesh {
  const hosts = new Map(view.hosts.map((host) => [host.name, host]));
  const pairs = pairsOf(hosts);
  return { view, hosts, pairs, troubles: troublesOf(view, hosts, pairs) };
}

export function pairId(one: string, other: string): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}

/** A host's display name. */
export function titleOf(hosts: Mesh["hosts"], name: string): string {
  return hosts.get(name)?.nickname || name;
}

/** Is `words` part of anything that the host or its containers are called? Letters' case does not count. */
export function isAbout(host: MapHostView, words: string): boolean {
  const wanted = words.trim().toLowerCase();
  const texts = [host.name, host.nickname, host.underlay ?? ""];
  for (const container of host.containers)
    texts.push(container.id, container.name ?? "", ...container.addresses, ...container.names);
  return texts.some((text) => text.toLowerCase().includes(wanted));
}

/** h2 before h10. */
export function byNickname(one: MapHostView, other: MapHostView): number {
  return one.nickname.localeCompare(other.nickname, "en", { numeric: true });
}

function pairsOf(hosts: Mesh["hosts"]): ReadonlyMap<string, Pair> {
  const ways = new Map<string, { there?: MapPathView; back?: MapPathView }>();
  const wayOf = (id: string) => ways.get(id) ?? ways.set(id, {}).get(id);
  for (const { name, paths, connections } of hosts.values()) {
    for (const path of paths)
      Object.assign(wayOf(pairId(name, path.to)) ?? {}, { [name < path.to ? "there" : "back"]: path });
    for (const other of connections) wayOf(pairId(name, other));
  }
  const pairs = new Map<string, Pair>();
  for (const [id, { there, back }] of ways) {
    const [a, b] = id.split(" ").map((name) => hosts.get(name));
    if (a === undefined || b === undefined || a === b) continue;
    pairs.set(id, { id, a, b, there, back, tone: toneOf(there, back), bytesPerSecond: rateOf(there, back) });
  }
  return pairs;
}

/** The worse of both directions decides. */
function toneOf(there: MapPathView | undefined, back: MapPathView | undefined): Tone {
  const found = [there, back].flatMap((path) => (path === undefined ? [] : toneOfPath(path)));
  return tones.find((tone) => found.includes(tone)) ?? "idle";
}

export function toneOfPath(way: MapPathView): Tone {
  const { path } = way;
  if (path === "none") return "cut";
  if ((lossOf(way) ?? 0) >= lossFelt) return "lossy";
  return tones.find((tone) => tone === path) ?? "sleeve";
}

/** Null for a relayed path, because probes measure only the direct path. */
export function lossOf({ path, loss }: MapPathView): number | null {
  return path === "relay" ? null : loss;
}

/** Each end counts both directions, so use the higher rate. */
function rateOf(there: MapPathView | undefined, back: MapPathView | undefined): number | null {
  const rates = [there, back].flatMap((path) =>
    path === undefined || path.bytesInPerSecond === null || path.bytesOutPerSecond === null
      ? []
      : path.bytesInPerSecond + path.bytesOutPerSecond,
  );
  return rates.length === 0 ? null : Math.max(...rates);
}

function troublesOf(view: MapView, hosts: Mesh["hosts"], pairs: Mesh["pairs"]): readonly Trouble[] {
  const troubles: Trouble[] = [];
  const add = (host: string, text: string, isGrave: boolean) => void troubles.push({ host, text, isGrave });
  for (const { name, nickname, state } of view.hosts) {
    if (state === "away") add(name, `${nickname} is away`, true);
    if (state === "stale") add(name, `${nickname}: its router is away, its containers still answer`, true);
  }
  for (const { a, b, there, back, tone } of pairs.values()) {
    if (a.state === "away" || b.state === "away") continue;
    const [first, second] = [a, b].toSorted(byNickname) as [MapHostView, MapHostView];
    const names = `${first.nickname} – ${second.nickname}`;
    const via = there?.via ?? back?.via;
    if (tone === "cut") add(first.name, `${names}: no way`, true);
    const losses = [there, back].map((way) => (way === undefined ? 0 : (lossOf(way) ?? 0)));
    if (tone === "lossy") add(first.name, `${names}: ${formatShare(Math.max(...losses))} lost`, true);
    if (tone === "relay") add(first.name, `${names}: over ${via ? titleOf(hosts, via) : "a relay"}`, false);
  }
  for (const part of view.ring?.parts ?? [])
    if (part.disputed) add(part.owner, `${rangeOf(part)} is disputed: no host assigns its addresses`, true);
  for (const host of view.hosts)
    for (const warning of host.warnings) add(host.name, `${host.nickname}: ${warning}`, false);
  return troubles.toSorted((one, other) => Number(other.isGrave) - Number(one.isGrave));
}

export function rangeOf({ first, last }: MapRingPartView): string {
  return first === last ? first : `${first} – ${last}`;
}
