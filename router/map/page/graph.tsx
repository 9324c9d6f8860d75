/** The mesh as a graph: a card for each host, or a dot in a large mesh, and a line for each pair. */
import { type Signal, useSignal } from "@preact/signals";
import { useMemo } from "preact/hooks";
import type { MapHostView } from "../../../api/mesh-map.ts";
import { cardSize, HostCard } from "./host-card.tsx";
import { along, type Box, byForces, inRing, type Layout, type Size } from "./layout.ts";
import { Legend } from "./legend.tsx";
import { mesh as liveMesh } from "./live.ts";
import { isAbout, isHealthy, labelOf, type Mesh, type Pair, toneOfPath } from "./mesh.ts";
import { PairText } from "./pair-text.tsx";
import { open, search, selected } from "./place.ts";
import { useRoom } from "./room.ts";

/** Hosts of a larger mesh are dots. */
const cardsMax = 12;
/** With more pairs, healthy ones have no label. */
const labelsMax = 10;
/** With more pairs, healthy ones without traffic have no line. */
const linesMax = 200;
const scaleMax = 1.2;
const zoomStep = 1.5;

/** The line under the pointer, and the pointer's place in the window. */
interface Pointed {
  readonly pair: string;
  readonly x: number;
  readonly y: number;
}

export function Graph({ mesh }: { readonly mesh: Mesh }) {
  const { frame, room } = useRoom();
  const pointed = useSignal<Pointed | undefined>(undefined);
  const zoom = useSignal(0);
  return (
    <section class="graph" aria-label="Graph">
      <div ref={frame} class="board">
        {room.value && <Drawing mesh={mesh} room={room.value} zoom={zoomStep ** zoom.value} pointed={pointed} />}
      </div>
      <Tip pointed={pointed} />
      <Legend>
        <button type="button" aria-label="Zoom out" disabled={zoom.value === 0} onClick={() => zoom.value--}>
          −
        </button>
        <button type="button" aria-label="Zoom in" disabled={zoom.value === 6} onClick={() => zoom.value++}>
          +
        </button>
      </Legend>
    </section>
  );
}

interface DrawingProps {
  readonly mesh: Mesh;
  readonly room: Size;
  /** 1: the whole mesh is visible. */
  readonly zoom: number;
  readonly pointed: Signal<Pointed | undefined>;
}

function Drawing({ mesh, room, zoom, pointed }: DrawingProps) {
  const hosts = [...mesh.hosts.values()];
  const pairs = drawnPairs(mesh);
  const hasCards = hosts.length <= cardsMax;
  // Dots keep their places until hosts come or go.
  const dots = useMemo(() => (hasCards ? undefined : dotsOf(hosts, pairs)), [[...mesh.hosts.keys()].join()]);
  const { width, height, boxes } =
    dots ??
    inRing(
      hosts.map((host) => cardSize(host, mesh)),
      room,
    );
  const scale = zoom * Math.min(scaleMax, room.width / width, room.height / height);
  const boxOf = (host: MapHostView) => boxes[hosts.indexOf(host)] as Box;
  const found = new Set(hosts.filter((host) => isAbout(host, search.value)));
  const isLit = ({ a, b }: Pair) => [a, b].some((host) => found.has(host) && (selected.value ?? host.id) === host.id);
  const labelled = pairs.filter(
    (pair) => hasCards && isLit(pair) && (pairs.length <= labelsMax || !isHealthy(pair.tone)),
  );
  return (
    <div class="extent" style={{ width: `${width * scale}px`, height: `${height * scale}px` }}>
      <div class="drawing" style={{ transform: `scale(${scale})` }}>
        <svg width={width} height={height} aria-hidden="true">
          {pairs.map((pair) => (
            <Line
              key={pair.id}
              pair={pair}
              ends={[boxOf(pair.a), boxOf(pair.b)]}
              isFaded={!isLit(pair)}
              pointed={pointed}
            />
          ))}
          {!hasCards &&
            hosts.map((host) => <Dot key={host.id} host={host} box={boxOf(host)} isFaded={!found.has(host)} />)}
        </svg>
        {labelled.map((pair) => (
          <Label key={pair.id} pair={pair} mesh={mesh} boxes={boxes} />
        ))}
        {hasCards &&
          hosts.map((host) => (
            <HostCard key={host.id} host={host} mesh={mesh} box={boxOf(host)} isFaded={!found.has(host)} />
          ))}
      </div>
    </div>
  );
}

function drawnPairs({ pairs }: Mesh): readonly Pair[] {
  return [...pairs.values()]
    .filter(({ a, b }) => a.state !== "away" && b.state !== "away")
    .filter(({ tone, bytesPerSecond }) => pairs.size <= linesMax || !isHealthy(tone) || (bytesPerSecond ?? 0) > 0);
}

function dotsOf(hosts: readonly MapHostView[], pairs: readonly Pair[]): Layout {
  return byForces(
    hosts.length,
    pairs.map(({ a, b }) => [hosts.indexOf(a), hosts.indexOf(b)]),
  );
}

interface LineProps extends Pick<DrawingProps, "pointed"> {
  readonly pair: Pair;
  readonly ends: readonly [Box, Box];
  readonly isFaded: boolean;
}

function Line({ pair, ends: [from, to], isFaded, pointed }: LineProps) {
  const path = `M${from.x} ${from.y}L${to.x} ${to.y}`;
  // By the traffic's order of magnitude, from a kilobyte a second on.
  const width = 1.5 + Math.min(4, Math.max(0, Math.round(Math.log10(pair.bytesPerSecond || 1) - 3) / 2));
  return (
    <g
      data-faded={isFaded}
      onPointerEnter={({ clientX: x, clientY: y }) => {
        pointed.value = { pair: pair.id, x, y };
      }}
      onPointerLeave={() => {
        pointed.value = undefined;
      }}
    >
      <path d={path} class={`stroke ${pair.tone}`} stroke-width={width} />
      <path d={path} stroke-width="16" pointer-events="stroke" />
    </g>
  );
}

function Label({ pair, mesh, boxes }: { readonly pair: Pair; readonly mesh: Mesh; readonly boxes: readonly Box[] }) {
  const path = [pair.there, pair.back].find((one) => one && toneOfPath(one) === pair.tone);
  if (path === undefined || pair.tone === "idle") return null;
  const places = [pair.a, pair.b].map(({ id }) => [...mesh.hosts.keys()].indexOf(id));
  const [first, second] = [Math.min(...places), Math.max(...places)];
  // The lines between opposite hosts cross in the middle.
  const isOpposite = boxes.length > 2 && 2 * (second - first) === boxes.length;
  const { x, y } = along(boxes[first] as Box, boxes[second] as Box, isOpposite ? 0.22 : 0.5);
  return (
    <span class={`label ${pair.tone}`} style={{ left: `${x}px`, top: `${y}px` }}>
      {labelOf(path, mesh)}
    </span>
  );
}

/** With a keyboard, the list of hosts opens the same page. */
function Dot({
  host,
  box: { x, y },
  isFaded,
}: {
  readonly host: MapHostView;
  readonly box: Box;
  readonly isFaded: boolean;
}) {
  return (
    <g class={`spot ${host.state}`} data-faded={isFaded} onPointerUp={() => open(host.id)}>
      <circle cx={x} cy={y} r="7" />
      <text x={x} y={y + 20}>
        {host.name}
      </text>
    </g>
  );
}

/** Beside the pointer, and inside the window. */
function Tip({ pointed }: Pick<DrawingProps, "pointed">) {
  const { pair: id = "", x = 0, y = 0 } = pointed.value ?? {};
  const pair = liveMesh.value?.pairs.get(id);
  if (pair === undefined) return null;
  const place = {
    ...(x < innerWidth / 2 ? { left: `${x + 14}px` } : { right: `${innerWidth - x + 14}px` }),
    ...(y < innerHeight / 2 ? { top: `${y + 14}px` } : { bottom: `${innerHeight - y + 14}px` }),
  };
  return (
    <div class="tip" role="tooltip" style={place}>
      <PairText pair={pair} />
    </div>
  );
}
