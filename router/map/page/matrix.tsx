/**
 * All pairs of hosts as a matrix. A row is a sender, a column a receiver,
 * and a cell's colour the state of the path as the sender reports it. The arrow keys move between cells, and a screen
 * reader reads each one.
 */
import { useComputed, useSignal, useSignalEffect } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { MapHostView } from "../../../api/mesh-map.ts";
import { formatRate } from "./format.ts";
import type { Size } from "./layout.ts";
import { Legend } from "./legend.tsx";
import { mesh } from "./live.ts";
import { isAbout, labelOf, type Mesh, pairId, type Tone, toneOfPath, tones, toneTexts } from "./mesh.ts";
import { PairText } from "./pair-text.tsx";
import { search } from "./place.ts";
import { useRoom } from "./room.ts";
import { colour, isDark } from "./theme.ts";

interface Cell {
  readonly row: number;
  readonly column: number;
}

/** The size of a cell, and the margins for the names. */
interface Grid extends Size {
  readonly left: number;
  readonly top: number;
  /** The cells are large enough for text. */
  readonly hasFigures: boolean;
}

/** Pixels. */
const cellMax: Size = { width: 220, height: 120 };
const figuresFrom: Size = { width: 56, height: 20 };
const labelsFrom = 11;
const labelWidthMax = 110;
const letterWidth = 7.5;
const padding = 16;

const steps: Readonly<Record<string, readonly [number, number]>> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
};

export function Matrix() {
  const canvas = useRef<HTMLCanvasElement>(null);
  const { frame, room } = useRoom();
  const at = useSignal<Cell | undefined>(undefined);
  const hosts = useComputed(() =>
    [...(mesh.value?.hosts.values() ?? [])].filter((host) => isAbout(host, search.value)),
  );
  const grid = useComputed(() => gridOf(hosts.value, room.value ?? cellMax));

  useSignalEffect(() => {
    void isDark.value;
    if (canvas.current !== null && mesh.value) draw(canvas.current, mesh.value, hosts.value, grid.value);
  });

  const { width, height, left, top } = grid.value;
  const row = hosts.value[at.value?.row ?? -1];
  const column = hosts.value[at.value?.column ?? -1];
  const pair = row && column && mesh.value?.pairs.get(pairId(row.id, column.id));
  const cellAt = ({ offsetX, offsetY }: MouseEvent): Cell | undefined => {
    const [x, y] = [Math.floor((offsetX - left) / width), Math.floor((offsetY - top) / height)];
    return x >= 0 && y >= 0 && hosts.value[x] && hosts.value[y] ? { row: y, column: x } : undefined;
  };
  const point = (event: MouseEvent) => {
    at.value = cellAt(event);
  };
  const go = (event: KeyboardEvent) => {
    const step = steps[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const last = hosts.value.length - 1;
    const moved = (from: number, by: number) => Math.min(last, Math.max(0, from + by));
    const from = at.value ?? { row: 0, column: 0 };
    at.value = { row: moved(from.row, step[0]), column: moved(from.column, step[1]) };
  };
  return (
    <section class="matrix" aria-label="Matrix">
      <div class="scroll" ref={frame}>
        <div class="sheet">
          {/* biome-ignore lint/a11y/noInteractiveElementToNoninteractiveRole: it is one that takes keys */}
          <canvas
            ref={canvas}
            tabIndex={0}
            role="application"
            aria-label="Pairs of hosts; arrow keys go from one to the next"
            onKeyDown={go}
            onPointerMove={point}
            onClick={point}
          />
          {at.value && (
            <div
              class="cursor"
              style={{
                left: `${left + at.value.column * width}px`,
                top: `${top + at.value.row * height}px`,
                width: `${width}px`,
                height: `${height}px`,
              }}
            />
          )}
        </div>
      </div>
      <div class="reading" aria-live="polite">
        {pair ? <PairText pair={pair} /> : <p>{readingOf(row, column)}</p>}
      </div>
      <Legend />
    </section>
  );
}

function readingOf(row: MapHostView | undefined, column: MapHostView | undefined): string {
  if (row === undefined || column === undefined)
    return "Round trip and traffic from the host of each row to the host of each column. Point at a cell for details.";
  return row === column ? row.name : `${row.name} and ${column.name}: ${toneTexts.idle}`;
}

/** Fills the room. Names and figures are omitted if they would be too small to read. */
function gridOf(hosts: readonly MapHostView[], room: Size): Grid {
  const cellsBeside = (left: number, top: number) => {
    const share = (length: number) => Math.max(1, Math.floor((length - 2 * padding) / Math.max(1, hosts.length)));
    const [width, height] = [share(room.width - left), share(room.height - top)];
    return {
      left,
      top,
      width: Math.min(cellMax.width, width),
      height: Math.min(cellMax.height, height),
      hasFigures: false,
    };
  };
  const margin = Math.min(labelWidthMax, Math.max(0, ...hosts.map(({ name }) => name.length)) * letterWidth + 12);
  const large = cellsBeside(margin, 26);
  if (large.width >= figuresFrom.width && large.height >= figuresFrom.height) return { ...large, hasFigures: true };
  const named = cellsBeside(margin, margin);
  return Math.min(named.width, named.height) >= labelsFrom ? named : cellsBeside(0, 0);
}

function draw(canvas: HTMLCanvasElement, known: Mesh, hosts: readonly MapHostView[], grid: Grid): void {
  const { left, top, width, height, hasFigures } = grid;
  const pen = penOf(canvas, { width: left + width * hosts.length, height: top + height * hosts.length });
  const colours = Object.fromEntries(tones.map((tone) => [tone, colour(tone)])) as Readonly<Record<Tone, string>>;
  const gap = Math.min(4, Math.floor(Math.min(width, height) / 8));
  const columns = new Map(hosts.map(({ id }, index) => [id, index]));
  for (const [row, { paths, state }] of hosts.entries())
    for (const path of state === "away" ? [] : paths) {
      const column = columns.get(path.to);
      if (column === undefined) continue;
      const [x, y, tone] = [left + column * width, top + row * height, toneOfPath(path)];
      pen.fillStyle = colours[tone];
      pen.globalAlpha = hasFigures || tone === "idle" ? 0.13 : 1;
      pen.fillRect(x, y, width - gap, height - gap);
      pen.globalAlpha = 1;
      if (!hasFigures) continue;
      const lines = [labelOf(path, known), formatRate(path.bytesOutPerSecond)].slice(0, height < 44 ? 1 : 2);
      for (const [at, line] of lines.entries())
        pen.fillText(line, x + (width - gap) / 2, y + (height - gap) / 2 + 9 * (2 * at + 1 - lines.length), width - 8);
    }
  if (left > 0) label(pen, hosts, grid);
}

function penOf(canvas: HTMLCanvasElement, { width, height }: Size): CanvasRenderingContext2D {
  const density = Math.min(2, devicePixelRatio);
  Object.assign(canvas, { width: width * density, height: height * density });
  Object.assign(canvas.style, { width: `${width}px`, height: `${height}px` });
  const pen = canvas.getContext("2d") as CanvasRenderingContext2D;
  pen.scale(density, density);
  pen.font = `500 13px ${getComputedStyle(document.body).fontFamily}`;
  pen.textBaseline = "middle";
  pen.textAlign = "center";
  return pen;
}

function label(pen: CanvasRenderingContext2D, hosts: readonly MapHostView[], grid: Grid): void {
  const { left, top, width, height, hasFigures } = grid;
  pen.fillStyle = colour("text");
  pen.textAlign = "right";
  for (const [index, { name }] of hosts.entries()) {
    pen.fillText(name, left - 8, top + (index + 0.5) * height, left - 10);
    pen.save();
    pen.translate(left + (index + 0.5) * width, top - 12);
    if (hasFigures) pen.textAlign = "center";
    else pen.rotate(Math.PI / 2);
    pen.fillText(name, 0, 0, (hasFigures ? width : top) - 12);
    pen.restore();
  }
}
