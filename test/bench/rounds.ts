/** Interleaved rounds: each takes every row once, in another order, so that other load on the machine affects all alike. */
import { Ground } from "./ground.ts";
import { type MeasureOptions, measure, type Reading, serve } from "./measure.ts";
import type { Row, Way } from "./row.ts";

export interface Results {
  /** A reading for each round, in order; a row that failed in a round has an empty one. */
  readonly readings: ReadonlyMap<string, readonly Reading[]>;
  /** Why a row was not measured, or failed in a round. */
  readonly troubles: ReadonlyMap<string, string>;
}

export interface RoundsOptions extends MeasureOptions {
  readonly rows: readonly Row[];
  readonly rounds: number;
  /** A line of progress. */
  readonly say: (line: string) => void;
  /** Ends after the row at hand when aborted. */
  readonly signal: AbortSignal;
}

/** All rows are up from the first round to the last: to start one takes longer than to measure it. */
export async function playRounds(options: RoundsOptions): Promise<Results> {
  const { rows, rounds, condition, say, signal } = options;
  const troubles = new Map<string, string>();
  const readings = new Map<string, Reading[]>();
  const ways: (readonly [name: string, way: Way])[] = [];
  await using grounds = new AsyncDisposableStack();
  for (const row of rows) {
    if (signal.aborted) break;
    const missing = await row.missing();
    if (missing !== undefined) {
      troubles.set(row.name, missing);
      continue;
    }
    say(`starting ${row.name}`);
    readings.set(row.name, []);
    try {
      const ground = grounds.use(await Ground.make(condition));
      const way = await row.start(ground);
      await serve(way, ground);
      ways.push([row.name, way]);
    } catch (error) {
      troubles.set(row.name, (error as Error).message);
    }
  }
  for (let round = 1; round <= rounds; round++) {
    for (const [name, way] of shuffled(ways)) {
      if (signal.aborted) return { readings, troubles };
      say(`round ${round} of ${rounds}: ${name}`);
      const reading = await measure(way, options).catch((error: Error) => {
        troubles.set(name, error.message);
        return {};
      });
      readings.get(name)?.push(reading);
    }
  }
  return { readings, troubles };
}

export function shuffled<Item>(items: readonly Item[]): readonly Item[] {
  return items
    .map((item) => ({ item, order: Math.random() }))
    .sort((a, b) => a.order - b.order)
    .map(({ item }) => item);
}
