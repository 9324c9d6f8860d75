/** A bar for each minute, coloured by severity. Purely visual: the list below has the same information. */
import { useSignal, useSignalEffect } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import type { EventView } from "../../../api/mesh-map.ts";
import { colour, isDark } from "./theme.ts";

interface Hour {
  readonly events: readonly EventView[];
  /** Wall time in milliseconds: of the last bar's right edge. */
  readonly end: number;
  /** Later bars are drawn faint. */
  readonly until: number;
  readonly minutes: number;
}

const height = 96;
const minuteMs = 60_000;
/** From the back to the front: each bar covers the lower part of the one before. */
const layers = ["line", "sleeve", "lossy", "cut"] as const;

export function EventsChart(hour: Hour) {
  const frame = useRef<HTMLDivElement>(null);
  const plot = useSignal<uPlot | undefined>(undefined);
  useSignalEffect(() => {
    void isDark.value;
    const target = frame.current;
    if (target === null) return;
    const made = new uPlot(optionsOf(target.clientWidth), barsOf(hour), target);
    const observer = new ResizeObserver(() => made.setSize({ width: target.clientWidth, height }));
    observer.observe(target);
    plot.value = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  });
  useEffect(() => plot.value?.setData(barsOf(hour)), [hour.events, hour.end, hour.until]);
  return <div class="chart" ref={frame} aria-hidden="true" />;
}

function optionsOf(width: number): uPlot.Options {
  const bars = uPlot.paths.bars?.({ size: [0.8, 24] });
  const axis = { stroke: colour("quiet"), grid: { show: false }, ticks: { show: false }, font: "11px system-ui" };
  return {
    width,
    height,
    padding: [6, 0, 0, 0],
    legend: { show: false },
    cursor: { show: false },
    scales: {
      x: { range: (_, first, last) => [first - 30, last + 30] },
      y: { range: (_, __, most) => [0, Math.max(4, most)] },
    },
    axes: [
      { ...axis, size: 22, values: "{HH}:{mm}" },
      { ...axis, size: 30, space: 30 },
    ],
    series: [
      {},
      ...layers.map((layer) => ({
        fill: colour(layer),
        width: 0,
        points: { show: false },
        ...(bars && { paths: bars }),
      })),
    ],
  };
}

function barsOf({ events, end, until, minutes }: Hour): uPlot.AlignedData {
  const bars = layers.map(() => Array.from({ length: minutes }, () => 0));
  const add = (layer: number, minute: number) => {
    const bar = bars[layer];
    if (bar !== undefined) bar[minute] = (bar[minute] ?? 0) + 1;
  };
  for (const { time, level } of events) {
    const minute = minutes - 1 - Math.floor((end - time - 1) / minuteMs);
    if (minute < 0 || minute >= minutes) continue;
    add(0, minute);
    if (time >= until) continue;
    add(1, minute);
    if (level === "warn" || level === "error") add(2, minute);
    if (level === "error") add(3, minute);
  }
  const middles = Array.from({ length: minutes }, (_, minute) => (end - (minutes - minute - 0.5) * minuteMs) / 1_000);
  return [middles, ...bars];
}
