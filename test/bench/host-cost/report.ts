/** The two tables of `--host-cost`: the speed with weave as a share of the speed without it, and the figures of both. */
import { header, markdown, three } from "../report.ts";
import { medianIntervalOf, summaryOf } from "../statistics.ts";
import { type Column, columns, type Pair } from "./exchange.ts";
import type { CostResult } from "./measure.ts";

type Rounds = readonly Pair<number>[];

const median = (values: readonly number[]) => summaryOf(values)?.median ?? Number.NaN;

function ratioText(rounds: Rounds): string {
  const ratios = rounds.map(({ without, withWeave }) => without / withWeave);
  const interval = medianIntervalOf(ratios)?.map((bound) => bound.toFixed(2));
  return `${median(ratios).toFixed(2)} (${interval?.join("–") ?? "too few rounds"})`;
}

function figuresText(rounds: Rounds, column: Column): string {
  const figure = (side: keyof Pair<number>) => three(columns[column].show(median(rounds.map((round) => round[side]))));
  return `${figure("without")} → ${figure("withWeave")}`;
}

export function hostCostText(results: readonly CostResult[], measured: readonly Column[]): string {
  const table = (titleOf: (column: Column) => string, cellOf: (rounds: Rounds, column: Column) => string) =>
    markdown([
      ...header(["", ...measured.map(titleOf)]),
      ...results.map(({ name, readings }) => [
        name,
        ...measured.map((column) => (readings[column] === undefined ? "" : cellOf(readings[column], column))),
      ]),
    ]);
  return [
    "Speed with weave, where 1 is the speed without it: the median of the rounds, and its 95 % confidence interval",
    table((column) => columns[column].what, ratioText),
    "Medians for one core that is both client and server: without weave → with weave",
    table((column) => `${columns[column].what}, ${columns[column].unit}`, figuresText),
    ...results.flatMap(({ name, problem }) => (problem === undefined ? [] : `${name} was not measured: ${problem}`)),
  ].join("\n\n");
}
