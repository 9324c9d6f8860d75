/** The table: a row's median of each figure, and its ratio to the kernel's VXLAN and to wireguard-go in the same rounds. */
import { type Figure, figures, type Reading } from "./measure.ts";
import type { Results } from "./rounds.ts";
import { nameBefore, type Row } from "./row.ts";
import { ratioOf, type Summary, summaryOf } from "./statistics.ts";

export interface FigureReport extends Summary {
  readonly toVxlan: number | null;
  readonly toWireguard: number | null;
  /** To the same row with the `weave` of `--against`. */
  readonly toBefore: number | null;
}

export interface RowReport {
  readonly name: string;
  readonly what: string;
  readonly trouble: string | null;
  readonly figures: Partial<Record<Figure, FigureReport>>;
}

export function rowReports(
  rows: readonly Pick<Row, "name" | "what">[],
  { readings, troubles }: Results,
): readonly RowReport[] {
  return rows.map(({ name, what }) => ({
    name,
    what,
    trouble: troubles.get(name) ?? null,
    figures: figuresOf(name, readings.get(name) ?? [], readings),
  }));
}

function figuresOf(
  name: string,
  own: readonly Reading[],
  all: Results["readings"],
): Partial<Record<Figure, FigureReport>> {
  const of = (readings: readonly Reading[] | undefined, figure: Figure) =>
    (readings ?? []).map((reading) => reading[figure]);
  const entries = (Object.keys(figures) as Figure[]).flatMap((figure) => {
    const values = of(own, figure);
    const summary = summaryOf(values.filter((value) => value !== undefined));
    if (summary === undefined) return [];
    const ratio = (to: string) => ratioOf(values, of(all.get(to), figure)) ?? null;
    const ratios = { toVxlan: ratio("vxlan"), toWireguard: ratio("wireguard-go"), toBefore: ratio(nameBefore(name)) };
    return [[figure, { ...summary, ...ratios }] as const];
  });
  return Object.fromEntries(entries);
}

const figuresIn = (reports: readonly RowReport[]) =>
  (Object.keys(figures) as Figure[]).filter((figure) => reports.some((report) => report.figures[figure] !== undefined));

/** All medians in one Markdown table, with a column for each network. */
export function mediansText(reports: readonly RowReport[]): string {
  const cell = (one: FigureReport | undefined) => (one === undefined ? "" : three(one.median));
  const head = ["", ...reports.map(({ name }) => name)];
  const body = figuresIn(reports).map((figure) => [
    figures[figure],
    ...reports.map((report) => cell(report.figures[figure])),
  ]);
  return [head, head.map(() => "---"), ...body].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** A Markdown table for each figure, with ranges and ratios. */
export function tableText(reports: readonly RowReport[]): string {
  const lines = figuresIn(reports).map((figure) => {
    const body = reports.flatMap(({ name, figures: own }) => {
      const one = own[figure];
      if (one === undefined) return [];
      const cells = [name, three(one.median), `${three(one.min)}–${three(one.max)}`];
      return [`| ${[...cells, ratio(one.toVxlan), ratio(one.toWireguard), ratio(one.toBefore)].join(" | ")} |`];
    });
    const head = [
      `| ${figures[figure]} | median | range | to vxlan | to wireguard-go | to before |`,
      "|---|---|---|---|---|---|",
    ];
    return [...head, ...body].join("\n");
  });
  const troubles = reports.flatMap(({ name, trouble }) => (trouble === null ? [] : [`${name}: ${trouble}`]));
  return [
    ...lines,
    ...(troubles.length === 0 ? [] : [`Not measured, or not in every round:\n${troubles.join("\n")}`]),
  ].join("\n\n");
}

const three = (value: number) => (value >= 100 || value === 0 ? value.toFixed(0) : value.toPrecision(3));
const ratio = (value: number | null) => (value === null ? "" : value.toFixed(2));
