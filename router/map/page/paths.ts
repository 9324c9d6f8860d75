/** The path between two hosts, from the reports of both. Pure. */
import type { MapHostView, MapPathView } from "../../../api/mesh-map.ts";
import { formatMicros, formatShare } from "./format.ts";

/** The tones, worst first. A tone is the kind or the fault of a path, and has the same colour on the whole page. */
export const tones = ["cut", "lossy", "tcp", "relay", "plain", "direct", "idle"] as const;
export type Tone = (typeof tones)[number];

export const toneTexts: Readonly<Record<Tone, string>> = {
  cut: "unreachable",
  lossy: "lossy",
  tcp: "over TCP",
  relay: "relayed",
  plain: "unencrypted",
  direct: "direct",
  idle: "idle",
};

export interface Path extends MapPathView {
  readonly peer: MapHostView;
  /** The host that reported this path. */
  readonly reporter: MapHostView;
  readonly tone: Tone;
  /** The path's label, such as `direct, 14 ms` or `via vps`. */
  readonly text: string;
}

/**
 * The loss ratio from which a path counts as lossy. A healthy but busy link loses up to this much at times, and a
 * higher loss slows connections down.
 */
const lossyRatio = 0.01;

export function isDown({ downSince }: MapHostView): boolean {
  return downSince !== null;
}

/**
 * Maps the id of each host that is up to its paths, worst first. Of the two directions between a pair of hosts, only
 * the worse one is listed.
 */
export function pathsOf(hosts: readonly MapHostView[]): ReadonlyMap<string, readonly Path[]> {
  const up = new Map(hosts.filter((host) => !isDown(host)).map((host) => [host.id, host]));
  const all = [...up.values()].flatMap((host) =>
    host.paths.flatMap((path) => {
      const peer = up.get(path.to);
      if (peer === undefined || peer === host) return [];
      const seen = { ...path, reporter: host, tone: toneOf(path), text: textOf(path, up) };
      return [
        { ...seen, of: host.id, peer },
        { ...seen, of: peer.id, peer: host },
      ];
    }),
  );
  const byHost = Map.groupBy(all.toSorted(worstFirst), ({ of }) => of);
  const worstOfEach = (paths: readonly Path[]) =>
    [...Map.groupBy(paths, ({ peer }) => peer).values()].flatMap(([worst]) => worst ?? []);
  return new Map(Array.from(byHost, ([id, paths]) => [id, worstOfEach(paths)]));
}

function worstFirst(a: Path, b: Path): number {
  return tones.indexOf(a.tone) - tones.indexOf(b.tone) || inOrder(a.peer, b.peer);
}

/** Compares by name, with numbers in numeric order: h2 comes before h10. */
export function inOrder(a: { readonly name: string }, b: { readonly name: string }): number {
  return collator.compare(a.name, b.name);
}

const collator = new Intl.Collator("en", { numeric: true });

function toneOf({ path, loss, encrypted }: MapPathView): Tone {
  if (path === "none") return "cut";
  // For a relayed or TCP path, the missing direct path matters more than any packet loss.
  if (path === "relay" || path === "tcp") return path;
  if ((loss ?? 0) >= lossyRatio) return "lossy";
  if (path === "idle") return path;
  return encrypted ? "direct" : "plain";
}

function textOf(path: MapPathView, hosts: ReadonlyMap<string, MapHostView>): string {
  const tone = toneOf(path);
  const relay = hosts.get(path.via ?? "");
  if (tone === "lossy") return `${formatShare(path.loss ?? 0)} lost`;
  if (relay !== undefined) return `via ${relay.name}`;
  return path.rttMicros === null || tone === "cut" || tone === "idle"
    ? toneTexts[tone]
    : `${toneTexts[tone]}, ${formatMicros(path.rttMicros)}`;
}
