/** Plays a situation with two versions of weave in turn, and prints their figures side by side. */
import { say } from "../progress.ts";
import { header, markdown, three } from "../report.ts";
import { ratioOf, summaryOf } from "../statistics.ts";
import type { Reading, Situation } from "./situation.ts";

/** The paths of the packaged commands. `before` is that of `--against`. */
interface Versions {
  readonly now: string;
  readonly before: string | undefined;
}
type Readings = Record<keyof Versions, Reading[]>;

/** The versions swap places in each round, so that a drift of the machine's speed affects both alike. */
export async function playSituation(
  situation: Situation,
  versions: Versions,
  rounds: number,
  signal: AbortSignal,
): Promise<Readings> {
  const readings: Readings = { now: [], before: [] };
  for (let round = 1; round <= rounds; round++)
    for (const version of round % 2 === 1 ? (["now", "before"] as const) : (["before", "now"] as const)) {
      const weave = versions[version];
      if (weave === undefined || signal.aborted) continue;
      say(`${situation.name}, round ${round} of ${rounds}: ${version}`);
      readings[version].push(await situation.measure(weave, signal));
    }
  return readings;
}

/** A Markdown table with each figure's median and range, and the median of the rounds' ratios. */
export function situationText({ name, what }: Situation, { now, before }: Readings): string {
  const rows = Object.keys(now[0] ?? {}).map((figure) => {
    const [ours, theirs] = [valuesOf(now, figure), valuesOf(before, figure)];
    return [figure, rangeText(ours), rangeText(theirs), ratioOf(ours, theirs)?.toFixed(2) ?? ""];
  });
  return markdown([...header([`${name}: ${what}`, "now", "before", "ratio"]), ...rows]);
}

const valuesOf = (readings: readonly Reading[], figure: string) => readings.map((one) => one[figure] ?? Number.NaN);

function rangeText(values: readonly number[]): string {
  const summary = summaryOf(values);
  if (summary === undefined) return "";
  const { median, min, max } = summary;
  return min === max ? three(median) : `${three(median)} (${three(min)}–${three(max)})`;
}
