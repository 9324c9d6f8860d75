/** The table: a row's median of each figure, and its ratio to the kernel's VXLAN and to wireguard-go in the same rounds. */
import { type Figure, figures } from "./measure.ts";
import type { Results } from "./rounds.ts";
import { nameBefore } from "./row.ts";
import { ratioOf, summaryOf } from "./statistics.ts";

export const header = (cells: readonly string[]) => [cells, cells.map(() => "---")];
export const markdown = (rows: readonly (readonly string[])[]) =>
  rows.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
export const three = (value: number) => (value >= 100 || value === 0 ? value.toFixed(0) : value.toPrecision(3));

/** A Markdown table for each figure, with ranges and ratios. Then all medians in one table, with a column for each row. */
export function reportText({ readings, problems }: Results): string {
  const names = [...readings.keys()];
  const valuesOf = (name: string, figure: Figure) => (readings.get(name) ?? []).map((reading) => reading[figure]);
  const summary = (name: string, figure: Figure) =>
    summaryOf(valuesOf(name, figure).filter((one) => one !== undefined));
  const taken = (Object.keys(figures) as Figure[]).filter((figure) => names.some((name) => summary(name, figure)));
  const tables = taken.map((figure) => {
    const body = names.flatMap((name) => {
      const own = summary(name, figure);
      if (own === undefined) return [];
      const ratio = (to: string) => ratioOf(valuesOf(name, figure), valuesOf(to, figure))?.toFixed(2) ?? "";
      const ratios = ["vxlan", "wireguard-go", nameBefore(name)].map(ratio);
      return [[name, three(own.median), `${three(own.min)}–${three(own.max)}`, ...ratios]];
    });
    return [...header([figures[figure], "median", "range", "to vxlan", "to wireguard-go", "to before"]), ...body];
  });
  const medians = taken.map((figure) => [
    figures[figure],
    ...names.map((name) => summary(name, figure)).map((own) => (own === undefined ? "" : three(own.median))),
  ]);
  const failures = Array.from(
    problems,
    ([name, problem]) => `${name} was not measured, or not in every round: ${problem}`,
  );
  return [...tables.map(markdown), markdown([...header(["", ...names]), ...medians]), ...failures].join("\n\n");
}
