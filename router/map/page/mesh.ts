/**
 * Converts `GET /v1/map` for the page: pairs of hosts with both ends' reports of the path between them, and problems
 * that need attention. Pure.
 */
import type { RouteView } from "../../../api/announced-routes.ts";
import type { MembersView } from "../../../api/members.ts";
import type { MapContainerView, MapHostView, MapPathView, MapView } from "../../../api/mesh-map.ts";
import type { NetworkView } from "../../../api/networks.ts";
import { formatMicros, formatShare } from "./format.ts";

/** How a path between two hosts is drawn: by its kind, or by its fault. */
export const tones = ["cut", "lossy", "tcp", "relay", "plain", "direct", "idle"] as const;
export type Tone = (typeof tones)[number];

export const toneTexts: Readonly<Record<Tone, string>> = {
  cut: "unreachable",
  lossy: "loses packets",
  tcp: "slow, UDP is blocked",
  relay: "relayed",
  plain: "unencrypted, direct",
  direct: "encrypted, direct",
  idle: "idle",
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

/** The router's answers. */
interface Answers {
  readonly view: MapView;
  readonly members: MembersView;
  readonly networks: readonly NetworkView[];
  readonly routes: readonly RouteView[];
}

export interface Mesh extends Answers {
  readonly admins: ReadonlySet<string>;
  /** Admins first, then by name. */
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

export function meshOf(answers: Answers): Mesh {
  const admins = new Set(answers.members.members.filter(({ state }) => state === "admin").map(({ id }) => id));
  const rank = ({ id }: MapHostView) => (admins.has(id) ? 0 : 1);
  const ordered = answers.view.hosts.toSorted((one, other) => rank(one) - rank(other) || byName(one, other));
  const hosts = new Map(ordered.map((host) => [host.id, host]));
  const pairs = pairsOf(hosts);
  return { ...answers, admins, hosts, pairs, troubles: troublesOf(answers, pairs) };
}

export function routesOf({ routes }: Mesh, { id }: MapHostView): readonly RouteView[] {
  return routes.filter(({ host }) => host.id === id);
}

export function containerTitle({ id, name, names }: MapContainerView): string {
  return name ?? names[0]?.split(".")[0] ?? id.slice(0, 12);
}

/** Cuts ids and keys to the 12 digits that Docker shows. */
export function withShortIds(text: string): string {
  return text.replace(/\b([0-9a-f]{12})[0-9a-f]{52}\b/g, "$1");
}

export function pairId(one: string, other: string): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}

/** A host's display name. */
export function titleOf(hosts: Mesh["hosts"], name: string): string {
  return hosts.get(name)?.name || name;
}

/** Is `words` part of anything that the host or its containers are called? Letters' case does not count. */
export function isAbout(host: MapHostView, words: string): boolean {
  const wanted = words.trim().toLowerCase();
  const texts = [host.id, host.name, host.underlay ?? "", host.address ?? ""];
  for (const container of host.containers)
    texts.push(container.id, container.name ?? "", ...container.addresses, ...container.names, ...container.networks);
  return texts.some((text) => text.toLowerCase().includes(wanted));
}

/** h2 before h10. */
export function byName(one: MapHostView, other: MapHostView): number {
  return one.name.localeCompare(other.name, "en", { numeric: true });
}

function pairsOf(hosts: Mesh["hosts"]): ReadonlyMap<string, Pair> {
  const ways = new Map<string, { there?: MapPathView; back?: MapPathView }>();
  const wayOf = (id: string) => ways.get(id) ?? ways.set(id, {}).get(id);
  for (const { id, paths, connections } of hosts.values()) {
    for (const path of paths)
      Object.assign(wayOf(pairId(id, path.to)) ?? {}, { [id < path.to ? "there" : "back"]: path });
    for (const other of connections) wayOf(pairId(id, other));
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
  return tones.find((tone) => tone === path) ?? (way.encrypted ? "direct" : "plain");
}

export function isHealthy(tone: Tone): boolean {
  return tone === "direct" || tone === "plain" || tone === "idle";
}

/** The most important fact of a path, in a word or two. */
export function labelOf(path: MapPathView, { hosts }: Mesh): string {
  const tone = toneOfPath(path);
  if (tone === "lossy") return `${formatShare(path.loss)} lost`;
  if (tone === "relay" && path.via !== null) return `via ${titleOf(hosts, path.via)}`;
  if (tone === "tcp") return "over TCP";
  return tone === "direct" || tone === "plain" ? formatMicros(path.rttMicros) : toneTexts[tone];
}

/** Null for a relay and for TCP, because probes measure only the direct path over UDP. */
export function lossOf({ path, loss }: MapPathView): number | null {
  return path === "relay" || path === "tcp" ? null : loss;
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

function troublesOf({ view, routes }: Answers, pairs: Mesh["pairs"]): readonly Trouble[] {
  const troubles: Trouble[] = [];
  const add = (host: string, text: string, isGrave: boolean) =>
    void troubles.push({ host, text: withShortIds(text), isGrave });
  for (const { id, name, state } of view.hosts) {
    if (state === "away") add(id, `${name} is unreachable`, true);
    if (state === "stale") add(id, `${name}: its router is away, its containers still answer`, true);
  }
  for (const { a, b, there, back, tone } of pairs.values()) {
    if (a.state === "away" || b.state === "away") continue;
    const [first, second] = [a, b].toSorted(byName) as [MapHostView, MapHostView];
    const names = `${first.name} – ${second.name}`;
    if (tone === "cut") add(first.id, `${names}: unreachable`, true);
    const losses = [there, back].map((way) => (way === undefined ? 0 : (lossOf(way) ?? 0)));
    if (tone === "lossy") add(first.id, `${names}: ${formatShare(Math.max(...losses))} lost`, true);
    if (tone === "tcp") add(first.id, `${names}: ${toneTexts.tcp}`, false);
  }
  for (const { network, host, state } of routes)
    if (state === "unapproved") add(host.id, `The route to ${network} needs an admin's approval`, false);
  for (const host of view.hosts) for (const warning of host.warnings) add(host.id, `${host.name}: ${warning}`, false);
  return troubles.toSorted((one, other) => Number(other.isGrave) - Number(one.isGrave));
}
