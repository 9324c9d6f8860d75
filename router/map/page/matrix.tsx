/**
 * All pairs of hosts as a matrix, for meshes whose graph is too large to read. A row is a sender, a column a receiver,
 * and a cell's colour the state of the path as the sender reports it. The arrow keys move between cells, and a screen
 * reader reads each one.
 */
import { useComputed, useSignal, useSignalEffect } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import type { MapHostView } from "../../../api/mesh-map.ts";
import { Legend } from "./legend.tsx";
import { mesh } from "./live.ts";
import { byNickname, isAbout, pairId, type Tone, toneOfPath, tones, toneTexts } from "./mesh.ts";
import { PairText } from "./pair-text.tsx";
import { search } from "./place.ts";
import { colour, isDark } from "./theme.ts";

interface Cell {
  readonly row: number;
  readonly column: number;
}

/** Pixels: cells are as large as the window lets them be, between these. */
const cellMin = 1;
const cellMax = 28;
const labelsFrom = 11;
const labelWidthMax = 90;
const letterWidth = 6.5;

const steps: Readonly<Record<string, readonly [number, number]>> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
};

export function Matrix() {
  const canvas = useRef<HTMLCanvasElement>(null);
  const frame = useRef<HTMLDivElement>(null);
  const space = useSignal(0);
  const at = useSignal<Cell | undefined>(undefined);
  const hosts = useComputed(() =>
    [...(mesh.value?.hosts.values() ?? [])].filter((host) => isAbout(host, search.value)).toSorted(byNickname),
  );
  const sizes = useComputed(() => sizesOf(hosts.value, space.value));

  useEffect(() => {
    if (frame.current === null) return;
    const observer = new ResizeObserver(([entry]) => {
      space.value = Math.floor(entry?.contentRect.width ?? 0);
    });
    observer.observe(frame.current);
    return () => observer.disconnect();
  }, []);
  useSignalEffect(() => {
    void isDark.value;
    if (canvas.current !== null) draw(canvas.current, hosts.value, sizes.value);
  });

  const { size, margin } = sizes.value;
  const row = hosts.value[at.value?.row ?? -1];
  const column = hosts.value[at.value?.column ?? -1];
  const pair = row && column && mesh.value?.pairs.get(pairId(row.name, column.name));
  const cellAt = ({ offsetX, offsetY }: MouseEvent): Cell | undefined => {
    const [x, y] = [Math.floor((offsetX - margin) / size), Math.floor((offsetY - margin) / size)];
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
                left: `${margin + at.value.column * size}px`,
                top: `${margin + at.value.row * size}px`,
                width: `${size}px`,
                height: `${size}px`,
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
  if (row === undefined || column === undefined) return "Point at a cell to read about a pair.";
  return row === column ? row.nickname : `${row.nickname} and ${column.nickname}: ${toneTexts.idle}`;
}

/** The size of a cell, and the margin for the names, which are omitted if they would be too small to read. */
function sizesOf(hosts: readonly MapHostView[], space: number): { readonly size: number; readonly margin: number } {
  const number = Math.max(1, hosts.length);
  const longest = Math.max(0, ...hosts.map(({ nickname }) => nickname.length));
  const margin = Math.min(labelWidthMax, longest * letterWidth + 12);
  const roomy = Math.floor((space - margin) / number);
  if (roomy >= labelsFrom) return { size: Math.min(cellMax, roomy), margin };
  return { size: Math.max(cellMin, Math.floor(space / number)), margin: 0 };
}

function draw(
  canvas: HTMLCanvasElement,
  hosts: readonly MapHostView[],
  { size, margin }: ReturnType<typeof sizesOf>,
): void {
  const side = margin + size * hosts.length;
  const density = Math.min(2, devicePixelRatio);
  canvas.width = canvas.height = side * density;
  canvas.style.width = canvas.style.height = `${side}px`;
  const pen = canvas.getContext("2d");
  if (pen === null) return;
  pen.scale(density, density);
  const colours = Object.fromEntries(tones.map((tone) => [tone, colour(tone)])) as Readonly<Record<Tone, string>>;
  const gap = size > 3 ? 1 : 0;
  const columns = new Map(hosts.map(({ name }, index) => [name, index]));
  const fill = (row: number, column: number) =>
    pen.fillRect(margin + column * size, margin + row * size, size - gap, size - gap);
  pen.fillStyle = colour("line");
  if (gap > 0) for (const row of hosts.keys()) for (const column of hosts.keys()) fill(row, column);
  else pen.fillRect(0, 0, side, side);
  for (const [row, { paths, name }] of hosts.entries()) {
    for (const path of paths) {
      const column = columns.get(path.to);
      const tone = toneOfPath(path);
      if (column === undefined || path.to === name || tone === "idle") continue;
      pen.fillStyle = colours[tone];
      fill(row, column);
    }
    pen.fillStyle = colour("quiet");
    fill(row, row);
  }
  if (margin > 0) label(pen, hosts, size, margin);
}

function label(pen: CanvasRenderingContext2D, hosts: readonly MapHostView[], size: number, margin: number): void {
  pen.fillStyle = colour("text");
  pen.font = `11px ${getComputedStyle(document.body).fontFamily}`;
  pen.textBaseline = "middle";
  pen.textAlign = "right";
  for (const [index, { nickname }] of hosts.entries()) {
    const middle = margin + (index + 0.5) * size;
    pen.fillText(nickname, margin - 6, middle, margin - 8);
    pen.save();
    pen.translate(middle, margin - 6);
    pen.rotate(Math.PI / 2);
    pen.fillText(nickname, 0, 0, margin - 8);
    pen.restore();
  }
}
