/** Interleaved rounds: each takes every row once, in another order, so that other load on the machine affects all alike. */

import { shuffled } from "../../base/random.ts";
import { systemRandom } from "../../crypto/primitives.ts";
import { countedSeconds, measureAtRest, settleSeconds } from "./at-rest.ts";
import { awaitDirect, measureFailover } from "./failover.ts";
import { Ground } from "./ground.ts";
import { type MeasureOptions, measure, type Reading, restFigures, serve } from "./measure.ts";
import { say } from "./progress.ts";
import type { Row, Way } from "./row.ts";

export interface Results {
  /** A reading for each round, in order; a row that failed in a round has an empty one. */
  readonly readings: ReadonlyMap<string, readonly Reading[]>;
  /** Why a row did not start, or failed in a round. */
  readonly problems: ReadonlyMap<string, string>;
}

export interface RoundsOptions extends MeasureOptions {
  readonly rows: readonly Row[];
  readonly rounds: number;
  /** Ends after the row at hand when aborted. */
  readonly signal: AbortSignal;
}

type Started = readonly [name: string, way: Way, ground: Ground];
const failoversMax = 3;

/** All rows are up from the first round to the last: to start one takes longer than to measure it. */
export async function playRounds(options: RoundsOptions): Promise<Results> {
  const { rows, figures = [], rounds, signal } = options;
  const problems = new Map<string, string>();
  const readings = new Map<string, Reading[]>();
  const ways: Started[] = [];
  await using grounds = new AsyncDisposableStack();
  for (const row of rows) {
    if (signal.aborted) break;
    say(`starting ${row.name}`);
    readings.set(row.name, []);
    try {
      const ground = grounds.use(await Ground.make());
      const way = await row.start(ground);
      await awaitDirect(way, ground, signal);
      await serve(way, ground);
      ways.push([row.name, way, ground]);
    } catch (error) {
      problems.set(row.name, (error as Error).message);
    }
  }
  const take = async ([name, way, ground]: Started, round: number, taker: typeof measureAtRest) => {
    const own = readings.get(name) ?? [];
    own[round] ??= {};
    try {
      if (!signal.aborted) Object.assign(own[round], await taker(way, ground, signal));
    } catch (error) {
      problems.set(name, (error as Error).message);
    }
  };
  // Rest and failover mostly wait, so all rows do them at once.
  if (figures.some((figure) => figure in restFigures)) {
    say(`resting for ${settleSeconds} s, then counting for ${countedSeconds} s`);
    await Promise.all(ways.map((started) => take(started, 0, measureAtRest)));
  }
  for (let round = 0; round < rounds && !signal.aborted; round++) {
    say(`round ${round + 1} of ${rounds}`);
    for (const started of shuffled(systemRandom, ways))
      await take(started, round, (way, ground) => awaitDirect(way, ground, signal).then(() => measure(way, options)));
  }
  const failovers = figures.includes("failover") ? Math.min(rounds, failoversMax) : 0;
  for (let round = 0; round < failovers && !signal.aborted; round++) {
    say(`failover ${round + 1} of ${failovers}`);
    await Promise.all(ways.map((started) => take(started, round, measureFailover)));
  }
  return { readings, problems };
}
