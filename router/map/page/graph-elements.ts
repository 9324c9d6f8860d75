/**
 * The elements of the graph: a box for each host with its containers inside, or a dot in a large mesh; a line for each
 * pair, or two for a relayed pair, drawn beside the existing lines. Pure.
 */
import type { MapContainerView, MapHostView } from "../../../api/mesh-map.ts";
import { count } from "./format.ts";
import { byNickname, type Mesh, type Pair, toneOfPath } from "./mesh.ts";

export interface GraphNode {
  readonly data: { readonly id: string; readonly label: string; readonly parent?: string; readonly size: number };
  readonly classes: string;
}

export interface GraphEdge {
  readonly data: {
    readonly id: string;
    readonly source: string;
    readonly target: string;
    readonly pair: string;
    readonly width: number;
  };
  readonly classes: string;
}

export const lineChoices = ["all", "busy", "trouble"] as const;
export type LineChoice = (typeof lineChoices)[number];

/** Hosts of a larger mesh are dots without containers. */
const boxedMax = 30;
const containersShown = 8;
const letterWidth = 6.7;

export function isBoxed(mesh: Mesh): boolean {
  return mesh.hosts.size <= boxedMax;
}

export function nodesOf(mesh: Mesh): readonly GraphNode[] {
  return [...mesh.hosts.values()].toSorted(byNickname).flatMap((host) => {
    const classes = `host ${host.state} ${isBoxed(mesh) ? "box" : "dot"}`;
    const size = 10 + Math.min(20, 2 * Math.sqrt(host.containers.length + host.more.containers));
    const node = { data: { id: host.name, label: host.nickname || host.name, size }, classes };
    return isBoxed(mesh) ? [node, ...rowsOf(host)] : [node];
  });
}

function rowsOf(host: MapHostView): readonly GraphNode[] {
  const shown = host.containers.slice(0, containersShown);
  const missing = host.containers.length + host.more.containers - shown.length;
  // Two columns, by a font whose letters are all as wide.
  const columns = shown.map(columnsOf);
  const [first, second] = [0, 1].map((column) => Math.max(0, ...columns.map((texts) => (texts[column] ?? "").length)));
  const texts = shown.map(({ id }, index): readonly [string, string] => {
    const [name = "", address = ""] = columns[index] ?? [];
    return [id, `${name.padEnd(first ?? 0)}  ${address.padEnd(second ?? 0)}`];
  });
  if (missing > 0) texts.push(["", `and ${count(missing, "container")} more`]);
  if (texts.length === 0) texts.push(["", host.describedMs === null ? "not described" : "no containers"]);
  const size = letterWidth * Math.max(...texts.map(([, text]) => text.length)) + 12;
  return texts.map(([id, label]) => ({
    data: { id: `${host.name}/${id}`, parent: host.name, label, size },
    classes: id === "" ? "row quiet" : "row",
  }));
}

function columnsOf({ id, name, names, addresses }: MapContainerView): readonly string[] {
  const called = name ?? names[0]?.split(".")[0] ?? id.slice(0, 12);
  return [called.length > 20 ? `${called.slice(0, 19)}…` : called, addresses[0] ?? ""];
}

export function edgesOf(mesh: Mesh, choice: LineChoice): readonly GraphEdge[] {
  return [...mesh.pairs.values()].filter((pair) => isDrawn(pair, choice)).flatMap((pair) => linesOf(pair, mesh.hosts));
}

function isDrawn({ a, b, tone, bytesPerSecond }: Pair, choice: LineChoice): boolean {
  if (a.state === "away" || b.state === "away") return false;
  const isInTrouble = tone === "cut" || tone === "lossy" || tone === "relay";
  if (choice === "all" || isInTrouble) return true;
  return choice === "busy" && (bytesPerSecond ?? 0) > 0;
}

function linesOf(pair: Pair, hosts: Mesh["hosts"]): readonly GraphEdge[] {
  const { id, a, b, there, back, tone } = pair;
  const width = widthOf(pair.bytesPerSecond);
  const line = (key: string, source: string, target: string, classes: string): GraphEdge => ({
    data: { id: key, source, target, pair: id, width: tone === "relay" ? Math.max(2, width) : width },
    classes,
  });
  const vias = [there, back].flatMap((path) => (path?.path === "relay" && path.via !== null ? path.via : []));
  const relays = new Set(vias.filter((via) => hosts.has(via)));
  if (relays.size === 0) return [line(id, a.name, b.name, tone)];
  const legs = [...relays].flatMap((relay) => [
    line(`${id} ${relay} 1`, a.name, relay, "relay leg"),
    line(`${id} ${relay} 2`, relay, b.name, "relay leg"),
  ]);
  const direct = [there, back].find((path) => path !== undefined && path.path !== "relay");
  return direct === undefined ? legs : [...legs, line(id, a.name, b.name, toneOfPath(direct))];
}

/** Pixels, by the traffic's order of magnitude: 1 up to a kilobyte a second, 8 from a gigabyte on. */
function widthOf(bytesPerSecond: number | null): number {
  return 1 + Math.min(7, Math.max(0, Math.round(1.15 * (Math.log10(Math.max(1, bytesPerSecond ?? 0)) - 3))));
}
